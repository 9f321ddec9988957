package changetest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// interrupter is a command's standard error. It cancels the command when that prints a text.
type interrupter struct {
	at     string
	cancel func()
}

func (i interrupter) Write(text []byte) (int, error) {
	if strings.Contains(string(text), i.at) {
		i.cancel()
	}
	return len(text), nil
}

// interruptPlanned interrupts a planned failover when it prints a text, and returns the run.
func (w *world) interruptPlanned(at, flags string) model.FailoverRun {
	w.t.Helper()
	return w.interrupt(at, "failover run dr --planned --quiet 1s --yes "+flags)
}

// interrupt is interruptPlanned for any command line that starts a failover.
func (w *world) interrupt(at, line string) model.FailoverRun {
	w.t.Helper()
	return w.interruptAfter(at, line, func(cancel func()) { cancel() })
}

// interruptAfter lets then choose the moment, once the command has printed the text.
func (w *world) interruptAfter(at, line string, then func(cancel func())) model.FailoverRun {
	w.t.Helper()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	program := func(e *command.Env, args []string) int { return cli.RunContext(ctx, e, args) }
	clitest.New(w.t, program).With("-c", w.node.File).WithStderr(interrupter{at, func() { then(cancel) }}).Run(strings.Fields(line)...)
	return clitest.JSON[api.FailoverRuns](w.lockstep(), "failover", "list", "dr").Runs[0]
}

// interruptAfterDrain leaves a planned failover that has copied everything, and has not stopped the link.
func (w *world) interruptAfterDrain() {
	w.t.Helper()
	if run := w.interruptPlanned("everything is on b", ""); run.Step("drain").State != "done" || run.Started("stop") {
		w.t.Fatalf("the run was not interrupted between drain and stop: %+v", run.Plan.Steps)
	}
}

// restartProducers writes to the source, first while the node copies and then without it.
func (w *world) restartProducers() {
	w.t.Helper()
	w.src.use(trimmed)
	w.await(w.copied)
	<-time.After(3 * time.Second)
	w.node.Stop()
	w.src.use(trimmed)
}

func TestResumePlanned_CopiesWhatProducersHaveWrittenSince(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		w.interruptAfterDrain()
		w.restartProducers()
		w.lockstep().Line(ui.ExitTimeout, "failover resume dr --yes --timeout 30s", "not copied up to the end offset")
		w.node.Run(w.links)
		w.prints("failover resume dr --yes", "lacks 0 records")
		w.await(w.copied)
	})
}

func TestResumePlanned_WithoutItsSourceIsUnplanned(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ links, says string }{
		"map":      {bothLinks, "what it lacks is not known yet"},
		"preserve": {linksThatPreserve, "if their jobs had stopped reading from the source"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withTrimmed(t)
				w.links = c.links
				w.start().interruptAfterDrain()
				w.restartProducers()
				w.src.Target.(*kafkatest.Fake).Close()
				w.says(w.refused("switchover", "--to", "b", "--yes"), "a does not respond", "failover resume dr")
				w.lockstep().Line(ui.ExitOK, "failover resume dr --yes", "continues as an unplanned failover", "when the source was last reachable", c.says)
				w.prints("failover status dr", "the loss is not known yet")
			})
		})
	}
}

// Nothing that the source takes after the stop is copied, so a resumed run has nothing to wait for.
func TestResumePlanned_AfterItsStopNeedsNoSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		if run := w.interruptPlanned("settle: reads", ""); run.State != model.RunInterrupted || !run.Started("seal") {
			t.Fatalf("the run was not interrupted after its stop: %+v", run)
		}
		w.src.Target.(*kafkatest.Fake).Close()
		w.prints("failover resume dr --yes", "lacks 0 records")
	})
}

// A paused link syncs no offset, so only the run can keep those that it has read from the source.
func TestResumePlanned_WithoutItsSourceCommitsTheOffsetsOfItsPlan(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"link": "", "wave": "--topics " + orders} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.src.use(orders)
				w.src.commit(orders, 1)
				w.await(w.copied, w.resumesAt(1))
				w.must("links", "pause", "dr", "--yes")
				w.src.commit(orders, 2)
				w.src.commitFor("newcomer", orders, 0, 1)
				if run := w.interruptPlanned("settle: reads", flags); run.State != model.RunInterrupted || !run.Started("seal") {
					w.t.Fatalf("the run was not interrupted after its stop: %+v", run)
				}
				<-time.After(10 * time.Second) // of simulated time: the node stores its inventory again
				w.src.Target.(*kafkatest.Fake).Close()
				w.must("failover", "resume", "dr", "--yes")
				offsets, err := w.dst.admin.FetchOffsets(w.t.Context(), "newcomer")
				if first, _ := offsets.Lookup(orders, 0); err != nil || first.At != 1 || w.dst.committed(orders) != 2 {
					w.t.Errorf("the groups resume at %+v and %d, want 1 and 2 (%v)", offsets, w.dst.committed(orders), err)
				}
			}, orders)
		})
	}
}

