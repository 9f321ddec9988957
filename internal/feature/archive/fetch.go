package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/parallel"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

const (
	lanesPerFetch = 1000
	// longestRead bounds the work that a crash loses during a backlog.
	longestRead = time.Minute
	// firstPassTime is how long a new run may take over a compacted log, however short delete.retention.ms is.
	firstPassTime = time.Hour

	// A source is far if farAfter fetches in a row take longer than farFetch; a single one does whenever the CPU is busy. Then up to
	// farLanes busy partitions get a connection each, and share as many bytes as arrive in about a second.
	farFetch      = 20 * time.Millisecond
	farAfter      = 3
	farLanes      = 16
	farFetchBytes = 16 << 20
)

// read fetches records up to the listed offsets, for at most one interval, and uploads the packs. It returns the blocks that go
// into the commit. cutPatience is how long it may then wait for open transactions.
func (r *round) read(ctx context.Context, a *Archive, withCopies bool, cutPatience time.Duration) ([]byte, error) {
	p, ctx := newPacker(ctx, a, r.commit)
	deadline := time.Now().Add(min(r.source.every, longestRead))
	err := r.fetchAll(ctx, p, deadline)
	if err == nil && !r.backlog && withCopies {
		err = r.readCopies(ctx, p, deadline)
	}
	if err == nil && r.cut != nil && r.cut.tracker != nil {
		err = r.findCut(ctx, p, cutPatience)
	}
	blocks, packErr := p.finish(ctx)
	return blocks, cmp.Or(packErr, err)
}

func (l *lane) done() bool { return l.err != nil || l.Next >= l.stable }

// fetchAll reads the lanes in turn, first those that have waited longest.
func (r *round) fetchAll(ctx context.Context, p *packer, deadline time.Time) error {
	queue := slices.DeleteFunc(slices.Clone(r.lanes), (*lane).done)
	slices.SortStableFunc(queue, func(a, b *lane) int { return cmp.Compare(r.source.waiting[a.id], r.source.waiting[b.id]) })
	queue, err := r.fetchLanes(ctx, p, queue, deadline)
	r.backlog, r.source.waiting = len(queue) > 0, make(map[RunID]int)
	for i, l := range queue {
		r.source.waiting[l.id] = i - len(queue)
	}
	return err
}

// fetchLanes fetches at least once, and returns the lanes that are not done at the deadline.
func (r *round) fetchLanes(ctx context.Context, p *packer, queue []*lane, deadline time.Time) ([]*lane, error) {
	for inTime := true; len(queue) > 0 && inTime && ctx.Err() == nil; inTime = time.Now().Before(deadline) {
		asked, got := r.source.fetch(ctx, queue)
		var omitted, served []*lane
		for _, l := range asked {
			f, ok := got[l.part]
			if !ok {
				omitted = append(omitted, l)
				continue
			}
			l.err = f.Err
			if l.err == nil {
				if err := r.take(ctx, p, l, f.Partition); err != nil {
					return nil, err
				}
			}
			l.busy = true
			served = append(served, l)
		}
		queue = slices.Concat(omitted, queue[len(asked):], slices.DeleteFunc(served, (*lane).done))
	}
	return queue, ctx.Err()
}

// fetch reads some lanes from the front of a queue.
func (s *source) fetch(ctx context.Context, queue []*lane) (asked []*lane, got map[kafka.Part]kafka.Fetched) {
	began := time.Now()
	if asked = queue[:min(len(queue), farLanes)]; s.slowFetches >= farAfter && !slices.ContainsFunc(asked, func(l *lane) bool { return !l.busy }) {
		fetched, size := make([]kafka.Fetched, len(asked)), int32(max(s.fetchBytes/len(asked), blockBytes))
		parallel.For(len(asked), farLanes, func(i int) {
			fetched[i].Partition, fetched[i].Err = kafka.Bulk{Cluster: s.cluster}.ReadAt(ctx, asked[i].part, asked[i].Next, size, !asked[i].isOffsets())
		})
		bytes := float64(size) * float64(len(asked))
		s.fetchBytes = int(min(bytes/time.Since(began).Seconds(), 4*bytes, farFetchBytes))
		got = make(map[kafka.Part]kafka.Fetched, len(asked))
		for i, l := range asked {
			got[l.part] = fetched[i]
		}
		return asked, got
	}
	asked = queue[:min(len(queue), lanesPerFetch)]
	reads := make(map[kafka.Part]kafka.Read, len(asked))
	for _, l := range asked {
		reads[l.part] = kafka.Read{Offset: l.Next, MaxBytes: blockBytes}
		if l.compare {
			reads[l.part] = kafka.Read{Offset: l.Next - 1, MaxBytes: blockBytes}
		}
	}
	got = s.cluster.ReadCommittedExcept(ctx, reads, cut.OffsetsTopic)
	s.slowFetches++
	if time.Since(began) <= farFetch {
		s.slowFetches = 0
	}
	return asked, got
}

