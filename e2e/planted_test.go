package e2e

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// planted is a staging link whose source has personal data in every place that a record offers.
type planted struct {
	*service
	src, dst *kafkatest.Cluster
	schemas  plantedSchemas
	prefix   string // of the topics and the group
	// The topics: JSON and compacted, Avro, Protobuf, unmasked, and without a rule.
	users, orders, clicks, catalog, secrets string
	outputs                                 map[string][]byte // of commands
}

// plantedPeople is how many people each topic has before a crash, and how many more after it.
const plantedPeople = 20

func TestPlanted_PersonalDataStaysOnTheSource(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	p := newPlanted(t, src, dst, "")
	p.plant(t, 0)
	p.start()
	p.plant(t, plantedPeople)
	p.check(t)
}

// The source's user can only read and describe, the service crashes, and the source stays as it was.
func TestPlanted_WithAUserThatOnlyReads(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	options := kafkatest.Options{Authorizer: true, Properties: map[string]string{"super.users": "User:ANONYMOUS"},
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep"}}}
	src := kafkatest.Start(t, options)
	_, dst := pair(t)
	p := newPlanted(t, src, dst, "lockstep")
	allowed := func() *kadm.ACLBuilder {
		return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:lockstep").AllowHosts("*")
	}
	grant(t, src, allowed().Topics(p.prefix).Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	grant(t, src, allowed().Groups(p.prefix).Operations(kadm.OpDescribe))
	p.plant(t, 0)
	p.start().copied(src, p.users, p.orders, p.clicks)
	p.kill()
	p.plant(t, plantedPeople)
	before := p.sourceState(t)
	p.start()
	p.check(t)
	if diff := cmp.Diff(before, p.sourceState(t)); diff != "" {
		t.Errorf("the source changed (-before +after):\n%s", diff)
	}
	for place, text := range p.ownOutput(t) {
		if refused := refusals.Find(text); refused != nil {
			t.Errorf("%s: %s", place, refused)
		}
	}
}

func newPlanted(t *testing.T, src, dst *kafkatest.Cluster, user string) *planted {
	registry := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	p := &planted{src: src, dst: dst, schemas: registerPlanted(registry), prefix: kafkatest.TopicName(t) + ".", outputs: map[string][]byte{}}
	topic := func(name, policy string) string {
		return kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: p.prefix + name, Configs: map[string]string{"cleanup.policy": policy}})
	}
	p.users, p.orders, p.clicks = topic("users", "compact"), topic("orders", "delete"), topic("clicks", "delete")
	p.catalog, p.secrets = topic("catalog", "delete"), topic("secrets", "delete")
	const hashed = "{field: key, with: hash}, {field: value.user, with: hash}, {field: value.email, with: hash}"
	settings := underRules(newMaskKey(t),
		fmt.Sprintf(`{topics: ['%s'], format: json, on_error: drop, keep: 'value.country == "DE"', strict: true, allow: [key as any, value as any, headers as any], mask: [%s,
			{field: "value.cards[*].no", with: remove}, {field: headers.user, with: hash}]}`, exactly(p.users), hashed),
		fmt.Sprintf(`{topics: ['%s'], format: avro, on_error: drop, strict: true, allow: [value.n, value.note], mask: [%s]}`, exactly(p.orders), hashed),
		fmt.Sprintf(`{topics: ['%s'], format: protobuf, keep: 'value.n %% 4 != 3', strict: true, allow: [value.n, value.note], mask: [%s]}`, exactly(p.clicks), hashed))
	for i, line := range settings {
		settings[i] = strings.Join(strings.Fields(line), " ")
	}
	c := linkBetween(src, dst, nil, append(settings, "unmasked: ['"+exactly(p.catalog)+"']", keeping(p.prefix))...)
	c.links[0].include, c.more = []string{beginning(p.prefix)}, "log: {level: debug}"
	c.primaryMore = sasl(user) + fmt.Sprintf(", schema_registry: {url: %q}", registry.URL)
	p.service = newService(t, c)
	p.repeats = 1000 // at debug level
	t.Cleanup(func() {
		for _, request := range registry.TakeRequests() {
			if !strings.HasPrefix(request, "GET ") {
				t.Errorf("the source's registry got %s", request)
			}
		}
	})
	return p
}

