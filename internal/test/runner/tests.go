package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// selection is a part of make e2e, with the flags and packages for go test that select its tests.
type selection struct {
	part string
	args []string // none if the part has only the tests below, or those of another tree
	// inProcess adds the tests of the gate that are not scenarios, with the race detector.
	inProcess bool
}

// selectParts selects the long tests, and the Kafka 3 half of those that make ci runs on Kafka 4. Empty names or an empty match mean
// all. It leaves out parts without a matching test. With a match, the parts race and previous run only if they are named.
func selectParts(tests []test, parts []part, names, match string) ([]selection, error) {
	wanted, err := regexp.Compile(match)
	if err != nil {
		return nil, err
	}
	chosen, err := named(parts, names)
	if err != nil {
		return nil, err
	}
	assigned, err := assign(tests, parts)
	if err != nil {
		return nil, err
	}
	if names == "" && match != "" {
		chosen = slices.DeleteFunc(slices.Clone(chosen), func(p part) bool { return p.name == racePart || p.name == previousPart })
	}
	var selections []selection
	for _, p := range chosen {
		selected := slices.DeleteFunc(assigned[p.name], func(t test) bool { return !wanted.MatchString(t.name) })
		next := selection{part: p.name}
		if len(selected) > 0 {
			next.args = goTestArgs(selected)
		}
		next.inProcess = p.name == racePart && slices.ContainsFunc(tests, func(t test) bool { return t.inProcess() && wanted.MatchString(t.name) })
		namedTwice := slices.ContainsFunc(selections, func(s selection) bool { return s.part == p.name })
		if !namedTwice && (next.args != nil || next.inProcess || p.name == previousPart) {
			selections = append(selections, next)
		}
	}
	if len(selections) == 0 {
		return nil, fmt.Errorf("no test of make e2e matches PART=%q RUN=%q", names, match)
	}
	return selections, nil
}

func goTestArgs(tests []test) []string {
	packages, all := selectExactly(tests)
	gateRunsKafka4 := pattern(tests, func(t test) bool { return t.versioned && !t.long })
	return append([]string{"-run", all, "-skip", gateRunsKafka4 + `/^4\.`}, packages...)
}

// selectExactly returns the packages of some tests, and a pattern for their names.
func selectExactly(tests []test) (packages []string, run string) {
	for _, t := range tests {
		packages = append(packages, "./"+t.dir)
	}
	slices.Sort(packages)
	return slices.Compact(packages), pattern(tests, func(test) bool { return true })
}

func longPattern(tests []test) string { return pattern(tests, func(t test) bool { return t.long }) }

// pattern matches exactly the names of the tests that keep accepts.
func pattern(tests []test, keep func(test) bool) string {
	var names []string
	for _, t := range tests {
		if keep(t) {
			names = append(names, t.name)
		}
	}
	slices.Sort(names)
	return "^(" + strings.Join(slices.Compact(names), "|") + ")$"
}

type test struct {
	dir, name string
	long      bool // calls Long itself
	versioned bool // has a subtest for each Kafka version
	marked    bool // has raceMark
}

// inProcess reports whether the gate runs the test, and not as a scenario.
func (t test) inProcess() bool { return !t.long && !slices.Contains(scenarioPackages, t.dir) }

// callGraph holds the functions of one directory's test files by their names.
type callGraph map[string]function

type function struct {
	calls  []string
	marked bool
}

// findTests rejects a name that is long in one package and not in another: go test selects by name in all of them.
func findTests(repo fs.FS) ([]test, error) {
	graphs, err := readCalls(repo)
	if err != nil {
		return nil, err
	}
	var tests []test
	seen := map[string]test{}
	for dir, g := range graphs {
		for name, f := range g {
			t := test{dir: dir, name: name, long: slices.Contains(f.calls, "Long"), versioned: g.versioned(name, map[string]bool{}), marked: f.marked}
			if !strings.HasPrefix(name, "Test") {
				if t.long {
					return nil, fmt.Errorf("%s in %s calls Long, so no part would have its tests: call Long in each test", name, dir)
				}
				continue
			}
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
	return slices.ContainsFunc(g[name].calls, func(callee string) bool { return g.versioned(callee, visited) })
}

func readCalls(repo fs.FS) (map[string]callGraph, error) {
	graphs := map[string]callGraph{}
	err := eachFile(repo, func(name string, text []byte) error {
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil {
			return err
		}
		dir := path.Dir(name)
		marked, err := markedTests(files, file, dir)
		if err != nil {
			return err
		}
		if graphs[dir] == nil {
			graphs[dir] = callGraph{}
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil {
				graphs[dir][f.Name.Name] = function{calls: callees(f), marked: marked[f.Name.Name]}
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
