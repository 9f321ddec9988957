package logread

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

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
	Last   int32 // the newest leader epoch of the copied records, -1 when none is known
	End    int64 // the leader's end offset of the last requested epoch
}

// Rewound reports whether the source went back to an earlier state. In a running cluster each election raises the leader
// epoch, and the end offset of a past epoch never decreases. Only a restore from a backup undoes both.
func (f Fork) Rewound() bool { return f.Split && f.Leader >= 0 && f.Last >= 0 && f.Leader <= f.Last }

// forkSearch finds the offset at which two logs diverge, as Kafka's followers do (KIP-101, KIP-279). history holds the leader
// epochs of the copied records. The search does no I/O: the caller supplies the OffsetForLeaderEpoch responses.
type forkSearch struct {
	history      []model.EpochStart
	copiedEnd    int64 // the source offset after the copied records
	requestEpoch int32 // the epoch to request next
	triedCurrent bool  // the leader knows none of the history's epochs; its current one was requested
}

func newForkSearch(history []model.EpochStart, copiedEnd int64) *forkSearch {
	return &forkSearch{history: history, copiedEnd: copiedEnd, requestEpoch: history[len(history)-1].Epoch}
}

// handleResponse processes the response for s.requestEpoch: the leader's largest epoch up to that one, and its end offset.
// Both are -1 if the leader's log has nothing that new. leader is the current leader epoch. handleResponse returns the common
// offset once it is known, and otherwise sets s.requestEpoch for the next request.
func (s *forkSearch) handleResponse(epoch int32, end int64, leader int32) (common int64, found bool) {
	if epoch < 0 || end < 0 {
		return s.handleUnknownEpoch(leader)
	}
	i := s.indexAtOrBelow(epoch)
	if i < 0 { // every epoch of the history is newer, so the leader has none of their records
		return min(s.history[0].Src, end, s.copiedEnd), true
	}
	if own := s.history[i].Epoch; own < epoch {
		s.requestEpoch = own
		return 0, false
	}
	return min(end, s.endOffset(i)), true
}

// handleUnknownEpoch handles a response that the leader's log is older than the requested epoch.
func (s *forkSearch) handleUnknownEpoch(leader int32) (int64, bool) {
	i := s.indexAtOrBelow(s.requestEpoch - 1)
	switch {
	case i >= 0:
		s.requestEpoch = s.history[i].Epoch
	case s.triedCurrent || leader < 0 || leader >= s.requestEpoch:
		return min(s.history[0].Src, s.copiedEnd), true
	default:
		s.requestEpoch = leader
		s.triedCurrent = true
	}
	return 0, false
}

// indexAtOrBelow returns the index of the newest copied epoch that is not above the given one, or -1.
func (s *forkSearch) indexAtOrBelow(epoch int32) int {
	i := len(s.history) - 1
	for i >= 0 && s.history[i].Epoch > epoch {
		i--
	}
	return i
}

// endOffset returns the end offset of a copied epoch.
func (s *forkSearch) endOffset(i int) int64 {
	if i+1 < len(s.history) {
		return min(s.history[i+1].Src, s.copiedEnd)
	}
	return s.copiedEnd
}

// FindFork queries the source's leader for the offset at which its log diverges from the copied records. history holds their
// leader epochs, and must not be empty. top is the source offset after them.
func FindFork(ctx context.Context, src Cluster, p kafka.Part, history []model.EpochStart, top int64) (Fork, error) {
	s := newForkSearch(history, top)
	f := Fork{Common: top, Leader: -1, Last: s.requestEpoch}
	for range len(history) + 2 { // each request is for an older epoch
		resp := src.EpochEnds(ctx, map[kafka.Part]int32{p: s.requestEpoch})[p]
		if resp.Err != nil {
			return f, resp.Err
		}
		if f.Leader >= 0 && resp.Leader != f.Leader {
			return f, ErrElected
		}
		f.Leader, f.End = resp.Leader, resp.End
		common, found := s.handleResponse(resp.Epoch, resp.End, resp.Leader)
		if found {
			f.Common = common
			f.Split = common < top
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

// CannotDiverge reports whether the epochs prove that a copy which matches this log below offset same also matches it below
// offset to. Logs diverge only where an epoch starts. So no epoch may start in [same, to), and none may be missing from same
// on, since its leader may have written other records. The log start offset must be below to, because a leader reports it as
// the start of its oldest epoch.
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

// maxEpochs bounds how many epochs EpochsAfter requests.
const maxEpochs = 1000

// LeaderEpoch returns a partition's current leader epoch, -1 if the cluster does not offer OffsetForLeaderEpoch.
func LeaderEpoch(ctx context.Context, src Cluster, p kafka.Part) (int32, error) {
	resp := src.EpochEnds(ctx, map[kafka.Part]int32{p: 0})[p]
	if kafka.Unsupported(resp.Err) {
		return -1, nil
	}
	return resp.Leader, resp.Err
}

// EpochsAfter returns the start offsets of the leader epochs after a known one. The leader has them even where compaction
// removed all records. The list is empty if the leader keeps no epochs.
func EpochsAfter(ctx context.Context, src Cluster, p kafka.Part, known int32) (log Epochs, err error) {
	log.Known = known
	log.Leader, err = LeaderEpoch(ctx, src, p)
	if err != nil {
		return log, err
	}
	resp := kafka.EpochEnd{Epoch: -1}
	if log.Leader >= 0 {
		resp = src.EpochEnds(ctx, map[kafka.Part]int32{p: log.Leader})[p]
	}
	for resp.Err == nil && resp.Epoch > known && len(log.Starts) < maxEpochs {
		s := model.EpochStart{Epoch: resp.Epoch}
		if resp.Epoch > 0 {
			resp = src.EpochEnds(ctx, map[kafka.Part]int32{p: s.Epoch - 1})[p]
			s.Src = max(0, resp.End)
		}
		n := len(log.Starts)
		if n > 0 && s.Src >= log.Starts[n-1].Src {
			break // that epoch is not in the log: below its oldest epoch, a leader returns the start of the oldest
		}
		log.Starts = append(log.Starts, s)
		if s.Epoch == 0 || resp.Leader != log.Leader {
			break
		}
	}
	slices.Reverse(log.Starts)
	end := src.ListOffsets(ctx, []kafka.Part{p}, kafka.AtEnd, false)[p]
	log.End = end.Offset
	return log, cmp.Or(resp.Err, end.Err)
}

// History returns the leader epochs of the records copied below a cursor. If epochs is empty, it falls back to the cursor's
// own epoch, which is certain only for the last record.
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

// LogEnds returns the leaders' log end offsets, which include what is not replicated yet: the ends of their current epochs. An End
// is -1 if the leader keeps no epochs.
func LogEnds(ctx context.Context, c Cluster, parts []kafka.Part) map[kafka.Part]kafka.EpochEnd {
	epochs := make(map[kafka.Part]int32, len(parts))
	for _, p := range parts {
		epochs[p] = 0
	}
	ends := c.EpochEnds(ctx, epochs)
	clear(epochs)
	for p, end := range ends {
		if end.Err == nil && end.Leader > 0 {
			epochs[p] = end.Leader
		}
	}
	if len(epochs) == 0 {
		return ends
	}
	for p, end := range c.EpochEnds(ctx, epochs) {
		if end.Err == nil && end.Leader != epochs[p] {
			end.Err = kerr.FencedLeaderEpoch
		}
		ends[p] = end
	}
	return ends
}
