package config

import (
	"strings"
	"testing"
)

func TestLoad_RulesWithASliceOfTheirOwn(t *testing.T) {
	t.Parallel()
	link := mustLoadRules(t, strings.Replace(rulesBase, "unmasked: [", `unmasked: ['prod\.customers', 'prod\.orders', `, 1)+`      - {topics: ['prod\.customers'], start: earliest, stop_at: never}
      - {topics: ['prod\.orders'], sample: 0.1, sample_by: value.customer_id, start: 2026-01-31}
    start: yesterday Europe/Berlin
    stop_at: yesterday Europe/Berlin
`).Links[0]
	for topic, want := range map[string]string{"prod.customers": "earliest|", "prod.orders": "2026-01-31|yesterday Europe/Berlin",
		"prod.catalog": "yesterday Europe/Berlin|yesterday Europe/Berlin"} {
		if l := link.ForTopic(topic); l.Start+"|"+l.StopAt != want {
			t.Errorf("%s: %s|%s, want %s", topic, l.Start, l.StopAt, want)
		}
	}
	if !link.Unchanged("prod.customers") || link.Unchanged("prod.orders") || strings.Join(link.Rules[3].SampleBy, "|") != "value.customer_id" {
		t.Errorf("rules: %+v", link.Rules[2:])
	}
	for rule, want := range map[string]string{
		"sample_by: value.id":                               "rules[2].sample_by: has no effect without sample",
		"sample: 0.1, sample_by: 'value.a[*]'":              "can select several fields",
		"sample: 0.1, sample_by: [key, headers]":            "can select several fields",
		"sample: 0.1, sample_by: customer":                  "is not a path",
		"sample: 0.1, sample_by: value.id, format: text":    "has none",
		"start: never":                                      `rules[2].start: "never" is not a time`,
		"start: today, stop_at: yesterday":                  `rules[2].stop_at: "yesterday" is not after start`,
		"start: 2026-01-31, stop_at: 2026-01-31 Mars/Gusev": "is not a time zone",
	} {
		if _, err := loadRules(rulesBase + "      - {topics: [x], " + rule + "}\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want one with %q", rule, err, want)
		}
	}
}
