package rules

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/config"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

const testKey = "0123456789abcdef"

func setOf(t testing.TB, key string, rules ...config.Rule) *Set {
	t.Helper()
	for i := range rules {
		rules[i] = rules[i].Explicit()
		if rules[i].Topics == nil {
			rules[i].Topics = []string{"t"}
		}
		if rules[i].Format == "" {
			rules[i].Format = "json"
		}
	}
	s, err := New(config.Link{Name: "staging", MaskKey: config.NewSecret(key), Rules: rules, Unmasked: []string{"open", "t"}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func topicOf(t testing.TB, rule config.Rule, compacted bool) *Topic {
	t.Helper()
	topic, err := setOf(t, testKey, rule).For("t", compacted)
	if err != nil {
		t.Fatal(err)
	}
	return topic
}

func masks(with string, fields ...string) (ms []config.Mask) {
	for _, f := range fields {
		ms = append(ms, config.Mask{Field: f, With: with})
	}
	return ms
}

func record(key, value string, headers ...string) batch.Record {
	null := func(s string) []byte {
		if s == "-" {
			return nil
		}
		return []byte(s)
	}
	r := batch.Record{Offset: 7, Timestamp: 1000, Key: null(key), Value: null(value)}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(name), Value: null(value)})
	}
	return r
}

// The hashes of ada@example.com and 42 under testKey.
const ada, fortyTwo = "8a5a7608eba71a69b0b38a56f0102dbb", "103666094"

func TestApply(t *testing.T) {
	german := config.Rule{Keep: `value.country == "DE"`, Mask: masks("hash", "key", "headers.user")}
	for name, c := range map[string]struct {
		rule      config.Rule
		compacted bool
		in, want  batch.Record
		outcome   Outcome
	}{
		"kept":     {german, false, record("42", `{"country":"DE"}`), record(fortyTwo, `{"country":"DE"}`), Kept},
		"rejected": {german, false, record("42", `{"country":"FR"}`), batch.Record{}, Filtered},
		"keep reads into a list": {config.Rule{Keep: "value.l[1].n == 2 && size(value.m) == 2"}, false, record("-", `{"l":[{"n":1},{"x":0,"n":2}],"m":{"a":1,"b":2}}`),
			record("-", `{"l":[{"n":1},{"x":0,"n":2}],"m":{"a":1,"b":2}}`), Kept},
		"rejected on compacted":        {german, true, record("42", `{"country":"FR"}`, "a=b"), record(fortyTwo, "-"), Tombstoned},
		"tombstone passes keep":        {german, true, record("42", "-", "user=ada@example.com"), record(fortyTwo, "-", "user="+ada), Kept},
		"repeated and null headers":    {german, false, record("-", "-", "user=42", "b=42", "user=42", "user=-"), record("-", "-", "user="+fortyTwo, "b=42", "user="+fortyTwo, "user=-"), Kept},
		"JSON key":                     {german, true, record(`{"id": 42}`, "-"), record(`{"id": `+fortyTwo+`}`, "-"), Kept},
		"text key that looks like one": {config.Rule{KeyFormat: "text", Mask: []config.Mask{{Field: "key", With: "last", N: 1}}}, false, record("[ab", "1"), record("**b", "1"), Kept},
		"unreadable is dropped":        {config.Rule{OnError: "drop", Mask: masks("hash", "value.a")}, false, record("k", "{"), batch.Record{}, Dropped},
		"removed value is not read":    {config.Rule{Mask: masks("remove", "value", "key", "headers")}, false, record("k", "{", "a=b"), record("-", "-"), Kept},
		"empty value":                  {config.Rule{Mask: masks("hash", "value.a")}, false, record("", ""), record("", ""), Kept},
		"text":                         {config.Rule{Format: "text", Keep: `value.contains("@")`, Mask: masks("hash", "value")}, false, record("k", "ada@example.com"), record("k", ada), Kept},
		"allow covers key and headers": {config.Rule{Allow: []string{"value.a", "headers.trace"}, Mask: masks("hash", "value.id")}, true,
			record("ada@example.com", `{"a":{"x":1},"new":"s","id":42}`, "trace=1", "new=s"), record(ada, `{"a":{"x":1},"id":`+fortyTwo+`}`, "trace=1"), Kept},
		"allow hashes the rest of a key": {config.Rule{Allow: []string{"key.shop", "value"}}, true,
			record(`{"shop":1,"user":42}`, "1"), record(`{"shop":1,"user":`+fortyTwo+`}`, "1"), Kept},
	} {
		t.Run(name, func(t *testing.T) {
			before := fmt.Sprint(c.in)
			got, outcome, err := topicOf(t, c.rule, c.compacted).Apply(t.Context(), c.in)
			if diff := cmp.Diff(c.want, got); err != nil || outcome != c.outcome || diff != "" {
				t.Errorf("outcome %s, error %v; want %s\n%s", outcome, err, c.outcome, diff)
			}
			if fmt.Sprint(c.in) != before {
				t.Error("the source's record was changed")
			}
		})
	}
}

