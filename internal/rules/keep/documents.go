package keep

import (
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

var errNoDocument = mask.Unreadablef("keep calls json(), base64() or any() on a value that holds no such document")

// functionName is the name of a document's step without its brackets.
func functionName(d mask.Document) string { return strings.Trim(d.String(), "[]") }

// opening declares the function that reads a kind of document, as in value.after.json().id. Null and Debezium's placeholder give null.
func opening(d mask.Document) cel.EnvOption {
	open := func(v ref.Val) ref.Val {
		if text, _ := v.Value().(string); v == types.NullValue || mask.IsPlaceholder(text) {
			return types.NullValue
		}
		kind, content := format.Open(v.Value())
		if kind != d {
			return types.WrapErr(errNoDocument)
		}
		return types.DefaultTypeAdapter.NativeToValue(content)
	}
	name := functionName(d)
	return cel.Function(name, cel.MemberOverload(name+"_document", []*cel.Type{cel.DynType}, cel.DynType, cel.UnaryBinding(open)))
}
