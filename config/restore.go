package config

import "slices"

// WithRulesOf returns l as a staging link with the rules, unmasked topics and mask key of another, but not its slices.
func (l Link) WithRulesOf(o Link) Link {
	l.Purpose, l.Rules, l.Unmasked, l.MaskKey = PurposeStaging, slices.Clone(o.Rules), o.Unmasked, o.MaskKey
	for i, r := range l.Rules {
		if r.Start+r.StopAt != "" {
			l.Rules[i].Start, l.Rules[i].StopAt = "earliest", StopNever
		}
	}
	l.ruleSelector = newRuleSelector(l)
	l.Configs.Retention = "source" // as in every staging link without stop_at
	return l
}
