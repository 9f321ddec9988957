package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/app/manual"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// reasons returns every reason that the model has, as its source says.
func reasons(t *testing.T) (out []model.Reason) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), "../../../internal/model/state.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		v, ok := n.(*ast.ValueSpec)
		if !ok || len(v.Values) != 1 || !strings.HasPrefix(v.Names[0].Name, "Reason") || v.Names[0].Name == "ReasonNone" {
			return true
		}
		text, err := strconv.Unquote(v.Values[0].(*ast.BasicLit).Value)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, model.Reason(text))
		return true
	})
	if len(out) < 20 {
		t.Fatalf("found only %d reasons", len(out))
	}
	return out
}

// samples has a value for each placeholder of a usage.
var samples = map[string]string{
	"LINK": "dr", "LANE": "dr:orders/3", "LINK:TOPIC": "dr:orders", "TOPIC": "orders", "TOPIC:PARTITION": "orders:3", "TOPICS_FLAG": "--topics a,b",
	"GROUP": "--group=-x", "GROUP_FLAG": "--group=g", "STATE": "stopped", "KIND": "acls", "N": "4", "OFFSET": "7", "TEXT": "why", "ID": "20260101-000000",
	"OPTIONS": "--topics a --topics b --planned --fence=acl", "RUN": "failback", "FILE": "tail.jsonl",
}

func TestFindings_HaveRunbooksAndCommandsThatParse(t *testing.T) {
	t.Parallel()
	for _, k := range finding.Table {
		if _, err := manual.Text(k.Runbook); err != nil || k.Runbook == "" {
			t.Errorf("%s has no runbook: %v", k.Name, err)
		}
	}
	for _, section := range []finding.Section{finding.Failover, finding.Failback, finding.Status} {
		for _, d := range section.Descriptions() {
			if d.Level == "" || d.Meaning == "" || d.Action == "" && section != finding.Status {
				t.Errorf("a level, a meaning or what to do is missing: %+v", d)
			}
		}
	}
	for _, u := range model.Usages {
		var args []string
		for word := range strings.FieldsSeq(u.With().Line) {
			if word != strings.ToLower(word) {
				args = append(args, samples[word])
			}
		}
		line := strings.TrimPrefix(u.With(args...).Line, "lockstep ")
		if err := (commandLine{line, true}).check(); err != nil || slices.Contains(args, "") {
			t.Errorf("%s with %q: %v", u.With().Line, args, err)
		}
	}
}

func TestButtons_SendTheOrderOfTheirCommand(t *testing.T) {
	t.Parallel()
	lane := model.Lane{Link: "dr", Topic: "orders", Partition: 3}
	buttons := []model.Command{model.LaneAdvice(model.ReasonCorrupt, lane, 7)[0].Command}
	for _, u := range model.Usages {
		if c := u.On(lane); c.Action != nil && !c.Action.NeedsOffset {
			buttons = append(buttons, c)
		}
	}
	for _, c := range buttons {
		b := &orderBackend{steps: []model.OrderStep{skipStep(isDone)}}
		if c.Action.Order.Match {
			b.steps[0].Match = new(model.Match)
		}
		out, errs, code := lockstep(t).With("--yes", "--server", b.serve(t)).Run(strings.Fields(c.Line)[1:]...)
		if code != ui.ExitOK || len(b.done()) != 1 {
			t.Fatalf("%s: exit code %d, %d orders: %s%s", c.Line, code, len(b.done()), out, errs)
		}
		sent := b.got[0] // its dry run, after which an adoption names the lanes
		sent.By, sent.DryRun = "", false
		if d := cmp.Diff(sent, c.Action.Order); d != "" {
			t.Errorf("%s: -command +button\n%s", c.Line, d)
		}
	}
}

// The page about lanes has every reason.
func TestLanesPage_HasEveryReason(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/lanes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range reasons(t) {
		if !strings.Contains(string(page), "`"+string(r)+"`") {
			t.Errorf("docs/lanes.md does not tell about %s", r)
		}
	}
}
