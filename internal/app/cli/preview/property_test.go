package preview

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// drawer draws values for one format. Those of the sample look harmless, and all others are planted.
type drawer struct {
	*rapid.T
	as      string
	planted int // 0 while it draws the sample
}

var drawnNames = []string{"item", "state", "total", "email"}

func (w *drawer) plant(layout string) string {
	w.planted++
	return fmt.Sprintf(layout, 7_700_000+w.planted)
}

func (w *drawer) single(kind string) drawn {
	if w.planted == 0 {
		return drawn{kind: kind, text: map[string]string{"integer": "12", "string": "red", "bytes": "\x01"}[kind]}
	}
	return drawn{kind: kind, text: w.plant(map[string]string{"integer": "%d", "string": "p%d@mail.test", "bytes": "\x01p%d@mail.test"}[kind])}
}

// value draws a value inside one of the outer kind. Protobuf has no list or map directly in another.
func (w *drawer) value(outer string, depth int, inJSON bool) drawn {
	kinds := []string{"integer", "string", "bytes"}
	if depth > 0 {
		kinds = append(kinds, "object", "object", "json", "base64")
	}
	if depth > 0 && (outer == "object" || inJSON || w.as != "protobuf") {
		kinds = append(kinds, "list", "map")
	}
	if depth > 0 && w.as == "protobuf" && !inJSON {
		kinds = append(kinds, "any")
	}
	d := drawn{kind: rapid.SampledFrom(kinds).Draw(w.T, "kind")}
	switch d.kind {
	case "object":
		return w.object(depth, inJSON)
	case "json", "base64", "any":
		d.members = []drawn{w.object(depth, inJSON || d.kind != "any")}
	case "list", "map":
		d.members = []drawn{w.value(d.kind, depth-1, inJSON)}
		d.members[0].name = "u1000"
		if w.planted > 0 {
			d.members[0].name = w.plant("p%d@mail.test")
		}
	default:
		return w.single(d.kind)
	}
	return d
}

func (w *drawer) object(depth int, inJSON bool) drawn {
	d := drawn{kind: "object"}
	for _, name := range drawnNames[:rapid.IntRange(1, len(drawnNames)).Draw(w.T, "width")] {
		m := w.value("object", depth-1, inJSON)
		m.name = name
		d.members = append(d.members, m)
	}
	return d
}

// changed returns a value of the sample with planted values, and other shapes in some places.
func (w *drawer) changed(d drawn, outer string, inJSON bool) drawn {
	out := drawn{kind: d.kind}
	switch fixed := outer == "" || outer == "json" || outer == "base64" || outer == "any"; {
	case !fixed && rapid.IntRange(0, 3).Draw(w.T, "reshape") == 3:
		out = w.value(outer, 2, inJSON)
	case d.members == nil:
		out = w.single(d.kind)
	default:
		for _, m := range d.members {
			out.members = append(out.members, w.changed(m, d.kind, inJSON || d.kind == "json" || d.kind == "base64"))
		}
		if d.kind == "object" && rapid.Bool().Draw(w.T, "add") {
			added := w.value("object", 1, inJSON)
			added.name = "added"
			if inJSON || w.as == "json" || w.as == "connect" { // the registry has the names of other formats
				added.name = w.plant("p%d@mail.test")
			}
			out.members = append(out.members, added)
		}
	}
	out.name = d.name
	if outer == "map" {
		out.name = w.plant("p%d@mail.test")
	}
	return out
}

// reviewedValues returns the planted numbers at the places that are listed as clear, with the listed type.
func (d drawn) reviewedValues(path string, listed []clearField) (numbers []string) {
	if d.members == nil && slices.ContainsFunc(listed, func(f clearField) bool { return f.Path == path && f.Type == d.kind }) {
		return []string{strings.TrimSuffix(strings.TrimPrefix(d.text, "p"), "@mail.test")}
	}
	for _, m := range d.members {
		step := map[string]string{"list": "[*]", "json": "[json]", "base64": "[base64]", "any": "[any]"}[d.kind]
		if step == "" {
			step = mask.Child("", m.name)
		}
		numbers = append(numbers, m.reviewedValues(path+step, listed)...)
	}
	return numbers
}

