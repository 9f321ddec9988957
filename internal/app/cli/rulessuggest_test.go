package cli

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// production is a source with a registry. Its personal data contains "secret".
type production struct {
	t        *testing.T
	src, dst *kafkatest.Fake
	registry *kafkatest.Registry
	dataDir  string
	listen   string
}

func newProduction(t *testing.T) production {
	src, dst := kafkatest.FakePair(t)
	return production{t, src, dst, kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), t.TempDir(), kafkatest.Address(t)}
}

// keyed returns a record. An empty key or value is null, and headers are names and values in turn.
func keyed(key, value string, headers ...string) *kgo.Record {
	r := &kgo.Record{Key: append([]byte(nil), key...), Value: append([]byte(nil), value...)}
	for i := 0; i < len(headers); i += 2 {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: headers[i], Value: []byte(headers[i+1])})
	}
	return r
}

func (p production) topic(name, cleanup string, records ...*kgo.Record) {
	kafkatest.Topic(p.t, p.src, kafkatest.TopicOptions{Name: name, Configs: map[string]string{"cleanup.policy": cleanup}})
	if len(records) > 0 {
		kafkatest.Produce(p.t, p.src, name, 0, records)
	}
}

// frame registers a schema, and returns the bytes that its records start with.
func (p production) frame(subject, schemaType, schema string) string {
	id := p.registry.Register(subject, kafkatest.RegistrySchema{Type: schemaType, Schema: schema})
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))
}

func (p production) file(text string) string {
	return clitest.TempFile(p.t, "file", text)
}

// run runs a command on a link with more keys, checks the exit code, and returns stdout and stderr.
func (p production) run(code int, keys, line string) (string, string) {
	p.t.Helper()
	if keys != "" {
		keys = "purpose: staging\nmask_key: 0123456789abcdef\n" + keys
	}
	text := fmt.Sprintf("node: {data_dir: %q}\napi: {listen: %q}\n", p.dataDir, p.listen) +
		fmt.Sprintf("clusters: {a: {brokers: [%q], schema_registry: {url: %q}}, b: {brokers: [%q]}}\nlinks:\n- ", p.src.Brokers()[0], p.registry.URL, p.dst.Brokers()[0]) +
		strings.ReplaceAll("name: staging\nsource: a\ntarget: b\ntopics: {include: ['.*'], exclude: [excluded]}\n"+keys, "\n", "\n  ")
	out := lockstep(p.t).With("-c", p.file(text)).Want(code, strings.Fields(line)...)
	return out.Stdout, out.Stderr
}

// says checks that text has each phrase, or lacks it if it starts with "!". Runs of white space count as one space.
func (p production) says(text string, phrases ...string) {
	p.t.Helper()
	var wrong []string
	for _, phrase := range phrases {
		if sought, lacks := strings.CutPrefix(phrase, "!"); strings.Contains(ui.OneLine(text), sought) == lacks {
			wrong = append(wrong, phrase)
		}
	}
	if wrong != nil {
		p.t.Errorf("want:\n%s\ngot:\n%s", strings.Join(wrong, "\n"), text)
	}
}

// suggest returns the output of rules suggest, and that of rules test with these rules. Both must succeed and show no personal data.
func (p production) suggest() (rules, tested string) {
	p.t.Helper()
	rules, _ = p.run(ui.ExitOK, "", "rules suggest")
	asJSON, _ := p.run(ui.ExitOK, "", "rules suggest -o json")
	tested, _ = p.run(ui.ExitOK, rules, "rules test --show 100")
	p.says(rules+asJSON+tested, "!secret", "!still arrives", "!\x1b")
	return rules, tested
}

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func avroRecord(fields string) string {
	return `{"type":"record","name":"R","fields":[` + fields + `]}`
}

// changeEvent returns a change event of a table with the columns id, email and plan.
func changeEvent(withSchema bool, before, after string) string {
	payload := `{"before":` + before + `,"after":` + after + `,"source":{"connector":"mysql","name":"shop","query":"secret"},"op":"r","ts_ms":1700000000123}`
	if !withSchema {
		return payload
	}
	const row = `"type":"struct","optional":true,"fields":[{"field":"id","type":"int32"},{"field":"email","type":"string"},{"field":"plan","type":"string"}]`
	return `{"schema":{"type":"struct","fields":[{"field":"before",` + row + `},{"field":"after",` + row + `},{"field":"source","type":"struct","fields":[` +
		`{"field":"connector","type":"string"},{"field":"name","type":"string"},{"field":"query","type":"string","optional":true}]},` +
		`{"field":"op","type":"string"},{"field":"ts_ms","type":"int64"}]},"payload":` + payload + `}`
}

const changedRow = `{"id":1,"email":"secret@example.com","plan":"gold"}`

