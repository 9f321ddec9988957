package schemas

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

// broker is the source cluster of a fixture.
type broker struct {
	t       *testing.T
	fake    *kafkatest.Fake
	cluster *kafka.Cluster
	topics  map[string]bool
}

func newBroker(t *testing.T) *broker {
	t.Helper()
	b := &broker{t: t, fake: kafkatest.NewFake(t, kfake.NumBrokers(1)), topics: make(map[string]bool)}
	b.cluster = linktest.Dial(t, "a", b.fake)
	return b
}

func (b *broker) produce(topic string, o kafkatest.ProduceOptions, records ...*kgo.Record) {
	b.t.Helper()
	if !b.topics[topic] {
		b.topics[topic] = true
		kafkatest.CreateTopic(b.t, b.fake, kafkatest.TopicOptions{Name: topic})
	}
	kafkatest.Produce(b.t, b.fake, topic, 0, records, o)
}

func (b *broker) values(topic string, values ...[]byte) {
	b.t.Helper()
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Value: v})
	}
	b.produce(topic, kafkatest.ProduceOptions{BatchRecords: 1}, records...)
}

// sampling is a fixture that reads a broker.
type sampling struct {
	*fixture
	source *kafka.Cluster
}

func (b *broker) fixture(src, dst, keys string) sampling {
	b.t.Helper()
	f := sampling{newFixture(b.t, src, dst, keys), b.cluster}
	f.Sampling(f.source)
	return f
}

func (f sampling) restart() {
	f.fixture.restart()
	f.Sampling(f.source)
}

func (f *fixture) check() model.SchemaStatus { return f.Check(f.t.Context(), f.link, nil) }

// targetsID returns the id that a value has on the target.
func (f *fixture) targetsID(topic string, id int32) int32 {
	f.t.Helper()
	if !f.link.Schemas.Rewrites() {
		return id
	}
	r, err := f.rewrite(topic, id)
	if err != nil {
		f.t.Fatal(err)
	}
	return int32(binary.BigEndian.Uint32(r.Value[1:]))
}

// encoded returns data in Confluent's framing. The byte 2 is the Avro number 1.
func encoded(id int32, data ...byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), data...)
}

func wantProblem(t *testing.T, s model.SchemaStatus, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err := Err(s); s.Missing != 1 || !model.IsRefused(err) || !strings.Contains(err.Error(), text) {
			t.Fatalf("status %+v\nwant one refusal with %q", s, text)
		}
	}
}

const (
	unsynced = `topics: {include: ['prod\..*', _schemas]}`
	staging  = `purpose: staging, topics: {include: ['prod\..*']}, rules: [{topics: ['.*'], format: avro, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.a, with: remove}]}], `
)

//lockstep:race
func TestSync_StagingGetsTheSubjectsThatItsRecordsUse(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	src.Register("shop.Order", avro("Order", nil))
	order := src.Register("shop.Order", avro("Order", []string{"a"}))
	click, refund := src.Register("shop.Click", avro("Click", []string{"a"})), src.Register("shop.Refund", avro("Refund", []string{"a"}))
	src.Register("other-value", avro("Other", nil))
	borrowed := src.Register("other-value", avro("Other", []string{"a"}))
	src.Register("shop.Unused", avro("Unused", nil))
	src.Register(":.us:shop.Far", avro("Far", []string{"a", "b", "c", "d"})) // id 10, as the first
	b := newBroker(t)
	b.values("prod.events", encoded(order, 2), encoded(borrowed, 2))
	f := b.fixture(src.URL, dst.URL, staging+"schemas: {sync: true}")
	if s := f.Preview(t.Context(), f.link, nil); s.Versions != 3 || s.Missing != 3 || s.Refused != 0 {
		t.Errorf("the preview: %+v", s)
	}
	f.inSync(3)
	b.values("prod.events", encoded(click, 2), encoded(10, 2, 2, 2, 2))
	f.inSync(5)

	// The rules meet a record that no sample has.
	set, err := OpenRules(f.cfg, f.link)
	if err != nil {
		t.Fatal(err)
	}
	topic, _ := set.For("prod.events", false)
	if _, _, err := topic.Apply(t.Context(), batch.Record{Value: encoded(refund, 2)}); err != nil || !f.Learn(set) || f.Learn(set) {
		t.Fatalf("the lookup is not learned once: %v", err)
	}
	f.inSync(6)
	wantBody(t, dst.RegistryClient, "/subjects", `[":.us:shop.Far","other-value","shop.Click","shop.Order","shop.Refund"]`)
	wantBody(t, dst.RegistryClient, "/subjects/other-value/versions", "[2]")

	empty := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	wantProblem(t, b.fixture(src.URL, empty.URL, staging+`schemas: {sync: true, exclude: ['shop\.Click']}`).pass(), "schemas.exclude", `"shop.Click"`, "values of prod.events")
	if _, ok := empty.ByID(click); ok {
		t.Error("an excluded subject was copied")
	}
}

