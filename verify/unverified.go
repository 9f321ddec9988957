package verify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Two kinds of mismatches are known without a run: the holes of an adopted copy, and the records of other producers.

// holes returns a mismatch for each hole that the source can still fill. Only its gap is stored, and its acknowledgement.
func (r *Results) holes() (out []Mismatch) {
	var lanes []model.Lane
	for _, g := range r.view.Gaps() {
		if g.Reason == model.GapMissing {
			lanes = append(lanes, g.Lane)
		}
	}
	var starts map[model.Lane]int64
	if len(lanes) > 0 && r.SourceStarts != nil {
		starts = r.SourceStarts()
	}
	for _, l := range slices.Compact(lanes) {
		st, _ := r.view.Lane(l)
		for _, g := range st.Holes(starts[l]) {
			at := st.Map.Translate(g.To).Offset
			f := Finding{Kind: Missing, Source: Range{g.From, g.To}, Target: Range{at, at}, Records: g.MissingFrom(g.From)}
			out = append(out, Mismatch{Lane: l, Finding: f, Opening: st.Opening.N, At: g.At, Hole: true, id: fmt.Sprintf("hole-%d-%d", g.From, g.To)})
		}
	}
	return out
}

// StoreForeign stores other producers' records as mismatches, apart from those that are known. A lane has one open mismatch of
// this kind, which grows.
func (r *Results) StoreForeign(ctx context.Context, found map[model.Lane]model.Foreign) error {
	if err := r.view.Barrier(ctx); err != nil {
		return fmt.Errorf("read the stored results: %w", err)
	}
	known := ByLane(r.Mismatches())
	var entries []statelog.Change
	for l, f := range found {
		st, opened := r.view.Lane(l)
		if f = Unreported(f, known[l]); !opened || f.Records == 0 {
			continue
		}
		src := st.Map.Invert(f.From).Offset
		m := newMismatch(l, Finding{Kind: Extra, Source: Range{src, src}, Target: Range{f.From, f.To}, Records: f.Records}, st.Opening.N, time.Now().UTC())
		m.Foreign = true
		if i := slices.IndexFunc(known[l], func(k Mismatch) bool { return k.Foreign && k.Ack == nil }); i >= 0 {
			open := known[l][i]
			m.id, m.At, m.Source, m.Target, m.Records = open.id, open.At, open.Source, open.Target.join(m.Target), open.Records+m.Records
		}
		entries = append(entries, r.mismatches.Set(m.key(), m))
	}
	return statelog.Commit(ctx, r.log, r.view, "other producers' records", entries...)
}

// RemoveNoops removes the mismatches that consist of a schema registry's NOOP records, which 0.4.0 stored. dst is the target.
// One that cannot be read stays.
func (r *Results) RemoveNoops(ctx context.Context, dst logscan.Cluster) error {
	own := xslices.Map(r.view.Terms(), func(t model.Term) int64 { return t.PID })
	noops := slices.DeleteFunc(r.Mismatches(), func(m Mismatch) bool {
		if m.Kind != Extra || m.Lane.Partition != 0 { // a registry's topic has no other
			return true
		}
		mirror := logscan.Log{Cluster: dst, Part: kafka.Part{Topic: r.view.Mapped(m.Lane).Identity.DstTopic}, Isolation: logscan.Uncommitted}
		n, _ := mirror.CountNoops(ctx, m.Target.From, m.Target.To, own...)
		return n == 0 || n != m.Records
	})
	if len(noops) == 0 {
		return nil
	}
	if err := r.view.Barrier(ctx); err != nil {
		return fmt.Errorf("read the stored results: %w", err)
	}
	var entries []statelog.Change
	for _, m := range r.Mismatches() {
		if slices.ContainsFunc(noops, func(was Mismatch) bool { return was.key() == m.key() && was.read == m.read }) { // it has not grown since
			entries = append(entries, r.tombstones(m)...)
		}
	}
	return statelog.Commit(ctx, r.log, r.view, "the removal of mismatches", entries...)
}

// Unreported returns the records that lie after those of a lane's mismatches, open or acknowledged.
func Unreported(f model.Foreign, known []Mismatch) model.Foreign {
	for _, k := range known {
		if (k.Kind == Extra || k.Kind == kindSeveral) && k.Target.meets(Range{f.From, f.To}) {
			f = f.After(k.Target.To)
		}
	}
	return f
}

// Differences returns the records of the stored mismatches that only one cluster has, acknowledged or not. A changed record is one on
// either side.
func (r *Results) Differences() map[model.Lane]difference.List {
	out := make(map[model.Lane]difference.List)
	for _, m := range slices.DeleteFunc(r.stored(), r.void) {
		reason := model.DiffersByMismatch
		if m.Foreign {
			reason = model.DiffersByProducer
		}
		for side, at := range map[model.Side]Range{model.SideSource: m.Source, model.SideTarget: m.Target} {
			if at.Len() > 0 && m.Kind != Reordered && m.Kind != kindUnreadable {
				out[m.Lane] = append(out[m.Lane], model.Difference{Topic: m.Lane.Topic, Partition: m.Lane.Partition, Side: side, Reason: reason,
					From: at.From, To: at.To, Tally: model.Tally{Records: min(m.Records, at.Len()), Count: model.CountAtMost}})
			}
		}
	}
	return out
}

// ByLane groups mismatches, and keeps their order.
func ByLane(all []Mismatch) map[model.Lane][]Mismatch {
	return xslices.Group(all, func(m Mismatch) model.Lane { return m.Lane })
}
