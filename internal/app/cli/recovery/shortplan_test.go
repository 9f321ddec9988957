package recovery

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func shortText(p model.FailoverPlan) string {
	var text strings.Builder
	shortPlan{p, dr}.write(ui.WithWidth(&text, ui.DefaultWidth), func(io.Writer) {})
	return text.String()
}

func TestShortPlan_Cost(t *testing.T) {
	t.Parallel()
	now := time.Now()
	counted := func(n int64) model.TopicRisk { return model.TopicRisk{Records: &n, AsOf: now} }
	earlier := func(n int64) model.TopicRisk { return model.TopicRisk{Records: &n, AsOf: now.Add(-time.Minute)} }
	for want, risks := range map[string][]model.TopicRisk{
		"The copy is up to date.":                         {counted(0)},
		"1,043 records would be lost.":                    {counted(1000), counted(43)},
		"About 43 records would be lost.":                 {earlier(43), counted(0)},
		"No loss is known so far.":                        {earlier(0)},
		"At least 43 records would be lost.":              {counted(43), {}},
		"At least 1 record would be lost.":                {{Records: new(int64(1)), AtLeast: true}},
		"It is not known how many records would be lost.": {counted(0), {}},
	} {
		if got := (shortPlan{FailoverPlan: model.FailoverPlan{Kind: model.KindFailover, Safe: "yes", At: now, RPO: risks}}).cost(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestShortPlan_LeavesOutNoKindOfWarning(t *testing.T) {
	t.Parallel()
	p := model.FailoverPlan{Link: "dr", Kind: model.KindFailover, Safe: "yes"}
	add := func(n int, kind string, severity model.Severity) {
		for i := range n {
			name := fmt.Sprint(kind, "-", i)
			p.Causes = append(p.Causes, model.Cause{Kind: kind, Severity: severity, Summary: "about " + name, Items: []string{name}})
		}
	}
	add(50, "gap", model.SeverityWarning)
	add(3, "acls_differ", model.SeverityWarning)
	for i := range 20 {
		add(1, fmt.Sprint("kind", i), model.SeverityWarning)
	}
	add(2, "topic_excluded", model.SeverityInfo)
	text := shortText(p)
	for _, want := range []string{"warning: about gap-0\n  and 49 more of kind gap: gap-1, gap-2, gap-3 and 46 more\n", "warning: about acls_differ-2\n", "warning: about kind19-0\n",
		"details: --verbose, with 2 more notes (topic_excluded)\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("the plan lacks %q:\n%s", want, text)
		}
	}
	p.Causes = p.Causes[len(p.Causes)-3:]
	if text := shortText(p); !strings.Contains(text, "note: about topic_excluded-1\n") || strings.Contains(text, "more note") {
		t.Errorf("notes that fit are left out:\n%s", text)
	}
}

func TestWriteAttention_HasWarningsButNoRoutine(t *testing.T) {
	t.Parallel()
	run := model.FailoverRun{Plan: model.FailoverPlan{Steps: []model.FailoverStep{
		{Name: "freeze", State: model.RunDone, Detail: "2 lanes"},
		{Name: "groups", State: model.RunPartly, Detail: "one is left"},
		{Name: "promote", State: model.RunRunning},
		{Name: "hook_after", State: model.RunDone, Detail: "moved the address"},
	}, Groups: []model.GroupOutcome{{Group: "billing", State: "held", Detail: "a pipeline", Again: 7}}}}
	run.Warn("b rejects an ACL")
	var text strings.Builder
	writeAttention(&text, run)
	if want := "not done: one is left\nwarning: b rejects an ACL\nhook_after: moved the address\ngroup billing (held, reads 7 records again): a pipeline\n"; text.String() != want {
		t.Errorf("got:\n%swant:\n%s", &text, want)
	}
}
