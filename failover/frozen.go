package failover

import (
	"context"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// keptFrozen is the name under which a run keeps its list of [Frozen].
const keptFrozen = "frozen"

// Frozen is where a lane stood when a run began. What others wrote behind it, in front of a seal that came late, is theirs.
type Frozen struct {
	Topic     string `json:"topic"` // on the source
	Partition int32  `json:"partition"`
	Src       int64  `json:"src"`
	Dst       int64  `json:"dst"`
	Readable  int64  `json:"readable"` // as Lane.Readable
}

// Frozen returns where a link's lanes stood before a run stopped them; nothing of a run that did not come so far, or that kept it
// in the form of another release.
func (j *Journal) Frozen(link, run string) map[model.Lane]Frozen {
	all, _ := KeptOf[Frozen](j, run, keptFrozen) // then the lanes' own ends are all that is known
	out := make(map[model.Lane]Frozen, len(all))
	for _, f := range all {
		out[model.Lane{Link: link, Topic: f.Topic, Partition: f.Partition}] = f
	}
	return out
}

// FirstStranger returns the offset of the first record that somebody else wrote to a lane's target partition p, from offset from
// on: it may have been sealed late. Without any in front of the lane's cursor it returns that. The error is that of reading p.
func (s *Standby) FirstStranger(ctx context.Context, p kafka.Part, st offsetsync.LaneState, from int64) (int64, error) {
	end, copied := st.Cursor.Dst, st.Cursor.Dst
	if replicator.Ended(st) && st.Opening.Closed != nil {
		copied = st.Opening.Closed.Cursor.Dst // only markers stand between that and the cursor
	}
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

// Producers returns the ids that the link has written with.
func (s *Standby) Producers() (ids []int64) {
	for _, t := range s.View.Terms() {
		if !slices.Contains(ids, t.PID) {
			ids = append(ids, t.PID)
		}
	}
	return ids
}
