package fields

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/rules"
)

func TestPersonalPath(t *testing.T) {
	for want, paths := range map[bool]string{
		true: `email eMail E_MAIL emailAddress HOMEPHONE first-name FirstName name customer.name clientIP IPAddress ipv4 date_of_birth DOB tax_id
			address.line1 cards[*].no accountNumber aliases[*] allergies device`,
		false: `id description shipping page company address_id address.id email_verified product_name items[*].name created_at last_login_at latency`,
	} {
		for path := range strings.FieldsSeq(paths) {
			if personalPath("value."+path) != want {
				t.Errorf("%s: want %t", path, want)
			}
		}
	}
}

func TestPersonalValue(t *testing.T) {
	for want, values := range map[string][]string{
		"email address":          {"a@example.com", "write to jö@example.org!", "YUBleGFtcGxlLmNvbQ=="},
		"phone number":           {"+49 30 1234567", "(555) 010-0199", "030 1234567"},
		"IBAN":                   {"DE89370400440532013000", "GB82 WEST 1234 5698 7654 32"},
		"card number":            {"4111111111111111", "5555 5555 5555 4444"},
		"social security number": {"123-45-6789"},
		"network address":        {"192.0.2.1", "192.0.2.1:80", "2001:db8::1"},
		"":                       {"4111111111111112", "1700000000123", "2026-01-02T03:04:05+01:00", "3.7.1.Final", "pkg@1.2", "12:30:45"},
	} {
		for _, value := range values {
			if got := personalValue(value); got != want {
				t.Errorf("%s: got %q, want %q", value, got, want)
			}
		}
	}
}

// sample returns the fields of records without a schema, which are written as "path=value;path=value".
func sample(records ...string) []*Field {
	var v Inventory
	for _, record := range records {
		var all []rules.Field
		for field := range strings.SplitSeq(record, ";") {
			path, value, _ := strings.Cut(field, "=")
			all = append(all, rules.Field{Path: path, Type: "string", Value: value})
		}
		v.Add(all)
	}
	return v.Finish()
}

func TestInventory_HidesNamesThatAreData(t *testing.T) {
	for want, records := range map[string][]string{
		"value.ids[*].n":                   {"value.ids.17.n;value.ids.bob.n"},
		"value.uuids[*]":                   {"value.uuids.0a1b2c3d-aaaa-4bbb-8ccc-abcdefabcdef"},
		"value.people[*]":                  {`value.people["Anna Weber"]`},
		`value["Order Total"]`:             {`value["Order Total"]`},
		"value.rare[*]":                    {"value.rare.ann", "value.rare.bob", "value.rare.cy", "value.rare.di"},
		"value.login value.votes[*]":       {"value.login=bob;value.votes.bob"},
		"value.a value.b value[*]":         {`value.a;value.b;value["a@example.com"]`},
		"headers.a.b headers[*]":           {"headers.a.b;headers.a@example.com"},
		"value.a value.b value.c value.d":  {"value.a", "value.b", "value.c", "value.d"},
		`value.sha256 value["First Name"]`: {`value.sha256;value["First Name"]`},
	} {
		var got []string
		for _, f := range sample(records...) {
			got = append(got, f.Path)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDoubt_TextThatVariesAndIsNoID(t *testing.T) {
	var records []string
	for i := range 10 {
		records = append(records, fmt.Sprintf("value.known_as=fox%d;value.order_id=o-%[1]d;value.tier=t%d", i, i%3))
	}
	for _, f := range sample(records...) {
		if (f.Doubt() != "") != (f.Path == "value.known_as") {
			t.Errorf("%s: the doubt is %q", f.Path, f.Doubt())
		}
	}
}

func TestInfer_IgnoresNumbersThatAreEqualByChance(t *testing.T) {
	var records []string
	for i := range 5 {
		records = append(records, fmt.Sprintf("key.id=%d;value.id=%[1]d;value.age=%[1]d;value.zip=1011%[1]d;value.copy=1011%[1]d;value.total=%[1]d0111", i+1))
	}
	all := sample(records...)
	Infer(map[string][]*Field{"t": all})
	for _, f := range all {
		if want := slices.Contains([]string{"value.age", "value.zip", "value.copy"}, f.Path); want != (f.Personal() != nil) {
			t.Errorf("%s: personal is %q", f.Path, f.Personal())
		}
	}
}

func TestInfer_DoesNotSpreadThroughCommonWords(t *testing.T) {
	all := sample("value.gender=other;value.category=other;value.last_name=Green;value.color=Green;value.nick=lovelace;value.label=lovelace")
	Infer(map[string][]*Field{"t": all})
	for _, f := range all {
		if (f.Personal() == nil) != (f.Path == "value.category" || f.Path == "value.color") {
			t.Errorf("%s: personal is %q", f.Path, f.Personal())
		}
	}
}

func TestFamiliar(t *testing.T) {
	for want, names := range map[bool]string{
		true:  "n order_total createdAt shipped_at lineItems aggregatetype ordertime itemid retries taxes X-Request-ID",
		false: "hiv_status parole bmi verdict union_member immigration_status weightloss ada geburtstag",
	} {
		for name := range strings.FieldsSeq(names) {
			if familiar(name) != want {
				t.Errorf("%s: want %t", name, want)
			}
		}
	}
}
