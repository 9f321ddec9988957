package rules

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"lockstep/config"
	"lockstep/replicator/batch"
)

func sampledBy(paths ...string) config.Rule { return config.Rule{Sample: 0.3, SampleBy: paths} }

func outcomeOf(t *testing.T, topic *Topic, r batch.Record) Outcome {
	t.Helper()
	_, outcome, err := topic.Apply(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return outcome
}

func TestSampleBy_PicksTheKeysOfTheOtherTopic(t *testing.T) {
	customers, longKeys := topicOf(t, config.Rule{Sample: 0.3}, true), topicOf(t, config.Rule{Sample: 0.3, KeyFormat: "long"}, true)
	rule := sampledBy("value.customer")
	inJSON, inHeader := topicOf(t, rule, false), topicOf(t, sampledBy("headers.customer-id"), false)
	inKey, inEnvelope := topicOf(t, sampledBy("key.customer"), true), topicOf(t, sampledBy("value.payload.customer"), false)
	debezium := topicOf(t, sampledBy("value.after.customer", "value.before.customer"), false)
	avro := under(rule, avroSchema(`{"name":"note","type":"string"},{"name":"customer","type":["null","long","string"]}`))
	nested := under(sampledBy("value.by.id"), avroSchema(`{"name":"by","type":["null",{"type":"record","name":"C","fields":[{"name":"id","type":"long"},{"name":"n","type":"long"}]}]}`))
	proto, protoString := under(rule, protoSchema(`int64 customer = 1;`)), under(rule, protoSchema(`string customer = 1;`))
	seen := make(map[Outcome]int)
	for i := range int64(300) {
		id := []int64{i, -i, math.MaxInt64 - i}[i%3]
		text, varint := fmt.Sprint(id), string(protowire.AppendVarint([]byte{8}, uint64(id)))
		if id == 0 {
			varint = "" // proto3 omits it
		}
		want := outcomeOf(t, customers, record(text, "{}"))
		seen[want]++
		for name, got := range map[string]Outcome{
			"long key":        outcomeOf(t, longKeys, record(string(binary.BigEndian.AppendUint64(nil, uint64(id))), "{}")),
			"number":          outcomeOf(t, inJSON, record("o", `{"total":1,"customer":`+text+`}`)),
			"string":          outcomeOf(t, inJSON, record("-", `{"customer":"`+text+`"}`)),
			"object":          outcomeOf(t, inJSON, record("o", `{"customer":{"id":`+text+`}}`)),
			"header":          outcomeOf(t, inHeader, record("o", "{}", "customer-id="+text)),
			"key":             outcomeOf(t, inKey, record(`{"order":1,"customer":`+text+`}`, "{}")),
			"key's tombstone": outcomeOf(t, inKey, record(`{"order":1,"customer":`+text+`}`, "-")),
			"envelope":        outcomeOf(t, inEnvelope, record("o", envelope(`{"type":"int64","field":"customer"}`, `{"customer":`+text+`}`))),
			"update":          outcomeOf(t, debezium, record("o", `{"before":{"customer":1},"after":{"customer":`+text+`}}`)),
			"delete":          outcomeOf(t, debezium, record("o", `{"before":{"customer":`+text+`},"after":null}`)),
			"avro long":       outcomeOf(t, avro, record("o", framing+avroText("n")+avroLong(1)+avroLong(id))),
			"avro string":     outcomeOf(t, avro, record("o", framing+avroText("n")+avroLong(2)+avroText(text))),
			"avro record":     outcomeOf(t, nested, record("o", framing+avroLong(1)+avroLong(id)+avroLong(7))),
			"protobuf":        outcomeOf(t, proto, record("o", framing+"\x00"+varint)),
			"protobuf string": outcomeOf(t, protoString, record("o", framing+"\x00"+protoText(1, text))),
		} {
			if got != want {
				t.Fatalf("%s: customer %d is %s, and its order %s", name, id, want, got)
			}
		}
		large := fmt.Sprint(math.MaxUint64 - uint64(i))
		if outcomeOf(t, customers, record(large, "{}")) != outcomeOf(t, inJSON, record("o", `{"customer":`+large+`}`)) {
			t.Fatalf("customer %s and its order are picked differently", large)
		}
	}
	if seen[Kept] < 60 || seen[NotSampled] < 180 {
		t.Errorf("outcomes: %v", seen)
	}
}

func TestSampleBy_RecordsWithoutTheField(t *testing.T) {
	strict, orKey := topicOf(t, sampledBy("value.customer"), false), topicOf(t, sampledBy("value.customer", "key"), false)
	byKey := topicOf(t, config.Rule{Sample: 0.3}, false)
	for _, value := range []string{`{"email":"ada@example.com"}`, `{"customer":null}`, `{"customer":{"long":null}}`, `[]`, ``} {
		wantStop(t, strict, record("o", value), "value.customer is missing or null")
		for i := range 20 {
			if r := record(fmt.Sprint(i), value); outcomeOf(t, orKey, r) != outcomeOf(t, byKey, r) {
				t.Errorf("key %d with %s is not sampled by its key", i, value)
			}
			if got := outcomeOf(t, orKey, record(fmt.Sprint(i), "-")); got != Kept {
				t.Errorf("the tombstone of key %d is %s", i, got)
			}
		}
	}
	wantStop(t, orKey, record("o", `{"customer":`), "cannot read the value")
}

func TestSampleBy_LeavesNoOldValueInACompactedTopic(t *testing.T) {
	rule := sampledBy("value.customer")
	plain, compacted := topicOf(t, rule, false), topicOf(t, rule, true)
	for i := range 20 {
		r := record("order", fmt.Sprintf(`{"customer":%d}`, i), "trace=1")
		out, outcome, err := compacted.Apply(t.Context(), r)
		switch in := outcomeOf(t, plain, r) == Kept; {
		case err != nil, in && outcome != Kept:
			t.Errorf("sampled customer %d: %s, %v", i, outcome, err)
		case !in && (outcome != Tombstoned || out.Value != nil || len(out.Headers) > 0 || string(out.Key) != "order"):
			t.Errorf("other customer %d: %s, %+v", i, outcome, out)
		}
	}
	prints := make(map[uint64]bool)
	for _, topic := range []*Topic{plain, compacted, topicOf(t, sampledBy(), false), topicOf(t, sampledBy("value.customer", "key"), false),
		topicOf(t, sampledBy("key", "value.customer"), false)} {
		prints[topic.Fingerprint()] = true
	}
	if len(prints) != 5 {
		t.Error("rules with different results share a fingerprint")
	}
}

func TestFingerprint_IgnoresStartAndStop(t *testing.T) {
	if a, b := topicOf(t, config.Rule{Sample: 0.3}, true), topicOf(t, config.Rule{Sample: 0.3, Start: "earliest", StopAt: "never"}, true); !a.Same(b) {
		t.Error("start and stop_at change the fingerprint")
	}
	if topic := topicOf(t, config.Rule{Start: "earliest"}, true); topic != nil {
		t.Error("a rule with only start changes records")
	}
}