// take adds a fetch response to the commit. Its error is the store's; that of the partition is in the lane.
func (r *round) take(ctx context.Context, p *packer, l *lane, f kmsg.FetchResponseTopicPartition) error {
	repeated := l.compare
	l.compare = false
	if repeated && l.replaced(f.RecordBatches) {
		r.restart(l, "the topic was recreated")
		return nil
	}
	extents, err := l.keep(f)
	l.err = err
	if len(extents) == 0 && err == nil && !repeated {
		l.err = fmt.Errorf("read at offset %d: %w", l.Next, kafka.ErrEmpty)
	}
	for _, k := range extents {
		if !r.accept(l, k) {
			break
		}
		if l.tracked {
			if err := r.track(l, k); err != nil {
				l.err = err
				break
			}
		}
		l.add(k.extent)
		if l.isOffsets() {
			continue
		}
		if err := p.add(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

// accept reports whether an extent can continue its lane.
func (r *round) accept(l *lane, k kept) bool {
	l.thinned = l.thinned || k.holes
	if k.holes && !l.isOffsets() && r.tombstonesMayHaveExpired(l) {
		if l.isCopy {
			l.err = errSlowCopy
			return false
		}
		if r.addGap(l, k.From, k.to(), model.GapTombstones); !l.CaughtUp.IsZero() {
			r.restart(l, "tombstones may have expired unread") // a new run lacks the values that they deleted
			return false
		}
	}
	return true
}

// replaced reports whether the source has another batch where the last archived one was. The cleaner's work proves nothing.
func (l *lane) replaced(raw []byte) bool {
	for h := range batch.Split(raw) {
		return h.BaseOffset < l.Next && h.Dense() && !h.DeleteHorizon() && (h.Next() != l.Next || h.CRC != l.CRC)
	}
	return false
}

func (r *round) tombstonesMayHaveExpired(l *lane) bool {
	t, behind := r.topics[l.part.Topic], r.source.now().Sub(cmp.Or(l.CaughtUp, l.Began))
	retention, err := strconv.ParseInt(r.settings.Config(t, "delete.retention.ms"), 10, 64)
	if err != nil {
		retention = kafka.DefaultDeleteRetention.Milliseconds()
	}
	compacted := t.Configs == nil || strings.Contains(r.settings.Config(t, "cleanup.policy"), "compact")
	return compacted && l.Records > 0 && behind.Milliseconds() > retention && (!l.CaughtUp.IsZero() || behind > firstPassTime)
}

// kept is what a fetch response adds to a run.
type kept struct {
	extent
	batches      []byte
	uncompressed int
	holes        bool           // compaction has removed records
	headers      []batch.Header // of the batches and markers, if the lane is tracked
}

var errNewLeader = errors.New("the leader changed during the commit")

// keep selects the committed batches below the listed offset, up to the first error, in extents that fit a block. It reuses the
// response's memory.
func (l *lane) keep(f kmsg.FetchResponseTopicPartition) (extents []kept, err error) {
	k := kept{extent: extent{Run: l.id, From: l.Next}, batches: f.RecordBatches[:0]}
	all := func() []kept {
		if k.Offsets == 0 {
			return extents
		}
		return append(extents, k)
	}
	if len(f.RecordBatches) == 0 && min(f.HighWatermark, f.LastStableOffset) >= l.stable { // ReadMany has proved that it is compacted
		k.emptyTo(l.stable)
	}
	aborted := batch.NewAborted(f.AbortedTransactions)
	for h, b := range batch.SplitErr(f.RecordBatches, &err) {
		keep := aborted.Keep(h, b)
		switch {
		case h.Next() <= k.to():
			continue
		case k.to() >= l.stable:
			return all(), nil
		case l.leaderEpoch >= 0 && h.LeaderEpoch > l.leaderEpoch: // the next round checks for a truncation first
			return all(), errNewLeader
		case h.BaseOffset >= l.stable:
			k.emptyTo(l.stable)
			return all(), nil
		}
		if err := batch.VerifyCRC(h, b); err != nil {
			return all(), err
		}
		if k.Size > 0 && int(k.Size)+len(b) > blockBytes {
			extents = append(extents, k)
			k = kept{extent: extent{Run: l.id, From: k.to()}, batches: k.batches[k.Size:]}
		}
		k.holes = k.holes || h.BaseOffset > k.to() || !h.Dense()
		k.Offsets, k.Epoch = h.Next()-k.From, h.LeaderEpoch
		if l.part.ID.IsZero() {
			k.CRC = h.CRC
		}
		keep = keep && h.Count != 0 || l.isOffsets() // the cutter reads the markers there
		if l.tracked && (keep || h.Control()) {
			k.headers = append(k.headers, h)
		}
		if keep {
			k.append(h, b)
		}
	}
	return all(), err
}

// emptyTo ends the extent in offsets that compaction has emptied. Their leader epoch is not known.
func (k *kept) emptyTo(end int64) { k.Offsets, k.Epoch, k.CRC, k.holes = end-k.From, -1, 0, true }

func (k *kept) append(h batch.Header, b []byte) {
	lowest, highest := h.MaxTimestamp, h.MaxTimestamp
	if k.Size > 0 {
		lowest, highest = min(lowest, k.MinTime), max(highest, k.MinTime+k.Millis)
	}
	k.MinTime, k.Millis = lowest, highest-lowest
	k.batches = append(k.batches, b...)
	k.Size += int32(len(b))
	k.Records += int64(max(h.Count, 1)) // a compressed message of the old formats does not say how many it holds
	if h.Codec() == batch.CodecNone {
		k.uncompressed += len(b)
	} else {
		k.uncompressed += batch.HeaderSize
	}
}
