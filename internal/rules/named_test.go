package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/replicator/batch"
)

// secretValue is a value that occurs once in its record.
type secretValue struct {
	text  string
	path  string // as a rule writes it
	shape string // string, number, or encoded for one in a text that no mask can read
}

// planter draws records whose values are all different, and links with rules of every kind.
type planter struct {
	*generator
	secrets []secretValue
}

func (p *planter) secret(path, shape string) string {
	text := strconv.Itoa(7_000_000 + len(p.secrets))
	if shape != "number" {
		text = "secret" + text
	}
	p.secrets = append(p.secrets, secretValue{text, path, shape})
	return text
}

func (p *planter) json(path string, depth int) string {
	switch n := p.IntN(10); {
	case depth > 0 && n < 4:
		return p.members(path, depth-1)
	case depth > 0 && n < 5:
		return "[" + strings.Join(p.several(1, 2, func() string { return p.json(path+"[*]", depth-1) }), ",") + "]"
	case depth > 0 && n < 6:
		return strconv.Quote(p.members(path+"[json]", 0))
	case n == 7:
		return strconv.Quote(fmt.Sprintf(p.pick("<a>%s</a>", `{"a":"%s`), p.secret(path, "encoded")))
	case n == 8:
		return p.secret(path, "number")
	}
	return strconv.Quote(p.secret(path, "string"))
}

func (p *planter) members(path string, depth int) string {
	var members []string
	for _, name := range []string{"a", "b", "c"}[:1+p.IntN(3)] {
		members = append(members, strconv.Quote(name)+":"+p.json(path+"."+name, depth))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func (p *planter) record() batch.Record {
	p.secrets = nil
	key := p.members("key", 1)
	if p.oneIn(2) {
		key = p.secret("key", "string")
	}
	return record(key, p.members("value", 2), "a="+p.secret("headers.a", "string"), "b="+p.secret("headers.b", "string"))
}

// link returns the keys of a staging link, which need not be valid.
func (p *planter) link() string {
	path := func() string {
		return p.pick(p.path("value", "[*]", "[json].a"), p.path("value"), p.path("value"), p.pick("key", "key.a", "value", "headers", "headers.a"))
	}
	allowed := func() string {
		return strconv.Quote(path() + p.pick("", " as string", " as number", " as encoded", " as any", " as any"))
	}
	masked := func() string {
		return fmt.Sprintf("{field: %q, with: %s}", p.pick(path(), "value.**."+p.name()), p.pick("hash", "remove", "form"))
	}
	rule := []string{"topics: [" + p.pick("t", "t", "t", "'.*'", "u") + "]"}
	for _, key := range []string{"keep: 'true'", "sample: 0.9", "start: earliest", "on_error: drop"} {
		if p.oneIn(4) {
			rule = append(rule, key)
		}
	}
	if !p.oneIn(4) {
		rule = append(rule, "strict: true")
	}
	if !p.oneIn(5) {
		rule = append(rule, "allow: ["+strings.Join(p.several(1, 6, allowed), ", ")+"]")
	}
	if p.oneIn(2) {
		rule = append(rule, "mask: ["+strings.Join(p.several(1, 2, masked), ", ")+"]")
	}
	rules := "rules: [{" + strings.Join(rule, ", ") + "}]"
	return p.pick(rules, rules, rules, rules, "") + "\n    " + p.pick("", "", "unmasked: [u]", "unmasked: [t]")
}

// below returns the steps of a path after those of outer, and whether it starts with those.
func below(path, outer string) (string, bool) {
	rest, ok := strings.CutPrefix(path, outer)
	return rest, ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// namedBy reports whether a link names a value of topic t as one that stays in clear. It uses nothing of the product.
func (s secretValue) namedBy(link config.Link) bool {
	var rule config.Rule
	if len(link.Rules) > 0 && link.Rules[0].Topics[0] != "u" {
		rule = link.Rules[0]
	}
	if len(rule.Allow)+len(rule.Mask) == 0 {
		return slices.Contains(link.Unmasked, "t")
	}
	allowedAs := func(shapes ...string) bool {
		return slices.ContainsFunc(rule.Allow, func(entry string) bool {
			path, shape, _ := strings.Cut(entry, " as ")
			rest, within := below(s.path, path)
			isEncoded := rest == "" && s.shape == "encoded" || strings.HasPrefix(rest, "[json]")
			fits := map[string]bool{"": rest == "" && !isEncoded, "encoded": isEncoded, "any": true}[shape] || rest == "" && shape == s.shape
			return within && fits && (shapes == nil || slices.Contains(shapes, shape))
		})
	}
	masked := slices.ContainsFunc(rule.Mask, func(m config.Mask) bool {
		name, deep := strings.CutPrefix(m.Field, "value.**")
		_, within := below(s.path, m.Field)
		unsearched := s.shape == "encoded" && !allowedAs("encoded")
		return within || deep && strings.HasPrefix(s.path, "value") && (strings.Contains(s.path, name) || unsearched)
	})
	return allowedAs() && !masked
}

func TestApply_EachValueInClearIsNamedByTheFile(t *testing.T) {
	t.Parallel()
	const head = `
clusters: {prod: {brokers: ['a:1']}, test: {brokers: ['b:1']}}
links:
  - name: staging
    purpose: staging
    source: prod
    target: test
    topics: {include: ['.*']}
    mask_key: ` + testKey + "\n    "
	arrived, withheld := 0, 0
	for seed := range uint64(600) {
		p := &planter{generator: newGenerator(seed)}
		keys := p.link()
		cfg, err := config.Load(config.Source{Text: []byte(head + keys)})
		if err != nil { // the link stops
			continue
		}
		topic, err := must(New(cfg.Links[0], Options{})).For("t", p.oneIn(4))
		for i := 0; err == nil && i < 20; i++ {
			in := p.record()
			out, _, _ := topic.Apply(t.Context(), in) // one that is not copied is empty
			text := fmt.Sprintf("%s %s %s", out.Key, out.Value, out.Headers)
			for _, s := range p.secrets {
				switch {
				case !strings.Contains(text, s.text):
					withheld++
				case !s.namedBy(cfg.Links[0]):
					t.Fatalf("seed %d: %s\n%s %s\ngives %s, with %+v", seed, keys, in.Key, in.Value, text, s)
				default:
					arrived++
				}
			}
		}
	}
	if arrived < 1000 || withheld < 1000 {
		t.Errorf("only %d values arrived and %d were withheld", arrived, withheld)
	}
}
