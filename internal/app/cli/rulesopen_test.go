package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// arrived returns the keys, values and headers of a mirror.
func (p production) arrived(topic string) string {
	p.t.Helper()
	var b strings.Builder
	for _, r := range kafkatest.Read(p.t, p.dst, topic, 0, true) {
		fmt.Fprintf(&b, "%s %s %s\n", r.Key, r.Value, r.Headers)
	}
	return b.String()
}

func TestStaging_CopiesNothingUntilItHasRules(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := newProduction(t)
		p.topic("users", "delete", keyed("1", `{"id":1,"email":"secret@mail.test"}`))
		const noRules = "start: earliest"
		_, errs := p.run(ui.ExitUsage, noRules, "run --once")
		p.says(errs, "link staging has no rules", "lockstep rules suggest staging")
		out, _ := p.run(ui.ExitOK, noRules, "rules test")
		p.says(out, "users: not copied", "!unmasked, so")

		rules, _ := p.run(ui.ExitOK, noRules, "rules suggest")
		kafkatest.Produce(t, p.src, "users", 0, []*kgo.Record{keyed("2", `{"id":2,"email":"secret@mail.test","phone":"secret"}`, "by", "secret")})
		p.run(ui.ExitOK, rules, "run --once")
		p.says(p.arrived("users"), `"id":1`, `"id":2`, "!secret")
	})
}

func TestRulesSuggest_CopiesNoMoreThanTheOpenRulesThatItReplaces(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := newProduction(t)
		p.topic("users", "delete", keyed("1", `{"id":1,"status":"secret","color":"secret42","country":"DE","phone":"+49 170 1234567","order":{"id":7,"status":"secret"}}`),
			keyed("2", `{"id":2,"country":"FR","status":"a","color":"b"}`))
		p.topic("orders", "delete", keyed("1", `{"id":3,"status":"secret"}`))
		p.topic("clicks", "delete", keyed("1", `{"id":4,"status":"secret"}`))
		const open = `rules:
- topics: [users]
  keep: |
    value.country != "FR" &&
      value.country != 'IT'
  on_error: drop
  start: earliest
  mask: [{field: value.**.status, with: remove}, {field: value.color, with: last, n: 2}]
- {topics: [orders], allow: [value.id], sample: 1, sample_by: value.id}
- {topics: [clicks], strict: true, allow: [value.id as number]}`
		_, errs := p.run(ui.ExitUsage, open, "run --once")
		p.says(errs, "rules[0]: would copy all fields that have no mask in clear", "rules[1]: would copy", "!rules[2]", "run: lockstep rules suggest staging -c ")

		rules, _ := p.run(ui.ExitOK, open, "rules suggest")
		p.says(rules, "on_error: 'drop'", "start: 'earliest'", "sample_by: [value.id]", "!secret")
		p.run(ui.ExitOK, rules, "run --once")
		p.says(p.arrived("users")+p.arrived("orders")+p.arrived("clicks"),
			`"id":1`, `"color":"******42"`, `"order":{"id":7}`, `{"id":3}`, `{"id":4}`, "!secret", "!FR", "!1234567")
	})
}

func TestRulesSuggest_KeepsTheRulesOfLaterTopicsThatUnmaskedMatches(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]string{
		"open":      "mask: [{field: value.email, with: hash}]",
		"at depths": "mask: [{field: value.**.email, with: hash}]",
		"strict":    "strict: true, allow: [value.id]",
		"a filter":  "on_error: drop",
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				p := newProduction(t)
				users := []*kgo.Record{keyed("1", `{"id":1,"email":"secret@mail.test"}`), keyed("2", `{"id":2,"email":"secret@mail.test"}`)}
				p.topic("users-1", "delete", users...)
				p.topic("users-empty", "delete")
				const unmasked = "unmasked: [clicks, 'users-[a-z0-9]+']\n"
				rules, _ := p.run(ui.ExitOK, unmasked+"rules: [{topics: ['users-.*'], keep: value.id == 1, "+rule+"}, {topics: [clicks], keep: 'false'}]", "rules suggest")

				kafkatest.Produce(t, p.src, "users-empty", 0, users)
				p.topic("users-later", "delete", users...)
				p.topic("clicks", "delete", users...)
				p.run(ui.ExitOK, unmasked+rules, "run --once")
				later := p.arrived("users-empty") + p.arrived("users-later") + p.arrived("clicks")
				p.says(p.arrived("users-1")+later, "!secret")
				if n := strings.Count(later, "\n"); n != 2 {
					t.Errorf("%d records of the later topics have arrived, want 2:\n%s", n, rules)
				}
			})
		})
	}
}
