package cli

import (
	"time"

	"lockstep/api"
	"lockstep/internal/phrase"
	"lockstep/internal/ui"
)

// verifyLines prints the stored results of a link's verifications.
func (a *app) verifyLines(link api.Link) {
	v := link.Verification
	if v == nil {
		return
	}
	text := "no verification has covered all lanes yet"
	if !v.At.IsZero() {
		text = "the last verification ended " + max(0, time.Since(v.At)).Round(time.Second).String() + " ago"
	}
	if v.UnverifiedOffsets > 0 {
		text += "; " + phrase.GroupedCount(v.UnverifiedOffsets, "offset") + " not verified yet"
	}
	if v.Acknowledged > 0 {
		text += "; " + phrase.GroupedCount(v.Acknowledged, "differing record") + " acknowledged"
	}
	ui.Printf(a.Stdout, "\n%s: %s\n", link.Name, text)
	if v.FailedLanes > 0 {
		ui.Printf(a.Stdout, "  it could not read %s: %s\n", phrase.GroupedCount(v.FailedLanes, "lane"), v.Error)
	}
	if v.Open == 0 {
		return
	}
	ui.Printf(a.Stdout, "  the target differs from the source in %s\n", phrase.GroupedCount(v.Open, "record"))
	for _, m := range v.Mismatches[:min(len(v.Mismatches), shownPerReason)] {
		if m.AcknowledgedAt.IsZero() {
			ui.Printf(a.Stdout, "  - %s/%d: %s\n", m.Topic, m.Partition, m.Detail)
		}
	}
	a.remedy(v.Remedy)
}
