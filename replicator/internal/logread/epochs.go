package logread

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// ErrElected says that the source elected another leader while the logs were compared.
var ErrElected = errors.New("the source elected another leader meanwhile")

// Fork is the result of comparing the copied leader epochs with the source's log.
type Fork struct {
	Common int64 // records below it are in both logs; the end of the copy if they do not diverge
	Split  bool  // the source's log diverges, or ends, below the end of the copy
	Leader int32 // the current leader epoch, -1 when it is not known
	Last   int32 // the newest leader epoch of what was copied, -1 when none is known
	End    int64 // the leader's end offset of the last requested epoch
}

// Rewound reports whether the whole source is older than what was copied of it. In a running cluster each election raises the
// leader epoch, and the end of a past epoch never moves back. Only a restore from a backup undoes both.
func (f Fork) Rewound() bool { return f.Split && f.Leader >= 0 && f.Last >= 0 && f.Leader <= f.Last }

// search finds the common offset of two logs as Kafka's followers do (KIP-101, KIP-279). history is what was copied, and the
// caller supplies the leader's responses. It does no I/O.
type search struct {
	history []model.EpochStart
	top     int64 // source offset after what was copied
	ask     int32 // the epoch to request next
	lowest  bool  // the leader knows none of the history's epochs; its current one was requested
}

func newSearch(history []model.EpochStart, top int64) *search {
	return &search{history: history, top: top, ask: history[len(history)-1].Epoch}
}

// take processes the response for s.ask: the leader's largest epoch up to it and that epoch's end offset, both -1 if the
// leader's log has nothing that new. leader is the current leader epoch. It returns the common offset once it is known, and
// otherwise sets s.ask for the next request.
func (s *search) take(epoch int32, end int64, leader int32) (common int64, met bool) {
	if epoch < 0 || end < 0 {
		return s.takeUnknown(leader)
	}
	i := s.upTo(epoch)
	if i < 0 { // the history does not reach back so far: what it has cannot be on that side
		return min(s.history[0].Src, end, s.top), true
	}
	if own := s.history[i].Epoch; own < epoch {
		s.ask = own
		return 0, false
	}
	return min(end, s.ends(i)), true
}

// takeUnknown handles a response that the leader's log is older than the requested epoch.
func (s *search) takeUnknown(leader int32) (int64, bool) {
	i := s.upTo(s.ask - 1)
	switch {
	case i >= 0:
		s.ask = s.history[i].Epoch
	case s.lowest || leader < 0 || leader >= s.ask:
		return min(s.history[0].Src, s.top), true
	default:
		s.ask, s.lowest = leader, true
	}
	return 0, false
}

// upTo returns the index of the newest copied epoch that is not above the given one, or -1.
func (s *search) upTo(epoch int32) int {
	i := len(s.history) - 1
	for i >= 0 && s.history[i].Epoch > epoch {
		i--
	}
	return i
}

// ends returns the end offset of a copied epoch.
func (s *search) ends(i int) int64 {
	if i+1 < len(s.history) {
		return min(s.history[i+1].Src, s.top)
	}
	return s.top
}

// FindFork queries the source's leader until it is known where its log diverges from what was copied. history must not be
// empty.
func FindFork(ctx context.Context, src Cluster, p kafka.Part, history []model.EpochStart, top int64) (Fork, error) {
	s := newSearch(history, top)
	f := Fork{Common: top, Leader: -1, Last: s.ask}
	for range len(history) + 2 { // each request is for an older epoch
		a := src.EpochEnds(ctx, map[kafka.Part]int32{p: s.ask})[p]
		if a.Err != nil {
			return f, a.Err
		}
		if f.Leader >= 0 && a.Leader != f.Leader {
			return f, ErrElected
		}
		f.Leader, f.End = a.Leader, a.End
		common, met := s.take(a.Epoch, a.End, a.Leader)
		if met {
			f.Common, f.Split = common, common < top
			break
		}
	}
	return f, nil
}

// Epochs are the leader epochs of a source partition, as its leader reports them.
type Epochs struct {
	Known  int32              // the newest epoch that was known before, -1 when none was
	Leader int32              // the current one, -1 when the leader keeps none
	End    int64              // the high watermark
	Starts []model.EpochStart // of the epochs after Known, oldest first
}

// CannotDiverge reports whether every leader that had this log's records below offset same also had them below offset to. That
// holds if this log has each later epoch, and none of them starts below to. The log start offset must be below to, because a
// leader reports it as the start of its oldest epoch.
func (e Epochs) CannotDiverge(same, to int64) bool {
	epoch := max(e.Known, 0)
	for _, s := range e.Starts {
		if s.Epoch > epoch && s.Src >= same && (s.Epoch > epoch+1 || s.Src < to) {
			return false
		}
		epoch = s.Epoch
	}
	return epoch == e.Leader && e.End >= to
}

// mostEpochs bounds how many epochs EpochsAfter requests.
const mostEpochs = 1000

// LeaderEpoch returns a partition's current leader epoch, -1 if the cluster does not offer OffsetForLeaderEpoch.
func LeaderEpoch(ctx context.Context, src Cluster, p kafka.Part) (int32, error) {
	a := src.EpochEnds(ctx, map[kafka.Part]int32{p: 0})[p]
	if kafka.Unsupported(a.Err) {
		return -1, nil
	}
	return a.Leader, a.Err
}

// EpochsAfter returns the start offsets of the leader epochs after a known one. The leader has them even where compaction
// removed all records. The list is empty if the leader keeps no epochs.
func EpochsAfter(ctx context.Context, src Cluster, p kafka.Part, known int32) (log Epochs, err error) {
	log.Known = known
	log.Leader, err = LeaderEpoch(ctx, src, p)
	if err != nil {
		return log, err
	}
	at := kafka.EpochEnd{Epoch: -1}
	if log.Leader >= 0 {
		at = src.EpochEnds(ctx, map[kafka.Part]int32{p: log.Leader})[p]
	}
	for at.Err == nil && at.Epoch > known && len(log.Starts) < mostEpochs {
		s := model.EpochStart{Epoch: at.Epoch}
		if at.Epoch > 0 {
			at = src.EpochEnds(ctx, map[kafka.Part]int32{p: s.Epoch - 1})[p]
			s.Src = max(0, at.End)
		}
		n := len(log.Starts)
		if n > 0 && s.Src >= log.Starts[n-1].Src {
			break // that epoch is not in the log: below its oldest epoch, a leader returns the start of the oldest
		}
		log.Starts = append(log.Starts, s)
		if s.Epoch == 0 || at.Leader != log.Leader {
			break
		}
	}
	slices.Reverse(log.Starts)
	end := src.ListOffsets(ctx, []kafka.Part{p}, kafka.AtEnd, false)[p]
	log.End = end.Offset
	return log, cmp.Or(at.Err, end.Err)
}

// History returns the leader epochs of what was copied below a cursor. If only the cursor's own epoch is known, it is certain
// only for the last record.
func History(c model.Cursor, epochs []model.EpochStart) []model.EpochStart {
	if len(epochs) == 0 && c.SrcEpoch >= 0 && c.Src > 0 {
		return []model.EpochStart{{Epoch: c.SrcEpoch, Src: c.Src - 1}}
	}
	return epochs
}

// NewestEpoch returns the newest leader epoch of a history, or -1.
func NewestEpoch(history []model.EpochStart) int32 {
	if n := len(history); n > 0 {
		return history[n-1].Epoch
	}
	return -1
}
