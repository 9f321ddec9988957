package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

const maskingRule = `{topics: [t], keep: 'value.keep', on_error: drop, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}, {field: value.email, with: hash}]`

// withRule gives the link one rule, under which it copies from the source's end on.
func (m *memLink) withRule(rule string, opt rules.Options) *rules.Topic {
	m.t.Helper()
	c, err := config.Load(config.Source{Env: []string{"KEY=0123456789abcdef0123456789abcdef"}, Text: []byte(`
clusters: {a: {brokers: ["a:9092"]}, b: {brokers: ["b:9092"]}}
links: [{name: dr, purpose: staging, source: a, target: b, topics: {include: [t]}, mask_key: "env:KEY", rules: [` + rule + `]}]`)})
	if err != nil {
		m.t.Fatal(err)
	}
	m.rules, err = rules.New(c.Links[0], opt)
	if err != nil {
		m.t.Fatal(err)
	}
	topic, err := m.rules.For("t", m.source.cleanup.Compacted)
	if err != nil {
		m.t.Fatal(err)
	}
	m.staging, m.st.Opening.Rules, m.st.Opening.RulesFrom = true, topic.Fingerprint(), m.src.end
	return topic
}

// copyUnder appends a record to the source, and what the rules make of it to the target.
func (m *memLink) copyUnder(topic *rules.Topic, r rec) {
	m.t.Helper()
	out, outcome, err := topic.Apply(m.t.Context(), record{Key: r.key, Value: r.value, Timestamp: r.time})
	if err != nil {
		m.t.Fatal(err)
	}
	if outcome.Copied() {
		m.copy(rec{time: r.time, key: out.Key, value: out.Value})
		m.src.recs[len(m.src.recs)-1].key, m.src.recs[len(m.src.recs)-1].value = r.key, r.value
		return
	}
	m.src.add(r)
	if err := m.st.Map.SetEnd(m.src.end, m.dst.end); err != nil {
		m.t.Fatal(err)
	}
}

func person(i int, keep bool) rec {
	r := numbered(i)
	r.value = fmt.Appendf(nil, `{"keep":%v,"email":"secret-%d"}`, keep, i)
	return r
}

// Each case starts from 30 source records, of which the even ones were copied.
//
//lockstep:race
func TestRules_Cases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(m *memLink, topic *rules.Topic)
		result Result
		want   []string
	}{
		"as the rules say": {func(m *memLink, topic *rules.Topic) { m.copyUnder(topic, numbered(30)) }, Equal, nil},
		"a batch that was not masked": {func(m *memLink, _ *rules.Topic) {
			for i := range 15 {
				m.copy(person(30+i, true))
			}
			m.src.perBatch, m.dst.perBatch = 15, 15
		}, Different, []string{"changed 15 {30 45} {15 30}[key value]"}},
		"should have been filtered": {func(m *memLink, _ *rules.Topic) { m.copy(person(30, false)) }, Different, []string{"extra 1 {30 30} {15 16}[]"}},
		"should have been dropped":  {func(m *memLink, _ *rules.Topic) { m.copy(numbered(30)) }, Different, []string{"extra 1 {30 30} {15 16}[]"}},
		"should have been copied": {func(m *memLink, topic *rules.Topic) {
			m.src.add(person(30, true))
			m.copyUnder(topic, person(31, true))
		}, Different, []string{"missing 1 {30 31} {15 15}[]"}},
		"staging's own records": {func(m *memLink, topic *rules.Topic) {
			m.dst.add(foreignRec(1))
			m.copyUnder(topic, person(30, true))
			m.dst.add(foreignRec(2))
		}, Equal, nil},
		"an unmapped record of the link": {func(m *memLink, topic *rules.Topic) {
			m.dst.add(person(99, true))
			m.copyUnder(topic, person(30, true))
		}, Different, []string{"extra 1 {29 29} {15 16}[]"}},
		"earlier rules": {func(m *memLink, _ *rules.Topic) {
			m.copyUnder(m.withRule(`{topics: [t], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}`, rules.Options{}), person(30, false))
		}, Equal, []string{"other_rules {0 30} {0 15}"}},
		"deleted on the target": {func(m *memLink, _ *rules.Topic) {
			m.dst.start, m.dst.recs = 2, m.dst.recs[2:]
		}, Different, []string{"missing 2 {0 3} {2 2}[]"}},
		"copied before the link had a rule": {func(m *memLink, _ *rules.Topic) { m.st.Opening.Rules = 0 }, Incomplete, []string{"other_rules {0 30} {0 15}"}},
	} {
		m := newMemLink(t)
		topic := m.withRule(maskingRule+"}", rules.Options{})
		for i := range 30 {
			m.copyUnder(topic, person(i, i%2 == 0))
		}
		c.change(m, topic)
		got := m.verify(Options{})
		if lines := describeLane(got.Lanes[0]); got.Result != c.result || !slices.Equal(lines, c.want) {
			t.Errorf("%s: %s %q, want %s %q", name, got.Result, lines, c.result, c.want)
		}
		if moves := got.Lanes[0].Next != nil; moves == (got.Result == Incomplete) {
			t.Errorf("%s: next position %v", name, got.Lanes[0].Next)
		}
	}
}

