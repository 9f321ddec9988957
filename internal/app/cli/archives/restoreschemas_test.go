package archives_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/test/kafkatest"
)

// edit replaces a text in the configuration.
func (v *vault) edit(old, now string) {
	v.Helper()
	clitest.Edit(v.T, v.config, old, now)
}

func (v *vault) sourceRegistry(url string) {
	v.Helper()
	v.edit("{primary: {", fmt.Sprintf("{primary: {schema_registry: {url: %q}, ", url))
}

func registryVault(t *testing.T) (v *vault, src, dst *kafkatest.Registry) {
	t.Helper()
	v, _, _ = fakeVault(t)
	src, dst = kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 40}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	v.sourceRegistry(src.URL)
	return v, src, dst
}

// person is a schema with the strings email and country. Its versions differ in their documentation.
func person(doc string) kafkatest.RegistrySchema {
	return kafkatest.RegistrySchema{Schema: `{"type":"record","name":"Person","doc":"` + doc + `","fields":[{"name":"email","type":"string"},{"name":"country","type":"string"}]}`}
}

// people writes n records in Avro, of which every second is from DE.
func (v *vault) people(topic string, id int32, n int) {
	v.Helper()
	var records []*kgo.Record
	for i := range n {
		value := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
		for _, text := range []string{fmt.Sprintf("p%d@private.example", i), [...]string{"DE", "FR"}[i%2]} {
			value = append(binary.AppendVarint(value, int64(len(text))), text...)
		}
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, "k", i), Value: value})
	}
	v.send(records...)
}

func (v *vault) send(records ...*kgo.Record) {
	v.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(v.src.Brokers()...))
	v.must(err)
	defer cl.Close()
	v.must(cl.ProduceSync(v.Context(), records...).FirstErr())
}

func (v *vault) wantResponse(registry kafkatest.RegistryClient, path, want string) {
	v.Helper()
	if _, got := registry.Do("GET", path, ""); !strings.Contains(got, want) {
		v.Errorf("GET %s: %s, want %s", path, got, want)
	}
}

func (v *vault) wantTopics(want ...string) {
	v.Helper()
	topics, err := kadm.NewClient(v.dst.Admin()).ListTopics(v.Context())
	if v.must(err); !slices.Equal(topics.Names(), want) {
		v.Errorf("the target has the topics %v, want %v", topics.Names(), want)
	}
}

func TestRestore_SchemasOfThatTime(t *testing.T) {
	t.Parallel()
	v, src, dst := registryVault(t)
	v.topic("people", 1)
	v.topic("_schemas", 1)
	v.people("people", src.Register("people-value", person("one")), 4)
	src.Must("PUT", "/config/people-value", `{"compatibility":"FULL"}`)
	early, before := v.archive(), v.held("people")
	v.people("people", src.Register("people-value", person("two")), 4)
	src.Must("DELETE", "/subjects/people-value/versions/1", "")
	v.archive()
	src.SetDown(true)

	taken := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 41})
	taken.Register("other-value", person("other"))
	v.restore(3, "--schema-registry", taken.URL).Contains("id conflict: id 41", "--rewrite-values", "--no-schemas")
	v.wantResponse(taken.RegistryClient, "/subjects?deleted=true", `["other-value"]`)
	v.wantTopics()
	v.restore(2, "--schema-registry", "registry:8081").Contains("--schema-registry: is not the URL")
	v.restore(2, "--schema-registry", dst.URL, "--no-schemas").Contains("cannot be combined")
	v.restore(0, "--dry-run").Contains("2 schema versions", "--schema-registry URL")

	v.restore(0, "--at", early, "--rename", "old.{topic}", "--schema-registry", dst.URL).Contains("schemas: 1 version", "_schemas is not restored")
	v.wantRecords("old.people", before)
	v.wantResponse(dst.RegistryClient, "/subjects/old.people-value/versions/latest", `"version":1,"id":40`)
	v.wantResponse(dst.RegistryClient, "/config/old.people-value", "FULL")

	v.restore(0, "--topics", "people") // and the schemas afterwards
	var out struct {
		Schemas  struct{ Versions, Missing int }
		Restored int `json:"schema_versions"`
	}
	v.must(json.Unmarshal([]byte(v.restore(0, "--topics", "people", "--schema-registry", dst.URL, "-o", "json").Stdout), &out))
	if out.Schemas.Versions != 2 || out.Schemas.Missing != 2 || out.Restored != 2 {
		t.Errorf("the result is %+v", out)
	}
	v.wantResponse(dst.RegistryClient, "/subjects/people-value/versions", "[2]")
	v.wantResponse(dst.RegistryClient, "/schemas/ids/41", "two")
}

