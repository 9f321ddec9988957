package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
)

// dozen returns twelve records. In each text, # is a letter that differs in each record, and a|b alternates between two values.
func dozen(key, value string, headers ...string) (records []*kgo.Record) {
	for i := range 12 {
		vary := func(text string) string {
			parts := strings.Split(strings.ReplaceAll(text, "#", string(rune('a'+i))), "|")
			if len(parts) == 1 {
				return parts[0]
			}
			return parts[i%2]
		}
		var all []string
		for _, h := range headers {
			all = append(all, vary(h))
		}
		records = append(records, keyed(vary(key), vary(value), all...))
	}
	return records
}

// either returns an object of a different person each time, with one of two sets of further members.
func either(a, b string) string {
	return `{"email":"secret#@mail.test",` + a + `}|{"email":"secret#@mail.test",` + b + "}"
}

func TestRulesSuggest_KeepsForms(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		records       []*kgo.Record
		rules, copies []string
	}{
		"date as a list": {
			dozen("", `{"birthDate":[1950,1,1],"createdAt":[2025,3,4,5,6]}`),
			[]string{"{field: value.birthDate, with: form, days: 30,"}, []string{`"birthDate":[19`, "![1950,1,1]", "[2025,3,4,5,6]"},
		},
		"years beside dates": {
			dozen("", either(`"address":{"since":"2002"}`, `"address":{"since":"2001-05-06"}`)),
			[]string{"value.address.since string name form"}, []string{`"since":"200`, `!"2002"`, "!2001-05-06"},
		},
		"numbers that only look like years": {
			dozen("", either(`"zip":"2002","salary":2000`, `"zip":"2003","salary":2010`)), []string{"value.zip string name hash", "value.salary integer name noise"}, nil,
		},
		"parts of a date": {
			dozen("", `{"dob":{"year":1950,"month":7,"day":31}}`), nil, []string{`"dob":{"year":195`, `"month":1,"day":1}`, `!"year":1950`},
		},
		"milliseconds": {dozen("", `{"dob":-631152000000}`), []string{"with: date, unit: millis"}, []string{`"dob":-6`, "!-631152000000"}},
		"dates in digits that count nothing since 1970": {
			dozen("", `{"dob":31011950,"born":"500131","birth_time":195001311230}`), []string{"!with: date"}, nil,
		},
		"a date in digits beside a placeholder": {
			append(dozen("", `{"dob":19721201}|{"dob":19660423}`), keyed("", `{"dob":0}`)), []string{"value.dob, with: form"}, []string{"!19721201", `"dob":1972`},
		},
		"small numbers in a list": {dozen("", `{"ages":[3,7,12,14]}`), nil, []string{"!,12,14]", "!,14]"}},
		"enums": {
			dozen("", either(`"gender":"FEMALE","insurance":"AOK","address":{"country":"DE"}`, `"gender":"UNKNOWN","insurance":"TK","address":{"country":"DE"}`)),
			[]string{"value.gender, with: constant, value: 'UNKNOWN'", "value.insurance, with: constant", "value.address.country, with: constant, value: 'DE'"}, []string{"!FEMALE"},
		},
		"one person's trait": {dozen("", `{"n":1,"religion":"SECRETISM"}`), []string{"value.religion string name remove: no mask is known", "!SECRET"}, []string{`{"n":1}`}},
		"two persons' names and ids": {
			dozen("", `{"email":"secret1@mail.test","contact":"SECRETA","nino":"QQ123456C","lastName":"Long"}|{"email":"secret2@mail.test","contact":"SECRETB","nino":"QQ654321C","lastName":"Day"}`),
			[]string{"!constant"}, []string{"!SECRET", "!QQ", `!"Long"`},
		},
		"two persons' traits and common words": {
			dozen("1|2", `{"ethnicity":"SECRETA","nachname":"Page"}|{"ethnicity":"SECRETB","nachname":"Price"}`), []string{"!with: constant", "!SECRET"}, []string{"!Page", "!Price"},
		},
		"one person's events": {
			dozen("event-#", `{"userId":7,"religion":"SECRETA"}|{"userId":7,"religion":"SECRETB"}`), []string{"!with: constant", "!SECRET"}, nil,
		},
		"one owner's events": {
			dozen("event-#", `{"owner":"secret","religion":"SECRETA"}|{"owner":"secret","religion":"SECRETB"}`), []string{"!with: constant", "!SECRET"}, nil,
		},
		"codes that a reader may parse": {
			slices.Concat(dozen("", `{"seatRow":"#","uhr":[8,1,"+01:00"],"office":"Europe/B#","moneda":"X#"}`), dozen("", `{"seatRow":"z","uhr":[9,1,"Z"],"office":"Asia/B#","moneda":"Y#"}`)),
			[]string{"value.seatRow string form", "value.uhr[*] integer|string remove", "value.office string form", "value.moneda string remove"}, []string{`"uhr":[]`},
		},
		"a name in capitals inside another field": {
			dozen("", either(`"lastName":"Secretx","heir":"JOHN_SECRETX"`, `"lastName":"Secretq","heir":"MARY_SECRETQ"`)), []string{"value.heir string holds value.lastName hash"}, []string{"!SECRET"},
		},
		"a short":                    {dozen("", `{"cvv":513}`), nil, []string{`"cvv":1}`}},
		"a reference to another row": {dozen("", `{"custRef":7}|{"custRef":8}`), []string{"value.custRef integer hash"}, nil},
		"contacts in capitals":       {dozen("", either(`"emergencyContact":"SECRETX"`, `"emergencyContact":"SECRETQ"`)), []string{"!with: constant", "!SECRET"}, nil},
		"one constant for everyone":  {dozen("", either(`"diagnosis":"SECRETX"`, `"diagnosis":"SECRETX"`)), []string{"value.diagnosis string name remove", "!SECRET"}, nil},
		"names of subclasses": {
			dozen("", `{"contact":{"@type":"App$Mail"},"pet":{"@type":"Dog"}}|{"contact":{"@type":"App$Call"},"pet":{"@type":"Cat"}}`), nil, []string{"App$Mail", "App$Call", "Dog", "Cat"},
		},
		"a town that is a common word": {dozen("", either(`"city":"Reading"`, `"city":"Reading"`)), []string{"value.city string name hash"}, nil},
		"digits in spellings of their own": {
			dozen("", `{"n":1,"saldo":"+000292.78","zeit":"2026-12-08-10.15.59.123456"}`), []string{"value.zeit string remove"}, []string{`"saldo":"+000`, "!292.78"},
		},
		"XML": {dozen("", `{"profile_xml":"<secret#>a secret</secret#>"}`), nil, []string{`"profile_xml":"<masked>`}},
		"staff under an unknown name": {
			dozen("", either(`"pruefer":"SECRETA"`, `"pruefer":"SECRETB"`)), []string{"value.pruefer string remove: no mask is known", "!SECRET"}, []string{"!pruefer"},
		},
		"doubtful fields that every record has": {
			dozen("", `{"n":1,"note":"a secret #","parole":true,"bmx":31.5,"attributes":{"secret#@mail.test":1},"tags":[]}`),
			[]string{"# - value.bmx as number # unknown name"}, []string{`"note":"`, `"parole":false,"bmx":1,"attributes":{},"tags":[]}`, "!another shape"},
		},
		"doubtful fields whose presence would tell": {
			dozen("", `{"n":1,"parole":true,"verdict":"a secret"}|{"n":1,"verdict":null}`), nil, []string{`{"n":1}`, "!parole", "!verdict"},
		},
		"a field that one type of record requires": {
			dozen("", `{"n":1,"note":"a secret #"}|{"n":1}`, "__TypeId__", "shop.Events$Noted|shop.Events$Counted"), nil, []string{`"note":"`, `__TypeId__: "shop.Events$Noted"`},
		},
		"classes": {
			dozen("", `{"address":{"@class":"shop.Model$Home"}}`, "class", "de.secret#.Lovelace", "__KeyTypeId__", "shop.Model$Key|a secret", "x-user", "secret.Lovelace"),
			nil, []string{`"@class":"shop.Model$Home"`, "!__KeyTypeId__"},
		},
		"a phone number as the key": {dozen("447700900123|447700900456", `{"n":1}`), []string{"key string in the key: long numbers"}, []string{"!4477009"}},
		"long ids as the key": {
			dozen("447700900123|1152921504606846976", `{"order_id":447700900123}|{"order_id":1152921504606846976}`), []string{"key string allow"}, nil,
		},
		"a login as key and id": {dozen("secret.#x", `{"id":"secret.#x"}`), []string{"value.id string value: user name hash", "key string equals value.id hash"}, nil},
		"a serial id":           {dozen("ord-1|ord-2", `{"id":"ord-1"}|{"id":"ord-2"}`), []string{"key string allow", "value.id string allow"}, nil},
		"a login in a header":   {dozen("", `{"n":1}`, "ce_authid", "secret"), []string{"headers.ce_authid string name hash"}, nil},
		"a date in the key": {
			dozen(`{"name":"secret#","dob":[1950,1,1]}`, `{"name":"secret#","dob":[1950,1,1]}`),
			[]string{"{field: key.dob, with: form, optional", "{field: value.dob, with: form, optional"}, []string{"![1950,1,1]", `"dob":[1950,`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProduction(t)
			p.topic("t", map[bool]string{true: "delete", false: "compact"}[c.records[0].Key == nil], c.records...)
			rules, tested := p.suggest()
			p.says(rules, c.rules...)
			p.says(tested, append(c.copies, "!changes its form")...)
		})
	}
}

