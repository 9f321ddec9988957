package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"
)

// A reader takes the header of an if or a switch for a condition, and overlooks a change of state there.
func TestLint_HeadersAssignNoField(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t, repository(t), parser.SkipObjectResolution) {
		for _, field := range assignedInHeaders(s.AST) {
			t.Errorf("%s: %s is assigned in the header of an if or a switch; give the assignment its own line", s.File, field)
		}
	}
}

func TestAssignedInHeaders(t *testing.T) {
	t.Parallel()
	for code, want := range map[string][]string{
		"if l.done = true; ok {}":               {"l.done"},
		"if n.disk, err = open(); ok {}":        {"n.disk"},
		"if l.send.errors++; ok {}":             {"l.send.errors"},
		"if l.held[k] += n; ok {}":              {"l.held[k]"},
		"if (*l.count) = 1; ok {}":              {"(*l.count)"},
		"if ok {} else if l.a, l.b = f(); b {}": {"l.a", "l.b"},
		"switch l.kind = f(); l.kind {}":        {"l.kind"},
		"switch l.v = f(); l.v.(type) {}":       {"l.v"},
		"if err := l.open(); err != nil {}":     nil,
		"if err = l.open(); err != nil {}":      nil,
		"if seen[l.id]++; ok {}":                nil,
		"if l.ready { l.done = true }":          nil,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := assignedInHeaders(file); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

// assignedInHeaders lists the fields that the headers of a file's if and switch statements assign.
func assignedInHeaders(file *ast.File) []string {
	var fields []string
	for n := range ast.Preorder(file) {
		for _, e := range assignedBy(headerOf(n)) {
			if isField(e) {
				fields = append(fields, types.ExprString(e))
			}
		}
	}
	return fields
}

func headerOf(n ast.Node) ast.Stmt {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init
	case *ast.SwitchStmt:
		return n.Init
	case *ast.TypeSwitchStmt:
		return n.Init
	}
	return nil
}

func assignedBy(s ast.Stmt) []ast.Expr {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{s.X}
	}
	return nil
}

// isField reports whether e is a field, an element of one, or what one points to.
func isField(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		return true
	case *ast.IndexExpr:
		return isField(e.X)
	case *ast.StarExpr:
		return isField(e.X)
	}
	return false
}
