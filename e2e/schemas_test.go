package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafkatest"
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
	c.links = append(c.links, linkConf{include: c.links[0].include, back: true, more: []string{"reverse_of: " + name, rewriting}})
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
}
