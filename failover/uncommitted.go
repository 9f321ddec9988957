package failover

import (
	"maps"

	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
)

// A base is not updated while the target accepts no commit for its group. The newer source offset is stored in the inventory while
// the link runs, and then with the failover, so that it can be committed without the source.

// keptUncommitted is the name under which a run stores its list of [uncommitted].
const keptUncommitted = "uncommitted"

// ResumeOffset is the source offset at which a group is to resume, where its stored base has an older one.
type ResumeOffset struct {
	Offset int64 `json:"o"`
	// Synced is the base's source offset, -1 without a base. Once the base has another one, Offset is out of date.
	Synced int64 `json:"synced"`
}

func resumeOffsetOf(r checkpoint.Row) ResumeOffset {
	return ResumeOffset{Offset: r.ResumeAt(), Synced: syncedOffset(r.Base)}
}

func syncedOffset(b checkpoint.Base) int64 {
	if b.At.IsZero() || !b.Expired.IsZero() {
		return -1
	}
	return b.Source
}

// replaces reports whether o may be used in place of the base's source offset: the base is not suspect, and either has not
// changed since o was stored, or has reached o.Offset.
func (o ResumeOffset) replaces(b checkpoint.Base) bool {
	return o.Offset >= 0 && b.Suspect == nil && (syncedOffset(b) == o.Synced || syncedOffset(b) == o.Offset)
}

// uncommitted is a group's committed offset on the source that is not committed on the target yet.
type uncommitted struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	ResumeOffset
	// Fallback says that the offset counts only if the source cannot be read.
	Fallback bool `json:"fallback,omitempty"`
}

func (u uncommitted) key() checkpoint.Key {
	return checkpoint.Key{Topic: u.Topic, Partition: u.Partition}
}

// uncommittedOf returns the offsets of the rows that are still to be committed.
func uncommittedOf(rows []checkpoint.Row) []uncommitted {
	return xslices.Map(xslices.Filter(rows, outstanding), uncommittedIn)
}

func uncommittedIn(r checkpoint.Row) uncommitted {
	return uncommitted{Group: r.Group, Topic: r.Topic, Partition: r.Partition, ResumeOffset: resumeOffsetOf(r)}
}

// outstanding reports whether a row's offset is still to be committed. One that another client committed on the target stays.
func outstanding(r checkpoint.Row) bool {
	switch r.State {
	case checkpoint.StatePending, checkpoint.StateUnstable, checkpoint.StateTargetUnreadable, checkpoint.StateNotAuthorized,
		checkpoint.StateLaneHeld, checkpoint.StateNotYetCopied:
		return true
	default:
		return r.Blocked
	}
}

// uncommitted returns the offsets that the link could not sync.
func (inv Inventory) uncommitted() (out []uncommitted) {
	for name, g := range inv.Groups {
		for _, o := range g.Unsynced {
			out = append(out, uncommitted{Group: name, Topic: o.Topic, Partition: o.Partition, ResumeOffset: o.Resume, Fallback: true})
		}
	}
	return out
}

// uncommittedAtFreeze returns the offsets that a run has to keep before it stops the link, the newest last. stored are the bases from
// before the run has observed its groups.
func (j *job) uncommittedAtFreeze(stored map[string]map[checkpoint.Key]checkpoint.Base) []uncommitted {
	out := xslices.Filter(j.Inventory.Stored().uncommitted(), func(u uncommitted) bool { return j.observed.scope.Has(u.Topic) })
	filter, err := j.Link.Groups.Filter()
	for _, r := range xslices.Filter(j.observed.Groups, outstanding) {
		u := uncommittedIn(r)
		if r.Write && r.Save { // the row has the base that its commit would store
			// Only a planned run has read the source, and its plan takes for granted that a pipeline's output will be copied.
			if !j.opts.Planned || err != nil || filter.Pipeline(r.Group) || j.observed.Inventory.Groups[r.Group].Streams {
				continue
			}
			u.Synced = syncedOffset(stored[r.Group][r.Key])
			u.Fallback = true
		}
		out = append(out, u)
	}
	return out
}

// uncommitted returns the offsets that the unfinished runs have to commit, the newest run's last.
func (j *Journal) uncommitted() (out []uncommitted, err error) {
	for _, run := range j.unfinished() {
		kept, err := KeptOf[uncommitted](j, run.ID, keptUncommitted)
		if err != nil {
			return nil, err
		}
		out = append(kept, out...)
	}
	return out, nil
}

// usableOffsets returns the offsets of synced groups that may replace their bases and have an offset map. An offset beyond the
// copied records is lowered to their end, but not below its base.
func usableOffsets(offsets []uncommitted, in checkpoint.Input, filter checkpoint.Filter) (out []uncommitted) {
	for _, u := range offsets {
		base, m := in.Bases[u.Group][u.key()], in.Lanes[u.key()].Map
		if m != nil && u.replaces(base) && filter.Excludes(u.Group) == "" {
			copied, _ := m.End()
			u.Offset = min(u.Offset, max(copied, base.Source))
			out = append(out, u)
		}
	}
	return out
}

// withOffsets returns a copy of the bases with newer source offsets.
func withOffsets(bases map[string]map[checkpoint.Key]checkpoint.Base, offsets []uncommitted) map[string]map[checkpoint.Key]checkpoint.Base {
	changed := make(map[string]map[checkpoint.Key]checkpoint.Base)
	for _, u := range offsets {
		if changed[u.Group] == nil {
			changed[u.Group] = make(map[checkpoint.Key]checkpoint.Base)
			maps.Copy(changed[u.Group], bases[u.Group])
		}
		b := changed[u.Group][u.key()]
		b.Source = u.Offset
		changed[u.Group][u.key()] = b
	}
	out := maps.Clone(bases)
	maps.Copy(out, changed)
	return out
}

// restoreOffsets puts back the offsets that were deleted or reset on the source after their topics were failed over.
func restoreOffsets(source checkpoint.Picture, offsets []uncommitted) {
	for _, u := range offsets {
		if u.Fallback {
			continue
		}
		g := source.Groups[u.Group]
		if g.Offsets == nil {
			g = checkpoint.Group{Name: u.Group, Type: checkpoint.TypeClassic, Offsets: make(map[checkpoint.Key]checkpoint.Committed)}
			source.Groups[u.Group] = g
		}
		if c, ok := g.Offsets[u.key()]; !ok || c.Offset < u.Offset {
			g.Offsets[u.key()] = checkpoint.Committed{Offset: u.Offset, LeaderEpoch: -1}
		}
	}
}
