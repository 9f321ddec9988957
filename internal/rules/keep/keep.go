// Package keep compiles and evaluates the CEL expressions that choose which records are copied.
package keep

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/ext"
	"cel.dev/cel-go/interpreter"

	"lockstep/internal/rules/mask"
)

// The limits of an expression. Cost is CEL's own measure, about one for each operation. It does not depend on the machine, so
// every node decides alike.
const (
	maxLength  = 10_000
	maxNesting = 32
	maxCost    = 100_000
)

const timestampName = "timestamp"

// Filter is a compiled expression. It is safe for concurrent use.
type Filter struct {
	Key, Value Use
	Headers    bool
	Unpacks    bool // it needs format.Input.Unpack

	program        cel.Program
	shortcut       shortcut // nil if there is none
	tree           *ast.AST
	inKey, inValue *selection
}

// Use says how much of a key or value an expression reads.
type Use struct {
	Read   bool
	Fields mask.Fields
}

// Input is what an expression sees of a record. Key and Value are as format.Format decodes them.
type Input struct {
	Key, Value any
	Headers    map[string]any // a string, bytes or nil
	Timestamp  int64          // milliseconds since 1970
}

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(
		cel.Variable(mask.RootKey, cel.DynType), cel.Variable(mask.RootValue, cel.DynType),
		cel.Variable(mask.RootHeaders, cel.MapType(cel.StringType, cel.DynType)), cel.Variable(timestampName, cel.TimestampType),
		cel.CrossTypeNumericComparisons(true), cel.OptionalTypes(), ext.Strings(),
		opening(mask.InJSON), opening(mask.InBase64), opening(mask.InAny),
		cel.ASTValidators(cel.ValidateRegexLiterals(), cel.ValidateTimestampLiterals(), cel.ValidateDurationLiterals()),
		cel.ParserExpressionSizeLimit(maxLength), cel.ParserRecursionLimit(maxNesting),
	)
})

// Compile checks an expression. The error is one line.
func Compile(expression string) (*Filter, error) {
	env, err := environment()
	if err != nil {
		return nil, fmt.Errorf("set up CEL: %w", err)
	}
	checked, issues := env.Compile(expression)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		message, _, _ := strings.Cut(first.Message, " (in container")
		message = strings.Join(strings.Fields(message), " ")
		if offset, ok := errorOffset(expression, first); ok {
			return nil, fmt.Errorf("at character %d: %s", offset+1, message)
		}
		return nil, errors.New(message)
	}
	if t := checked.OutputType(); t != cel.BoolType && t != cel.DynType {
		return nil, fmt.Errorf("its result is %s, not true or false", t)
	}
	f := &Filter{tree: checked.NativeRep()}
	f.program, err = env.Program(checked, programOptions(env, checked)...)
	if err != nil {
		return nil, err
	}
	tree := ast.NavigateAST(f.tree)
	f.Key, f.Value, f.Headers = use(tree, mask.RootKey), use(tree, mask.RootValue), use(tree, mask.RootHeaders).Read
	f.inKey, f.inValue = selectionOf(tree, mask.RootKey), selectionOf(tree, mask.RootValue)
	f.shortcut = shortcutOf(f.tree.Expr())
	f.Unpacks = len(ast.MatchDescendants(tree, ast.FunctionMatcher(functionName(mask.InAny)))) > 0
	return f, nil
}

// programOptions counts steps only where a record could take too many. Counting takes longer than most expressions do.
func programOptions(env *cel.Env, checked *cel.Ast) []cel.ProgramOption {
	options := []cel.ProgramOption{cel.EvalOptions(cel.OptOptimize)}
	if estimate, err := env.EstimateCost(checked, unknownSizes{}); err != nil || estimate.Max > maxCost/10 {
		options = append(options, cel.CostLimit(maxCost))
	}
	return options
}

// unknownSizes lets CEL assume that a record's strings and lists can have any size.
type unknownSizes struct{}

func (unknownSizes) EstimateSize(cost.AstNode) *cost.SizeEstimate { return nil }

func (unknownSizes) EstimateCallCost(string, string, *cost.AstNode, []cost.AstNode) *cost.CallEstimate {
	return nil
}

