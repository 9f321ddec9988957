package repotest

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// agreedOn are the files of cluster whose code every member runs over the same entries. It has to come to the same there.
var agreedOn = []string{"state.go", "draft.go", "command.go", "apply.go", "fsm.go"}

// moody are packages whose answers differ from process to process.
var moody = []string{"time", "math/rand", "crypto/rand", "math/rand/v2", "os", "runtime", "net", "hash/maphash", "github.com/google/uuid", self + "/internal/base/pause"}

// undetermined lists what can differ between members in a folder's files: imports of moody packages, and ranges over maps in
// functions that do not sort.
func undetermined(t *testing.T, repo fs.FS, dir string, names []string) []string {
	t.Helper()
	set := token.NewFileSet()
	var files []*ast.File
	of := make(map[*ast.File]string)
	eachFile(t, repo, func(name string) bool {
		return path.Dir(name) == dir && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
	}, func(name string) {
		f, err := parser.ParseFile(set, name, read(t, repo, name), 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
		of[f] = path.Base(name)
	})
	info := &types.Info{Types: make(map[ast.Expr]types.TypeAndValue)}
	// Other packages are not needed to know which of this one's values are maps, so that errors about them mean nothing.
	conf := types.Config{Importer: noImports{}, Error: func(error) {}}
	_, _ = conf.Check(dir, set, files, info)
	var out []string
	for _, f := range files {
		name := of[f]
		if !slices.Contains(names, name) {
			continue
		}
		for _, imported := range (source{AST: f}).imports() {
			if slices.Contains(moody, imported) {
				out = append(out, name+" imports "+imported)
			}
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && rangesOverMap(fn, info) && !sorts(fn) {
				out = append(out, name+": "+fn.Name.Name+" ranges over a map and does not sort")
			}
		}
	}
	return out
}

// noImports knows no package.
type noImports struct{}

// Import implements types.Importer.
func (noImports) Import(string) (*types.Package, error) { return nil, errors.New("not needed") }

func rangesOverMap(fn *ast.FuncDecl, info *types.Info) (found bool) {
	ast.Inspect(fn, func(n ast.Node) bool {
		r, ok := n.(*ast.RangeStmt)
		if !ok {
			return true
		}
		if typ := info.Types[r.X].Type; typ != nil {
			_, isMap := typ.Underlying().(*types.Map)
			found = found || isMap
		}
		found = found || calls(r.X, "maps", "")
		return true
	})
	return found
}

func sorts(fn *ast.FuncDecl) (found bool) {
	ast.Inspect(fn, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		found = found || ok && calls(e, "slices", "Sort")
		return true
	})
	return found
}

// calls reports whether an expression calls a function of a package whose name begins so.
func calls(e ast.Expr, pkg, prefix string) bool {
	c, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	s, ok := c.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	x, ok := s.X.(*ast.Ident)
	return ok && x.Name == pkg && strings.HasPrefix(s.Sel.Name, prefix)
}

// What members agree on is made of the view and the entry alone.
func TestDeterminism_OfWhatMembersAgreeOn(t *testing.T) {
	t.Parallel()
	for _, name := range agreedOn {
		if _, err := fs.Stat(repository(t), "cluster/"+name); err != nil {
			t.Error(err)
		}
	}
	for _, v := range undetermined(t, repository(t), "cluster", agreedOn) {
		t.Error("cluster/" + v)
	}
}

func TestDeterminism_IsSeen(t *testing.T) {
	t.Parallel()
	const state = "package c\n\ntype View struct{ Members map[string]int }\n"
	for planted, want := range map[string]string{
		"import \"time\"\n\nvar now = time.Now()":                                                          "apply.go imports time",
		"import \"math/rand/v2\"\n\nvar n = rand.Int()":                                                    "apply.go imports math/rand/v2",
		"func (v *View) any() (id string) {\n\tfor id = range v.Members {\n\t}\n\treturn id\n}":            "apply.go: any ranges over a map and does not sort",
		"import \"maps\"\n\nfunc (v *View) any() {\n\tfor range maps.Keys(v.Members) {\n\t}\n}":            "apply.go: any ranges over a map and does not sort",
		"import \"slices\"\n\nfunc (v *View) ids() {\n\tfor range v.Members {\n\t}\n\tslices.Sort(nil)\n}": "",
		"func f(s []int) {\n\tfor range s {\n\t}\n}":                                                       "",
	} {
		repo := fstest.MapFS{"c/state.go": {Data: []byte(state)}, "c/apply.go": {Data: []byte("package c\n\n" + planted + "\n")}}
		if got := strings.Join(undetermined(t, repo, "c", agreedOn), "; "); got != want {
			t.Errorf("%s\nis judged %q, want %q", planted, got, want)
		}
	}
}
