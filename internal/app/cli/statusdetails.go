package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

// writeDetails prints what status --verbose and links show add about a link. None of it is a problem.
func writeDetails(w io.Writer, l api.Link) error {
	t := linkTable(l)
	for _, k := range l.Kept {
		if k.Differs.Total > 0 {
			t.Add(k.Kind, fmt.Sprintf("%s, %s (lockstep topics diff %s)", k.Condition, lanesText(k.Differs), l.Name))
		}
	}
	if l.Drill != nil {
		t.Add("drills", drillText(l.Drill))
	}
	if l.Verification != nil {
		t.Add("verify", verificationText(l.Verification))
	}
	if c := l.SafeToFailOver.Transactions; c != nil {
		t.Add("transactions", c.Summary)
	}
	if l.Offsets != nil {
		t.Add("offsets", shifts.Summary(l.Offsets)+" (lockstep topics list "+l.Name+")")
	}
	if l.Schemas != nil {
		t.Add("schemas", schemasText(l.Schemas))
	}
	if r := l.Rules; r != nil && r.Filtered+r.NotSampled+r.Tombstoned+r.Dropped > 0 {
		t.Add("records by rules", ruleCountsText(r))
	}
	if verdict := verdictText(l); verdict != "" {
		t.Add("verdict", verdict)
	}
	for _, note := range l.SafeToFailOver.Notes {
		t.Add("note", note)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	return writeMasks(w, l.Masks)
}

// verdictText returns the failover verdict, or "" for a link that has nothing to fail over. The causes say why it is "no".
func verdictText(l api.Link) string {
	s := l.SafeToFailOver
	switch {
	case l.Reason == string(model.ReasonFailedOver) && len(l.Losses) == 1 && l.Losses[0].Records != nil && *l.Losses[0].Records == 0:
		return "the failover lost no records"
	case l.Idle(), l.Staging, l.State == api.LinkStateFailedOver, s.Answer == "":
		return ""
	case s.Answer == "yes" && s.SourceDown != nil:
		return "safe to fail over: yes, if no producer can still write to " + l.Source
	case s.Answer == "yes", s.Answer == "no":
		return "safe to fail over: " + s.Answer
	}
	sourceDown := slices.ContainsFunc(l.Causes, func(c api.Cause) bool { return c.Kind == finding.SourceDown.Name })
	if l.Detail != "" && !sourceDown { // it cannot start, and no operator is deciding on a failover
		return ""
	}
	return "no failover verdict: " + strings.Join(s.Because, "; ")
}

func roundTripsText(l api.Link) string {
	return fmt.Sprintf("to %s %s, to %s %s", l.Source, ui.RoundTripText(l.SourceRoundTripSeconds), l.Target, ui.RoundTripText(l.TargetRoundTripSeconds))
}

func drillText(d *api.Drill) string {
	if d.GoodAgeSeconds == nil {
		return "no drill has passed yet"
	}
	return "the last good drill was " + (time.Duration(*d.GoodAgeSeconds) * time.Second).String() + " ago"
}

func verificationText(v *api.Verification) string {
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
	return text
}

func schemasText(s *api.Schemas) string {
	text := "not synced yet"
	if !s.At.IsZero() {
		text = phrase.Grouped(int64(s.Versions-s.Missing)) + " of " + phrase.GroupedCount(s.Versions, "schema version") + " copied, as of " +
			max(0, time.Since(s.At)).Round(time.Second).String() + " ago"
	}
	if s.OtherIDs > 0 {
		text += "; " + phrase.Grouped(int64(s.OtherIDs)) + " with another id on the target"
	}
	return text
}

func ruleCountsText(r *api.RuleCounts) string {
	return fmt.Sprintf("%s filtered, %s not sampled, %s turned into tombstones, %s dropped as unreadable",
		phrase.Grouped(r.Filtered), phrase.Grouped(r.NotSampled), phrase.Grouped(r.Tombstoned), phrase.Grouped(r.Dropped))
}
