package releasetest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// additionsFile lists the Go names that were exported since the release.
const additionsFile = "testdata/additions.txt"

// goNames lists what other modules can use: "api.Link", "api.Link.Method" and "api.Link.Field". It leaves out the fields of
// JSON and YAML types, which grow with the product's output and configuration.
func (s surface) goNames() (names []string) {
	for _, p := range s.packages {
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			qualified := strings.TrimPrefix(p.Path(), module+"/") + "." + name
			names = append(names, qualified)
			if typ, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
				for _, member := range memberNames(typ.Type()) {
					names = append(names, qualified+"."+member)
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

func memberNames(typ types.Type) (names []string) {
	if fields, ok := typ.Underlying().(*types.Struct); ok && !isEncoded(fields) {
		for field := range fields.Fields() {
			names = append(names, field.Name())
		}
	}
	if !types.IsInterface(typ) {
		typ = types.NewPointer(typ)
	}
	for method := range types.NewMethodSet(typ).Methods() {
		names = append(names, method.Obj().Name())
	}
	return slices.DeleteFunc(names, func(name string) bool { return !token.IsExported(name) })
}

// isEncoded reports whether a struct is read or written as JSON or YAML.
func isEncoded(s *types.Struct) bool {
	for i := range s.NumFields() {
		if tag := reflect.StructTag(s.Tag(i)); tag.Get("json")+tag.Get("yaml") != "" {
			return true
		}
	}
	return false
}

// unexplained compares the names that next adds with a list, whose lines are a name, a colon and a reason.
func (s surface) unexplained(next surface, list string) (problems []string) {
	released := s.goNames()
	added := slices.DeleteFunc(next.goNames(), func(name string) bool {
		_, found := slices.BinarySearch(released, name)
		return found
	})
	for line := range strings.Lines(strings.TrimPrefix(list, "\ufeff")) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), ":")
		name = strings.TrimSpace(name)
		switch i := slices.Index(added, name); {
		case name == "" || strings.HasPrefix(name, "#"):
		case i < 0:
			problems = append(problems, name+" is listed twice or is no addition: remove its line")
		case strings.TrimSpace(reason) != "":
			added = slices.Delete(added, i, i+1)
		}
	}
	for _, name := range added {
		problems = append(problems, name+" is newly exported: make it private or internal, or add a line with the reason why it cannot be")
	}
	return problems
}

func TestSurface_AddedGoNamesNeedAReason(t *testing.T) {
	t.Parallel()
	of := func(source string) surface {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", "package api\n"+source, 0)
		check(t, err)
		p, err := new(types.Config).Check(module+"/api", files, []*ast.File{file}, nil)
		check(t, err)
		return surface{packages: []*types.Package{p}}
	}
	was := of("type Client struct{}; type Link struct{ Name string `json:\"name\"` }; type Backend interface{}")
	next := of(`type Client struct{ Field, hidden int }; func (*Client) Method() {}; type Backend interface{ Flush() }
		func Listed() {}; const Unreasoned = 1; var Unlisted, private int
		type Link struct{ Name, Lag string ` + "`json:\"lag\"` }")
	var got []string
	for _, problem := range was.unexplained(next, "# a comment\r\n\r\napi.Listed: a reason\r\napi.Unreasoned:\r\napi.Gone: a reason") {
		got = append(got, strings.Join(strings.Fields(problem)[:3], " "))
	}
	want := []string{"api.Gone is listed", "api.Backend.Flush is newly", "api.Client.Field is newly", "api.Client.Method is newly", "api.Unlisted is newly", "api.Unreasoned is newly"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
