package cli

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// hashing returns a rule for all topics that hashes fields.
func hashing(keys string, fields ...string) string {
	return "rules: [{topics: ['.*'], " + keys + " strict: true, allow: [key as any, value as any, headers as any], mask: [{with: hash, field: " + strings.Join(fields, "}, {with: hash, field: ") + "}]}]"
}

func TestRulesTest_FailsOnAMaskThatMatchesNothing(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("users", "delete", keyed("", `{"email":"a"}`), keyed("", `{"email":"b"}`), keyed("", `{}`))
	p.topic("deleted", "compact", keyed("k", ""))
	out, errs := p.run(ui.ExitFailed, hashing("", "value.email", "value.emial"), "rules test")
	p.says(out, "value.email 2 records value.emial 0 records", "only tombstones")
	p.says(errs, "users: mask value.emial matched nothing", "!value.email", "!deleted")
	out, _ = p.run(ui.ExitOK, hashing("", "value.emial, optional: true", "value.**.phone"), "rules test")
	p.says(out, "warning: mask value.emial matched nothing", "warning: mask value.**.phone matched nothing")
}

func TestRulesTest_ShowsJSONExactly(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	const exact = `{"z":123456789012345678901234567890,"a":1.50}`
	p.topic("framed", "delete", keyed(exact, p.frame("framed-value", "JSON", `{"type":"object","properties":{"z":{},"a":{}}}`)+exact))
	p.topic("connect", "delete", keyed("42", changeEvent(true, "null", changedRow)))
	out, _ := p.run(ui.ExitOK, hashing("", "value.**.email"), "rules test")
	p.says(out, "key "+exact+" value "+exact, `key "42"`, `bytes not shown; -o json has them>,"payload":{"before":null`)
	out, _ = p.run(ui.ExitOK, hashing("", "value.**.email"), "rules test -o json")
	p.says(out, `"field": "before"`)
}

func TestRulesTest_WarnsOfWhatStillArrives(t *testing.T) {
	t.Parallel()
	const email, arrives = "secret@example.com", "value.email is masked, but its value still arrives in "
	with := func(more string) string { return `{"email":"` + email + `"` + more + `}` }
	byEmail, rejecting := hashing("", "value.email"), "keep: 'false',"
	for name, c := range map[string]struct {
		record      *kgo.Record
		rules, want string
	}{
		"key and header":    {keyed(email, with(""), "to", email), byEmail, arrives + "headers.to, key"},
		"text":              {keyed("k", with(`,"log":"to SECRET@example.com."`)), byEmail, arrives + "value.log"},
		"base64":            {keyed("k", with(`,"raw":"`+inBase64(with(""))+`"`)), byEmail, arrives + "value.raw"},
		"URL":               {keyed("k", with(`,"url":"/?u=secret%40example.com"`)), byEmail, arrives + "value.url"},
		"name":              {keyed("k", with(`,"by":{"`+email+`":1}`)), byEmail, arrives + "value"},
		"below a name":      {keyed("k", with(`,"by":{"secret@example.org":"`+email+`"}`)), byEmail, arrives + "value.by[*]"},
		"allow":             {keyed(email, with(`,"n":1`)), "rules: [{topics: [t], strict: true, allow: [key, value.n]}]", arrives + "key"},
		"trivial":           {keyed("1", `{"a":[1,true,"DE","Anna",12345],"b":[1,true,"DE","Savannah",9123456]}`), hashing("", "value.a"), "!warning"},
		"snapshot":          {keyed("k", changeEvent(false, "null", changedRow)), hashing("", "value.after.email"), "but value.before.email is not"},
		"delete":            {keyed("k", changeEvent(true, changedRow, "null")), hashing("", "value.payload.before.email"), "but value.payload.after.email is not"},
		"both rows":         {keyed("k", changeEvent(false, "null", changedRow)), strings.Replace(hashing("", "value.**.email"), "hash", "email", 1), "!warning"},
		"hashed map":        {keyed("k", `{"by":{"`+email+`":1}}`), hashing("", "value.by"), "the names in value.by[*] stay in clear"},
		"removed map":       {keyed("k", `{"n":1,"by":{"`+email+`":1}}`), "rules: [{topics: [t], strict: true, allow: [value.n]}]", "!warning"},
		"null row":          {keyed("k", changeEvent(true, "null", changedRow)), "rules: [{topics: [t], strict: true, allow: [value.payload.before.id]}]", "!warning"},
		"Maxwell":           {keyed("k", `{"database":"d","table":"t","type":"insert","ts":1,"data":`+with("")+`}`), hashing("", "value.data.email"), "but value.old.email is not"},
		"Canal":             {keyed("k", `{"data":[`+with("")+`],"old":[{"email":"secret@example.org"}]}`), hashing("", "'value.data[*].email'"), "but value.old[*].email is not"},
		"namesake":          {keyed("k", with(`,"a":{"E_Mail":"secret@example.org"}`)), byEmail, "value.email is masked, but value.a.E_Mail is not"},
		"harmless namesake": {keyed("k", `{"id":1,"a":{"id":2}}`), hashing("", "value.id"), "!warning"},
		"document":          {keyed("k", `{"a":`+strconv.Quote(with(""))+`}`), strings.Replace(hashing("", "value.**.email"), "hash", "email", 1), "!warning"},
		"name in a schema":  {keyed("k", sharedWith), hashing("", "value.payload.shared_with"), "the names in value.payload.shared_with[*] look like data"},
		"other shape":       {keyed("k", `{"n":`+with("")+`}`), "rules: [{topics: [t], strict: true, allow: [value.n as number]}]", "another shape than the rule expects: value.n.email"},
		"tombstone":         {keyed(email, with("")), hashing(rejecting, "value.email"), "as a tombstone with key in clear"},
		"hashed key":        {keyed(email, with("")), hashing(rejecting, "key"), "!as a tombstone"},
		"unchecked":         {keyed("k", with(""), "apicurio.value.globalId", "1"), byEmail, "the schema of 1 record cannot be looked up"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				p := newProduction(t)
				p.topic("t", "compact", c.record)
				out, _ := p.run(ui.ExitOK, c.rules, "rules test --show 0")
				p.says(out, c.want, "!secret")
			})
		})
	}
}

