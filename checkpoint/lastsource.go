package checkpoint

import (
	"maps"
)

// LastSource is the source as it was when its positions were last stored: what is left of its groups when it is gone. follow
// names the groups whose newest position is to be taken although it was not believed.
func LastSource(bases map[string]map[Key]Base, follow func(group string) bool) Picture {
	p := Picture{Groups: make(map[string]Group, len(bases))}
	for name, groupBases := range bases {
		g := Group{Name: name, Type: TypeClassic, Offsets: make(map[Key]Committed, len(groupBases))}
		for k, b := range groupBases {
			offset := b.Source
			if b.Suspect != nil && follow != nil && follow(name) {
				offset = b.Suspect.Source
			}
			if offset >= 0 {
				g.Offsets[k] = Committed{Offset: offset, LeaderEpoch: -1}
			}
		}
		p.Groups[name] = g
	}
	return p
}

// OrLast completes what a source tells now, or its error, with what was seen last of groups that it does not tell of. unread says why
// it does not; nil when it tells all.
func OrLast(now Picture, err error, last Picture) (p Picture, unread error) {
	if err != nil {
		return last, err
	}
	p, unread = Picture{Groups: maps.Clone(now.Groups)}, now.Incomplete()
	for name, g := range last.Groups {
		_, listed := now.Groups[name]
		if now.Failed[name] != nil || !listed && now.Partial != nil {
			p.Groups[name] = g
		}
	}
	return p, unread
}

// KeepMetadata gives a row of a plan with LastSource the consumer's own text. A base does not hold it; the target does, as long as
// the position stands on both sides as the base says.
//
// Deprecated: Plan does this itself, and drops metadata that would be wrong on the target. This function would restore it.
func KeepMetadata(r *Row, b Base, target Picture) {
	if r.Metadata == "" && r.Source == b.Source && r.Target == b.Next {
		r.Metadata = target.Groups[r.DstGroup].Offsets[r.dstKey()].Metadata
	}
}

// Doubt shows in a row of a plan with LastSource that the source's last position was not believed, so that nobody takes the one
// before it for the last.
func Doubt(r *Row, s *Suspicion) {
	if s == nil {
		return
	}
	r.Base.Suspect = s // a run that is resumed has to doubt it again
	if r.State != StateSynced && r.State != StatePending {
		return
	}
	r.Source = s.Source
	r.State = StateSuspectSource
	r.Detail = s.Why
	r.Write = false
}
