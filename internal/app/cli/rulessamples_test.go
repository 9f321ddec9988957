package cli

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// sharedWith has a Connect schema that was inferred from a document.
const sharedWith = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"shared_with","type":"struct","optional":true,` +
	`"fields":[{"field":"secret@mail.test","type":"boolean"},{"field":"secretly","type":"boolean"}]}]},` +
	`"payload":{"id":1,"shared_with":{"secret@mail.test":true,"secretly":true}}}`

// sampleOf fills a topic with twelve records.
func (p production) sampleOf(topic string, record func(i int) *kgo.Record) {
	var records []*kgo.Record
	for i := range 12 {
		records = append(records, record(i))
	}
	p.topic(topic, "delete", records...)
}

func TestRulesSuggest_ChangeEventsKeepTheirOtherColumns(t *testing.T) {
	t.Parallel()
	const columns = `"id":%[1]d,"email":"secret%[1]d@mail.test","state":"new","total":12.5,"currency":"EUR","quantity":2,"active":true,"created_at":"2026-01-02 03:04:05"`
	row := func(i int) string { return "{" + fmt.Sprintf(columns, i) + "}" }
	changed := func(i int) string {
		return []string{`{"email":"secret@mail.test"}`, `{"state":"paid"}`, `{"total":1.5}`, `{"quantity":1}`, `{"active":false}`}[i%5]
	}
	const others = `"state":"new","total":12.5,"currency":"EUR","quantity":2,"active":true,"created_at":"2026-01-02 03:04:05"}`
	quoted := strings.Trim(strconv.Quote(others), `"`)
	for name, c := range map[string]struct {
		record func(i int) *kgo.Record
		want   []string
	}{
		"Maxwell": {func(i int) *kgo.Record {
			return keyed(fmt.Sprintf(`{"database":"shop","table":"users","pk.id":%d}`, i),
				`{"database":"shop","table":"users","type":"update","ts":1767225600,"xid":812,"commit":true,"position":"bin.000006:800911","data":`+row(i)+`,"old":`+changed(i)+`}`)
		}, []string{`{"database":"shop","table":"users","pk.id":3}`, `"xid":812,"commit":true,"position":"bin.000006:800911","data":{"id":3,`, others + `,"old":{"quantity":1}}`}},
		"Canal": {func(i int) *kgo.Record {
			return keyed("", fmt.Sprintf(`{"data":[{"id":"%d","email":"secret%[1]d@mail.test","state":"new"}],"database":"shop","es":1767225600000,"id":7,"isDdl":false,`+
				`"mysqlType":{"id":"int(11)","email":"varchar(255)","state":"varchar(255)"},"old":[{"state":"paid"}],"pkNames":["id"],"sql":"",`+
				`"sqlType":{"id":4,"email":12,"state":12},"table":"users","ts":1767225600123,"type":"UPDATE"}`, i))
		}, []string{`{"data":[{"id":"3","email":"`, `"state":"new"}],"database":"shop","es":1767225600000,"id":7,"isDdl":false,` +
			`"mysqlType":{"id":"int(11)","email":"varchar(255)","state":"varchar(255)"},"old":[{"state":"paid"}],"pkNames":["id"],`, `"sqlType":{"id":4,"email":12,"state":12}`}},
		"MongoDB": {func(i int) *kgo.Record {
			id := fmt.Sprintf(`{"$oid": "65a1f0c2e4b0a1b2c3d4e5%02d"}`, i)
			return keyed(`{"id":`+strconv.Quote(id)+`}`, `{"before":null,"after":`+strconv.Quote(`{"_id": `+id+`,"placed": {"$date": 1767225600000},"born": {"$date": 631152000000},`+row(i)[1:])+
				`,"updateDescription":{"removedFields":null,"updatedFields":`+strconv.Quote(changed(i))+`},"source":{"connector":"mongodb","collection":"users"},"op":"u"}`)
		}, []string{`key {"id":"{\"$oid\": \"65a1f0c2e4b0a1b2c3d4e503\"}"}`, `{\"_id\": {\"$oid\": \"65a1f0c2e4b0a1b2c3d4e503\"},\"placed\": {\"$date\": 1767225600000},\"born\": {\"$date\": 6`, `00000},\"id\":3,`,
			quoted, `"updatedFields":"{\"quantity\":1}"`}},
		"outbox": {func(i int) *kgo.Record {
			return keyed(`{"schema":{"type":"string"},"payload":"`+strconv.Itoa(i)+`"}`,
				`{"schema":{"type":"string","optional":true,"name":"io.debezium.data.Json"},"payload":`+strconv.Quote(row(i))+`}`, "eventType", "OrderPlaced")
		}, []string{`"payload":"3"}`, `"payload":"{\"id\":3,`, quoted, `eventType: "OrderPlaced"`}},
		"outbox table": {func(i int) *kgo.Record {
			return keyed("", fmt.Sprintf(`{"aggregatetype":"order","aggregateid":"%d","payload":%q}`, i, row(i)))
		}, []string{`{"aggregatetype":"order","aggregateid":"3","payload":"{\"id\":3,`, quoted}},
		"encoded twice": {func(i int) *kgo.Record { return keyed("", strconv.Quote(row(i))) }, []string{`value "{\"id\":3,`, quoted}},
		"base64":        {func(i int) *kgo.Record { return keyed("", inBase64(row(i))) }, []string{"value[base64].total number", "value[base64].email 12 records"}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				p := newProduction(t)
				p.sampleOf("t", c.record)
				rules, tested := p.suggest()
				p.says(rules, "email", "with: email")
				p.says(tested, append(c.want, "!warning")...)
			})
		})
	}
}