//lockstep:race
func TestRestore_LeavesOtherSubjectsOfALiveRegistry(t *testing.T) {
	t.Parallel()
	v, src, _ := registryVault(t)
	v.topic("people", 1)
	v.people("people", src.Register("people-value", person("one")), 2)
	for _, subject := range []string{"shop.Shared", "unarchived-value"} {
		src.Register(subject, person("a"))
		src.Register(subject, person("b"))
	}
	v.archive()
	for _, subject := range []string{"shop.Shared", "unarchived-value"} {
		src.Must("DELETE", "/subjects/"+subject+"/versions/2", "")
		src.Must("PUT", "/config/"+subject, `{"compatibility":"NONE"}`)
	}
	src.Must("DELETE", "/subjects/people-value", "")
	v.restore(0, "--schema-registry", src.URL)
	v.wantResponse(src.RegistryClient, "/subjects/people-value/versions", "[1]")
	for _, subject := range []string{"shop.Shared", "unarchived-value"} {
		v.wantResponse(src.RegistryClient, "/subjects/"+subject+"/versions", "[1]")
		v.wantResponse(src.RegistryClient, "/config/"+subject, "NONE")
	}
}

//lockstep:race
func TestRestore_RegistryDownWhileArchiving(t *testing.T) {
	t.Parallel()
	v, src, dst := registryVault(t)
	v.topic("people", 1)
	v.archive()
	v.people("people", src.Register("people-value", person("one")), 4)
	src.Intercept(func(*http.Request) int { return http.StatusUnauthorized })
	v.run(5, "run", "--once", "-c", v.config).Contains("schemas: schema registry of primary")
	var plan struct{ At string }
	v.must(json.Unmarshal([]byte(v.restore(0, "--schema-registry", dst.URL, "--dry-run", "-o", "json").Stdout), &plan))
	v.restore(5, "--schema-registry", dst.URL).Contains("not read for this commit: schemas", "4 records copied")

	src.Intercept(nil)
	v.archive()
	v.restore(0, "--schema-registry", dst.URL, "--at", plan.At).Contains("a later one supplies the schemas")
	v.wantResponse(dst.RegistryClient, "/schemas/ids/40", "one")
}

// stagingLink adds a link that keeps the people from DE, and hashes their addresses.
func (v *vault) stagingLink() {
	v.Helper()
	v.edit("clusters: {", fmt.Sprintf(`links:
  - {name: plain, source: primary, target: staging, topics: {include: [clicks], rename: "plain.{topic}"}}
  - name: masked
    purpose: staging
    source: primary
    target: staging
    topics: {include: [people, clicks], rename: "test.{topic}"}
    start: latest
    mask_key: first-key-of-enough-bytes
    unmasked: [clicks]
    rules: [{topics: [people, secrets], format: avro, keep: 'value.country == "DE"', strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: hash}]}]
clusters: {staging: {brokers: [%q]}, `, kafkatest.Address(v))) // --to replaces it
}

func (v *vault) wantMasked(topic string, n int) []*kgo.Record {
	v.Helper()
	records := kafkatest.Read(v, v.dst, topic, 0, false)
	if len(records) != n || slices.ContainsFunc(records, func(r *kgo.Record) bool {
		return bytes.Contains(r.Value, []byte("private")) || !bytes.HasSuffix(r.Value, []byte("DE"))
	}) {
		v.Errorf("%s has %q, want %d masked records", topic, describe(records), n)
	}
	return records
}