func TestRulesSuggest_JSON(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("app.users", "compact", keyed("secret7", `{"id":7,"userName":"secret7","x":"secret@example.com","ref":"u/secret7","info":"a secret text","later":null,`+
		`"blob":"`+inBase64("a hidden text")+`","seen":{"secret@example.org":1,"secretly":2},"items":[{"sku":"A-1"}],"it's, #odd: a.b":1,"\u001b\n":2}`,
		"client-ip", "secrethost", "trace", "t1"))
	p.topic("orders", "delete", keyed("\x00\x00\x00\x00\x00\x00\x00\x2a", `{"no":42,"for":"secret7"}`))
	p.topic("true", "delete", keyed("secretkey", "a secret line"))
	p.topic("notes", "delete", keyed("", `{"note":"secretive"}`), keyed("", `{"note":null}`))
	p.topic("mixed", "delete", keyed("", `{"n":1,"to":"secretary"}`), keyed("", `{"n":2,"to":{"phone":"secrets"}}`))
	p.topic("ages", "delete", keyed("31", `{"age":31}`))
	p.topic("empty", "delete")
	p.topic("excluded", "delete", keyed("", "{}"))
	rules, tested := p.suggest()
	p.says(rules, "# This is a guess", "needs purpose: staging", "needs mask_key", `topics: ['app\.users']`, "!excluded", "empty: 0 records read # no rule",
		"value.userName string name hash", "value.x string value: email address email", "key string equals value.userName hash", "equals value.age hash",
		"value.ref string holds value.userName hash", "value.for string holds value.userName of app.users hash", "value.info string hash: free text",
		"value.later null remove: no value seen", "value.blob string hash: encoded", "value.seen[*] integer remove: map", "key_format: long allow: - key")
	p.says(tested, `"id":7`, `"items":[{"sku":"A-1"}],"it's, #odd: a.b":1}`, `header trace: "t1"`, "value {}", "!value null")

	out, _ := p.run(ui.ExitOK, "unmasked: [orders]", "rules suggest --values --topics app.users")
	p.says(out, `["secret@example.com"]`, "!also needs", "!orders")
	_, errs := p.run(ui.ExitFailed, "", "rules suggest --topics empty")
	p.says(errs, "no rule to suggest")

	out, _ = p.run(ui.ExitOK, "", "rules suggest -o json")
	var got struct{ Rules json.RawMessage }
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatal(err)
	}
	if again, _ := p.run(ui.ExitOK, "rules: "+string(got.Rules), "rules test --show 100"); again != tested {
		t.Errorf("the rules in JSON give:\n%s\nthose in YAML:\n%s", again, tested)
	}
}

func TestRulesSuggest_ASnapshotGivesRulesForUpdates(t *testing.T) {
	t.Parallel()
	for _, withSchema := range []bool{false, true} {
		p := newProduction(t)
		p.topic("users", "compact", keyed(`{"id":1}`, changeEvent(withSchema, "null", changedRow)))
		rules, _ := p.suggest()
		p.says(rules, "before.email, with: email", "after.email, with: email")
		reviewed, _ := p.run(ui.ExitOK, rules, "rules test --fields -o json")
		renamed := strings.ReplaceAll(changeEvent(withSchema, changedRow, "null"), `"email"`, `"reach"`)
		kafkatest.Produce(t, p.src, "users", 0, []*kgo.Record{keyed(`{"id":1}`, renamed), keyed(`{"id":1}`, "")})
		out, _ := p.run(ui.ExitOK, rules, "rules test --reviewed "+p.file(reviewed))
		p.says(out, "!secret", `key {"id":1}`, `"before":{"id":1,`, `"plan":"gold"},"after":null`, `"name":"shop"`, `"op":"r","ts_ms":1700000000123`)
	}
}

func TestRulesSuggest_CloudEventsKeepTheirAttributes(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	const attributes = `{"specversion":"1.0","id":"e 1","source":"https://example.com/shop","type":"signed.up"`
	p.topic("structured", "delete", keyed("", attributes+`,"subject":"secret","data_base64":"`+inBase64(`{"email":"secret@example.org"}`)+`"}`))
	p.topic("binary", "delete", keyed("", `{"n":1}`, "ce_source", "/shop", "ce_id", "secret@example.com", "content-type", "application/json; charset=utf-8"))
	_, tested := p.suggest()
	p.says(tested, attributes+`,"subject":"`, `","data_base64":"`, "value.data_base64[base64].email 1 record", `ce_source: "/shop"`, "header ce_id", "charset=utf-8")
}

