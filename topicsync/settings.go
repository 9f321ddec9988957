package topicsync

import (
	"maps"
	"slices"
	"strings"

	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// Setting is one explicit topic config.
type Setting struct{ Key, Value string }

// planSettings returns the topic configs of a new mirror, and the source's explicit configs that are omitted or changed.
// refused holds the config names that the target does not know.
func planSettings(explicit map[string]string, m configs.Mirror, refused map[string]string) (use []Setting, left []configs.Left) {
	want, out := m.Wanted(explicit)
	for _, key := range slices.Sorted(maps.Keys(want)) {
		w, value := want[key], explicit[key]
		_, onSource := explicit[key]
		switch {
		case refused[key] != "" && onSource && w.State != drift.Opened:
			left = append(left, configs.Left{Key: key, Value: value, Why: "the target does not know it: " + refused[key]})
		case refused[key] != "":
		default:
			use = append(use, Setting{key, w.Value})
			if onSource && w.Why != "" {
				left = append(left, configs.Left{Key: key, Value: value, Why: "set to " + w.Value + ": " + w.Why})
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(out)) {
		if _, ok := want[key]; !ok {
			left = append(left, out[key])
		}
	}
	slices.SortFunc(left, func(a, b configs.Left) int { return strings.Compare(a.Key, b.Key) })
	return use, left
}

// openedRetention returns the retention configs that a new mirror has unlimited on purpose, with the source's explicit values.
func openedRetention(explicit map[string]string, m configs.Mirror) (opened map[string]string) {
	want, _ := m.Wanted(explicit)
	for _, key := range []string{configs.KeyRetention, configs.KeyRetentionBytes} {
		if want[key].State == drift.Opened {
			if opened == nil {
				opened = make(map[string]string)
			}
			opened[key] = explicit[key]
		}
	}
	return opened
}

func mapOf(settings []Setting) map[string]string {
	m := make(map[string]string, len(settings))
	for _, s := range settings {
		m[s.Key] = s.Value
	}
	return m
}
