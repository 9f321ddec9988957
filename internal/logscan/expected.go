package logscan

import (
	"context"

	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// Expected returns what the mirror should have for a source record under a topic's rules, which may be nil; false if nothing.
// A record that the rules cannot read is never copied, whatever on_error says.
func Expected(ctx context.Context, t *rules.Topic, r batch.Record) (_ batch.Record, copied bool, _ error) {
	out, outcome, err := t.Apply(ctx, r)
	if err != nil && !mask.IsUnreadable(err) {
		return batch.Record{}, false, err
	}
	return out, err == nil && outcome.Copied(), nil
}

// Excuse is why a record may be on one cluster only, and not in the offset map.
type Excuse int

// The excuses.
const (
	Unexcused  Excuse = iota
	InGap             // it was not copied, or the source has lost it since
	Adopted           // a duplicate or an aborted record that the program before an adoption copied
	FailedOver        // it was not copied before a failover, and the failback left it there
)

// Excuses is the part of a lane's state that explains records outside its offset map.
type Excuses struct {
	Gaps      []model.Gap
	AdoptedTo int64        // the target offset at which an adopted copy ends
	Turned    model.Cursor // where the copy resumed after a failback
	// ReportRepairable leaves the source records in holes and in gaps of expired tombstones unexcused: a rebuild can still copy them.
	ReportRepairable bool
}

// OnSource returns why the record at a source offset may have no copy.
func (e Excuses) OnSource(offset int64) Excuse {
	for _, g := range e.Gaps {
		repairable := g.Reason == model.GapMissing || g.Reason == model.GapTombstones
		if g.From <= offset && offset < g.To && (!repairable || !e.ReportRepairable) {
			return InGap
		}
	}
	if offset < e.Turned.Src {
		return FailedOver
	}
	return Unexcused
}

// OnTarget returns why the record at a target offset may be no copy of one that the source has.
func (e Excuses) OnTarget(offset int64) Excuse {
	for _, g := range e.Gaps {
		if g.DstFrom <= offset && offset < g.DstTo {
			return InGap
		}
	}
	switch {
	case offset < e.AdoptedTo:
		return Adopted
	case offset < e.Turned.Dst:
		return FailedOver
	}
	return Unexcused
}
