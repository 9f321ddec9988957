package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// raceMark in a test's comment makes the gate run it with the race detector too, which takes about five times the processor time.
// It is not a call like kafkatest.Long, so that a small package need not link Kafka's client for it.
const raceMark = "//lockstep:race"

var looksLikeMark = regexp.MustCompile(`(?i:^//lockstep:|^//\s*lockstep:\s*\w+\s*$)|\block-?s\w+[\W_]+race\b`)

// markedTests returns the names of a file's tests that have raceMark. A misspelled or misplaced mark is an error.
func markedTests(files *token.FileSet, file *ast.File, dir string) (map[string]bool, error) {
	documented := map[*ast.CommentGroup]*ast.FuncDecl{}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && isTestName(f.Name.Name) {
			documented[f.Doc] = f
		}
	}
	marked := map[string]bool{}
	for _, group := range file.Comments {
		i := slices.IndexFunc(group.List, func(c *ast.Comment) bool { return looksLikeMark.MatchString(c.Text) })
		if i < 0 {
			continue
		}
		if why := whyNotRaced(group.List[i].Text, documented[group], dir); why != "" {
			return nil, fmt.Errorf("%s: %q has no effect: %s", files.Position(group.List[i].Pos()), group.List[i].Text, why)
		}
		marked[documented[group].Name.Name] = true
	}
	return marked, nil
}

// whyNotRaced is empty for a valid mark. test is nil if the comment is not a test's.
func whyNotRaced(comment string, test *ast.FuncDecl, dir string) string {
	switch {
	case comment != raceMark:
		return "write exactly " + raceMark + ", alone on its line"
	case test == nil:
		return "put it directly above a function whose name starts with Test"
	case slices.Contains(scenarioPackages, dir):
		return "the gate does not race scenarios"
	case slices.Contains(callees(test), "Long"):
		return "the test calls Long, so the gate does not run it"
	case slices.Contains(callees(test), "NoRace"):
		return "the test calls NoRace"
	}
	return ""
}

func isTestName(name string) bool { return strings.HasPrefix(name, "Test") && name != "TestMain" }

func markedPattern(tests []test) string { return pattern(tests, func(t test) bool { return t.marked }) }