func TestRestore_ThroughRules(t *testing.T) {
	t.Parallel()
	v, src, dst := registryVault(t)
	for _, topic := range []string{"people", "clicks", "secrets"} {
		v.topic(topic, 1, "retention.ms=864000000")
		v.people(topic, src.Register(topic+"-value", person(topic)), 10)
	}
	v.archive()
	v.people("people", src.Register("people-value", person("two")), 10)
	v.commit(v.src, "billing", "people", 15)
	v.archive()
	v.stagingLink()
	src.SetDown(true)
	masked := []string{"-c", v.config, "--rules", "masked", "--schema-registry", dst.URL}

	v.restore(2, "-c", v.config, "--rules", "").Contains("--rules is empty")
	v.restore(2, "-c", v.config, "--rules", "none").Contains(`no link "none"`)
	v.restore(2, "-c", v.config, "--rules", "plain").Contains("has no rules")
	v.restore(3, append(masked, "--topics", "secrets")...).Contains("does not copy secrets")

	repair := v.damage(2)
	v.restore(5, masked...).Contains("restored unmasked: clicks", "does not copy them: secrets", "start and stop_at do not apply")
	repair()
	v.restore(3, "--rename", "test.{topic}").Contains("an unfinished restore")
	for _, change := range [][2]string{{"first-key", "other-key"}, {"with: hash", "with: email"}} {
		v.edit(change[0], change[1])
		v.restore(3, masked...).Contains("an unfinished restore")
		v.edit(change[1], change[0])
	}
	v.wantMasked("test.people", 5)

	v.restore(0, append(masked, "-o", "json")...).Contains(`"resumes": true`, `"promoted": false`, `"complete": true`, `"verified": 20`, `"rules": "masked"`)
	v.wantMasked("test.people", 10)
	v.wantRecords("test.clicks", v.held("clicks"))
	v.wantUnread("billing", "test.people", 2)
	v.wantConfigs("test.people", "retention.ms=864000000")
	v.wantTopics("test.clicks", "test.people")
	v.wantResponse(dst.RegistryClient, "/subjects", `["test.clicks-value","test.people-value"]`)
	v.restore(3, masked...).Contains("already has records")
}

func TestRestore_RulesNeedTheArchivesSchemas(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	for _, topic := range []string{"people", "clicks"} {
		v.topic(topic, 1)
		v.people(topic, 40, 2)
	}
	v.archive()
	v.sourceRegistry(kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}).URL)
	v.stagingLink()
	v.restore(3, "-c", v.config, "--rules", "masked").Contains("the rule for people needs schemas")
	v.restore(0, "-c", v.config, "--rules", "masked", "--topics", "clicks", "--rename", "{topic}")
	v.wantTopics("clicks")
}

func TestRestore_WithApicurioOnKafka(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, registry := kafkatest.Start(t, kafkatest.Options{}), kafkatest.Apicurio(t, kafkatest.ApicurioVersion2)
	v := newVault(t, c, c, "people")
	v.sourceRegistry(registry.URL)
	v.topic("people", 1)
	ids := []int32{registry.Register("people-value", person("one")), registry.Register("people-value", person("two"))}
	for _, id := range ids {
		v.people("people", id, 10)
	}
	registry.Must("DELETE", "/subjects/people-value", "") // Apicurio hides its versions from now on
	v.archive()
	registry.Must("DELETE", "/subjects/people-value?permanent=true", "")
	v.stagingLink()

	importing := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 70})
	v.restore(0, "--rename", "kept.{topic}", "--schema-registry", importing.URL)
	v.wantRecords("kept.people", v.held("people"))
	v.wantResponse(importing.RegistryClient, fmt.Sprint("/schemas/ids/", ids[1]), "two")

	masked := []string{"-c", v.config, "--rules", "masked", "--schema-registry", registry.URL}
	v.restore(3, masked...).Contains("allows no import", "--rewrite-values")
	v.restore(0, append(masked, "--rewrite-values", "people")...).Contains("10 records copied, 10 verified")
	for i, r := range v.wantMasked("test.people", 10) {
		v.wantResponse(registry, fmt.Sprint("/schemas/ids/", binary.BigEndian.Uint32(r.Value[1:])), [...]string{"one", "two"}[i/5])
	}
	v.restore(0, "--rename", "new.{topic}", "--schema-registry", registry.URL, "--rewrite-values", "people").Contains("20 records copied, 20 verified")
}