//lockstep:race
func TestCheck_WithoutSyncNamesWhatRecordsLack(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{FirstID: 10})
	id := src.Register("shop.Order", avro("Order", []string{"a"}))
	b := newBroker(t)
	b.values("prod.text", []byte("no schema"))
	f := b.fixture(src.URL, dst.URL, unsynced)
	if s := f.pass(); Err(s) != nil || s.At.IsZero() || len(src.TakeRequests())+len(dst.TakeRequests()) > 0 {
		t.Errorf("without ids: %+v, or a registry was asked", s)
	}
	b.values("prod.events", encoded(id, 2))
	wantProblem(t, f.pass(), "does not have it", "id 10 in the values of prod.events", "schemas.sync: true")

	// The problem outlives the process, the sample and the source's registry.
	filler := slices.Repeat([][]byte{make([]byte, 20<<10)}, 12)
	b.values("prod.middle", filler...)
	f.pass()
	b.values("prod.middle", slices.Concat([][]byte{encoded(id, 2)}, filler)...)
	dst.Register("theirs", avro("Theirs", []string{"b"}))
	if s := f.pass(); s.Missing != 2 || !strings.Contains(s.Problems[1].Detail, "another schema") {
		t.Errorf("with another schema under the id: %+v", s)
	}
	if f.restart(); f.pass().Missing != 2 {
		t.Errorf("after a restart: %+v", f.Stored())
	}
	src.SetDown(true)
	if f.restart(); f.check().Missing != 2 {
		t.Errorf("without the source's registry: %+v", f.check())
	}
	src.SetDown(false)
	if w := writes(dst.TakeRequests()); len(w) > 0 {
		t.Errorf("the check wrote %q", w)
	}

	dst.Must("DELETE", "/subjects/theirs", "")
	dst.Must("DELETE", "/subjects/theirs?permanent=true", "")
	order := avro("Order", []string{"a"})
	order.ID = int(id)
	dst.Must("PUT", "/mode", `{"mode":"IMPORT"}`)
	dst.Register("any", order)
	if s := f.pass(); Err(s) != nil || s.InRecords != 2 || len(s.Warnings) > 0 {
		t.Errorf("with the schema imported: %+v", s)
	}
}

func TestCheck_ForgetsDeletedRecordsAndTrustsACopiedSchemasTopic(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	id := src.Register("prod.a-value", avro("A", nil))
	b := newBroker(t)
	b.values("prod.a", encoded(id), []byte("text"))
	f := b.fixture(src.URL, dst.URL, unsynced)
	wantProblem(t, f.pass(), "prod.a")
	for _, o := range b.cluster.DeleteRecords(t.Context(), map[kafka.Part]int64{{Topic: "prod.a"}: 1}) {
		if s := f.pass(); o.Err != nil || Err(s) != nil {
			t.Errorf("after the record was deleted: %+v, %v", s, o.Err)
		}
	}
	b.values("prod.a", encoded(id))
	wantProblem(t, f.pass(), "prod.a")
	b.values(schemasTopic, []byte("{}"))
	if dst.SetDown(true); Err(f.check()) != nil {
		t.Errorf("with the topic of the registry copied: %+v", f.check())
	}
}

//lockstep:race
func TestCheck_ResolvesIDsWhateverTheListingsSay(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	id := src.Register("prod.a-value", avro("A", nil))
	b := newBroker(t)
	b.values("prod.a", encoded(id))
	source, garbleSource := garbled(t, src.URL)
	target, garbleTarget := garbled(t, dst.URL)
	garbleSource("^/(subjects|schemas)$", 200, "[]")
	f := b.fixture(source, target, keeping)
	f.inSync(1)
	garbleTarget("^/schemas/ids/", 404, `{"error_code":40403}`)
	if s := f.pass(); s.Missing != 1 || !strings.Contains(s.Problems[0].Detail, "does not find it") {
		t.Errorf("status %+v", s)
	}
	garbleTarget("^/schemas/ids/", 200, `{"schema":"\"int\""}`)
	wantProblem(t, f.pass(), "another schema")
	garbleTarget("^/schemas/ids/", 403, "")
	if f = b.fixture(source, target, keeping); f.pass().Unchecked != 1 {
		t.Errorf("if the target's user may not read ids: %+v", f.Stored())
	}
}

