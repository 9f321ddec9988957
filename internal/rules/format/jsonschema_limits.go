package format

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/base/phrase"
	"lockstep/internal/rules/mask"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// limitingKeywords can reject a value that has the right type and all required fields. So can allOf, anyOf and oneOf.
var limitingKeywords = strings.Fields(`enum const format pattern minLength maxLength minimum maximum exclusiveMinimum exclusiveMaximum
	multipleOf uniqueItems contains minProperties patternProperties dependencies dependentRequired dependentSchemas
	not if $dynamicRef $recursiveRef`)

func limitsValue(s *jsonschema.Schema, keywords map[string]any) bool {
	return hasAny(keywords, limitingKeywords...) || hasAny(keywords, "allOf") ||
		hasAny(keywords, "oneOf") && !orNull(s.OneOf) || hasAny(keywords, "anyOf") && !orNull(s.AnyOf)
}

func hasAny(keywords map[string]any, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return keywords[name] != nil })
}

// orNull reports whether alternatives only make a type optional.
func orNull(alternatives []*jsonschema.Schema) bool {
	return len(alternatives) == 2 && slices.ContainsFunc(alternatives, func(s *jsonschema.Schema) bool {
		return s.Types != nil && slices.Equal(s.Types.ToStrings(), []string{"null"})
	})
}

// jsonLimits are the demands of a JSON Schema that a masked value is fitted to. Validation checks these and all others.
type jsonLimits struct {
	first                []byte // of an enum's values, as JSON
	minLength, maxLength *int
	unsupported          bool // it has an unsupportedPattern

	// A number is between low and high times step. Either may be nil.
	step      *big.Rat
	multiple  bool // and a multiple of step
	low, high *big.Int
}

func newJSONLimits(all []*jsonschema.Schema, integer bool) *jsonLimits {
	l := &jsonLimits{step: big.NewRat(1, 1_000_000)}
	if integer {
		l.step = big.NewRat(1, 1)
	}
	for _, s := range all {
		l.minLength, l.maxLength = cmp.Or(l.minLength, s.MinLength), cmp.Or(l.maxLength, s.MaxLength)
		if _, ok := s.Pattern.(unsupportedPattern); ok {
			l.unsupported = true
		}
		if s.MultipleOf != nil {
			l.step, l.multiple = s.MultipleOf, true
		}
		var values []any
		if s.Const != nil {
			values = append(values, *s.Const)
		} else if s.Enum != nil {
			values = s.Enum.Values
		}
		if i := slices.IndexFunc(values, func(v any) bool { return v != nil }); i >= 0 && l.first == nil {
			l.first, _ = json.Marshal(values[i]) // it was read from JSON
		}
	}
	for _, s := range all {
		l.low, l.high = cmp.Or(l.low, l.bound(s.Minimum, s.ExclusiveMinimum, -1)), cmp.Or(l.high, l.bound(s.Maximum, s.ExclusiveMaximum, 1))
	}
	return l
}

// bound returns the number of steps that is just within a maximum (sign 1) or a minimum (sign -1), or nil without one.
func (l *jsonLimits) bound(inclusive, exclusive *big.Rat, sign int64) *big.Int {
	limit := cmp.Or(exclusive, inclusive)
	if limit == nil {
		return nil
	}
	steps := mask.Floor(new(big.Rat).Mul(limit, big.NewRat(sign, 1)), l.step)
	if exclusive != nil && new(big.Rat).Quo(limit, l.step).IsInt() {
		steps.Sub(steps, big.NewInt(1))
	}
	return steps.Mul(steps, big.NewInt(sign))
}

// fitNumber returns a masked number as it is if it is within the limits, and otherwise one that is.
func (l *jsonLimits) fitNumber(number string, n *mask.Node, m *mask.Masker) (string, error) {
	v, ok := parseNumber(number)
	if !ok {
		return "", errHugeNumber
	}
	steps := mask.Floor(v, l.step)
	below, above := l.low != nil && steps.Cmp(l.low) < 0, l.high != nil && v.Cmp(l.times(l.high)) > 0
	switch {
	case !below && !above && (!l.multiple || v.Cmp(l.times(steps)) == 0):
		return number, nil
	case m.Distinct:
		return "", n.TooFewBits("a number that its schema limits")
	case l.low != nil && l.high != nil && l.low.Cmp(l.high) <= 0:
		count := new(big.Int).Sub(l.high, l.low)
		steps.Add(l.low, steps.Mod(steps, count.Add(count, big.NewInt(1))))
	case below:
		steps.Add(l.low, steps.Abs(steps))
	case above && l.high.Sign() >= 0: // it stays positive
		steps.Mod(steps, new(big.Int).Add(l.high, big.NewInt(1)))
	case above:
		steps.Sub(l.high, steps.Abs(steps))
	}
	v = l.times(steps)
	digits, _ := v.FloatPrec()
	return v.FloatString(digits), nil
}

