package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

func primitive(name string) kafkatest.RegistrySchema {
	return kafkatest.RegistrySchema{Schema: `"` + name + `"`}
}

// withID returns the Avro number 1 in Confluent's framing.
func withID(id int32) []byte { return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 2) }

func produceWithID(t *testing.T, c kafkatest.Target, topic string, id int32) {
	t.Helper()
	kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Key: withID(77), Value: withID(id)}}, kafkatest.ProduceOptions{})
}

// wantIDs waits for a topic's records to have those ids in their values, and unchanged keys.
func wantIDs(t *testing.T, c kafkatest.Target, topic string, ids ...int32) {
	t.Helper()
	kafkatest.Eventually(t, groupPatience, func() (bool, string) {
		rs := kafkatest.Read(t, c, topic, 0, true)
		for i, r := range rs {
			if i >= len(ids) || !bytes.Equal(r.Value, withID(ids[i])) || !bytes.Equal(r.Key, withID(77)) {
				t.Fatalf("record %d has key %x and value %x, want ids %v", i, r.Key, r.Value, ids)
			}
		}
		return len(rs) == len(ids), fmt.Sprint(len(rs), " records")
	})
}

func (c conf) withRegistries(primary, backup *kafkatest.Registry) conf {
	c.primaryMore, c.backupMore = ", schema_registry: {url: '"+primary.URL+"'}", ", schema_registry: {url: '"+backup.URL+"'}"
	return c
}

func (s *service) awaitSchemas(copied, refused int) {
	s.t.Helper()
	kafkatest.Eventually(s.t, groupPatience, func() (bool, string) {
		got := s.linkStatus().Schemas
		return got != nil && got.Versions == copied+refused && got.Missing == refused && got.Refused == refused && len(got.Importing) == 0, fmt.Sprintf("%+v", got)
	})
	s.command("status", "--verbose").says(s.t, fmt.Sprintf("%d of %d schema versions copied", copied, copied+refused))
}

func TestSchemas_AreCopiedAndCountInTheVerdict(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	subject := topic + "-value"
	from, to := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	produceWithID(t, src, topic, from.Register(subject, primitive("int")))
	to.Register("theirs", primitive("string"))
	s := newService(t, linkBetween(src, dst, []string{topic}, "schemas: {sync: true}").withRegistries(from, to))
	s.command("validate").want(t, 1).says(t, "id conflict")
	s.once(3).says(t, "id 1", subject, "theirs")

	to.Must("DELETE", "/subjects/theirs", "")
	to.Must("DELETE", "/subjects/theirs?permanent=true", "")
	s.once(0)
	wantIDs(t, dst, topic, 1)
	if got, _ := to.ByID(1); got.Schema != `"int"` {
		t.Fatalf("id 1 is %+v on the target", got)
	}

	to.Register("theirs", primitive("string"))
	from.Register(subject, primitive("long"))
	s.start().awaitSchemas(1, 1)
	if n := s.metric("lockstep_schemas_versions", `state="refused"`); n != 1 {
		t.Errorf("%v refused versions, want 1", n)
	}
	from.SetDown(true)
	s.awaitVerdicts("no", subject, "id conflict")

	to.Must("DELETE", "/subjects/theirs", "")
	to.Must("DELETE", "/subjects/theirs?permanent=true", "")
	from.SetDown(false)
	from.Register(subject, primitive("double")) // a new id starts a sync long before schemas.interval
	s.awaitSchemas(3, 0)
	s.stop()
	from.SetDown(true)
	lockstep(t, "failover", "run", s.link(), "--yes", "-c", s.withoutSource()).want(t, 0)
	if id := to.Register(subject, primitive("float")); id != 4 {
		t.Errorf("a producer on the target got id %d, want 4", id)
	}
}

