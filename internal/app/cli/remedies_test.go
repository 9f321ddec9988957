package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"lockstep/internal/app/ui"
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

var advised = regexp.MustCompile(`lockstep ((?:links|lanes|topics) [a-z]+ [^\s;,]+(?: --to OFFSET)?)`)

// onlyLooks are commands that give no order.
var onlyLooks = regexp.MustCompile(`lockstep (failover|failback) (plan|status) [^\s;,]+`)

// Whatever a lane stopped for: each command in its remedy is taken as it is written there, and gives one order.
func TestRemedies_EachCommandGivesAnOrder(t *testing.T) {
	t.Parallel()
	lane := model.Lane{Link: "dr", Topic: "orders", Partition: 3}
	for _, r := range reasons(t) {
		remedy := model.Remedy(r, lane)
		remedy = onlyLooks.ReplaceAllString(remedy, "look")
		commands := advised.FindAllStringSubmatch(remedy, -1)
		if remedy == "" || strings.Count(remedy, "lockstep ") != len(commands) {
			t.Errorf("%s: %q has commands of another form than those that are tried here", r, remedy)
		}
		for _, m := range commands {
			b := &orderBackend{steps: []model.OrderStep{skipStep(isDone)}}
			args := append(strings.Fields(strings.Replace(m[1], "OFFSET", "7", 1)), "--yes", "--server", b.serve(t))
			if out, errs, code := lockstep(t, args...); code != ui.ExitOK || len(b.done()) != 1 {
				t.Errorf("%s: lockstep %s: exit code %d, %d orders: %s%s", r, m[1], code, len(b.done()), out, errs)
			}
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
