package changetest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
)

// noisy is a topic that the link has copied, and that stays in use on the first source.
const noisy = "t.noisy"

// exclude lets the node copy noisy, and then excludes it from the given number of links, the forward one first.
func (w *world) exclude(links int) {
	w.t.Helper()
	w.src.configure(noisy, "retention.ms", "86400000")
	w.synced()
	w.links = strings.Replace(w.links, "exclude: ['none']", "exclude: ['"+noisy+"']", links)
	w.node.Reload(w.links)
	w.awaitPasses()
	w.src.use(noisy)
}

// whileNoisy runs a command while a producer writes to noisy.
func (w *world) whileNoisy(on *cluster, code int, line string) string {
	w.t.Helper()
	done := make(chan string, 1)
	go func() {
		out, errs, got := w.lockstep().Run(strings.Fields(line)...)
		if got != code {
			w.t.Errorf("%s: exit code %d, want %d:\n%s%s", line, got, code, out, errs)
		}
		done <- out + errs
	}()
	for {
		select {
		case out := <-done:
			on.use(noisy)
			return out
		case <-time.After(500 * time.Millisecond):
			on.use(noisy)
		}
	}
}

func (w *world) wantUntouched(primary, mirror *cluster) {
	w.t.Helper()
	if got := primary.config(noisy, "retention.ms") + " " + mirror.config(noisy, "retention.ms"); got != "86400000 -1" {
		w.t.Errorf("%s and its mirror have the retentions %s", noisy, got)
	}
	const write = "ALLOW WRITE TOPIC"
	if !slices.Contains(primary.acls(noisy), write) || slices.Contains(mirror.acls(noisy), write) {
		w.t.Errorf("%s has the ACLs %q, and its mirror %q", noisy, primary.acls(noisy), mirror.acls(noisy))
	}
}

func (w *world) turn() {
	w.link, w.reverse, w.src, w.dst = w.reverse, w.link, w.dst, w.src
}

//lockstep:race
func TestScope_AnExcludedTopicIsNoPartOfARoundTrip(t *testing.T) {
	simulate(t, func(w *world) {
		w.exclude(2)
		primary, mirror := w.src, w.dst
		for range 2 {
			out := w.whileNoisy(primary, ui.ExitOK, "failover run "+w.link+" --planned --fence acl --quiet 2s --yes")
			w.await(w.hasCause("split_brain", false))
			out += w.must("failover", "status", w.link)
			out += w.whileNoisy(primary, ui.ExitOK, "failback run "+w.link+" --tail rebuild --quiet 2s --yes --export "+t.TempDir())
			for line := range strings.Lines(out) {
				if strings.Contains(line, noisy) && !strings.Contains(line, "no longer selected") && !strings.Contains(line, "not copied") {
					t.Errorf("a run reports: %s", line)
				}
			}
			w.turn()
			w.await(w.shows("copying", "yes", ""))
			w.wantUntouched(primary, mirror)
		}
		w.node.Reload(linksWithout("none"))
		w.await(w.copied, w.shows("copying", "yes", ""))
	}, noisy)
}

func TestScope_AReverseLinkThatSelectsTheTopicHarmsNothing(t *testing.T) {
	simulate(t, func(w *world) {
		w.exclude(1)
		primary, mirror := w.src, w.dst
		w.whileNoisy(primary, ui.ExitOK, "failover run dr --planned --quiet 2s --yes")
		out := w.whileNoisy(primary, ui.ExitOK, "failback run dr --quiet 2s --yes --export "+t.TempDir())
		w.says(out, "link back selects 1 topic that link dr had stopped copying", "topics.exclude of link back")
		w.turn()
		w.awaitPasses()
		w.await(w.shows("degraded", "no", "not_empty"))
		w.says(w.must("status"), "neither adopt nor delete it: add it to topics.exclude of link back")
		w.wantUntouched(primary, mirror)
		w.node.Reload(linksWithout(noisy))
		w.await(w.shows("copying", "yes", ""))
		w.wantUntouched(primary, mirror)
	}, noisy)
}

func TestScope_ADiscardLeavesAnExcludedTopicAlone(t *testing.T) {
	simulate(t, func(w *world) {
		w.exclude(2)
		w.whileNoisy(w.src, ui.ExitOK, "failover run dr --yes")
		w.node.Reload(linksWithout("none")) // the run's scope counts, not the selection
		w.whileNoisy(w.src, ui.ExitOK, "failover discard dr --quiet 2s --yes --export "+t.TempDir())
		w.await(w.copied, w.shows("copying", "yes", ""))
	}, noisy)
}