//lockstep:race
func TestRules_ByteLimitHoldsWhereNothingIsCopied(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	topic := m.withRule(maskingRule+"}", rules.Options{})
	for i := range 500 {
		m.copyUnder(topic, person(i, i == 499))
	}
	o, records := Options{MaxBytes: 5000}, int64(0)
	for runs := 1; ; runs++ {
		got := m.verify(o)
		if records += got.Records; got.Counts.Total() > 0 || got.Bytes > 2*o.MaxBytes || runs > 20 {
			t.Fatalf("run %d: %+v", runs, got)
		}
		if !got.Limited {
			break
		}
		o.Resume = map[model.Lane]Position{m.Lanes()[0]: *got.Lanes[0].Next}
	}
	if records != 1 {
		t.Errorf("%d equal records, want 1", records)
	}
}

// registry adds 100 to schema ids.
type registry struct{ err error }

func (*registry) Rewrites(string) rules.Rewrites { return rules.Rewrites{Value: true} }
func (r *registry) Target(_ context.Context, _ string, id int32) (int32, error) {
	return id + 100, r.err
}

//lockstep:race
func TestRules_RewrittenIDsAndARegistryThatIsDown(t *testing.T) {
	t.Parallel()
	m, ids := newMemLink(t), &registry{}
	var err error
	m.rules, err = rules.New(config.Link{}, rules.Options{IDs: ids})
	if err != nil {
		t.Fatal(err)
	}
	topic, _ := m.rules.For("t", false)
	m.st.Opening.Rules = topic.Fingerprint()
	m.copyUnder(topic, rec{value: []byte("\x00\x00\x00\x00\x07secret")})
	if got := m.verify(Options{}); got.Result != Equal || got.Records != 1 || m.dst.recs[0].value[4] != 107 {
		t.Errorf("with a registry: %+v", got)
	}
	ids.err = errors.New("connection refused")
	got := m.verify(Options{})
	if text := fmt.Sprint(got); got.Result != Incomplete || !strings.Contains(text, "connection refused") || strings.Contains(text, "secret") {
		t.Errorf("without a registry: %+v", got)
	}
}

// Keys are hashed, sampled, rejected and unreadable, staging writes to them, and each side compacts at its own time. That is no
// difference, and the loss of a key's latest value is one.
func TestProperty_CompactedUnderRules(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	base := newMemLink(t)
	base.source.cleanup = kafka.Cleanup{Compacted: true}
	topic := base.withRule(maskingRule+", sample: 0.7}", rules.Options{})
	for seed := range uint64(propertyRuns / 2) {
		r, m := rand.New(rand.NewPCG(seed, 3)), newMemLink(t)
		m.source.cleanup, m.rules, m.staging, m.st.Opening.Rules = base.source.cleanup, base.rules, true, topic.Fingerprint()
		m.maxSuspects = r.IntN(2) * (2 + r.IntN(10))
		keys := 1 + r.IntN(30)
		draw := func(i int) rec {
			out := person(i, r.IntN(4) > 0)
			out.key = fmt.Append(nil, "key-", r.IntN(keys))
			if n := r.IntN(8); n < 2 {
				out.value = [][]byte{nil, []byte("not JSON")}[n]
			}
			return out
		}
		for i := range 10 + r.IntN(100) {
			if m.copyUnder(topic, draw(i)); len(m.dst.recs) > 0 && r.IntN(10) == 0 {
				m.dst.add(rec{foreign: true, key: m.dst.recs[r.IntN(len(m.dst.recs))].key, value: []byte("staging")})
			}
		}
		last := person(1000, true)
		for n, before := 0, m.dst.end; m.dst.end == before; n++ { // until a key is in the sample
			last.key = fmt.Append(nil, "last-", n)
			m.copyUnder(topic, last)
		}
		srcEnd, dstEnd := m.st.Map.End()
		for i := range r.IntN(10) {
			m.src.add(draw(2000 + i))
		}
		m.src.compact(r.Int64N(m.src.end+1), r.Int64N(srcEnd))
		m.dst.compact(r.Int64N(m.dst.end+1), r.Int64N(dstEnd))
		if got := m.verify(Options{}); got.Result != Equal {
			t.Fatalf("seed %d: %q %s", seed, describeLane(got.Lanes[0]), got.Lanes[0].Error)
		}
		m.dst.recs = m.dst.recs[:len(m.dst.recs)-1]
		if l := m.verify(Options{}).Lanes[0]; l.Counts != (Counts{Missing: 1}) {
			t.Fatalf("seed %d: %q, want one missing record", seed, describeLane(l))
		}
	}
}

// oneSchema is a registry with one schema for every id.
type oneSchema struct{}

func (oneSchema) Schema(context.Context, format.Ref) (*format.Schema, error) {
	return &format.Schema{Type: format.TypeJSON, Text: `{"type":"object","properties":{"id":{"type":"string"},"name":{"type":"string"}},"required":["name"]}`}, nil
}

func TestTargetKey_WithItsSchemaIDInAHeader(t *testing.T) {
	t.Parallel()
	r := &reader{rules: newMemLink(t).withRule(`{topics: [t], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key.name, with: remove}]}`, rules.Options{Schemas: oneSchema{}})}
	source := record{Key: []byte(`{"id":"a","name":"b"}`), Value: []byte("{}"),
		Headers: []batch.RecordHeader{{Key: []byte("__key_schema_id"), Value: []byte{0, 0, 0, 0, 1}}}}
	if got, err := r.targetKey(t.Context(), source); err != nil || got != logscan.Hash([]byte(`{"id":"a","name":""}`)) {
		t.Errorf("the key is not masked under its schema: %v", err)
	}
}