func (l *jsonLimits) times(steps *big.Int) *big.Rat {
	return new(big.Rat).Mul(new(big.Rat).SetInt(steps), l.step)
}

// maxPadding bounds what minLength adds to a text.
const maxPadding = 1 << 16

// fitText cuts or pads the start of a masked text.
func (l *jsonLimits) fitText(s string, n *mask.Node, m *mask.Masker) (string, error) {
	switch length := utf8.RuneCountInString(s); {
	case l.unsupported:
		return "", mask.Unreadablef("masking %s covers a field whose pattern Lockstep cannot check; give that field a constant", n.Mask().Path)
	case l.minLength != nil && length < *l.minLength:
		return strings.Repeat("0", min(*l.minLength-length, maxPadding)) + s, nil
	case l.maxLength == nil || length <= *l.maxLength:
		return s, nil
	case m.Distinct:
		return "", n.TooFewBits(fmt.Sprintf("a text of at most %d characters", *l.maxLength))
	default:
		return string([]rune(s)[length-*l.maxLength:]), nil
	}
}

// unsupportedPattern is one that Go cannot compile, such as one with a lookahead. It is an obstacle only where a mask meets it.
type unsupportedPattern string

func (unsupportedPattern) MatchString(string) bool { return true }
func (p unsupportedPattern) String() string        { return string(p) }

func compilePattern(pattern string) (jsonschema.Regexp, error) {
	if re, err := regexp.Compile(pattern); err == nil {
		return re, nil
	}
	return unsupportedPattern(pattern), nil
}

// accepts reports whether a masked value satisfies its own subschemas, which is much faster than validating the document.
func (t *jsonType) accepts(masked jsontext.Value) bool {
	switch kind := masked.Kind(); {
	case kind == 'n':
		return t.nullable
	case kind == '"' && t.facts.anyString, t.facts.anyInteger && isShortInteger(masked):
		return true
	}
	return t.validates(masked)
}

func isShortInteger(text []byte) bool {
	end, _ := scanDigits(text, 0)
	return end == len(text) && end <= 20
}

func (t *jsonType) validates(masked []byte) bool {
	var v any
	switch masked[0] {
	case '"':
		text, _ := jsontext.AppendUnquote(nil, masked)
		v = string(text)
	default:
		v, _ = decodeJSON(masked, 0, nil)
	}
	return !hasInfinity(v) && !slices.ContainsFunc(t.schemas, func(s *jsonschema.Schema) bool { return s != nil && s.Validate(v) != nil })
}

// validate rejects a masked document that breaks a keyword which its source does not break: producers often do not validate.
func (s *jsonSchema) validate(source, masked []byte) error {
	broken, err := s.brokenBy(masked)
	if len(broken) == 0 {
		return err
	}
	before, err := s.brokenBy(source)
	if broken = slices.DeleteFunc(broken, func(keyword string) bool { return slices.Contains(before, keyword) }); len(broken) == 0 || err != nil {
		return err
	}
	slices.Sort(broken)
	return mask.Unreadablef("masked, it would break %s of its JSON Schema; give that field a valid constant, or leave it in clear", phrase.List(slices.Compact(broken)))
}

// brokenBy returns places in the schema. The library's own messages quote the document.
func (s *jsonSchema) brokenBy(document []byte) (keywords []string, _ error) {
	v, err := decodeJSON(document, 0, nil)
	if err != nil {
		return nil, err
	}
	if hasInfinity(v) {
		return nil, errHugeNumber
	}
	for _, e := range causesOf(s.validator.Validate(v)) {
		keywords = append(keywords, strings.TrimPrefix(e.SchemaURL, jsonSchemaBase)+"/"+strings.Join(e.ErrorKind.KeywordPath(), "/"))
	}
	return keywords, nil
}

func hasInfinity(decoded any) bool {
	switch v := decoded.(type) {
	case float64:
		return math.IsInf(v, 0)
	case []any:
		return slices.ContainsFunc(v, hasInfinity)
	case map[string]any:
		for _, member := range v {
			if hasInfinity(member) {
				return true
			}
		}
	}
	return false
}
