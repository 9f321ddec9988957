package config

import (
	"strings"
	"testing"
)

func TestLoad_RealisticMasks(t *testing.T) {
	t.Parallel()
	with := func(parameters string) string { return strings.Replace(rulesBase, "with: hash", parameters, 1) }
	for parameters, want := range map[string]Mask{
		"with: email":                       {With: "email"},
		"with: date, days: 7, unit: millis": {With: "date", Days: 7, Unit: "millis"},
		"with: noise, fraction: 0.25":       {With: "noise", Fraction: 0.25},
	} {
		want.Field = "value.email"
		if got := mustLoadRules(t, with(parameters)).Links[0].Rules[0].Mask[0]; got != want {
			t.Errorf("%s: got %+v", parameters, got)
		}
	}
}