func TestResumePlanned_WithoutItsSourceEndsAtTheCut(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.interruptAfterDrain()
		w.interleave()
		w.crash()
		w.source.Close()
		w.prints("failover resume dr --yes", "transactions are whole")
		w.wantMirrors("0 kept", "0 kept")
		w.wantUnread(2)
	})
}

func TestResumePlanned_RepeatedAbortRemovesTheFence(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
		source := kafkatest.NewRelay(t, a)
		w := worldBetween(t, source, b).start()
		wantFence := func(want bool) {
			t.Helper()
			got, err := w.src.admin.DescribeACLs(t.Context(), kadm.NewACLs().Topics(steady).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).Deny().DenyHosts())
			w.src.check(err, got[0].Err)
			if fenced := len(got[0].Described) > 0; fenced != want {
				t.Errorf("the source denies writes: %t, want %t", fenced, want)
			}
		}
		w.interruptPlanned("quiet: waits", "--fence acl")
		source.Refuse()
		w.lockstep().Line(ui.ExitTimeout, "failover resume dr --yes --timeout 20s", "lockstep failover abort dr, and fail over without --planned")
		w.lockstep().Line(ui.ExitOK, "failover abort dr --yes", "the fence stays", "lockstep failover abort dr removes the fence")
		source.Restore()
		wantFence(true)
		a.ControlKey(kmsg.DeleteACLs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
			for range req.(*kmsg.DeleteACLsRequest).Filters {
				resp.Results = append(resp.Results, kmsg.DeleteACLsResponseResult{ErrorCode: kerr.ClusterAuthorizationFailed.Code})
			}
			return resp, nil, true
		})
		w.lockstep().Line(ui.ExitFailed, "failover abort dr --yes", "undo step fence")
		w.says(w.must("failover", "status", "dr"), "the fence stays")
		w.must("failover", "abort", "dr", "--yes")
		wantFence(false)
		w.says(w.refused("failover", "abort", "dr", "--yes"), "no unfinished run")

		w.interruptPlanned("quiet: waits", "--fence acl")
		source.Refuse()
		w.must("failover", "abort", "dr", "--yes")
		source.Restore()
		w.interruptPlanned("quiet: waits", "--fence acl --force")
		w.must("failover", "abort", "dr", "--yes")
		wantFence(false)
	})
}

// Until the lanes have ended, the records that the failover loses cannot be told from those written after its stop.
func TestFailoverStatus_CountsNoLossBeforeTheLanesHaveEnded(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		w.crash()
		if run := w.interrupt("settle: ", "failover run dr --force --yes"); !run.Started("seal") || run.Step("settle").State == model.RunDone {
			w.t.Fatalf("the run was not interrupted between seal and settle: %+v", run.Plan.Steps)
		}
		<-time.After(time.Second)
		w.src.use(trimmed)
		w.says(w.must("failover", "status", w.link), "the loss is not known until the failover has finished")
		w.must("failover", "resume", w.link, "--yes")
		w.says(w.must("failover", "status", w.link), "nothing was lost", "split_brain")
	})
}

// The pending records that a resumed run appends are no loss, so they are no part of its lower bound either.
func TestStatus_CountsNoLossBeforeThePendingRecordsAreAppended(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		if run := w.interrupt("complete: ", "failover run dr --yes"); run.Step("settle").State != model.RunDone || run.Step("complete").State == model.RunDone {
			w.t.Fatalf("the run was not interrupted in its step complete: %+v", run.Plan.Steps)
		}
		release()
		w.wantMirrors("0", "0 kept")
		<-time.After(15 * time.Second) // the service counts every five seconds
		out, _ := w.run("status")
		w.says(out, "is not finished")
		w.omits(out, "at least")
		w.must("failover", "resume", w.link, "--yes")
		w.await(w.statusHas("lost 3 records"))
	})
}
