package cli

import (
	"testing"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestRunOnce_ReportsDroppedRecords(t *testing.T) {
	t.Parallel()
	const (
		rules   = "rules: [{topics: [users, orders, clean], on_error: drop, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: remove}]}]"
		warning = "on_error dropped 3 records that a rule could not read: staging:orders (1), staging:users (2)"
		remedy  = "lockstep rules test staging"
		asJSON  = `"dropped": 3, "dropped_topics": [ { "link": "staging", "topic": "orders", "records": 1 }, { "link": "staging", "topic": "users", "records": 2 } ]`
	)
	for name, c := range map[string]struct {
		keys, line  string
		out, logged []string
	}{
		"table":         {rules, "run --once", []string{"copied 2 records", "warning: " + warning, remedy}, []string{"!" + warning}},
		"JSON":          {rules, "run --once -o json", []string{asJSON}, []string{warning, remedy}},
		"slice":         {rules, "run --once --from 1990-01-01 --to now", []string{warning}, nil},
		"repartitioned": {rules + "\nrepartition: [users]", "run --once", []string{warning}, nil},
		"refresh":       {rules, "links refresh staging --yes", nil, []string{warning, remedy}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := newProduction(t)
				p.topic("users", "delete", keyed("a", "secret"), keyed("b", `{"email":"secret"}`), keyed("c", "secret"))
				p.topic("orders", "delete", keyed("a", "secret"))
				p.topic("clean", "delete", keyed("a", `{"email":"secret"}`))
				if name == "refresh" {
					p.run(ui.ExitOK, c.keys, "run --once")
				}
				out, logged := p.run(ui.ExitOK, c.keys, c.line)
				p.says(out, c.out...)
				p.says(logged, c.logged...)
				again, _ := p.run(ui.ExitOK, c.keys, "run --once")
				p.says(out+logged, "!secret")
				p.says(again, "!dropped")
			})
		})
	}
}
