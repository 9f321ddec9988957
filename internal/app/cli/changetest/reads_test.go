package changetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// warnsOfReads returns a check that the plan is safe, and has exactly these findings about what groups read.
func (w *world) warnsOfReads(want ...string) func() error {
	return func() error {
		p, err := w.plan()
		var got []string
		for _, f := range p.Findings {
			if f.Kind == "group_misses" || f.Kind == "group_repeats" {
				got = append(got, fmt.Sprintf("%s %s: %s", f.Level, strings.TrimSpace(f.Kind+" "+f.Reason), strings.Join(f.Items, ", ")))
			}
		}
		if p.Safe != "yes" || !slices.Equal(got, want) {
			return errors.Join(err, fmt.Errorf("safe %s %q with %q, want yes with %q", p.Safe, p.Because, got, want))
		}
		return nil
	}
}

// withoutSource runs commands on a machine that cannot reach the source.
func (w *world) withoutSource() clitest.Runner {
	text, err := os.ReadFile(w.node.File)
	file := filepath.Join(w.t.TempDir(), "lockstep.yaml")
	w.src.check(err, os.WriteFile(file, []byte(strings.ReplaceAll(string(text), w.src.Target.Brokers()[0], "127.0.0.1:1")), 0o600))
	return clitest.New(w.t, cli.Run).With("-c", file)
}

// wantNext checks what the group of orders reads next on the target.
func (w *world) wantNext(value string) {
	w.t.Helper()
	if got := w.dst.values(orders, 0, w.dst.committed(orders)); len(got) == 0 || got[0] != value {
		w.t.Errorf("the group reads %q on the target, want %q first", got, value)
	}
}

// passEarlyRecord has the group read past the place of an acknowledged record that only the standby has.
func (w *world) passEarlyRecord() {
	w.synced()
	w.writeEarly("early")
	w.must("verify", w.link, "--acknowledge", "--reason", "moved early", "--yes")
	w.await(w.warnsOfReads())
	w.src.use(orders)
	w.await(w.warnsOfReads(skipsEarly), w.hasCause("group_misses", true), func() error {
		if at, end := w.dst.committed(orders), kafkatest.End(w.t, w.dst.Target, orders, 0); at != end-1 || end != 8 {
			return fmt.Errorf("the group is at %d of %d on the target", at, end)
		}
		return nil
	})
}

const skipsEarly = "warning group_misses only_on_target: reads-t.orders skips 1 record"

func TestReads_ARepairedGroupStaysBeforeRecordsThatOnlyTheTargetHas(t *testing.T) {
	simulate(t, func(w *world) {
		w.passEarlyRecord()
		w.says(w.must("failover", "plan", w.link), "lockstep groups repair reads-t.orders --link dr")
		w.says(w.withoutSource().Want(0, "groups", "repair", groupOf(orders), "--link", w.link, "--yes").Text(), "before 1 record that it would skip; it reads 3 records again")
		w.wantNext("early")
		w.says(w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes"), "nothing to do")

		w.restart()
		w.src.use(orders)
		w.await(w.warnsOfReads("note group_repeats rewound: reads-t.orders reads 6 records again"), w.shows("copying", "yes", ""))
		w.failOver()
		w.wantNext("early")
	}, orders)
}

func TestReads_ASkipIsKeptWithTheRunAndCanBeRepairedAfterIt(t *testing.T) {
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", orders}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.passEarlyRecord()
				w.failOver(flags...)
				w.says(w.must("failover", "status", w.link, "-o", "json"), `"skips": { "records": 1, "count": "exact" }`, "lockstep groups repair reads-t.orders --link dr")
				w.must("groups", "repair", "--all", "--link", w.link, "--yes")
				w.wantNext("early")
				w.says(w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes"), "nothing to do")
				for _, status := range []string{w.must("failover", "status", w.link), w.server().Want(0, "failover", "status", w.link).Text()} {
					w.says(status, "synced 1 0", "a repair would not move it now")
					w.omits(status, "groups repair")
				}
			}, orders)
		})
	}
}

func TestReads_AnAcceptedSkipIsNotNamedAgain(t *testing.T) {
	for name, repairFirst := range map[string]bool{"at once": false, "after a repair": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.links = strings.ReplaceAll(w.links, "interval: 500ms,", "interval: 10s,") // no pass comes between the two commands
				w.passEarlyRecord()
				if repairFirst {
					w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes")
				}
				w.says(w.must("groups", "accept", groupOf(orders), "--link", w.link, "--dry-run"), "the group skips", " 1 record before offset 7")
				w.must("groups", "accept", groupOf(orders), "--link", w.link, "--yes")
				w.await(w.warnsOfReads(), w.hasCause("group_misses", false))
				w.says(w.refused("groups", "accept", groupOf(orders), "--link", w.link, "--yes"), "already in sync")
				w.restart()
				w.src.use(orders)
				w.await(w.warnsOfReads(), w.shows("copying", "yes", ""))
				for _, flags := range [][]string{{"--topics", orders}, nil} {
					w.must(append([]string{"failover", "run", w.link, "--yes"}, flags...)...)
					w.must(w.discardFailover()...)
					w.src.use(orders)
					<-time.After(30 * time.Second) // several passes of group sync
					w.await(w.warnsOfReads(), w.shows("copying", "yes", ""))
				}

				w.writeEarly("second")
				w.must("verify", w.link, "--acknowledge", "--reason", "again", "--yes")
				w.src.use(orders)
				w.await(w.warnsOfReads(skipsEarly))
			}, orders)
		})
	}
}