// plant writes people to every topic, in all codecs. The second call ends with a record that stops the lane of clicks.
func (p *planted) plant(t *testing.T, first int) {
	produce := func(topic string, o kafkatest.ProduceOptions, records ...*kgo.Record) {
		kafkatest.Produce(t, p.src, topic, 0, records, o)
	}
	gzip, aborted := kafkatest.ProduceOptions{Codec: "gzip"}, kafkatest.ProduceOptions{Txn: kafkatest.Abort}
	unreadable := func(start []byte) *kgo.Record {
		return plantedRecord([]byte(private+"-key"), append(start, `{"email": `+private+"-unreadable"...))
	}
	for topic, record := range map[string]func(int) *kgo.Record{p.users: plantedJSON, p.orders: p.schemas.avro, p.clicks: p.schemas.protobuf} {
		codecs := []string{"", "gzip", "snappy", "lz4", "zstd"}
		for i, codec := range codecs {
			var records []*kgo.Record
			for n := range plantedPeople / len(codecs) {
				records = append(records, record(first+i*plantedPeople/len(codecs)+n))
			}
			produce(topic, kafkatest.ProduceOptions{Codec: codec}, records...)
		}
	}
	produce(p.users, gzip, unreadable(nil), plantedRecord([]byte(private+"-tombstone"), nil))
	produce(p.orders, gzip, unreadable(nil), unreadable(withSchemaID(p.schemas.order)), unreadable(withSchemaID(9999)))
	produce(p.secrets, gzip, &kgo.Record{Value: bytes.Repeat([]byte(private+"-no-rule"), 100)})
	produce(p.catalog, gzip, &kgo.Record{Value: bytes.Repeat([]byte(public+"-unmasked"), 100)})
	if first == 0 {
		produce(p.users, aborted, &kgo.Record{Key: []byte("k"), Value: []byte(`{"country": "DE", "note": "` + private + `-aborted"}`)})
		produce(p.catalog, aborted, &kgo.Record{Value: []byte(private + "-aborted")})
		return
	}
	produce(p.clicks, gzip, unreadable(withSchemaID(p.schemas.click, []byte(clickIndexes)...)))
	// The group has read the first ten orders of this call, the first three clicks, and the aborted user.
	stand(t, p.src, p.prefix+"group", stands{laneKey(p.orders, 0): plantedPeople + 3 + 10, laneKey(p.clicks, 0): plantedPeople + 3,
		laneKey(p.users, 0): plantedPeople + 3})
}

func (p *planted) check(t *testing.T) {
	p.copied(p.src, p.users, p.orders, p.catalog)
	p.stopsAs(p.clicks, 0, "unreadable")
	users := p.people(t, p.users, personInJSON, func(n int) bool { return n%2 == 0 })
	orders := p.people(t, p.orders, p.schemas.personInAvro, func(int) bool { return true })
	clicks := p.people(t, p.clicks, p.schemas.personInProtobuf, func(n int) bool { return n%4 != 3 })
	emails := map[string]bool{}
	for n, user := range users {
		if !user.joins(orders[n]) || !user.joins(clicks[n]) || user.User == personNumber(n).User || emails[user.Email] {
			t.Errorf("person %d is %+v in JSON, %+v in Avro and %+v in Protobuf", n, user, orders[n], clicks[n])
		}
		emails[user.Email] = true
	}
	p.awaitStands(p.dst, p.prefix+"group", stands{laneKey(p.orders, 0): orders[plantedPeople+10].offset,
		laneKey(p.clicks, 0): clicks[plantedPeople+4].offset, laneKey(p.users, 0): users[plantedPeople].offset})
	if partitionsNow(t, p.dst, p.secrets) != 0 {
		t.Error("the topic without a rule is on the target")
	}
	p.runCommands(t)
	p.stop()
	p.search(t)
}

// plantedCopy is a person as a record on the target has them.
type plantedCopy struct {
	person
	key    []byte
	offset int64
}

// joins reports whether two copies have the same id and address, and that address in their keys, which may be framed.
func (c plantedCopy) joins(o plantedCopy) bool {
	return c.User == o.User && c.Email == o.Email && bytes.HasSuffix(c.key, []byte(c.Email)) && bytes.HasSuffix(o.key, []byte(c.Email))
}