//lockstep:race
func TestCheck_ReadsIDsAndGUIDsInHeaders(t *testing.T) {
	t.Parallel()
	src, order := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), avro("Order", []string{"a"})
	src.Register("shop.Order", order)
	guid, b := order.GUID(), newBroker(t)
	for topic, header := range map[string][]byte{"prod.guid": append([]byte{1}, guid[:]...), "prod.id": encoded(src.Register("shop.Key", avro("Key", nil)))} {
		b.produce(topic, kafkatest.ProduceOptions{Codec: "zstd"}, &kgo.Record{Value: []byte{2}, Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: header}}})
	}
	to := func(opt kafkatest.RegistryOptions, schemas string) sampling {
		return b.fixture(src.URL, kafkatest.NewRegistry(t, opt).URL, staging+"schemas: "+schemas)
	}
	to(kafkatest.RegistryOptions{}, "{sync: true}").inSync(2)
	wantProblem(t, to(kafkatest.RegistryOptions{Before8: true}, "{sync: true}").pass(), "GUID", "since 8.0")
	wantProblem(t, to(kafkatest.RegistryOptions{ImmutableModes: true, FirstID: 50}, "{sync: true, rewrite_values: ['.*']}").pass(), "headers are not rewritten")
}

//lockstep:race
func TestCheck_BinaryDataAndAbortedRecordsNeedNoSchema(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	number := src.Register("other-key", kafkatest.RegistrySchema{Schema: `"long"`})
	order := src.Register("shop.Order", avro("Order", []string{"a"}))
	const planted = 0x5ec2e7
	var records []*kgo.Record
	for i := range int32(300) {
		records = append(records, &kgo.Record{Key: encoded(number, 0x80, 0x80, 1), Value: encoded(order, 2, 2, 2, 2)}, &kgo.Record{Key: encoded(planted+i, 0, 0, 0)})
	}
	b := newBroker(t)
	b.produce("prod.binary", kafkatest.ProduceOptions{}, records...)
	b.produce("prod.aborted", kafkatest.ProduceOptions{Txn: kafkatest.Abort}, &kgo.Record{Value: encoded(order, 2)})
	proxy, garble := garbled(t, src.URL)
	f := b.fixture(proxy, dst.URL, unsynced)
	if s := f.pass(); Err(s) != nil || s.InRecords+s.Unchecked > 0 || len(src.TakeRequests()) > 3*maxCandidates {
		t.Errorf("status %+v, or too many requests", s)
	}
	garble("^/schemas/ids/...", http.StatusBadRequest, fmt.Sprintf(`{"error_code":400,"message":"no id %d"}`, planted))
	if f.restart(); f.pass().Error == "" || strings.Contains(string(f.state.last.Value), fmt.Sprint(planted)) {
		t.Errorf("stored %s", f.state.last.Value)
	}
}

//lockstep:race
func TestSample_ReadsBothEndsWithinItsBytes(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	padded := func(id int32, size int) []byte { return encoded(id, make([]byte, size)...) }
	b.values("ends", slices.Concat([][]byte{padded(1, 100<<10)}, slices.Repeat([][]byte{padded(2, 40<<10)}, 3), slices.Repeat([][]byte{padded(3, 40<<10)}, newestOffsets-1), [][]byte{padded(4, 0)})...)
	const large = 5
	for i := range large {
		b.produce(fmt.Sprint("large", i), kafkatest.ProduceOptions{Codec: "zstd"}, &kgo.Record{Value: padded(5, 900<<10)})
	}
	s := b.fixture("http://a", "http://b", keeping).sampler
	sample := func(prefix string) (ids []int32) {
		if err := s.sample(t.Context(), func(topic string) bool { return strings.HasPrefix(topic, prefix) }, true, time.Minute, 0); err != nil {
			t.Fatal(err)
		}
		for _, u := range s.uses.sorted() {
			ids = append(ids, u.id)
		}
		return ids
	}
	if ids := sample("ends"); !slices.Equal(ids, []int32{1, 3, 4}) {
		t.Errorf("ids %v", ids)
	}
	if sample("ends"); s.decodedBytes > 0 {
		t.Errorf("%d bytes were read again", s.decodedBytes)
	}
	s.maxBytes = 1
	for left := large - 1; left >= 0; left-- {
		if ids := sample("large"); len(s.unread) != left || len(ids) != 3+large-left {
			t.Fatalf("ids %v, and unread topics %v; want %d", ids, s.unread, left)
		}
	}
}
