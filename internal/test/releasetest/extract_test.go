package releasetest

import (
	"go/ast"
	"go/constant"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "lockstep"

// surfaceOf reads the surface of a tree. It asks the binary and the type checker, so code may move between files and packages.
func surfaceOf(t *testing.T, tree string) surface {
	t.Helper()
	keys, err := filepath.Abs("testdata/keys/main.go")
	check(t, err)
	names := slices.Concat(commandNames(t, binary(t, tree)), lines(output(t, tree, "go", "run", keys)))
	for _, p := range productPackages(t, tree) {
		names = append(names, constantNames(p)...)
		if isPublic(p.Types) {
			names = append(names, jsonNames(p.Types)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// helpFlag matches the line of a flag in --help: its shorthand, its name, and the word for its value if it needs one.
var helpFlag = regexp.MustCompile(`(?m)^ {2}(?:(-\w), | {4})(--[\w.-]+)(?:( \S+)?\[=.*?\]|( \S+))?(?: {2}|$)`)

// commandNames lists a command, its flags, and those of all commands below it.
func commandNames(t *testing.T, program string, path ...string) []string {
	t.Helper()
	dir, line := filepath.Dir(program), strings.Join(append([]string{"lockstep"}, path...), " ")
	names := []string{"command " + line}
	for _, m := range helpFlag.FindAllStringSubmatch(output(t, dir, program, append(slices.Clone(path), "--help")...), -1) {
		shorthand, flag := m[1], "flag "+line+" "+m[2]
		if m[2] == "--help" {
			continue
		}
		if m[4] != "" {
			flag += " VALUE"
		}
		names = append(names, flag, strings.TrimSpace(flag+" "+shorthand))
	}
	// Completing "help" offers commands only. Completing the command itself would query a service for links and lanes.
	for _, offer := range lines(output(t, dir, program, slices.Concat([]string{"__complete", "help"}, path, []string{""})...)) {
		if sub, _, _ := strings.Cut(offer, "\t"); !strings.HasPrefix(sub, ":") {
			names = append(names, commandNames(t, program, append(slices.Clone(path), sub)...)...)
		}
	}
	return names
}

var notProduct = regexp.MustCompile(`^lockstep/(bench|e2e|internal/test|.*test)(/|$)`)

func productPackages(t *testing.T, tree string) []*packages.Package {
	t.Helper()
	const noVCS = "-buildvcs=false"
	paths := slices.DeleteFunc(lines(output(t, tree, "go", "list", noVCS, "./...")), notProduct.MatchString)
	mode := packages.NeedName | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: tree, Mode: mode, BuildFlags: []string{noVCS}}, paths...)
	check(t, err)
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("load %s: %v", p.PkgPath, p.Errors)
		}
	}
	slices.SortFunc(loaded, func(a, b *packages.Package) int { return strings.Compare(a.PkgPath, b.PkgPath) })
	return loaded
}

func isPublic(p *types.Package) bool {
	return p.Name() != "main" && !slices.Contains(strings.Split(p.Path(), "/"), "internal")
}

var (
	routeName  = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /\S+$`)
	metricName = regexp.MustCompile(`^lockstep(_[a-z0-9]+)+$`)
	stateName  = regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`)
)

// constantNames lists the routes and metrics among a package's constant expressions. The states and reasons that users see are
// constants of internal/model and the names in the table of findings.
func constantNames(p *packages.Package) (names []string) {
	for _, file := range p.Syntax {
		ast.Inspect(file, func(n ast.Node) bool {
			if row := routeOf(p.TypesInfo, n); routeName.MatchString(row) {
				names = append(names, "route "+row)
			}
			if field, ok := n.(*ast.KeyValueExpr); ok && p.PkgPath == module+"/internal/base/finding" && types.ExprString(field.Key) == "Name" {
				if kind := stringOf(p.TypesInfo.Types[field.Value].Value); kind != "" {
					names = append(names, "state "+kind)
				}
			}
			expr, _ := n.(ast.Expr)
			text := stringOf(p.TypesInfo.Types[expr].Value)
			switch {
			case routeName.MatchString(text):
				names = append(names, "route "+text)
			case metricName.MatchString(text):
				names = append(names, "metric "+text)
			}
			return text == "" // not the parts of a concatenation
		})
	}
	if p.PkgPath == module+"/internal/model" {
		for _, name := range p.Types.Scope().Names() {
			if c, ok := p.Types.Scope().Lookup(name).(*types.Const); ok && c.Exported() && stateName.MatchString(stringOf(c.Val())) {
				names = append(names, "state "+stringOf(c.Val()))
			}
		}
	}
	return names
}

// routeOf returns the method and pattern of a row of the table of routes, and no route for any other node.
func routeOf(info *types.Info, n ast.Node) string {
	row, ok := n.(*ast.CompositeLit)
	if !ok {
		return ""
	}
	fields := map[string]string{}
	for _, element := range row.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok {
			fields[types.ExprString(field.Key)] = stringOf(info.Types[field.Value].Value)
		}
	}
	return fields["method"] + " " + fields["pattern"]
}

func stringOf(v constant.Value) string {
	if v == nil || v.Kind() != constant.String {
		return ""
	}
	return constant.StringVal(v)
}

// jsonNames lists the JSON fields of a package's exported types.
func jsonNames(p *types.Package) (names []string) {
	for _, name := range p.Scope().Names() {
		if typ, ok := p.Scope().Lookup(name).(*types.TypeName); ok && typ.Exported() {
			for _, field := range jsonFields(typ.Type().Underlying(), nil) {
				names = append(names, "json "+strings.TrimPrefix(p.Path(), module+"/")+"."+name+" "+field)
			}
		}
	}
	return names
}

// jsonFields lists the tagged fields below a type as dotted paths. It stops at exported types of public packages, which are
// listed under their own names, and at the types in outer, which contain this one.
func jsonFields(typ types.Type, outer []types.Type) (fields []string) {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		if o := typ.Obj(); o.Pkg() != nil && (!o.Exported() || !isPublic(o.Pkg())) && !slices.Contains(outer, types.Type(typ)) {
			return jsonFields(typ.Underlying(), append(outer, typ))
		}
	case interface{ Elem() types.Type }:
		return jsonFields(typ.Elem(), outer)
	case *types.Struct:
		for i := range typ.NumFields() {
			field := typ.Field(i)
			switch name, _, _ := strings.Cut(reflect.StructTag(typ.Tag(i)).Get("json"), ","); {
			case name == "" && field.Embedded():
				fields = append(fields, jsonFields(field.Type().Underlying(), outer)...)
			case name != "" && name != "-" && field.Exported():
				fields = append(fields, name)
				for _, inner := range jsonFields(field.Type(), outer) {
					fields = append(fields, name+"."+inner)
				}
			}
		}
	}
	return fields
}
