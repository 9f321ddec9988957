package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// raceMark in a test's comment makes the gate run it with the race detector too, which takes about seven times the processor time.
// It is not a call like kafkatest.Long, so that a small package need not link Kafka's client for it.
const raceMark = "//lockstep:race"

var looksLikeMark = regexp.MustCompile(`(?i)^//\s*lockstep:\s*\w+\s*$`)

// markedTests returns the names of a file's tests that have raceMark. A mark that would have no effect is an error.
func markedTests(files *token.FileSet, file *ast.File) (map[string]bool, error) {
	documented := map[*ast.CommentGroup]string{}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && isTestName(f.Name.Name) {
			documented[f.Doc] = f.Name.Name
		}
	}
	marked := map[string]bool{}
	for _, group := range file.Comments {
		i := slices.IndexFunc(group.List, func(c *ast.Comment) bool { return looksLikeMark.MatchString(c.Text) })
		if i < 0 {
			continue
		}
		if group.List[i].Text != raceMark || documented[group] == "" {
			return nil, fmt.Errorf("%s: want exactly %s, directly above a test", files.Position(group.List[i].Pos()), raceMark)
		}
		marked[documented[group]] = true
	}
	return marked, nil
}

func isTestName(name string) bool { return strings.HasPrefix(name, "Test") && name != "TestMain" }

func markedPattern(tests []test) string { return pattern(tests, func(t test) bool { return t.marked }) }