// On its worst day, an operator may have an older file than the service had.
func TestScope_HasWhatTheNodesCopiedLast(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.configure(noisy, "retention.ms", "86400000")
		w.start().awaitPasses()
		w.node.Stop()
		w.node.WriteConfig(linksWithout(noisy))
		w.says(w.must("failover", "plan", "dr", "-o", "json"), "which no node has applied yet")
		w.says(w.must("failover", "plan", "dr", "--planned"), "does not wait for its records")
		w.must("failover", "run", "dr", "--yes")
		if got := w.dst.config(noisy, "retention.ms"); got != "86400000" {
			t.Errorf("the mirror was not promoted: its retention.ms is %s", got)
		}
	}, noisy)
}

func TestScope_ExcludingATopicEndsTheWaitForItsProducer(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.must("failover", "run", "dr", "--planned", "--quiet", "1s", "--yes")
		w.whileNoisy(w.src, ui.ExitTimeout, "failback run dr --quiet 2s --timeout 20s --yes --export "+t.TempDir())
		w.await(w.hasCause("split_brain", true))
		w.node.Reload(linksWithout(noisy))
		w.await(w.hasCause("split_brain", false))
		open := kafkatest.NewClient(w.t, w.src.Target, kgo.TransactionalID("open"), kgo.DefaultProduceTopic(noisy))
		w.src.check(open.BeginTransaction())
		w.src.check(open.ProduceSync(w.t.Context(), kgo.StringRecord("open")).FirstErr())
		w.says(w.whileNoisy(w.src, ui.ExitOK, "failback resume dr --yes --export "+t.TempDir()), "records, in ") // its tail is exported
		w.turn()
		w.await(w.shows("copying", "yes", ""))
	}, noisy)
}

func TestScope_APlannedWaveOfAnExcludedTopicIsNotSafe(t *testing.T) {
	simulate(t, func(w *world) {
		w.exclude(2)
		w.says(w.refused("failover", "run", "dr", "--topics", noisy, "--planned", "--yes"), "the mirror lacks everything written since", "select it again")
		w.says(w.must("failover", "plan", "dr", "--topics", noisy), "safe: yes", "select it again")
	}, noisy)
}

func TestScope_ATopicThatIsExcludedDuringTheWaitLosesItsFence(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.configure(noisy, "retention.ms", "86400000")
		w.synced()
		w.whileNoisy(w.src, ui.ExitTimeout, "failover run dr --planned --fence acl --quiet 2s --timeout 20s --yes")
		w.node.Reload(linksWithout(noisy))
		w.awaitPasses()
		w.whileNoisy(w.src, ui.ExitOK, "failover resume dr --yes")
		w.wantUntouched(w.src, w.dst)
		acls, err := w.src.admin.DescribeACLs(w.t.Context(), kadm.NewACLs().Topics().ResourcePatternType(kadm.ACLPatternAny).Deny("User:*").DenyHosts().Operations())
		w.src.check(err)
		fenced := xslices.Map(acls[0].Described, func(a kadm.DescribedACL) string { return a.Name })
		if slices.Contains(fenced, noisy) || !slices.Contains(fenced, steady) {
			t.Errorf("the fenced topics are %q", fenced)
		}
	}, noisy)
}

func TestScope_OnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	kafkatest.Require(t)
	t.Parallel()
	play(t, job{History: fixedHistories(t)["excluded-topic-blocks-failback"], OnKafka: true}).check(t)
}

func TestScope_TheLossOfAnUnwatchedTopicIsUnknownUnderAnyConfiguration(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.must("topics", "pause", noisy, "--link", "dr", "--yes")
		w.src.use(noisy)
		text, err := os.ReadFile(w.node.File)
		without := filepath.Join(w.t.TempDir(), "lockstep.yaml")
		w.src.check(err, os.WriteFile(without, []byte(strings.ReplaceAll(string(text), linksWithout("none"), linksWithout(noisy))), 0o600))
		w.says(clitest.New(w.t, cli.Run).With("-c", without).Want(0, "failover", "run", "dr", "--planned", "--force", "--yes").Text(), "lacks about 6 records")
		w.node.Stop()
		w.says(w.withoutSource().Want(0, "failover", "status", "dr").Text(), "not known")
		w.says(w.must("failover", "status", "dr"), "lost 6 records")
	}, noisy)
}
