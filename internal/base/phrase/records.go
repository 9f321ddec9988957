package phrase

import "lockstep/internal/model"

// Records names the number of records, as in "up to 48 records".
func Records(t model.Tally) string { return Qualifier(t) + GroupedCount(t.Records, "record") }

// Qualifier returns the words that precede a count which is not exact, with a space.
func Qualifier(t model.Tally) string {
	switch {
	case t.Records > 0 && t.Count == model.CountAtMost:
		return "up to "
	case t.Records > 0 && t.Count == model.CountEstimate:
		return "about "
	}
	return ""
}