func TestSchemas_IDsAreRewrittenAndRewrittenBack(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	subject, name := topic+"-value", linkName()
	from := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: true})
	to := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: true, FirstID: 100})
	produceWithID(t, src, topic, from.Register(subject, primitive("int")))
	rewriting := "schemas: {sync: true, rewrite_values: ['" + exactly(topic) + "']}"
	c := linkBetween(src, dst, []string{topic}, rewriting).withRegistries(from, to)
	c.links[0].name = name
	c.links = append(c.links, linkConf{name: name + "-back", include: c.links[0].include, back: true, more: []string{"reverse_of: " + name, rewriting}})
	s := newService(t, c).start()
	s.copied(src, topic)

	to.SetDown(true)
	produceWithID(t, src, topic, from.Register(subject, primitive("long")))
	s.awaitStatus("schema_registry")
	wantIDs(t, dst, topic, 100)
	to.SetDown(false)
	wantIDs(t, dst, topic, 100, 101)
	s.command("verify", name).want(t, 0)

	s.command("failover", "run", name, "--yes").want(t, 0)
	produceWithID(t, dst, topic, to.Register(subject, primitive("double")))
	produceWithID(t, dst, topic, 100)
	s.command("failback", "run", name, "--yes", "--tail", "forward").want(t, 3).says(t, "rewrites schema ids")
	s.command("failback", "run", name, "--yes", "--quiet", "1s").want(t, 0)
	wantIDs(t, src, topic, 1, 2, 3, 1)
	if plan := s.command("failover", "plan", c.links[1].name, "-o", "json"); !strings.Contains(plan.stdout, `"safe"`) || strings.Contains(plan.stdout, "ids_not_rewritten") {
		t.Errorf("the old source's own records have its ids: %s", plan)
	}
}

func TestSchemas_AnAdoptedCopyKeepsTheSourcesIDs(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic})
	from, to := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: true}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: true, FirstID: 100})
	id := from.Register(topic+"-value", primitive("int"))
	produceWithID(t, src, topic, id)
	kafkatest.Produce(t, dst, topic, 0, kafkatest.Read(t, src, topic, 0, true))
	c := linkBetween(src, dst, []string{topic}, "schemas: {sync: true, rewrite_values: ['"+exactly(topic)+"']}").withRegistries(from, to)
	c.links[0].name = linkName()
	s := newService(t, c).start()
	s.awaitStatus("not_empty")
	s.command("topics", "adopt", c.links[0].name+":"+topic, "--match", "--yes").want(t, 0)
	produceWithID(t, src, topic, id)
	wantIDs(t, dst, topic, id, 100)
	s.awaitVerdicts("yes", "keep the source's schema ids")
	if status := s.status(); strings.Contains(status.stdout, "mask key") {
		t.Errorf("the link has no rules: %s", status)
	}
}

