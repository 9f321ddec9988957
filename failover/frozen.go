package failover

import (
	"context"
	"slices"

	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// keptFrozen is the name under which a run stores its list of [Frozen].
const keptFrozen = "frozen"

// Frozen is a lane's cursor as the freeze step recorded it, just before the stop. If the seal is late, other producers may
// have written between Dst and the seal.
type Frozen struct {
	Topic     string `json:"topic"` // on the source
	Partition int32  `json:"partition"`
	Src       int64  `json:"src"`      // the next source offset to copy
	Dst       int64  `json:"dst"`      // the next offset on the target
	Readable  int64  `json:"readable"` // the source's end offset at the link's isolation level; -1 if not known
	// DeletedBelow is the source offset below which the standby's copies were deleted, although the source had the records.
	DeletedBelow int64 `json:"deleted_below,omitempty"`
}

// Frozen returns the cursors that a run's freeze step recorded. The map is empty if the run has not reached that step, or
// stored them in another release's format.
func (j *Journal) Frozen(link, run string) map[model.Lane]Frozen {
	all, _ := KeptOf[Frozen](j, run, keptFrozen) // on an error, callers have only the lanes' final cursors
	out := make(map[model.Lane]Frozen, len(all))
	for _, f := range all {
		out[model.Lane{Link: link, Topic: f.Topic, Partition: f.Partition}] = f
	}
	return out
}

// FrozenIn returns each lane's cursor and source end offset as its failover recorded them, just before the stop.
// Applications may have written to the mirror from that cursor on, so the earliest failover that is still in effect counts.
// The highest end offset shows whether the old source has lost uncopied records since.
func (j *Journal) FrozenIn(link string, state linkstate.State) map[model.Lane]Frozen {
	out := make(map[model.Lane]Frozen)
	for _, s := range state.Failovers {
		for id, f := range j.Frozen(link, s.ID) {
			if was, ok := out[id]; ok { // a wave has failed the topic over earlier
				end := max(was.Readable, f.Readable)
				if was.Dst <= f.Dst {
					f = was
				}
				f.Readable = end
			}
			out[id] = f
		}
	}
	return out
}

// FirstStranger returns the offset of the first record that another producer wrote to the mirror partition p, between offset
// from and the lane's cursor. That happens if p was sealed late. If there is none, or p cannot be read, it returns the
// cursor's target offset.
func (s *Standby) FirstStranger(ctx context.Context, p kafka.Part, st offsetsync.LaneState, from int64) (int64, error) {
	end, copied := st.Cursor.Dst, st.Cursor.Dst
	if replicator.Ended(st) && st.Opening.Closed != nil {
		copied = st.Opening.Closed.Cursor.Dst // only markers lie between this offset and the cursor
	}
	// If every offset in the range holds a copied record, nothing has to be fetched.
	if st.Map.Records(from, copied) >= copied-from {
		return end, nil
	}
	ours := s.Producers()
	var noops logscan.Noops
	for h, b := range replicator.Batches(ctx, s.Dst, p, from, copied) {
		if b.Err != nil {
			return end, b.Err
		}
		if !h.Control() && !slices.Contains(ours, h.PID) && !noops.Only(h, b.Raw) {
			return h.BaseOffset, nil
		}
	}
	return end, nil
}

// Producers returns the producer ids of all the link's terms.
func (s *Standby) Producers() (ids []int64) {
	for _, t := range s.View.Terms() {
		if !slices.Contains(ids, t.PID) {
			ids = append(ids, t.PID)
		}
	}
	return ids
}