// errorOffset returns the number of characters before the place of an error.
func errorOffset(expression string, e *cel.Error) (int, bool) {
	lines := strings.SplitAfter(expression, "\n")
	line, column := e.Location.Line(), e.Location.Column()
	if line < 1 || line > len(lines) || column < 0 {
		return 0, false
	}
	return len([]rune(strings.Join(lines[:line-1], ""))) + column, true
}

// use finds the fields that an expression selects from a variable.
func use(tree ast.NavigableExpr, variable string) Use {
	var u Use
	for _, e := range mentions(tree, variable) {
		if !u.Read {
			u = Use{Read: true, Fields: mask.Fields{}}
		}
		u.Fields = with(u.Fields, e)
	}
	return u
}

func mentions(tree ast.NavigableExpr, variable string) []ast.NavigableExpr {
	return ast.MatchDescendants(tree, func(e ast.NavigableExpr) bool {
		return e.Kind() == ast.IdentKind && strings.TrimPrefix(e.AsIdent(), ".") == variable
	})
}

// with adds to f what is read of e: the chain of selections, and of indexes by a literal number, that starts there. What the chain
// ends at may be used in any way.
func with(f mask.Fields, e ast.NavigableExpr) mask.Fields {
	parent, ok := e.Parent()
	if f == nil || !ok {
		return nil
	}
	if parent.Kind() == ast.SelectKind {
		name := parent.AsSelect().FieldName()
		below, ok := f[name]
		if !ok {
			below = mask.Fields{}
		}
		f[name] = with(below, parent)
		return f
	}
	if call := parent.AsCall(); call.FunctionName() == operators.Index {
		if index, ok := call.Args()[1].AsLiteral().(types.Int); ok {
			f[strconv.FormatInt(int64(index), 10)] = nil
			return with(f, parent)
		}
	}
	return nil
}

// Keeps evaluates the expression. The error is a *mask.Unreadable; CEL's own may quote the record, and is not passed on.
func (f *Filter) Keeps(in *Input) (bool, error) {
	out, _, err := f.program.Eval((*activation)(in))
	if keeps, ok := out.(types.Bool); ok && err == nil {
		return bool(keeps), nil
	}
	var cancelled interpreter.EvalCancelledError
	switch {
	case err == nil:
		return false, mask.Unreadablef("keep gives neither true nor false")
	case errors.As(err, &cancelled) && cancelled.Cause == interpreter.CostLimitExceeded:
		return false, mask.Unreadablef("keep takes more than %d steps", maxCost)
	case errors.Is(err, errNoDocument):
		return false, errNoDocument
	case strings.HasPrefix(err.Error(), "no such key"):
		return false, mask.Unreadablef("keep reads a field or header that the record lacks, or a field of null; test for it with has(%s)", f.testedPath(err))
	}
	return false, mask.Unreadablef("keep fails on it, probably because a field is null or of another type")
}

// testedPath returns the argument of has() for the field that an error is about, or "" if that is not a path of names. With ".?" the test is
// false wherever the path ends early: at a missing field, or at null, such as after in a Debezium delete.
func (f *Filter) testedPath(err error) string {
	failed, ok := errors.AsType[*types.Err](err)
	if !ok {
		return ""
	}
	found := ast.MatchDescendants(ast.NavigateAST(f.tree), func(e ast.NavigableExpr) bool { return e.ID() == failed.NodeID() })
	if len(found) == 0 {
		return ""
	}
	e, path := ast.Expr(found[0]), ""
	for ; e.Kind() == ast.SelectKind; e = e.AsSelect().Operand() {
		path = "." + e.AsSelect().FieldName() + path
	}
	if e.Kind() != ast.IdentKind {
		return ""
	}
	if strings.Count(path, ".") > 1 {
		path = ".?" + path[1:]
	}
	return e.AsIdent() + path
}

type activation Input

func (a *activation) ResolveName(name string) (any, bool) {
	switch name {
	case mask.RootKey:
		return a.Key, true
	case mask.RootValue:
		return a.Value, true
	case mask.RootHeaders:
		return a.Headers, true
	case timestampName:
		return time.UnixMilli(a.Timestamp).UTC(), true
	}
	return nil, false
}

func (a *activation) Parent() cel.Activation { return nil }