// people returns a target topic's people by their number, and checks that they are those that the rule keeps, once and in order.
func (p *planted) people(t *testing.T, topic string, decode func([]byte) (person, error), kept func(n int) bool) map[int]plantedCopy {
	t.Helper()
	copies := map[int]plantedCopy{}
	var got, want []int
	for _, r := range kafkatest.Read(t, p.dst, topic, 0, false) {
		if r.Value == nil {
			continue
		}
		v, err := decode(r.Value)
		if err != nil {
			t.Fatalf("offset %d of %s: %v", r.Offset, topic, err)
		}
		copies[v.N], got = plantedCopy{v, r.Key, r.Offset}, append(got, v.N)
	}
	for n := range 2 * plantedPeople {
		if kept(n) {
			want = append(want, n)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s has the people %v, want %v", topic, got, want)
	}
	return copies
}

func (p *planted) runCommands(t *testing.T) {
	lane := p.link() + ":" + laneKey(p.clicks, 0)
	for _, line := range []string{"status --verbose", "status -o json", "lanes list -o json", "lanes show " + lane, "gaps -o json", "topics list --all",
		"groups show " + p.prefix + "group", "verify -o json", "rules test --show 100", "lanes skip --dry-run --to 41 " + lane} {
		code := 0
		if strings.HasPrefix(line, "rules test") {
			code = 1 // it meets the record that stops a lane
		}
		r := p.command(strings.Fields(line)...).want(t, code)
		p.outputs[line] = []byte(r.stdout + r.stderr)
	}
	p.outputs["metrics"] = []byte(p.metrics())
}

// ownOutput is all that Lockstep printed, or wrote outside Kafka.
func (p *planted) ownOutput(t *testing.T) map[string][]byte {
	places := contentsBelow(t, p.logs, p.conf.dataDir)
	maps.Copy(places, p.outputs)
	return places
}

// brokerFiles returns a broker's files of the link's topics, its state topic, committed offsets and the cluster's metadata.
func (p *planted) brokerFiles(t *testing.T, c *kafkatest.Cluster) map[string][]byte {
	var dirs []string
	for _, name := range []string{p.prefix, stateTopic(p.link()), "__"} {
		found, err := filepath.Glob(filepath.Join(c.DataDir(1), name+"*"))
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, found...)
	}
	return contentsBelow(t, dirs...)
}

// search looks for personal data, and shows with the same search that it finds what is there.
func (p *planted) search(t *testing.T) {
	source, target, own := p.brokerFiles(t, p.src), p.brokerFiles(t, p.dst), p.ownOutput(t)
	userID := fmt.Sprint(personNumber(0).User)
	for _, text := range []string{private, userID} {
		for _, places := range []map[string][]byte{target, own} {
			if place := placeOf(text, places); place != "" {
				t.Errorf("personal data in %s", place)
			}
		}
	}
	found := func(where string, places map[string][]byte, prefix string, texts ...string) {
		for _, text := range texts {
			if placeOf(prefix+text, places) == "" {
				t.Errorf("the search does not find %s%s in %s", prefix, text, where)
			}
		}
	}
	found("the source", source, private+"-", "email-", "header-again", "repeated", "escaped", "card", "street", "map-key", "added",
		"overwritten", "any", "unknown", "key", "unreadable", "tombstone", "no-rule", "aborted")
	found("the source", source, "", userID)
	found("the target", target, public+"-", "json", "avro", "protobuf", "unmasked")
	found("Lockstep's output", own, "", "level=DEBUG", "cannot read the value", `"result": "equal"`, public+"-avro")
	maps.DeleteFunc(target, func(file string, _ []byte) bool { return !strings.Contains(file, stateTopic(p.link())) })
	found("the state topic", target, "", p.clicks)
}

// sourceState lists the source's groups, and the end offsets of all its topics, internal ones included.
func (p *planted) sourceState(t *testing.T) map[string]int64 {
	topics, err := p.src.Kadm().ListTopicsWithInternal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	groups, err := p.src.Kadm().ListGroups(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state := map[string]int64{}
	for _, group := range groups.Groups() {
		state["group "+group] = 1
	}
	for topic, offsets := range logEnds(t, p.src, topics.Names()...) {
		for partition, end := range offsets {
			state[laneKey(topic, int32(partition))] = end
		}
	}
	return state
}
