package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"lockstep/internal/test/kafkatest"
)

// After a planned failover, one producer still writes to the old source. The failback is done from the overview's card.
func TestConsole_FailsOverAndBack(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	r, settings := newRound(t, src, dst, 1)
	keys, group := newAPIKeys(t), r.groups+"-billing"
	settings.apiMore = keys.settings()
	r.s = keys.connect(newService(t, settings))
	r.write(src, 0, 20)
	_, onSource := r.holds(src, 0)
	stand(t, src, group, at(r.topic, 0, onSource["record-15"]))
	r.s.start().copied(src, r.topic)
	b := keys.signIn(r.s, "admin")
	b.answers("Yes")

	b.click("link", "Plan failover")
	b.shows("#plan", "Is this failover safe? Yes", "What would I lose? 0 records", "quiet", "drain")
	b.fill("textbox", r.s.confirmLabel(), r.s.link())
	b.click("button", "Fail over")
	b.shows("#run", "Stop the producers on primary")
	r.write(src, 0, 10)
	b.completesRun()
	address := strings.Join(dst.Brokers(), ",")
	b.shows("#run", "Point the applications at backup "+address, "no standby")
	b.screenshot("failed-over")
	copied, onTarget := r.holds(dst, 0)
	if written, _ := r.holds(src, 0); len(written) != 30 || !slices.Equal(copied, written) {
		t.Fatalf("the target has %q, want %q", copied, written)
	}
	stillStands(t, dst, group, at(r.topic, 0, onTarget["record-15"]))

	b.visit("Overview")
	b.shows(".cause.bad", "no standby")
	b.shows(".bootstrap", address)
	r.write(src, 0, 2)
	b.shows(".badge.bad", "split_brain")
	b.shows(".cause.bad", "Split brain")
	b.screenshot("split-brain")
	r.write(dst, 0, 10)
	_, onTarget = r.holds(dst, 0)
	stand(t, dst, group, at(r.topic, 0, onTarget["record-40"]))

	b.click("link", "Plan failback")
	b.shows("#plan", "Is this failback safe? Yes", "What was never copied? 2 records", "lockstep-tail-RUN.jsonl")
	b.screenshot("failback-plan")
	b.fill("textbox", r.s.confirmLabel(), r.s.link())
	b.click("button", "Fail back")
	b.shows("#run", "Failback", "Stop the producers on primary")
	act(b, chromedp.Reload()) // drops the request
	b.completesRun()
	tail := "lockstep." + r.s.link() + ".tail"
	b.shows("#run", "primary is the standby now", tail, "What was never copied? 2 records", `Choice "keep"`)
	b.screenshot("failed-back")
	if got := kafkatest.Read(t, dst, tail, 0, true); len(got) != 2 || string(got[0].Value) != "record-31" {
		t.Errorf("%s has %d records, want record-31 and record-32", tail, len(got))
	}
	r.back().copied(dst, r.topic)
	promoted, _ := r.holds(dst, 0)
	standby, onSource := r.holds(src, 0)
	if want := slices.Insert(promoted, 30, "record-31", "record-32"); !slices.Equal(standby, want) {
		t.Errorf("the old source has %q, want %q", standby, want)
	}
	r.back().awaitStands(src, group, at(r.topic, 0, onSource["record-40"]))

	b.visit("Overview")
	b.shows("[data-link]", r.back().link(), "backup → primary", "Can I fail over now? Yes")
	if causes := b.text(".cause.bad"); causes != "" {
		t.Errorf("after the failback the overview shows %q", causes)
	}
	b.visit("Changes")
	for _, action := range []string{"failover", "failback"} {
		b.showsRow(row{"By": "the-admin", "Link": r.s.link(), "Action": action})
	}
}

// A directory is in the way of the export file, so the failback fails. The overview says so, and leads to Resume.
func TestConsole_ResumesAFailedFailback(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, settings := newRound(t, src, dst, 1)
	r.write(src, 0, 10)
	r.s = newService(t, settings).start()
	r.s.copied(src, r.topic)
	r.turns("failover", "run", r.s.link())
	r.write(src, 0, 2)
	b := r.s.signedIn()
	b.shows(".cause", "Split brain")
	b.click("link", "Plan failback")
	b.fill("textbox", r.s.confirmLabel(), r.s.link())
	b.click("button", "Fail back")
	b.shows("#run", "Stop the producers on primary")
	b.expectFailures("/api/v1/links/"+r.s.link()+"/failback", "status of")
	obstacle := filepath.Join(r.s.conf.dataDir, "lockstep-tail-"+b.text("#run h2 .name")+".jsonl.part")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	b.shows("#run [data-step=export] .badge", "failed")

	b.visit("Overview")
	b.shows(".cause.bad", "Failback", "is not finished: failed", "no standby")
	b.screenshot("overview")
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	b.click("link", "Show failback")
	b.confirm("Resume", "Resume failback")
	b.completesRun()
	r.write(dst, 0, 10)
	r.back().copied(dst, r.topic)
}

// completesRun waits for a run that begins with ten seconds without writes.
func (b *browser) completesRun() {
	b.t.Helper()
	kafkatest.Eventually(b.t, copyPatience, func() (bool, string) {
		return strings.Contains(b.text("#run"), "It is complete."), b.text("main")
	})
}

func TestConsole_ChoosesARebuildAfterACut(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	s := newService(t, a.link()).start()
	release := a.interleave(s)
	a.wantWhole(s, s.command("failover", "run", s.link(), "--yes"))
	release()
	b := s.signedIn()
	b.shows(".cause", "no standby")
	b.click("link", "Plan failback")
	b.shows("#plan", "Is this failback safe? Yes")
	b.fill("textbox", s.confirmLabel(), s.link())
	b.click("button", "Fail back")
	b.completesRun()
	b.shows("#run", `Choice "rebuild"`)
}