func TestRulesSuggest_FailsTowardsRemoval(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.sampleOf("t", func(i int) *kgo.Record {
		return keyed("", fmt.Sprintf(`{"id":%d,"instrument":4111111111111111,"to":4915123456%03[1]d,"x":52.5200%02[1]d,"since":"1961-07-01",`+
			`"note_attributes":[{"name":"birth_date","value":"1961-07-02"}],"attributes":[{"key":"geo.lat","value":{"doubleValue":52.52}}],`+
			`"driver_license_id":"D9081700","userId":"ada.lovelace%[1]d","read_by":{"ada.lovelace":true},"liked_by":{"ada":true},`+
			`"hiv_status":"positive","fico":712,"bonus":9000,"hourly_rate":61,"party_affiliation":"green","tracking_number":"1Z999","anonymousId":"a-1",`+
			`"actor":"jsmith","first":"Wolfram","wa_id":"4915177700011","recipient_id":"4915177700012","reset_code":"123456","shares":{"Zelda":1},`+
			`"status":"In Progress","product_name":"Lamp no. %[1]d","pageid":"Page_%[1]d","userid":"User_%[1]d","email_opt_in":true,"last_name":"Green","color":"Grey",`+
			`"parole":true,"union":{"status":"active"},`+
			`"customer_id":"cus_%[1]d","gizmo_id":7,"address_id":9,"email_verified":true,"stamp":202601020304%02[1]d,`+
			`"os":{"name":"iOS"},"library":{"name":"analytics.js"},"primary_key_names":["id"],"items":[{"id":1,"qty":2}]}`, i))
	})
	p.topic("inferred", "delete", keyed("", sharedWith))
	p.topic("unframed", "delete", keyed("", "\x0a\x06secret\x10\x01"))
	rules, tested := p.suggest()
	p.says(rules, "!lovelace", "!.ada", "!Zelda", "# - value.parole as boolean", "unframed: 1 record read # no rule, because its values cannot be read", "!['unframed']")
	p.says(tested, `value {"schema":{"fields":[{"field":"id","type":"int32"},{"field":"shared_with","fields":[],"optional":true,"type":"struct"}],"type":"struct"},"payload":{"id":1}}`)
	inClear, _ := p.run(ui.ExitOK, rules, "rules test --fields --topics t")
	var got []string
	for line := range strings.Lines(inClear) {
		got = append(got, strings.TrimPrefix(strings.Fields(line)[1], "value."))
	}
	const want = "address_id color customer_id email_opt_in email_verified gizmo_id id items[*].id items[*].qty library.name os.name pageid " +
		"primary_key_names[*] product_name stamp status userid"
	if got := strings.Join(got[1:], " "); got != want {
		t.Errorf("in clear: %s\nwant %s\n%s", got, want, rules)
	}
}

