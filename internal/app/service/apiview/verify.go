package apiview

import (
	"cmp"
	"slices"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/verify"
)

// Verification returns the API's form of a link's results, with at most so many mismatches, open ones first.
func Verification(link config.Link, s verify.Summary, most int) api.Verification {
	out := api.Verification{At: s.LastRun.At, FailedLanes: s.LastRun.Failed, Error: s.LastRun.Error, UnverifiedOffsets: s.Unverified,
		Open: s.Open, Acknowledged: s.Acknowledged}
	rank := func(m verify.Mismatch) float64 { return xslices.OneIf(m.Ack != nil) }
	slices.SortStableFunc(s.Mismatches, func(a, b verify.Mismatch) int { return cmp.Compare(rank(a), rank(b)) })
	if s.Open > 0 {
		out.Remedy, out.Advice = MismatchAdvice(link, s.Mismatches[0]).Fields()
	}
	for _, m := range s.Mismatches[:min(len(s.Mismatches), most)] {
		a := api.Mismatch{Topic: m.Lane.Topic, Partition: m.Lane.Partition, Kind: string(m.Kind), Detail: m.Detail(), FoundAt: m.At.UTC(),
			SourceFrom: m.Source.From, SourceTo: m.Source.To, TargetFrom: m.Target.From, TargetTo: m.Target.To}
		if m.Ack != nil {
			a.AcknowledgedBy, a.AcknowledgedAt, a.Reason = m.Ack.By, m.Ack.At.UTC(), m.Ack.Reason
		}
		out.Mismatches = append(out.Mismatches, a)
	}
	return out
}

// MismatchAdvice says how an open mismatch of a link is removed.
func MismatchAdvice(link config.Link, m verify.Mismatch) model.Advice {
	if link.Staging() {
		return model.RefreshInstead(m.Advice(nil), m.Lane)
	}
	return m.Advice(nil)
}