func TestApply_UnreadableNamesTheCauseAndNoContent(t *testing.T) {
	for want, c := range map[string]struct {
		rule config.Rule
		in   batch.Record
	}{
		"the value: it is not valid JSON":           {config.Rule{Mask: masks("hash", "value.a")}, record("k", `{"b":Secret}`)},
		"the value: it has more after the end":      {config.Rule{Mask: masks("hash", "value.a")}, record("k", `{"a":1}{"a":"Secret"}`)},
		"the value: the name before byte":           {config.Rule{Mask: masks("hash", "value.a")}, record("k", "{\"\xc1\xa1\":\"Secret\"}")},
		"the value: it is nested more than 100":     {config.Rule{Mask: masks("hash", "value.a")}, record("k", strings.Repeat("[", 101)+strings.Repeat("]", 101))},
		"the key: mask key.a.b expects":             {config.Rule{Mask: masks("hash", "key.a.b")}, record(`{"a":"{\"b\":\"Secret\"}"}`, "1")},
		"the key: it has 6 bytes instead of 8":      {config.Rule{KeyFormat: "long", Sample: 0.5}, record("Secret", "1")},
		"the key: hashing key covers a boolean":     {config.Rule{Mask: masks("hash", "key")}, record(`["Secret",true]`, "1")},
		"the record: keep reads a field or header ": {config.Rule{Keep: "value[value.a]"}, record("k", `{"a":"Secret"}`)},
	} {
		got, outcome, err := topicOf(t, c.rule, true).Apply(t.Context(), c.in)
		if !mask.IsUnreadable(err) || !strings.Contains(err.Error(), "rules[0] cannot read "+want) || strings.Contains(err.Error(), "Secret") {
			t.Errorf("got %v, want %s", err, want)
		}
		if outcome.Copied() || got.Key != nil || got.Value != nil {
			t.Errorf("%s: the record is returned", want)
		}
	}
}

func TestApply_BinaryIntegerKeysJoin(t *testing.T) {
	for format, key := range map[string]string{"int": "\x00\x00\x00\x2a", "long": "\x00\x00\x00\x00\x00\x00\x00\x2a"} {
		trace, err := topicOf(t, config.Rule{KeyFormat: format, Mask: masks("hash", "key")}, true).Trace(t.Context(), record(key, "1"))
		if err != nil || len(trace.Record.Key) != len(key) || fmt.Sprint(trace.Key) != fortyTwo {
			t.Errorf("%s: got %v, %v", format, trace.Key, err)
		}
	}
}

