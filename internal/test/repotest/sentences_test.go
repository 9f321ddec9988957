package repotest

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// Sentences are for operators. Code decides by a finding's kind, reason and subjects, and by the fields of rows and outcomes.
func TestSentences_AreNotSearched(t *testing.T) {
	t.Parallel()
	searches := []string{"Contains", "HasPrefix", "HasSuffix", "Cut", "CutPrefix", "CutSuffix", "Index", "LastIndex", "MatchString", "FindString", "FindAllString", "FindStringSubmatch"}
	sentences := []string{"Detail", "Remedy", "Why", "Summary"}
	for _, s := range sources(t, repository(t), 0) {
		if s.Test || s.File == "internal/model/sentences.go" || strings.HasPrefix(s.Dir, "e2e") || strings.HasPrefix(s.Dir, "internal/test/") || strings.HasSuffix(s.Dir, "test") {
			continue
		}
		ast.Inspect(s.AST, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 && slices.Contains(searches, selected(call.Fun)) && slices.Contains(sentences, selected(call.Args[0])) {
				t.Errorf("%s searches a %s with %s: add a field, or read what is stored in internal/model/sentences.go", s.File, selected(call.Args[0]), selected(call.Fun))
			}
			return true
		})
	}
}

// selected returns b for the expression a.b, and "" for any other.
func selected(e ast.Expr) string {
	if s, ok := e.(*ast.SelectorExpr); ok {
		return s.Sel.Name
	}
	return ""
}