func TestRun_CountsWhatItsRulesWereNotWrittenFor(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("payments", "delete", keyed("", `{"payer":1001,"labels":["red"],"customer":{"email":"secret@mail.test"}}`))
	rules, _ := p.suggest()
	rules += "      - {field: value.old.email, with: hash, optional: true}\n"
	kafkatest.Produce(t, p.src, "payments", 0, []*kgo.Record{
		keyed("", `{"payer":{"email":"secret@mail.test"},"labels":[{"to":"secret"}],"customer":"secret_1"}`), keyed("", `{"payer":"secret"}`)})
	p.topic("events", "delete", keyed("", `{"email":"secret","detail":"{\"email\":\"secret\"}","raw":"<a><email>ada</email></a>"}`))
	rules += "  - {topics: [events], strict: true, allow: [value as any], mask: [{field: value.**.email, with: hash}]}"
	tested, _ := p.run(ui.ExitOK, rules, "rules test")
	p.says(tested, "!secret", "!ada", "the rule expects: value.raw")
	out, _ := p.run(ui.ExitOK, rules, "run --once")
	p.says(out, "!secret", "!matched nothing", "staging:payments (value.payer as number, 2 records)", "(value.labels[*] as string, 1 record)", "(value.customer.email, 1 record)",
		"a mask cannot search: staging:events (value.**.email, 1 record)")
	p.says(p.arrived("events"), "!secret", "!ada", `"detail":`)
	p.run(ui.ExitOK, rules, "verify")
}

func TestRulesTest_AcceptsWhatAnEarlierReleaseListed(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	rules := hashing("", "value.**.email")
	p.topic("t", "delete", keyed("", `{"data":{"email":"a","id":1},"old":null,"detail":"{\"a\":1}","read_by":{"ada":true}}`))
	const former = `{"schema":1,"link":"staging","topics":[{"topic":"t","copied":"by_rule","clear_fields":[` +
		`{"path":"value.data.id"},{"path":"value.old"},{"path":"value.detail"},{"path":"value.read_by.ada"}]}]}`
	p.run(ui.ExitOK, rules, "rules test --reviewed "+p.file(former))
	listed, _ := p.run(ui.ExitOK, rules, "rules test --fields -o json")

	kafkatest.Produce(t, p.src, "t", 0, []*kgo.Record{keyed("", `{"detail":"{\"b\":1}","n":1}`)})
	_, errs := p.run(ui.ExitFailed, rules, "rules test --reviewed "+p.file(former))
	p.says(errs, "value.n stays in clear", "!value.detail", "write the file again")
	_, errs = p.run(ui.ExitFailed, rules, "rules test --reviewed "+p.file(listed))
	p.says(errs, "value.detail[json].b stays in clear")
}

func TestRulesTest_NamesAnUnknownAnyBesideKnownOnes(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	frame := p.frame("t-value", "PROTOBUF", `syntax = "proto3"; message Event { google.protobuf.Any detail = 1; } message User { string email = 1; }`)
	field := func(tag, content string) string { return tag + string(rune(len(content))) + content }
	holding := func(message string) *kgo.Record {
		return keyed("", frame+"\x00"+field("\x0a", field("\x0a", "t/"+message)+field("\x12", field("\x0a", "ada@mail.test"))))
	}
	p.topic("t", "delete", holding("User"), holding("Other"))
	out, errs := p.run(ui.ExitOK, hashing("format: protobuf,", "value.**.email"), "rules test --fields")
	p.says(out+errs, "t none seen", "a mask cannot search, or another shape than the rule expects: value.detail")
}

func TestRulesTest_JudgesOnlyTheValuesThatArrive(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("t", "delete", keyed("", `{"n":1,"a":""}`), keyed("", `{"n":"ada@mail.test","a":"ada@mail.test"}`))
	out, errs := p.run(ui.ExitOK, "rules: [{topics: [t], strict: true, allow: [value.n as number, 'value.a[json].id']}]", "rules test --fields")
	p.says(out, "value.n integer", "!value.a", "!email address")
	p.says(errs, "rule expects: value.a, value.n")
}

// An entry "as encoded" would pass every later document unread.
func TestRulesSuggest_AllowsNeitherEncodedContentNorCredentials(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("t", "delete", keyed("", `{"id":1,"payload":"`+inBase64("\x08\x01\x12\x0eada@mail.local")[:24]+`","code":"H4sIAAAAAAAAA6tW",`+
		`"access_key":"secretAK1","privatekey":"secretPK2","partitionkey":"p1"}`))
	rules, _ := p.suggest()
	inClear, _ := p.run(ui.ExitOK, rules, "rules test --fields")
	p.says(inClear, "value.id", "value.partitionkey", "!value.payload", "!value.code", "!access_key", "!privatekey")
}
