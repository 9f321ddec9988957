package verify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Limits of what is stored.
const (
	maxOpen         = 8  // per lane; more are joined into one of kindSeveral
	maxAcknowledged = 32 // per lane; older ones are removed, and are open again if a run finds them
	maxStoredError  = 500
)

// Recorder stores the outcome of one run. It remembers the state from before the run, so that the run overrides nothing that
// happened while it was reading.
type Recorder struct {
	results  *Results
	options  Options
	reads    uint64
	openings map[model.Lane]uint64
}

// NewRecorder is called just before a run with these options starts.
func (r *Results) NewRecorder(o Options) *Recorder {
	rec := &Recorder{results: r, options: o, openings: make(map[model.Lane]uint64)}
	for _, l := range r.view.Lanes() {
		st, _ := r.view.Lane(l)
		rec.openings[l] = st.Opening.N
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	rec.reads = r.reads
	return rec
}

// Store adds the report's new mismatches, removes those that it shows to be gone, and advances the lanes' positions.
func (rec *Recorder) Store(ctx context.Context, report Report) error {
	r := rec.results
	if err := r.view.Barrier(ctx); err != nil {
		return fmt.Errorf("read the stored results: %w", err)
	}
	known, positions := ByLane(r.Mismatches()), r.Positions()
	var entries []statelog.Change
	for _, got := range report.Lanes {
		l := model.Lane{Link: r.log.Link(), Topic: got.Topic, Partition: got.Partition}
		st, opened := r.view.Lane(l)
		if n, was := rec.openings[l]; !opened || was && !r.view.Holds(l, n) {
			continue // rebuilt during the run
		}
		u := laneUpdate{lane: l, got: got, opening: st.Opening.N, at: report.Ended.UTC(), sampled: rec.sampled(), reads: rec.reads}
		// Mismatches come first: a reader that sees the position must see what lies before it.
		changes, doubtful := u.entries(r, known[l])
		entries = append(entries, changes...)
		if old, ok := positions[l]; got.Next != nil && (!ok || rec.advances(old, *got.Next, doubtful)) {
			entries = append(entries, r.positions.Set(laneKey{lane: l}, positionValue{*got.Next, st.Opening.N}))
		}
	}
	if o := rec.options; len(o.Topics) == 0 && o.Since.IsZero() && !rec.sampled() && !report.Limited {
		entries = append(entries, r.last.Set(statelog.Only{}, newStoredRun(report, r.LastRun())))
	}
	return statelog.Commit(ctx, r.log, r.view, "the results", entries...)
}

func (rec *Recorder) sampled() bool { return rec.options.Sample > 0 && rec.options.Sample < 1 }

// advances reports whether a stored position is replaced. Only a resumed run may move it back, having found that it no longer fits.
func (rec *Recorder) advances(old, next Position, doubtful bool) bool {
	if rec.options.Resume != nil {
		return next.Src != old.Src || next.Dst != old.Dst || next.Identity != old.Identity
	}
	return !doubtful && (next.Src > old.Src || next.Dst > old.Dst)
}

// laneUpdate merges what a run found in one lane with its stored mismatches.
type laneUpdate struct {
	lane    model.Lane
	got     Lane
	opening uint64
	at      time.Time
	sampled bool
	reads   uint64 // mismatches that were read later were written during the run
}

// entries returns the records to write. Doubtful says that findings beyond the list were taken for known ones by their number.
func (u laneUpdate) entries(r *Results, known []Mismatch) (out []statelog.Change, doubtful bool) {
	var again []Finding
	var fresh []Mismatch
	unlisted, unexplained := u.got.Counts.Total(), u.got.Counts.Total()
	rest := Finding{Kind: kindSeveral, Source: u.got.Source, Target: u.got.Target}
	for _, f := range u.got.Findings {
		rest.Target = rest.Target.join(f.Target) // it may lie after the cursor
		if unlisted -= f.Records; covered(f, known) {
			again = append(again, f)
		} else {
			fresh, unexplained = append(fresh, newMismatch(u.lane, f, u.opening, u.at)), unexplained-f.Records
		}
	}
	var kept, removed, rewritten []Mismatch
	for _, k := range known {
		found := slices.ContainsFunc(again, k.includes)
		if k.Hole { // it is not stored
			if found || unlisted > 0 && k.Source.meets(rest.Source) {
				unexplained -= k.Records
			}
			continue
		}
		gone := k.read <= u.reads && (k.Deleted(u.got.TargetStart) || unlisted == 0 && u.compared(k.Finding))
		if !found && (gone || slices.ContainsFunc(fresh, k.partOf)) {
			removed = append(removed, k)
			continue
		}
		if kept = append(kept, k); found && k.Kind != kindUnreadable {
			rewritten = append(rewritten, k) // so that a clean run which started earlier leaves it alone
		}
		if found || unlisted > 0 && (k.Source.meets(rest.Source) || k.Target.meets(rest.Target)) {
			unexplained -= k.Records
		}
	}
	rest.Records = unexplained
	if unexplained > 0 {
		fresh = append(fresh, newMismatch(u.lane, rest, u.opening, u.at))
	}
	doubtful = unlisted > 0 && len(fresh) == 0
	joined, dropped := u.limit(slices.Concat(kept, fresh))
	for _, m := range slices.Concat(rewritten, fresh) {
		if !slices.ContainsFunc(dropped, m.same) {
			out = append(out, r.mismatches.Set(m.key(), m))
		}
	}
	for _, m := range joined {
		out = append(out, r.mismatches.Set(m.key(), m))
	}
	// Tombstones come last, so that no reader sees a lane without its mismatches.
	for _, m := range slices.Concat(removed, dropped) {
		if slices.ContainsFunc(known, m.same) {
			out = append(out, r.tombstones(m)...)
		}
	}
	return out, doubtful
}

// limit returns the mismatches beyond a lane's limits, and the one that replaces the open ones among them.
func (u laneUpdate) limit(all []Mismatch) (joined, dropped []Mismatch) {
	acked := slices.DeleteFunc(slices.Clone(all), func(m Mismatch) bool { return m.Ack == nil })
	slices.SortStableFunc(acked, func(a, b Mismatch) int { return b.Ack.At.Compare(a.Ack.At) })
	dropped = acked[min(len(acked), maxAcknowledged):]
	open := slices.DeleteFunc(all, func(m Mismatch) bool { return m.Ack != nil })
	if len(open) <= maxOpen {
		return nil, dropped
	}
	rest := open[maxOpen-1:]
	f := Finding{Kind: kindSeveral, Source: rest[0].Source, Target: rest[0].Target}
	for _, m := range rest {
		f.Source, f.Target, f.Records = f.Source.join(m.Source), f.Target.join(m.Target), f.Records+m.Records
	}
	return []Mismatch{newMismatch(u.lane, f, u.opening, u.at)}, append(dropped, rest...)
}

// compared reports whether the run read all offsets of a finding.
func (u laneUpdate) compared(f Finding) bool {
	if u.sampled || u.got.Error != "" || !f.Source.within(u.got.Source) || !f.Target.within(u.got.Target) {
		return false
	}
	return !slices.ContainsFunc(u.got.NotCompared, func(n NotCompared) bool { return n.Source.meets(f.Source) || n.Target.meets(f.Target) })
}

// partOf reports whether the difference has grown into another mismatch, as it does while another producer writes to a mirror.
func (m Mismatch) partOf(o Mismatch) bool {
	return m.Kind == o.Kind && m.Source.within(o.Source) && m.Target.within(o.Target)
}

func (m Mismatch) same(o Mismatch) bool { return m.id == o.id }

// side returns the range of o on the side by which f is recognized: the source, unless only the target has its records.
func (f Finding) side(o Finding) Range {
	if f.Source.Len() > 0 {
		return o.Source
	}
	return o.Target
}

// includes reports whether the mismatch accounts for at least one offset of a finding.
func (m Mismatch) includes(f Finding) bool {
	return (m.Kind == f.Kind || m.Kind == kindSeveral) && f.side(m.Finding).meets(f.side(f))
}

// covered reports whether mismatches account for every offset of a finding. Runs over different ranges cut the same difference
// at different offsets.
func covered(f Finding, known []Mismatch) bool {
	for rest := f.side(f); rest.Len() > 0; {
		i := slices.IndexFunc(known, func(k Mismatch) bool { return k.includes(f) && f.side(k.Finding).holds(rest.From) })
		if i < 0 {
			return false
		}
		rest.From = f.side(known[i].Finding).To
	}
	return f.side(f).Len() > 0
}

func (r Range) meets(o Range) bool { return max(r.From, o.From) < min(r.To, o.To) }

// within is true for an empty range.
func (r Range) within(o Range) bool { return r.Len() == 0 || o.From <= r.From && r.To <= o.To }

func (r Range) join(o Range) Range { return Range{min(r.From, o.From), max(r.To, o.To)} }