func TestRulesTest_FailsOnClearFieldsThatWereNotReviewed(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	const rules = "unmasked: [catalog, prices]\nrules: [{topics: [users, admins], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: hash}]}]"
	add := func(value string) { kafkatest.Produce(t, p.src, "users", 0, []*kgo.Record{keyed("", value)}) }
	p.topic("users", "delete", keyed("", `{"phone":"secret","email":"a","by":{"secret@example.com":1},"plan":{"id":1}}`))
	p.topic("catalog", "delete")
	table, _ := p.run(ui.ExitOK, rules, "rules test --fields")
	list, _ := p.run(ui.ExitOK, rules, "rules test --fields -o json")
	full, _ := p.run(ui.ExitOK, rules, "rules test -o json")
	p.says(table+list, "catalog every field", "users value.by[*] integer users value.phone string name users value.plan.id", "!secret", "!value.email")

	add(`{"email":"b","phone":null,"plan":null,"by":{"other@example.com":2}}`)
	if again, _ := p.run(ui.ExitOK, rules, "rules test --fields -o json"); again != list {
		t.Errorf("the list changed from\n%s\nto\n%s", list, again)
	}
	for _, text := range []string{list, full, "\ufeff" + strings.ReplaceAll(list, "\n", "\r\n")} {
		p.run(ui.ExitOK, rules, "rules test --records 1 --reviewed "+p.file(text))
	}

	add(`{"plan":{"payer":"secret"}}`)
	p.topic("admins", "delete")
	p.topic("prices", "delete")
	_, errs := p.run(ui.ExitFailed, rules, "rules test --fields --reviewed "+p.file(list))
	p.says(errs, "users: value.plan.payer stays in clear", "admins: the topic is new", "prices: the topic is copied unmasked", "!phone", "!catalog", "!secret")
	_, errs = p.run(ui.ExitFailed, "unmasked: [users]", "rules test --reviewed "+p.file(list))
	p.says(errs, "users: the topic is copied unmasked")

	for text, want := range map[string]string{
		"": "line 1 is not valid JSON", table: "line 1 is not valid JSON", "{}": "not a list of clear fields", "{\n\"topics\":1}": "line 2 has a value of the wrong type",
		strings.Replace(list, "staging", "other", 1): `is for link "other"`,
	} {
		_, errs = p.run(ui.ExitUsage, rules, "rules test --reviewed "+p.file(text))
		p.says(errs, want)
	}
	p.run(ui.ExitUsage, rules, "rules test --reviewed=")
}

func TestMasksThatNeedOptional_AreNamedByValidateAndRulesTest(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	old := p.frame("users-value", "", avroRecord(`{"name":"id","type":"int"}`))
	current := p.frame("users-value", "", avroRecord(`{"name":"id","type":"int"},{"name":"email","type":"string"},{"name":"phone","type":"string"}`))
	p.topic("users", "delete", keyed("", current+"\x02\x0csecret\x0csecret"))
	const avro = "format: avro, on_error: drop,"
	check := func(code int, rules string, phrases ...string) {
		t.Helper()
		for _, line := range []string{"validate", "rules test"} {
			out, errs := p.run(code, rules, line)
			p.says(out+errs, phrases...)
		}
	}
	strict := hashing(avro, "value.id", "value.email", "value.phone")
	check(ui.ExitOK, strict, "mask value.email would stop the lane at a record of users-value version 1,", "mask value.phone would", "!mask value.id")
	kafkatest.Produce(t, p.src, "users", 0, []*kgo.Record{keyed("", old+"\x02")})
	check(ui.ExitFailed, strict, "users: mask value.email would stop the lane, because", "users: mask value.phone would", "optional: true", "!on_error", "!secret")
	check(ui.ExitOK, hashing(avro, "value.id", "value.email, optional: true"), "!would stop")

	p.registry.TakeRequests()
	out, _ := p.run(ui.ExitOK, "rules: [{topics: [users], format: avro, strict: true, allow: [value.id]}]", "validate --verbose")
	p.says(out+strings.Join(p.registry.TakeRequests(), " "), "!staging masks", "!/schemas/ids", "!/versions")
}