//lockstep:race
func TestRestore_MasksProtobufAndTaggedJSON(t *testing.T) {
	t.Parallel()
	v, src, _ := registryVault(t)
	for topic, record := range map[string]struct {
		schema kafkatest.RegistrySchema
		value  string
	}{
		"people": {kafkatest.RegistrySchema{Type: "PROTOBUF", Schema: `syntax = "proto3"; message P { string email = 1; string country = 2; }`}, "\x00\x0a\x07private\x12\x02DE"},
		"clicks": {kafkatest.RegistrySchema{Type: "JSON", Schema: `{"type":"object","properties":{"ip":{"type":"string","confluent:tags":["PII"]},"country":{"type":"string"}}}`},
			`{"ip":"private","country":"DE"}`},
	} {
		v.topic(topic, 1)
		v.send(&kgo.Record{Topic: topic, Value: append(binary.BigEndian.AppendUint32([]byte{0}, uint32(src.Register(topic+"-value", record.schema))), record.value...)})
	}
	v.archive()
	v.stagingLink()
	v.edit("format: avro", "format: protobuf")
	v.edit("rules: [", "rules: [{topics: [clicks], strict: true, allow: [key as any, value as any, headers as any], mask: [{tag: PII, with: hash}]}, ")
	src.SetDown(true)
	v.restore(0, "-c", v.config, "--rules", "masked").Contains("2 records copied, 2 verified")
	for _, topic := range []string{"test.people", "test.clicks"} {
		if value := kafkatest.Read(t, v.dst, topic, 0, false)[0].Value; bytes.Contains(value, []byte("private")) || !bytes.Contains(value, []byte("DE")) {
			t.Errorf("%s has %q", topic, value)
		}
	}
}

func TestRestore_EndsTheImportModeOfAnEarlierAttempt(t *testing.T) {
	t.Parallel()
	v, src, dst := registryVault(t)
	v.topic("people", 1)
	v.people("people", src.Register("people-value", person("one")), 2)
	v.archive()
	dst.Intercept(func(r *http.Request) int {
		if r.Method == http.MethodDelete {
			return http.StatusForbidden
		}
		return 0
	})
	v.restore(1, "--schema-registry", dst.URL).Contains("end the IMPORT mode")
	dst.Intercept(nil)
	v.archive()
	v.restore(3).Contains("IMPORT mode", "--schema-registry")
	if v.restore(0, "--schema-registry", dst.URL); len(dst.Importing()) > 0 {
		t.Errorf("%v are in IMPORT mode", dst.Importing())
	}
}

func TestRestore_RewritesIDsAfterARejectedImport(t *testing.T) {
	t.Parallel()
	v, src, _ := registryVault(t)
	v.topic("people", 1)
	v.people("people", src.Register("people-value", person("one")), 2)
	v.archive()
	dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: true, FirstID: 7})
	v.restore(3, "--schema-registry", dst.URL).Contains("allows no import", "--rewrite-values")
	v.restore(3, "--rewrite-values", "people").Contains("only if schemas are restored")
	var out struct{ Link string }
	v.must(json.Unmarshal([]byte(v.restore(0, "--schema-registry", dst.URL, "--rewrite-values", "people", "-o", "json").Stdout), &out))
	v.wantTopics("lockstep."+out.Link+".state", "people")
	if value := kafkatest.Read(t, v.dst, "people", 0, false)[0].Value; binary.BigEndian.Uint32(value[1:]) != 7 {
		t.Errorf("the value %q lacks the target's id", value)
	}
}

func TestRestore_IntoStagingNeedsRulesOrUnmasked(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	for _, topic := range []string{"people", "clicks"} {
		v.topic(topic, 1)
		v.people(topic, 40, 2)
	}
	v.archive()
	v.edit("clusters: {", fmt.Sprintf(`links:
  - {name: masked, purpose: staging, source: primary, target: staging, topics: {include: [people]}, unmasked: [clicks], rules: []}
clusters: {staging: {brokers: [%q]}, `, v.dst.Brokers()[0]))
	const refusal = "add --rules masked to apply its rules, or --unmasked"
	for _, to := range []string{"staging", v.dst.Brokers()[0]} {
		v.restore(3, "-c", v.config, "--to", to).Contains(refusal, "would not copy people in clear")
	}
	v.edit("rules: []", "rules: [{topics: [clicks], maks: []}]")
	v.restore(3, "-c", v.config, "--to", "staging", "--topics", "clicks").Contains(refusal)
	v.edit("rules: [{topics: [clicks], maks: []}]", "rules: []")
	v.restore(2, "-c", v.config, "--rules", "masked", "--unmasked").Contains("cannot be combined")
	v.wantTopics()

	v.restore(0, "-c", v.config, "--topics", "clicks")
	v.restore(0, "-c", v.config, "--topics", "people", "--unmasked")
	v.wantRecords("people", v.held("people"))
}