// spelledOut returns all names and values of decoded JSON, also those inside strings.
func spelledOut(decoded any) (text string) {
	switch v := decoded.(type) {
	case map[string]any:
		for name, member := range v {
			text += " " + name + spelledOut(member)
		}
	case []any:
		for _, element := range v {
			text += spelledOut(element)
		}
	case string:
		if b, err := base64.StdEncoding.DecodeString(v); err == nil && v != "" {
			text = spelledOut(string(b))
		}
		if strings.HasPrefix(v, `{"`) && strings.HasSuffix(v, "}") {
			text = spelledOut(parse(v))
		}
		text += " " + v
	default:
		text = fmt.Sprint(" ", v)
	}
	return text
}

// registry holds schemas with the ids 1 and 2.
type registry [2]*format.Schema

func (r registry) Schema(_ context.Context, ref format.Ref) (*format.Schema, error) {
	return r[ref.ID-1], nil
}

func (e encoded) record(id uint32) (r batch.Record) {
	if e.schema != nil {
		r.Value = binary.BigEndian.AppendUint32([]byte{0}, id)
	}
	r.Value = append(r.Value, e.value...)
	return r
}

// suggestAndReview returns the rule that rules suggest gives for a record, and what rules test then lists as clear.
func suggestAndReview(ctx context.Context, sample batch.Record, schemas registry) (*rules.Topic, []clearField, config.Rule) {
	described := must(must(rules.New(config.Link{}, rules.Options{Schemas: schemas})).Describe(ctx, "t", sample))
	var inventory fields.Inventory
	inventory.Add(described.Fields)
	suggested := topicSuggestion{Topic: "t", format: described.Format, found: inventory.Finish()}
	all := map[string][]*fields.Field{"t": suggested.found}
	fields.Infer(all)
	fields.ChooseMasks(all)
	suggested.choose(false)

	rule := suggested.rule().config()
	set := must(rules.New(config.Link{MaskKey: config.NewSecret(trialKey), Rules: []config.Rule{rule}}, rules.Options{Schemas: schemas}))
	topic := must(set.For("t", false))
	var report topicReport
	counted := newTally(&report, rule, topic.Masks(), 0)
	must(topic, counted.add(0, sample, must(topic.Trace(ctx, sample))))
	must(topic, counted.finish(false))
	return topic, report.ClearFields, rule
}

func TestSuggestedRule_OnlyWhatWasReviewedPasses(t *testing.T) {
	for _, as := range []string{"json", "json schema", "connect", "avro", "protobuf"} {
		t.Run(as, rapid.MakeCheck(func(t *rapid.T) {
			w := &drawer{T: t, as: as}
			sample := w.object(4, false)
			w.planted = 1
			later := w.changed(sample, "", false)
			before, after := sample.encode(as), later.encode(as)
			topic, listed, rule := suggestAndReview(t.Context(), before.record(1), registry{before.schema, after.schema})

			in := after.record(2)
			out, _, err := topic.Apply(t.Context(), in)
			if err != nil {
				t.Fatalf("%+v stops at %q: %v", rule, in.Value, err)
			}
			arrived := spelledOut(parse(after.read(out.Value[len(in.Value)-len(after.value):])))
			reviewed := later.reviewedValues(map[bool]string{false: "value", true: "value.payload"}[as == "connect"], listed)
			for n := range w.planted {
				number := strconv.Itoa(7_700_001 + n)
				if arrives := plantedIn(arrived, number); arrives != slices.Contains(reviewed, number) {
					t.Fatalf("%s arrives: %t\nrule %+v\nlisted %+v\n in %q\nout %q", number, arrives, rule, listed, in.Value, out.Value)
				}
			}
		}))
	}
}

// plantedIn ignores hashes that hold the number by chance.
func plantedIn(text, number string) bool {
	return strings.Contains(text+" ", " "+number+" ") || strings.Contains(text, "p"+number+"@")
}
