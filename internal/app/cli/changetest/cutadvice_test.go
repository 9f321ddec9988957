package changetest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

const rebuildLine = "lockstep failback run dr --tail rebuild"

// printedFailback returns the last command of a failback in a text, without the flags that address the installation.
func (w *cutWorld) printedFailback(text string) string {
	w.t.Helper()
	found := regexp.MustCompile(`lockstep (failback (?:plan|run) dr(?: --tail \w+)?)`).FindAllStringSubmatch(text, -1)
	if found == nil {
		w.t.Fatalf("no failback in:\n%s", text)
	}
	return found[len(found)-1][1]
}

// leadsTo follows a text, and the plan that it may name, to a run.
func (w *cutWorld) leadsTo(text string) string {
	w.t.Helper()
	line := w.printedFailback(text)
	if strings.HasPrefix(line, "failback plan") {
		line = w.printedFailback(w.must(strings.Fields(line)...))
	}
	return line
}

// runPrinted runs the failback that a text leads to.
func (w *cutWorld) runPrinted(code int, text string) string {
	w.t.Helper()
	return w.lockstep().Line(code, w.leadsTo(text)+" --quiet 0.1 --yes --export "+filepath.Join(filepath.Dir(w.node.File), "export")).Text()
}

// wantAllLeadTo checks the other places that name a failback.
func (w *cutWorld) wantAllLeadTo(want string) {
	w.t.Helper()
	texts := []string{w.must("failback", "plan", "dr"), w.server().Line(3, "links pause dr --yes").Text(), w.must("failover", "plan", "dr")}
	s, err := w.status()
	w.src.check(err)
	for _, c := range s.Causes {
		for _, step := range c.Next {
			if strings.Contains(step.Command, " failback ") {
				texts = append(texts, step.Command)
			}
		}
	}
	for _, text := range texts {
		if got := "lockstep " + w.leadsTo(text); got != want {
			w.t.Errorf("want %s, but this leads to %s:\n%s", want, got, text)
		}
	}
}

// computeAgain writes on the target what interleave's cut has left out, as the application would.
func (w *cutWorld) computeAgain() {
	w.src, w.dst = w.dst, w.src
	w.open(in(debits, "late"), in(credits, "later"))()
	w.src, w.dst = w.dst, w.src
}

// returnExactly fails over the reverse link, and checks that the old source has each record once.
func (w *cutWorld) returnExactly() {
	w.t.Helper()
	w.src, w.dst = w.dst, w.src
	w.link = "back"
	w.await(w.copied)
	w.awaitCut()
	w.prints("failover run back --yes", "transactions are whole")
	w.wantMirrors("0 kept late", "0 kept later")
}

func TestCutAdvice_DoublesNoRecord(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		printed := w.must("failover", "run", "dr", "--yes")
		release()
		w.computeAgain()
		w.await(w.hasCause("records_lost", true))
		w.wantAllLeadTo(rebuildLine)
		w.omits(w.must("status", "--verbose"), "--tail keep", "--tail forward")
		w.prints("failover status dr", rebuildLine)
		w.server().Line(0, "failover status dr", rebuildLine)
		w.says(w.printedFailback(w.must("failback", "plan", "dr", "--tail", "forward")), "--tail rebuild")
		stopped := w.refused("switchover", "--to", "a", "--yes")
		w.says(stopped, rebuildLine)
		w.omits(stopped, "--tail forward")
		for _, tail := range []string{"keep", "forward"} {
			asked := w.lockstep().OnScreen().Typing("no\n").Line(1, "failback run dr --tail "+tail).Stderr
			_, decision, _ := strings.Cut(asked, "it cannot be undone")
			w.says(decision, "--tail "+tail+" doubles 3 records in t.credits, t.debits, t.slow", "only with --tail rebuild")
			w.omits(asked, "instead")
		}
		w.omits(w.runPrinted(0, printed), "doubles")
		w.returnExactly()
	})
}

