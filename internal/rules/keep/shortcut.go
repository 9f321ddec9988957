package keep

import (
	"cmp"
	"slices"
	"strconv"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

// shortcut evaluates an expression in a JSON value's index, in a third of CEL's time. It knows only the usual filters, which compare
// fields with strings and integers. Unless a field is there and has the literal's type, it leaves the record to CEL.
type shortcut func(x *format.JSONIndex, root *format.JSONValue) (result, decided bool)

// Shortcut returns what Keeps would for a value in JSON, if that is quick to decide. It never decides a record for which Decode or
// Keeps has an error.
func (f *Filter) Shortcut(value []byte, x *format.JSONIndex) (keeps, decided bool) {
	if f.shortcut == nil {
		return false, false
	}
	root, err := x.Read(value)
	if err != nil || x.Irregular() {
		return false, false
	}
	return f.shortcut(x, root)
}

// shortcutOf returns nil if any part of the expression has none.
func shortcutOf(e ast.Expr) shortcut {
	name, args := e.AsCall().FunctionName(), e.AsCall().Args()
	switch name {
	case operators.LogicalAnd:
		return firstThatIs(false, []shortcut{shortcutOf(args[0]), shortcutOf(args[1])})
	case operators.LogicalOr:
		return firstThatIs(true, []shortcut{shortcutOf(args[0]), shortcutOf(args[1])})
	case operators.In:
		var equals []shortcut
		for _, element := range args[1].AsList().Elements() {
			equals = append(equals, comparison(operators.Equals, args[0], element.AsLiteral()))
		}
		return firstThatIs(true, equals)
	}
	if _, ok := orders[name]; ok {
		return comparison(name, args[0], args[1].AsLiteral())
	}
	return nil
}

// firstThatIs is || for true, and && for false.
func firstThatIs(decisive bool, parts []shortcut) shortcut {
	if len(parts) == 0 || slices.ContainsFunc(parts, func(s shortcut) bool { return s == nil }) {
		return nil
	}
	return func(x *format.JSONIndex, root *format.JSONValue) (bool, bool) {
		for _, part := range parts {
			if result, decided := part(x, root); !decided || result == decisive {
				return result, decided
			}
		}
		return !decisive, true
	}
}

// orders has the result of each comparison for a field that is less than the literal, equal to it, and greater.
var orders = map[string][3]bool{
	operators.Less: {true, false, false}, operators.LessEquals: {true, true, false}, operators.Equals: {false, true, false},
	operators.Greater: {false, false, true}, operators.GreaterEquals: {false, true, true}, operators.NotEquals: {true, false, true},
}

func comparison(operator string, field ast.Expr, literal ref.Val) shortcut {
	steps, ok := pathOf(field)
	if !ok {
		return nil
	}
	results := orders[operator]
	switch literal := literal.(type) {
	case types.String:
		return func(x *format.JSONIndex, root *format.JSONValue) (bool, bool) {
			v, found := steps.follow(x, root)
			if !found || x.Kind(&v) != '"' {
				return false, false
			}
			return results[1+cmp.Compare(string(x.Content(&v)), string(literal))], true
		}
	case types.Int:
		return func(x *format.JSONIndex, root *format.JSONValue) (bool, bool) {
			v, found := steps.follow(x, root)
			if !found {
				return false, false
			}
			n, err := strconv.ParseInt(string(x.Text(&v)), 10, 64)
			return results[1+cmp.Compare(n, int64(literal))], err == nil
		}
	}
	return nil
}

// path leads from the record's value to a field.
type path []step

// step selects an object's member by its name, or else a list's element.
type step struct {
	inside byte // the first of that object or list
	name   string
	index  int64
}

func pathOf(e ast.Expr) (path, bool) {
	if e.Kind() == ast.SelectKind && !e.AsSelect().IsTestOnly() {
		p, ok := pathOf(e.AsSelect().Operand())
		return append(p, step{inside: '{', name: e.AsSelect().FieldName()}), ok
	}
	if call := e.AsCall(); call.FunctionName() == operators.Index {
		p, ok := pathOf(call.Args()[0])
		index, isInt := call.Args()[1].AsLiteral().(types.Int)
		return append(p, step{inside: '[', index: int64(index)}), ok && isInt
	}
	return nil, e.AsIdent() == mask.RootValue
}

func (p path) follow(x *format.JSONIndex, root *format.JSONValue) (format.JSONValue, bool) {
	v, found := *root, true
	for _, s := range p {
		switch {
		case !found || x.Kind(&v) != s.inside:
			return v, false
		case s.inside == '{':
			v, found = x.Member(v, s.name)
		default:
			v, found = x.Element(v, s.index)
		}
	}
	return v, found
}
