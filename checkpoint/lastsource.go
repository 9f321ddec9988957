package checkpoint

import (
	"maps"
)

// LastSource rebuilds the source's groups from their bases, for planning when the source is gone. Where an offset was suspect
// it uses the last trusted one, unless follow, which may be nil, returns true for the group.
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

// OrLast takes the result of reading the source (now, err), and fills in from last the groups that could not be read. unread
// is why some could not; nil if the read was complete.
func OrLast(now Picture, err error, last Picture) (p Picture, unread error) {
	if err != nil {
		return last, err
	}
	p = Picture{Groups: maps.Clone(now.Groups)}
	unread = now.Incomplete()
	for name, g := range last.Groups {
		_, listed := now.Groups[name]
		if now.Failed[name] != nil || !listed && now.Partial != nil {
			p.Groups[name] = g
		}
	}
	return p, unread
}

// KeepMetadata copies the commit metadata from the target into a row that was planned with LastSource. A base does not store
// metadata, but the target has it as long as both offsets match the base.
//
// Deprecated: Plan does this itself, and drops metadata that would be wrong on the target. This function would restore it.
func KeepMetadata(r *Row, b Base, target Picture) {
	if r.Metadata == "" && r.Source == b.Source && r.Target == b.Next {
		r.Metadata = target.Groups[r.DstGroup].Offsets[r.dstKey()].Metadata
	}
}

// Doubt puts a suspicion back into the base of a row that was planned with LastSource. A synced or pending row also becomes
// suspect and is not committed, so that the last trusted offset is not mistaken for the group's newest. It does nothing if s is nil.
func Doubt(r *Row, s *Suspicion) {
	if s == nil {
		return
	}
	r.Base.Suspect = s // a resumed failover must find the suspicion again
	if r.State != StateSynced && r.State != StatePending {
		return
	}
	r.Source = s.Source
	r.State = StateSuspectSource
	r.Detail = s.Why
	r.Write = false
}
