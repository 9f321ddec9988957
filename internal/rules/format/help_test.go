package format

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockstep/internal/rules/mask"
)

// secret is in every value that a test expects to be masked.
const secret = "s3cr3t"

// registry holds schemas with the ids 1, 2, and so on.
type registry []*Schema

func (r registry) Schema(_ context.Context, ref Ref) (*Schema, error) {
	id := ref.ID
	if int(id) > len(r) {
		return nil, ErrUnknownSchema
	}
	return r[id-1], nil
}

func framed(id uint32, parts ...[]byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, id), bytes.Join(parts, nil)...)
}

// fataler is a *testing.T or a *rapid.T.
type fataler interface {
	Helper()
	Fatalf(string, ...any)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// masking applies a rule to a value. Its lines are "PATH allow", "PATH remove", "PATH hash", "PATH last N", "PATH constant TEXT",
// "strict", and "distinct" for the key of a compacted topic. The masks are optional. Without "strict", all is allowed that is below an
// allowed path, or without one all of the value.
func masking(f Format, data []byte, rule ...string) ([]byte, error) {
	m := mask.NewMasker(must(mask.NewKey([]byte("a key for tests"))))
	var masks []mask.Mask
	var allow []mask.Path
	shape := " as any"
	if slices.Contains(rule, "strict") {
		shape = ""
	}
	for _, line := range rule {
		words := append(strings.Fields(line), "")
		switch {
		case line == "distinct":
			m.Distinct = true
		case line == "strict":
		case words[1] == "allow":
			allow = append(allow, must(mask.ParseAllowed(words[0]+shape)))
		default:
			n, _ := strconv.Atoi(words[2])
			masks = append(masks, mask.Mask{Path: must(mask.ParsePath(words[0])), Kind: mask.Kind(words[1]), Value: words[2], N: n, Optional: true})
		}
	}
	if len(allow) == 0 {
		allow = []mask.Path{must(mask.ParseAllowed("value as any"))}
	}
	return f.Mask(context.Background(), Input{Data: data}, must(mask.Rule{Masks: masks, Allow: allow}.Tree()).Field(mask.RootValue), m)
}

func masked(t fataler, f Format, data []byte, rule ...string) []byte {
	t.Helper()
	before := bytes.Clone(data)
	out, err := masking(f, data, rule...)
	if err != nil {
		t.Fatalf("mask with %q: %v", rule, err)
	}
	if !bytes.Equal(before, data) {
		t.Fatalf("masking with %q changed its input", rule)
	}
	return out
}

func decoded(t fataler, f Format, data []byte) map[string]any {
	t.Helper()
	v, err := f.Decode(context.Background(), Input{Data: data}, nil)
	if err != nil {
		t.Fatalf("decode: %v", err)
	}
	return v.(map[string]any)
}

func wantUnreadable(t fataler, err error, text string) {
	t.Helper()
	u, ok := errors.AsType[*mask.Unreadable](err)
	if !ok || !strings.Contains(u.Why, text) || strings.Contains(u.Why, secret) {
		t.Fatalf("got error %v, want an unreadable record with %q and without content", err, text)
	}
}

// drawRule draws masks or allowed fields among the top fields, and says which fields stay as they are.
func drawRule(t *rapid.T, fields []string) (rule []string, untouched map[string]bool) {
	untouched = map[string]bool{}
	allowing := rapid.Bool().Draw(t, "allowing")
	if allowing {
		rule = append(rule, "key allow")
	}
	for _, name := range fields {
		with := rapid.SampledFrom([]string{"", "", "", "remove", "hash", "last 2", "allow", "email", "name", "phone", "date", "noise", "form"}).Draw(t, name)
		if with == "allow" && !allowing {
			with = ""
		}
		if untouched[name] = with == "allow" || with == "" && !allowing; with != "" {
			rule = append(rule, "value."+name+" "+with)
		}
	}
	return rule, untouched
}

// fuzzFormat checks that any data is either unreadable, or masked to a record that the format and valid still accept.
func fuzzFormat(f *testing.F, format Format, seed []byte, valid func([]byte) error, rules ...[]string) {
	for i := range rules {
		f.Add(seed[FrameBytes:], uint8(i))
	}
	f.Fuzz(func(t *testing.T, body []byte, choice uint8) {
		data := framed(1, body)
		if _, err := format.Decode(t.Context(), Input{Data: data}, nil); err != nil {
			wantUnreadable(t, err, "")
		}
		out, err := masking(format, data, rules[int(choice)%len(rules)]...)
		if err != nil {
			wantUnreadable(t, err, "")
			return
		}
		if _, err := masking(format, out); err != nil {
			t.Fatalf("the masked record is unreadable: %v", err)
		}
		if err := valid(out); err != nil && valid(data) == nil {
			t.Fatalf("the masked record is invalid: %v", err)
		}
	})
}