func TestReads_AGroupSkipsThePartOfAKeptTailThatItHasNotRead(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		tail := w.src.use(orders) // the group reads all but the last
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", w.t.TempDir())
		w.turn()
		w.src.use(orders)
		w.await(w.warnsOfReads("warning group_misses only_on_target: reads-t.orders skips 1 record"))
		w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes")
		w.wantNext(tail[2])
	}, orders)
}

func TestReads_AnEarlierCommitOnTheTargetIsReplacedWithoutTheSource(t *testing.T) {
	for name, afterFailover := range map[string]bool{"before the failover": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.dst.commit(orders, 1)
				w.await(w.hasCause("moved_on_target", true))
				next := w.src.use(orders)[2]
				w.await(w.warnsOfReads("warning group_repeats: reads-t.orders reads 4 records again"))
				alone := w.withoutSource()
				w.await(func() error { // the node stores the offset within seconds
					if text := alone.Want(0, "failover", "plan", w.link).Text(); !strings.Contains(strings.Join(strings.Fields(text), " "), "reads 4 records again") {
						return errors.New(text)
					}
					return nil
				})
				if afterFailover {
					alone.Want(0, "failover", "run", w.link, "--yes")
					if text := w.must("failover", "status", w.link); strings.Contains(text, "later_commits") {
						w.t.Errorf("a commit from before the failover counts as a later one:\n%s", text)
					}
				}
				w.says(alone.Want(0, "groups", "repair", groupOf(orders), "--link", w.link, "--yes").Text(), "past 4 records that it has read")
				w.wantNext(next)
				if !afterFailover {
					w.src.use(orders)
					w.await(w.copied, w.shows("copying", "yes", ""))
				}
			}, orders)
		})
	}
}

func TestReads_ATestOnTheTargetIsASkipOnceTheGroupReadsOnAtTheSource(t *testing.T) {
	for name, flags := range map[string][]string{"before the failover": nil, "after it": {}, "after a wave": {"--topics", orders}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.testAhead()
				w.omits(w.must("groups", "show", w.link, groupOf(orders)), "none: the group has read ahead")
				if flags != nil {
					w.failOverAndSettle(flags...)
				}
				w.withoutSource().Want(0, "groups", "repair", "--all", "--link", w.link, "--yes")
				w.wantNext("b")
				if flags == nil {
					w.await(w.warnsOfReads(), w.shows("copying", "yes", ""))
				} else {
					w.omits(w.must("failover", "status", w.link), "after the failover")
				}
			}, orders)
		})
	}
}

func TestReads_AGroupThatHasOvertakenATestIsNotRewound(t *testing.T) {
	simulate(t, func(w *world) {
		w.testAhead()
		kafkatest.Produce(w.t, w.src.Target, orders, 0, kafkatest.Records(3, 1))
		w.await(func() error { // until the offset map is stored, offset 8 translates to the test's
			return same(strings.Contains(w.must("translate", "--link", w.link, "--topic", orders, "--partition", "0", "--offset", "8"), "exact"), true)
		})
		w.src.commit(orders, 8)
		w.await(w.warnsOfReads("warning group_repeats: reads-t.orders reads 2 records again"))
		w.readOnTarget(9)
		w.await(w.warnsOfReads())
		w.failOverAndSettle("--topics", orders)
		w.says(w.must("groups", "repair", "--all", "--link", w.link, "--yes"), "nothing to do")
	}, orders)
}

// testAhead has a test read all six records on the target, after which the group commits offset 4 on the source.
func (w *world) testAhead() {
	w.synced()
	kafkatest.Produce(w.t, w.src.Target, orders, 0, []*kgo.Record{kgo.StringRecord("a"), kgo.StringRecord("b"), kgo.StringRecord("c")})
	w.await(func() error { return same(kafkatest.End(w.t, w.dst.Target, orders, 0), 6) })
	w.readOnTarget(6)
	w.await(func() error {
		g, err := w.node.Client.Group(w.t.Context(), w.link, groupOf(orders))
		return errors.Join(err, same(g.State, "moved_on_target"))
	}, w.warnsOfReads())
	w.src.commit(orders, 4)
	w.await(w.warnsOfReads("warning group_misses tested: reads-t.orders skips up to 2 records"), w.hasCause("group_misses", true))
}

// readOnTarget has a member commit an offset with a leader epoch, and leave.
func (w *world) readOnTarget(next int64) {
	member := w.dst.join(orders)
	defer member.Close()
	w.dst.check(member.CommitRecords(w.t.Context(), &kgo.Record{Topic: orders, Offset: next - 1}))
}

