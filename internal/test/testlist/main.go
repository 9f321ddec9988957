// Command testlist tells the Makefile which tests belong to `make e2e`. It reads the test files below the current
// directory.
//
//	testlist long                prints a pattern for the tests that call kafkatest.Long
//	testlist e2e PARTS PATTERN   prints a line for each of the parts: its name, and flags and packages for go test. They select
//	                             its long tests, and the Kafka 3 half of those that `make test` runs on Kafka 4. An empty
//	                             PARTS or PATTERN means all.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

func main() {
	out, err := run(os.DirFS("."), parts(), os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "testlist:", err)
		os.Exit(1)
	}
	fmt.Fprintln(os.Stdout, out)
}

func run(repo fs.FS, parts []part, args []string) (string, error) {
	tests, err := findTests(repo)
	switch {
	case err != nil:
		return "", err
	case len(args) == 1 && args[0] == "long":
		return pattern(tests, func(t test) bool { return t.long }), nil
	case len(args) == 3 && args[0] == "e2e":
		return e2eLines(tests, parts, args[1], args[2])
	default:
		return "", errors.New("usage: testlist long | testlist e2e PARTS PATTERN")
	}
}

// e2eLines leaves out parts without a matching test. With a pattern, the race part runs only if it is named.
func e2eLines(tests []test, parts []part, names, match string) (string, error) {
	wanted, err := regexp.Compile(match)
	if err != nil {
		return "", err
	}
	chosen, err := named(parts, names)
	if err != nil {
		return "", err
	}
	assigned, err := assign(tests, parts)
	if err != nil {
		return "", err
	}
	if names == "" && match != "" {
		delete(assigned, racePart)
	}
	var lines []string
	for _, p := range chosen {
		selected := slices.DeleteFunc(assigned[p.name], func(t test) bool { return !wanted.MatchString(t.name) })
		if len(selected) > 0 {
			lines = append(lines, p.name+" "+goTestArgs(selected))
		}
		delete(assigned, p.name) // a part that is named twice runs once
	}
	if len(lines) == 0 {
		return "", fmt.Errorf("no test of make e2e matches PART=%q RUN=%q", names, match)
	}
	return strings.Join(lines, "\n"), nil
}

func goTestArgs(tests []test) string {
	packages := map[string]bool{}
	for _, t := range tests {
		packages["./"+t.dir] = true
	}
	all := pattern(tests, func(test) bool { return true })
	gateRunsKafka4 := pattern(tests, func(t test) bool { return t.versioned && !t.long })
	return fmt.Sprintf(`-run %s -skip %s/^4\. %s`, all, gateRunsKafka4, strings.Join(slices.Sorted(maps.Keys(packages)), " "))
}

// pattern matches exactly the names of the tests that keep accepts.
func pattern(tests []test, keep func(test) bool) string {
	var names []string
	for _, t := range tests {
		if keep(t) {
			names = append(names, t.name)
		}
	}
	slices.Sort(names)
	return "^(" + strings.Join(names, "|") + ")$"
}

type test struct {
	dir, name string
	long      bool // calls Long itself
	versioned bool // has a subtest for each Kafka version
}

// callGraph holds the functions of one directory's test files and the names that each calls.
type callGraph map[string][]string

// findTests rejects a name that is long in one package and not in another: go test selects by name in all of them.
func findTests(repo fs.FS) ([]test, error) {
	graphs, err := readCalls(repo)
	if err != nil {
		return nil, err
	}
	var tests []test
	seen := map[string]test{}
	for dir, g := range graphs {
		for name, calls := range g {
			if !strings.HasPrefix(name, "Test") {
				continue
			}
			t := test{dir: dir, name: name, long: slices.Contains(calls, "Long"), versioned: g.versioned(name, map[string]bool{})}
			if other, ok := seen[name]; ok && other.long != t.long {
				return nil, fmt.Errorf("%s is a long test in only one of %s and %s: rename one", name, dir, other.dir)
			}
			seen[name] = t
			tests = append(tests, t)
		}
	}
	return tests, nil
}

func (g callGraph) versioned(name string, visited map[string]bool) bool {
	if name == "EachVersion" || name == "EachPair" || name == "ForVersions" {
		return true
	}
	if visited[name] {
		return false
	}
	visited[name] = true
	return slices.ContainsFunc(g[name], func(callee string) bool { return g.versioned(callee, visited) })
}

func readCalls(repo fs.FS) (map[string]callGraph, error) {
	graphs := map[string]callGraph{}
	err := fs.WalkDir(repo, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(repo, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(name)
		if graphs[dir] == nil {
			graphs[dir] = callGraph{}
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil {
				graphs[dir][f.Name.Name] = callees(f)
			}
		}
		return nil
	})
	return graphs, err
}

// callees returns the functions of its own package and of kafkatest that f calls.
func callees(f *ast.FuncDecl) (names []string) {
	for n := range ast.Preorder(f) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			continue
		}
		switch fun := call.Fun.(type) {
		case *ast.Ident:
			names = append(names, fun.Name)
		case *ast.SelectorExpr:
			if pkg, ok := fun.X.(*ast.Ident); ok && pkg.Name == "kafkatest" {
				names = append(names, fun.Sel.Name)
			}
		}
	}
	return names
}