func TestCutAdvice_WhileTheSourceIsDown(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		source := w.src.Target.(*kafkatest.Relay)
		source.Refuse()
		printed := w.must("failover", "run", "dr", "--yes")
		w.computeAgain()
		w.await(w.statusHas(rebuildLine))
		w.prints("failover status dr", rebuildLine)
		source.Restore()
		release()
		w.runPrinted(0, printed)
		w.returnExactly()
	})
}

// lockConfigs has the source reject the requests that change only the configs of a topic.
func (w *cutWorld) lockConfigs(topic string) {
	w.source.ControlKey(int16(kmsg.IncrementalAlterConfigs), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.source.KeepControl()
		req := r.(*kmsg.IncrementalAlterConfigsRequest)
		resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
		resp.Resources = []kmsg.IncrementalAlterConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ErrorCode: kerr.PolicyViolation.Code}}
		return resp, nil, len(req.Resources) == 1 && req.Resources[0].ResourceName == topic
	})
}

func TestCutAdvice_ForATopicThatCannotBeEmptied(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		printed := w.must("failover", "run", "dr", "--yes")
		release()
		w.src.configure(debits, "cleanup.policy", "compact")
		w.dst.configure(debits, "cleanup.policy", "compact")
		w.omits(w.must("failback", "plan", "dr", "--tail", "forward"), "--tail keep")
		w.lockConfigs(debits)
		refusal := w.runPrinted(3, printed)
		w.omits(refusal, "--tail keep")
		w.says(refusal, "topic t.debits is only compacted", "lockstep gaps dr --export FILE", "delete")
		saved := filepath.Join(w.t.TempDir(), "saved")
		w.must("gaps", "dr", "--export", saved)
		w.wantInFiles(saved, "later", "late", "slow")
		w.computeAgain()
		w.src.remove(debits)
		w.runPrinted(0, refusal)
		w.returnExactly()
		w.says(w.dst.config(debits, "cleanup.policy"), "compact")
	})
}

func TestCutAdvice_NoRebuildUntilATransactionIsLeft(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.node.Stop()
		kafkatest.Produce(w.t, w.source, steady, 0, []*kgo.Record{in(steady, "plain")})
		w.must("failover", "run", "dr", "--yes")
		w.restart()
		w.await(w.hasCause("records_lost", true))
		w.wantAllLeadTo("lockstep failback run dr")
		w.omits(w.must("failover", "status", "dr"), "rebuild")
		w.prints("failback plan dr --tail rebuild", "need no rebuild")

		w.open(in(debits, "late"))()
		w.await(w.hasCause("split_brain", true))
		w.wantAllLeadTo(rebuildLine)
	})
}

func TestCutAdvice_WhileATransactionIsOpen(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		w.must("failover", "run", "dr", "--yes")
		w.await(w.hasCause("no_standby", true))
		w.wantAllLeadTo(rebuildLine)
		w.omits(w.must("failback", "plan", "dr", "--tail", "rebuild"), "need no rebuild")
	})
}

func TestCutAdvice_AfterAPlannedFailover(t *testing.T) {
	for wave, want := range map[string]string{"": "failback run dr", debits: "failback run dr --tail rebuild"} {
		t.Run("wave="+wave, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				if wave != "" {
					w.must("failover", "run", "dr", "--yes", "--topics", wave)
					w.open(in(debits, "late"))()
				}
				if got := w.printedFailback(w.must("failover", "run", "dr", "--yes", "--planned", "--quiet", "0.1")); got != want {
					w.t.Errorf("the run prints %s, want %s", got, want)
				}
			})
		})
	}
}

func TestCutAdvice_NoRebuildWithoutTheOption(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := &cutWorld{world: newWorld(t).start()}
		w.open(in(steady, "copied"))()
		w.await(w.copied)
		w.omits(w.must("failover", "run", "dr", "--yes"), "rebuild")
		w.open(in(steady, "late"))()
		w.await(w.hasCause("split_brain", true))
		w.wantAllLeadTo("lockstep failback run dr")
	})
}