// failOverAndSettle fails over, and lets the node store its inventory without the offsets of those topics.
func (w *world) failOverAndSettle(flags ...string) {
	w.failOver(flags...)
	until := time.Now().Add(time.Minute)
	kafkatest.Eventually(w.t, 2*time.Minute, func() (bool, string) { return time.Now().After(until), "a minute has not passed" })
}

func same[T comparable](got, want T) error {
	if got != want {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

func TestReads_AJumpAfterALostOffsetIsNamedUntilItEnds(t *testing.T) {
	group := groupOf(orders)
	for name, end := range map[string]func(w *world){
		"accepted":              func(w *world) { w.must("groups", "accept", group, "--link", w.link, "--yes") },
		"rewound on the source": func(w *world) { w.src.commit(orders, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.src.deleteGroup(orders)
				w.await(w.hasCause("suspect_source", true))
				kafkatest.Produce(w.t, w.src.Target, orders, 0, []*kgo.Record{kgo.StringRecord("a"), kgo.StringRecord("b")})
				w.src.commit(orders, 5)
				jumped := w.warnsOfReads("warning group_misses jumped: reads-t.orders skips up to 3 records")
				w.await(jumped, w.hasCause("group_misses", true))
				w.restart()
				w.src.use(orders)
				w.await(w.copied, jumped)
				end(w)
				w.await(w.copied, w.warnsOfReads(), w.shows("copying", "yes", ""))
			}, orders)
		})
	}
}

// The jump starts after a marker, so the offset before it looks like one whose records the source has lost.
func TestReads_ARepairedJumpStays(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.src.commit(orders, 3)
		w.await(func() error { return same(w.dst.committed(orders), 3) })
		w.must("failover", "run", w.link, "--force", "--yes") // seals the mirror
		w.must("failover", "discard", w.link, "--yes", "--export", w.t.TempDir())
		w.src.deleteGroup(orders)
		w.await(w.hasCause("suspect_source", true))
		first := w.src.use(orders)[0]
		w.await(w.copied, w.warnsOfReads("warning group_misses jumped: reads-t.orders skips up to 2 records"))
		w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes")
		w.await(w.warnsOfReads())
		w.src.use(orders)
		w.await(w.warnsOfReads("note group_repeats rewound: reads-t.orders reads 3 records again"))
		w.wantNext(first)
		if got := w.dst.commitOf(orders).Metadata; got != "" {
			w.t.Errorf("the rewound offset has the metadata %q of another offset", got)
		}

		w.failOver()
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", w.t.TempDir())
		w.turn()
		w.await(func() error { return same(w.dst.committed(orders), 3) })
	}, orders)
}

func TestReads_CommandsThatSetOffsetsWarnOfASkip(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		reset := func(to string) string {
			return w.must("offsets", "reset", "--link", w.link, "--group", groupOf(orders), "--topic", orders+":0", "--to-offset", to, "--dry-run")
		}
		w.says(reset("3"), "group reads-t.orders would skip 1 record: in t.orders/0, its offset on the target is ahead")
		if text := reset("1"); strings.Contains(text, "would skip") {
			w.t.Errorf("a rewind is said to skip:\n%s", text)
		}

		w.writeEarly("early")
		w.must("verify", w.link, "--acknowledge", "--reason", "moved early", "--yes")
		w.failOver()
		w.src.commit(orders, 4)
		w.says(w.lockstep().Want(0, "failover", "carry", w.link, "--dry-run").Text(), "would skip 1 record", "only the target has")
		file := filepath.Join(w.t.TempDir(), "offsets.csv")
		w.src.check(os.WriteFile(file, []byte("other,"+orders+",0,4\n"), 0o600))
		w.says(w.must("offsets", "import", "--link", w.link, "--translate", file, "--dry-run"), "group other would skip 1 record")
	}, orders)
}

func TestRepair_NamesWhatItDoesNotMove(t *testing.T) {
	simulate(t, func(w *world) {
		w.passEarlyRecord()
		w.lockstep().Want(2, "groups", "repair", "--link", w.link, "--yes")
		w.says(w.refused("groups", "repair", "typo", "--link", w.link, "--yes"), "no committed offsets of that group")
		before, member := w.dst.committed(orders), w.dst.join(orders)
		w.says(w.refused("groups", "repair", groupOf(orders), "--link", w.link, "--yes"), "has members on b")
		member.Close()
		if got := w.dst.committed(orders); got != before {
			w.t.Errorf("a refused repair has moved the group from %d to %d", before, got)
		}
		w.server().Want(0, "groups", "repair", "--group", groupOf(orders), "--link", w.link, "--yes")
		w.wantNext("early")
		steps, err := w.node.Client.Order(w.t.Context(), w.link, model.Order{Kind: model.OrderRepair})
		if err != nil || len(steps) > 0 {
			w.t.Errorf("a second repair of all groups: %+v, %v", steps, err)
		}
	}, orders)
}