func TestRulesSuggest_Schemas(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("avro", "delete", keyed("", p.frame("avro-value", "", avroRecord(`{"name":"x","type":"string","confluent:tags":["PII"]},`+
		`{"name":"m","type":{"type":"map","values":"int"}},{"name":"l","type":{"type":"array","items":"int"}},{"name":"s","type":["null","string"]},{"name":"b","type":"bytes"}`))+
		"\x0csecret"+"\x02\x0csecret\x02\x00"+"\x02\x02\x00"+"\x00"+"\x02b"))
	p.topic("proto", "delete", keyed("", p.frame("proto-value", "PROTOBUF", `syntax = "proto3"; message U { string last_name = 1; int32 n = 2; }`)+"\x00\x0a\x06secret\x10\x01"))
	p.topic("json", "delete", keyed("", p.frame("json-value", "JSON", `{"type":"object","required":["note"],"properties":{"n":{"type":"integer"},`+
		`"zip":{"type":"string","pattern":"^secret"},"note":{"type":"string","pattern":"^.+$"}}}`)+`{"n":1,"zip":"secret1","note":"secretly so"}`))
	rules, _ := p.suggest()
	p.says(rules, "value.x string tag PII hash", "value.m[*] integer remove: map", "value.l[*] integer allow", "value.s string remove: no value seen", "value.b bytes remove",
		"format: protobuf allow: - value.n", "value.zip string name remove: a hash does not fit", "value.note string hash: its schema needs a value")
}

//lockstep:race
func TestRulesSuggest_SaysWhereNoRuleWorks(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("places", "compact", keyed(`{"lat":52.52}`, `{"n":1}`))
	p.topic("strict", "delete", keyed("", p.frame("strict-value", "JSON", `{"type":"object","required":["zip"],"properties":{"zip":{"type":"string","pattern":"^s"}}}`)+`{"zip":"secret"}`))
	p.topic("torn", "delete", keyed("", `{"email":"secret"}`), keyed("", `{"email":"secret`))
	p.topic("unknown", "delete", keyed("", "\x00\x00\x00\x10\x00\x0csecret"))
	out, errs := p.run(ui.ExitFailed, "", "rules suggest")
	p.says(out+errs, "!secret", "key.lat cannot be hashed", "value.zip needs a value", "{field: value.email, with: hash", "!value.email needs", "places, strict, torn and 1 more")
}

func TestRulesSuggest_WideRecordsStayWithinTheLimits(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	p := newProduction(t)
	var columns []string
	for i := range 600 {
		columns = append(columns, fmt.Sprintf(`"n_%d":1,"phone_%[1]d":"secret"`, i))
	}
	p.topic("wide", "delete", keyed("", changeEvent(false, "null", "{"+strings.Join(columns, ",")+"}")))
	rules, _ := p.suggest()
	p.says(rules, "too many fields to allow", "too many fields to hash", "- value.op")
}

func TestRulesSuggest_RealisticMasks(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("users", "compact", keyed("7", `{"id":7,"email":"secret@example.com","firstName":"secretia","userName":"secretive","phone":"+49 151 23456789",`+
		`"birth_date":"1990-01-31","salary":52000.50,"lat":52.52,"product":{"name":"Lamp"}}`))
	p.topic("avro", "delete", keyed("", p.frame("avro-value", "", avroRecord(`{"name":"dob","type":{"type":"int","logicalType":"date"}},`+
		`{"name":"backup_email","type":"string"},{"name":"mobile","type":"long"}`))+"\x02"+"\x22secret@example.de"+"\x80\x80\x80\x80\x10"))
	rules, tested := p.suggest()
	p.says(rules, "value.email, with: email", "firstName, with: name", "userName, with: hash", "phone, with: phone", "birth_date, with: date",
		"salary, with: noise", "lat, with: noise", "- value.product.name", "dob, with: date", "backup_email, with: email", "mobile, with: phone")
	p.says(tested, `@example.com"`, `"phone":"+49 1`, "!23456789", "!1990-01-31", "!cannot read")

	// Every address gets the key's mask, although the two samples share none.
	p.topic("logins", "compact", keyed("secret2@example.com", `{"email":"secret2@example.com"}`))
	rules, _ = p.suggest()
	p.says(rules, "!with: email", "field: key, with: form", "form: to join with key of logins", "phone, with: phone")
}

func TestRulesTest_RealisticMasks(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	// With days: 1, the middle date gets the value of one of its neighbours.
	p.topic("stays", "delete", keyed("", `{"days":["2024-03-01","2024-03-02","2024-03-03"],"at":1700000000,"born":"secret"}`))
	const rule = "rules: [{topics: [stays], format: json, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.days, with: date, days: 1}, {field: value.born, with: date}, " +
		"{field: value.at, with: date, unit: seconds}]}]"
	out, _ := p.run(ui.ExitOK, rule, "rules test")
	p.says(out, "!still arrives", "!secret", "value.born has values that the date mask cannot read, so they are hashed", "!value.at has", "!value.days[*] has")
	kafkatest.Produce(t, p.src, "stays", 0, []*kgo.Record{keyed("", `{"days":["2024-03-01"],"note":"from 2024-03-01"}`)})
	out, _ = p.run(ui.ExitOK, rule, "rules test")
	p.says(out, "value.days[*] is masked, but its value still arrives in value.note")
}