// avroRecord returns a record with one field of text, whose default makes versions compatible.
func avroRecord(name, field string) kafkatest.RegistrySchema {
	return kafkatest.RegistrySchema{Schema: fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":%q,"type":"string","default":""}]}`, name, field)}
}

// produceAvro writes an avroRecord with the text "a" for each id.
func produceAvro(t *testing.T, c kafkatest.Target, topic string, ids ...int32) {
	t.Helper()
	var records []*kgo.Record
	for _, id := range ids {
		records = append(records, &kgo.Record{Value: append(withID(id), 'a')})
	}
	kafkatest.Produce(t, c, topic, 0, records, kafkatest.ProduceOptions{BatchRecords: 1})
}

// wantDecoded reads a topic's values with confluent-kafka's deserializer, for a subject name strategy. Equal ones in a row count once.
func wantDecoded(t *testing.T, c kafkatest.Target, registry kafkatest.RegistryClient, strategy, topic string, want ...string) {
	t.Helper()
	var got []string
	for _, r := range kafkatest.ReadAvroInPython(t, registry, kafkatest.Read(t, c, topic, 0, true), "subject.name.strategy.type="+strategy) {
		got = append(got, string(r.Value))
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("the values of %s are %s, want %s", topic, got, want)
	}
}

func TestSchemas_ConsumersDecodeWhatWasCopied(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	registry := func(t *testing.T, flavour kafkatest.Flavour) *kafkatest.Registry {
		return kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour})
	}

	t.Run("a subject in a context", func(t *testing.T) {
		t.Parallel()
		topic, from, to := kafkatest.Topic(t, src), registry(t, kafkatest.Confluent), registry(t, kafkatest.Confluent)
		from.Register("Addr", avroRecord("Addr", "city"))
		produceAvro(t, src, topic, from.Register(":.team:"+topic+"-value", avroRecord("A", "a"))) // the same id
		c := linkBetween(src, dst, []string{topic}, "schemas: {sync: true}")
		newService(t, c.withRegistries(from, registry(t, kafkatest.Karapace))).command("validate").want(t, 1).says(t, "context .team", "has no contexts")
		s := newService(t, c.withRegistries(from, to))
		s.once(0)
		wantDecoded(t, dst, to.RegistryClient, "TOPIC", topic, `{"a":"a"}`)
		s.command("failover", "plan", s.link()).want(t, 0)
	})

	t.Run("a version that is soft-deleted in Karapace", func(t *testing.T) {
		t.Parallel()
		topic, from, to := kafkatest.Topic(t, src), registry(t, kafkatest.Karapace), registry(t, kafkatest.Confluent)
		produceAvro(t, src, topic, from.Register(topic+"-value", avroRecord("A", "old")), from.Register(topic+"-value", avroRecord("A", "new")))
		from.Must("DELETE", "/subjects/"+topic+"-value/versions/1", "")
		c := linkBetween(src, dst, []string{topic}).withRegistries(from, to)
		c.links[0].name = linkName()
		s := newService(t, c)
		s.command("validate").want(t, 1).says(t, "2 versions missing on backup", "schemas.sync: true")
		s.start().awaitVerdicts("no", "id 1 in the values of "+topic)
		s.stop()

		c.links[0].more = []string{"schemas: {sync: true, interval: 1s}"}
		s = newService(t, c).start()
		s.awaitVerdicts("yes")
		wantDecoded(t, dst, to.RegistryClient, "TOPIC", topic, `{"old":"a"}`, `{"new":"a"}`)
		from.Intercept(func(*http.Request) int { return http.StatusOK }) // an object in place of each list
		s.awaitVerdicts("yes", "not the JSON of Confluent's API")
		produceAvro(t, src, topic, 3)
		s.awaitVerdicts("no", "id 3 in the values of "+topic)
	})

	t.Run("subjects that are named after records, into a context", func(t *testing.T) {
		t.Parallel()
		topic, from, to := kafkatest.Topic(t, src), registry(t, kafkatest.Confluent), registry(t, kafkatest.Confluent)
		order, refund := from.Register("Order", avroRecord("Order", "order")), from.Register("Refund", avroRecord("Refund", "refund"))
		from.Register("Unused", avroRecord("Unused", "a"))
		to.Register("theirs", avroRecord("Theirs", "theirs"))
		// No sample reaches the refund.
		produceAvro(t, src, topic, slices.Concat(slices.Repeat([]int32{order}, 600), []int32{refund}, slices.Repeat([]int32{order}, 20))...)
		staging := to.RegistryClient
		staging.URL += "/contexts/.staging"
		c := linkBetween(src, dst, []string{topic}, "purpose: staging", "schemas: {sync: true}",
			"rules: [{topics: ['.*'], format: avro, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.order, with: remove, optional: true}]}]").withRegistries(from, to)
		c.backupMore = ", schema_registry: {url: '" + staging.URL + "'}"
		s := newService(t, c)
		s.command("validate", "--verbose").want(t, 0).says(t, "selected: 1 version;")
		s.once(0)
		wantDecoded(t, dst, staging, "RECORD", topic, `{"order":""}`, `{"refund":"a"}`, `{"order":""}`)
		if got := to.Must("GET", "/subjects", ""); got != `[":.staging:Order",":.staging:Refund","theirs"]` {
			t.Errorf("the target has the subjects %s", got)
		}
	})
}