func TestSample_PicksTheSameKeysEverywhere(t *testing.T) {
	const keys = 20_000
	tenth, half := topicOf(t, config.Rule{Sample: 0.1}, false), topicOf(t, config.Rule{Sample: 0.5}, false)
	other, _ := setOf(t, "another mask key", config.Rule{Sample: 0.1, Mask: masks("hash", "key")}).For("t", true)
	copied := func(topic *Topic, r batch.Record) bool {
		_, outcome, err := topic.Apply(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		return outcome.Copied()
	}
	var picked, keyless float64
	for i := range keys {
		in := copied(tenth, record(fmt.Sprint(i), "{}"))
		if in != copied(other, record(fmt.Sprintf(`{"id":%d}`, i), "-")) || in && !copied(half, record(fmt.Sprintf(`"%d"`, i), "{}")) {
			t.Fatalf("key %d is picked differently", i)
		}
		if in {
			picked++
		}
		if copied(tenth, batch.Record{Offset: int64(i), Value: []byte("{}")}) {
			keyless++
		}
	}
	if math.Abs(picked/keys-0.1) > 0.01 || math.Abs(keyless/keys-0.1) > 0.01 {
		t.Errorf("picked %v keys and %v records without one, of %d", picked, keyless, keys)
	}
}

func TestFor_FailsClosed(t *testing.T) {
	s := setOf(t, testKey, config.Rule{Mask: masks("remove", "key.id")})
	if topic, err := s.For("open", false); topic != nil || err != nil {
		t.Errorf("unmasked topic: %v, %v", topic, err)
	}
	if topic, err := s.For("t", false); topic == nil || err != nil {
		t.Errorf("a rule must win over unmasked: %v, %v", topic, err)
	}
	if _, err := s.For("new", false); err == nil {
		t.Error("a topic without a rule is copied")
	}
	if _, err := s.For("t", true); err == nil || !strings.Contains(err.Error(), "can only be hashed") {
		t.Errorf("compacted topic: %v", err)
	}
}

func TestFingerprint_ChangesWithTheResultOnly(t *testing.T) {
	of := func(key string, compacted bool, rule config.Rule) uint64 {
		topic, err := setOf(t, key, rule).For("t", compacted)
		if err != nil {
			t.Fatal(err)
		}
		return topic.Fingerprint()
	}
	two, removes := masks("hash", "value.a", "value.b"), config.Rule{Mask: masks("remove", "value.a")}
	base := of(testKey, false, config.Rule{Mask: two})
	if base != 0x6e4f5f8ea8149136 { // stored in openings
		t.Errorf("fingerprint is %#x", base)
	}
	if of(testKey, true, config.Rule{Topics: []string{"t", "u"}, Sample: 1, OnError: "stop", Mask: masks("hash", "value.b", "value.a")}) != base ||
		of(testKey, false, removes) != of("another mask key", false, removes) {
		t.Error("a setting that changes no record changes the fingerprint")
	}
	seen := map[uint64]bool{base: true}
	for i, f := range []uint64{
		of("another mask key", false, config.Rule{Mask: two}), of(testKey, false, config.Rule{Mask: two[:1]}), of(testKey, false, removes),
		of(testKey, false, config.Rule{Mask: two, Keep: "true"}), of(testKey, true, config.Rule{Mask: two, Keep: "true"}),
		of(testKey, false, config.Rule{Mask: two, Sample: 0.5}), of(testKey, false, config.Rule{Mask: two, OnError: "drop"}),
		of(testKey, false, config.Rule{Mask: two, Allow: []string{"key"}}), of(testKey, false, config.Rule{Mask: two, KeyFormat: "long"}),
	} {
		if seen[f] {
			t.Errorf("change %d keeps an earlier fingerprint", i)
		}
		seen[f] = true
	}
}

func TestTrace_SaysWhichPathsMatched(t *testing.T) {
	rule := config.Rule{Mask: masks("remove", "value.emial", "value.cards[*].no", "headers.h"), Allow: []string{"value.id", "value.absent", "key"}}
	trace, err := topicOf(t, rule, false).Trace(t.Context(), record("k", `{"id":1,"email":"x","cards":[{"no":1}]}`, "h=1"))
	if got := fmt.Sprint(trace.Masks, trace.Allowed, trace.Value); err != nil || got != "[false true true] [true false true] map[cards:[map[]] id:1]" {
		t.Errorf("got %s, %v", got, err)
	}
}

func BenchmarkApply(b *testing.B) {
	topic := topicOf(b, config.Rule{Keep: `value.country == "DE"`, Mask: append(masks("hash", "value.email"), masks("remove", "value.cards[*].no")...)}, false)
	r := record("42", `{"id":42,"country":"DE","email":"ada@example.com","cards":[{"no":"4111111111111111"}]`+
		strings.Repeat(`,"note":"a field that no rule touches","amount":12345`, 18)+"}")
	b.SetBytes(int64(len(r.Value)))
	b.ReportAllocs()
	for b.Loop() {
		if _, _, err := topic.Apply(b.Context(), r); err != nil {
			b.Fatal(err)
		}
	}
}
