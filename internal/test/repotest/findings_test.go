package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/failover"
	"lockstep/failover/drill"
	"lockstep/failover/failback"
	"lockstep/internal/model"
)

// generatedTable is the first table of a text.
var generatedTable = regexp.MustCompile(`(?m)(^\|.*\n)+`)

func TestDocs_FindingsAreTheDescriptions(t *testing.T) {
	t.Parallel()
	const plain = "| kind | meaning | what to do |"
	of := func(level model.Level) []model.Description {
		return slices.DeleteFunc(failover.Descriptions(), func(d model.Description) bool { return d.Level != level })
	}
	for _, c := range []struct {
		page, heading, header string
		rows                  []model.Description
	}{
		{"docs/failover.md", "### Reasons against a failover", plain, of(model.LevelUnsafe)},
		{"docs/failover.md", "### Warnings", plain, of(model.LevelWarning)},
		{"docs/failover.md", "### Notes", plain, of(model.LevelNote)},
		{"docs/failback.md", "### Findings", plain, failback.Descriptions()},
		{"docs/drill.md", "## The checks", "| check | what it does | if it is not `ok` |", drill.Descriptions()},
	} {
		want := []string{c.header, "|---|---|---|"}
		for _, d := range c.rows {
			want = append(want, fmt.Sprintf("| `%s` | %s | %s |", strings.Join(d.Kinds, "`, `"), d.Meaning, d.Action))
		}
		head, section, _ := strings.Cut(read(t, repository(t), c.page), "\n"+c.heading+"\n")
		at := generatedTable.FindStringIndex(section)
		if at == nil || strings.Contains(section[:at[0]], "\n#") {
			t.Fatalf("%s has no table under %q", c.page, c.heading)
		}
		if table := strings.Join(want, "\n") + "\n"; os.Getenv("UPDATE_GOLDEN") != "" {
			page := head + "\n" + c.heading + "\n" + section[:at[0]] + table + section[at[1]:]
			if err := os.WriteFile(filepath.Join(root, c.page), []byte(page), 0o600); err != nil {
				t.Fatal(err)
			}
		} else if d := cmp.Diff(table, section[at[0]:at[1]]); d != "" {
			t.Errorf("%s (UPDATE_GOLDEN=1 regenerates the table from descriptions.go): -want +got\n%s", c.page, d)
		}
	}
}

// The kinds that the code gives to findings, and the names of a drill's checks, are exactly those that are described.
func TestFindings_EveryKindIsDescribed(t *testing.T) {
	t.Parallel()
	made := map[string][]string{}
	for _, s := range sources(t, repository(t), parser.SkipObjectResolution) {
		switch {
		case s.Test:
		case s.Dir == "failover/drill":
			made["drill"] = append(made["drill"], drillChecks(s)...)
		case s.Dir == "failover/failback":
			made["failback"] = append(made["failback"], findingKinds(t, s)...)
		default:
			made["failover"] = append(made["failover"], findingKinds(t, s)...)
		}
	}
	for name, all := range map[string][]model.Description{"failover": failover.Descriptions(), "failback": failback.Descriptions(), "drill": drill.Descriptions()} {
		var described []string
		for _, d := range all {
			described = append(described, d.Kinds...)
			if len(strings.Fields(d.Meaning)) < 5 || len(strings.Fields(d.Action)) < 3 || (d.Level == "") != (name == "drill") {
				t.Errorf("%s needs a meaning, what to do and, if it is a finding, a level: %+v", d.Kinds, d)
			}
		}
		slices.Sort(described)
		slices.Sort(made[name])
		if d := cmp.Diff(slices.Compact(made[name]), described); d != "" {
			t.Errorf("descriptions.go of %s: -without a description +described, but not in the code\n%s", name, d)
		}
	}
}

func drillChecks(s source) (names []string) {
	ast.Inspect(s.AST, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(v.Names[0].Name, "Check") && len(v.Values) == 1 {
			names = append(names, strings.Trim(types.ExprString(v.Values[0]), `"`))
		}
		return true
	})
	return names
}

// computedKinds has the values of each expression that is a finding's kind, unless it is the kind's literal.
var computedKinds = map[string][]string{
	"kind": nil, "e.kind": nil, `string(kind) + "_" + f.Kind`: nil, // they pass on a kind that is found where it is set
	"model.KindConnectOffsetsAhead":  {model.KindConnectOffsetsAhead},
	"string(model.KindDiscard)":      {string(model.KindDiscard)},
	"model.KindLaterCommits":         {model.KindLaterCommits},
	"string(plan.Kind)":              {string(model.KindFailback)},
	`string(i.Kind) + "_differ"`:     {"acls_differ", "configs_differ", "quotas_differ", "users_differ"},
	`string(h.kind) + "_not_synced"`: handedOver("not_synced"),
	`string(h.kind) + "_unread"`:     handedOver("unread"),
	// A failback puts a prefix before these.
	`"changed"`: handedOver("changed"), `"kept"`: handedOver("kept"), `"not_synced"`: handedOver("not_synced"), `"unread"`: handedOver("unread"),
	`"covered"`: {"acls_covered"},
}

func handedOver(state string) []string {
	return []string{"acls_" + state, "configs_" + state, "quotas_" + state}
}

func findingKinds(t *testing.T, s source) (kinds []string) {
	t.Helper()
	for _, e := range kindExpressions(s) {
		text := types.ExprString(e)
		if values, ok := computedKinds[text]; ok {
			kinds = append(kinds, values...)
		} else if kind, err := strconv.Unquote(text); err == nil {
			kinds = append(kinds, kind)
		} else {
			t.Errorf("%s: add the values of the kind %s to computedKinds", s.File, text)
		}
	}
	return kinds
}

// kindExpressions returns what a file uses as the kind of a model.Finding. The verdict also builds findings as entries, by
// assignments, and through its functions unsafe and note.
func kindExpressions(s source) (out []ast.Expr) {
	judges := s.Dir == "failover" || s.Dir == "failover/failback"
	field := func(e ast.Expr) {
		literal, ok := e.(*ast.CompositeLit)
		if !ok {
			return
		}
		for _, element := range literal.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok && strings.EqualFold(types.ExprString(pair.Key), "kind") {
				out = append(out, pair.Value)
			}
		}
	}
	ast.Inspect(s.AST, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if name := types.ExprString(n.Type); name == "model.Finding" || judges && name == "entry" {
				field(n)
			} else if name == "[]model.Finding" {
				for _, element := range n.Elts {
					field(element)
				}
			}
		case *ast.AssignStmt:
			for i, left := range n.Lhs {
				name := strings.ToLower(types.ExprString(left))
				if judges && len(n.Lhs) == len(n.Rhs) && (name == "kind" || strings.HasSuffix(name, ".kind")) {
					out = append(out, n.Rhs[i])
				}
			}
		case *ast.CallExpr:
			if name := types.ExprString(n.Fun); judges && (name == "unsafe" || name == "note") {
				out = append(out, n.Args[0])
			}
		}
		return true
	})
	return out
}