func TestRulesSuggest_FieldsJoinTheKeyOfAnotherTopic(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	p.topic("persons", "compact", dozen(`{"name":"secret#","dob":"24.12.1950","mac":"00:1a:2b:3c:4d:27","kunde":2007}`, `{"n":1}`)...)
	p.topic("visits", "delete", dozen("", `{"dob":"24.12.1950","device":"00:1a:2b:3c:4d:27","kunde":2008}`)...)
	rules, _ := p.suggest()
	p.says(rules, "{field: key.dob, with: form, optional", "{field: value.dob, with: form, optional", "{field: key.mac, with: hash", "{field: value.device, with: hash",
		"{field: key.kunde, with: hash", "{field: value.kunde, with: hash")
}

func TestRulesTest_NamesEachChangedForm(t *testing.T) {
	t.Parallel()
	p := newProduction(t)
	const members = `"born":[1950,1,1],"since":"2002","day":"24.12.1971","site":"https://secret.test/","dob":631152000123,"floor":3,"n":123456,"home":{"a":1},` +
		`"left":[1999,1,1],"iso":"1950-01-01","id":7,"nick":"secret#","gender":`
	p.topic("t", "delete", dozen("", either(members+`"SECRETX"`, members+`"SECRETQ"`), "ip", "192.0.2.77", "__TypeId__", "shop.Customer")...)
	rule := `rules: [{topics: [t], format: json, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.n, with: constant, value: x}, {field: value.home, with: constant, value: x}, ` +
		`{field: "value.left[*]", with: remove}, {field: headers.ip, with: hash}, {field: headers.__TypeId__, with: hash}`
	for field := range strings.FieldsSeq("email born since day site dob floor iso id nick gender") {
		rule += fmt.Sprintf(", {field: value.%s, with: hash}", field)
	}
	out, _ := p.run(ui.ExitOK, rule+"]}]", "rules test")
	p.says(out, "warning: value.born[*] changes its form, so a typed reader may reject it: a date, such as [1990,1,31], becomes another list; the mask form on value.born keeps it",
		"the mask date with unit: millis keeps it", "!secret", "!SECRET", "!1971", "!192.0.2.77")

	out, _ = p.run(ui.ExitOK, rule+"]}]", "rules test -o json")
	var report struct {
		Topics []struct {
			Changes []struct{ Path, Example string } `json:"changed_forms"`
		}
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, c := range report.Topics[0].Changes {
		got[c.Path] = c.Example
	}
	want := map[string]string{
		"headers.__TypeId__": "com.example.Order", "headers.ip": "192.0.2.1", "value.born[*]": "[1990,1,31]", "value.day": "31.01.1990", "value.dob": "1700000000000", "value.email": "name@example.com",
		"value.floor": "12", "value.gender": "ACTIVE", "value.home.a": `{"a":1}`, "value.left[*]": "[1990,1,31]", "value.n": "1234", "value.since": "1990",
		"value.site": "https://example.com/",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the changed forms (-want +got):\n%s", diff)
	}
}
