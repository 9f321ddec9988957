package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/rules"
	"lockstep/replicator/batch"
)

const (
	// fetchBudget is shared by the fetches of all active lanes from both clusters. Each lane holds two responses of each cluster.
	fetchBudget  = 40 << 20
	largestFetch = 10 << 20
	// nearby is added to both round trips when they divide the budget, so that neither cluster gets too little.
	nearby        = 10 * time.Millisecond
	smallestFetch = 64 << 10
	// guessedRecord is the size of a record as long as none was fetched.
	guessedRecord = 512
	// Small lanes share fetches of up to groupBytes, in which each gets at least smallestShare.
	groupBytes    = 1 << 20
	smallestShare = 8 << 10

	// fetchTime is how long a fetch should take at most, well below the request timeout.
	fetchTime = 3 * time.Second
	// A fetch is tried again so often, after pauses that double from retryPause on.
	fetchRetries = 4
	retryPause   = time.Second
	// giveUpAfter is how long all fetches from a cluster may fail before the remaining lanes stop trying.
	giveUpAfter = time.Minute
)

// remote is a cluster, and whether it is reachable.
type remote struct {
	Cluster
	roundTrip  time.Duration // of a request for offsets; set before the first fetch
	fetchLimit atomic.Int64  // the bytes that arrive within fetchTime; 0 while that is not known

	mu           sync.Mutex // guards the fields below
	failingSince time.Time  // zero after a fetch that got a response
	failure      error
}

// noteSpeed sizes later fetches by one that returned n bytes. Small responses mostly measure the round trip.
func (c *remote) noteSpeed(n int, took time.Duration) {
	if n >= groupBytes/2 && took > 0 {
		c.fetchLimit.Store(max(groupBytes, int64(float64(n)*fetchTime.Seconds()/took.Seconds())))
	}
}

// unreachable returns an error if no fetch has got a response for a long time.
func (c *remote) unreachable() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failingSince.IsZero() || time.Since(c.failingSince) < giveUpAfter {
		return nil
	}
	return fmt.Errorf("fetches have failed for more than %v, the last with: %w", giveUpAfter, c.failure)
}

func (c *remote) observe(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, responded := errors.AsType[*kerr.Error](err)
	switch {
	case err == nil || responded:
		c.failingSince = time.Time{}
	case c.failingSince.IsZero():
		c.failingSince = time.Now()
	}
	c.failure = err
}

// response is the result of one fetch.
type response struct {
	offsets   Range // from the requested offset to the end of the last complete batch
	committed bool
	got       kmsg.FetchResponseTopicPartition
	err       error
}

func newResponse(offset int64, committed bool, got kmsg.FetchResponseTopicPartition, err error) response {
	r := response{Range{offset, offset}, committed, got, err}
	for h := range batch.Split(got.RecordBatches) {
		r.offsets.To = max(r.offsets.To, h.Next())
	}
	return r
}

// reader reads one partition for logscan. It prefetches one response, and reuses the last one where it can.
type reader struct {
	run   *run
	p     *partition
	rules *rules.Topic // nil for the target, and if the link changes no record
	until int64        // nothing is fetched ahead from here on
	last  response
	ahead chan response // nil while no fetch is running
}

// Name implements [logscan.Cluster].
func (r *reader) Name() string { return r.p.cluster.Name() }

// ReadAt implements [logscan.Cluster].
func (r *reader) ReadAt(ctx context.Context, _ kafka.Part, offset int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	if !r.has(offset, committed) {
		size := r.size(offset)
		if r.last.offsets == (Range{offset, offset}) && len(r.last.got.RecordBatches) > 0 {
			size = max(size, maxBytes) // an old broker has cut a batch that is larger than the fetch
		}
		var got response
		fetched := r.ahead != nil
		if fetched {
			got, r.ahead = <-r.ahead, nil
		}
		if !fetched || got.offsets.From != offset || got.committed != committed {
			got = r.fetch(ctx, offset, size, committed)
		}
		r.last = got
	}
	// A batch larger than the fetch comes whole, and takes the memory of the next response too.
	if next := r.last.offsets.To; next > offset && int64(len(r.last.got.RecordBatches)) <= 2*r.fetchShare() {
		r.fetchAhead(ctx, next, committed)
	}
	return r.last.got, r.last.err
}

func (r *reader) has(offset int64, committed bool) bool {
	return r.last.err == nil && r.last.committed == committed && r.last.offsets.holds(offset)
}

func (r *reader) fetchAhead(ctx context.Context, offset int64, committed bool) {
	if r.ahead != nil || offset >= r.until || r.has(offset, committed) {
		return
	}
	ahead, size := make(chan response, 1), r.size(offset)
	r.ahead = ahead
	go func() { ahead <- r.fetch(ctx, offset, size, committed) }()
}

// fetchShare returns the reader's part of the budget. The more distant cluster needs larger fetches for the same rate.
func (r *reader) fetchShare() int64 {
	part := float64(r.p.cluster.roundTrip+nearby) / float64(r.run.src.roundTrip+r.run.dst.roundTrip+2*nearby)
	return min(int64(part*fetchBudget)/max(1, r.run.active.Load()), largestFetch)
}

// size returns how much to fetch: about what is left to read, within the lane's share of the memory and of the limits.
func (r *reader) size(offset int64) int32 {
	perRecord := int64(guessedRecord)
	if n := r.last.offsets.Len(); n > 0 {
		perRecord = int64(len(r.last.got.RecordBatches))/n + 1
	}
	size := min(min(r.until-offset, fetchBudget)*perRecord*5/4, r.fetchShare(), cmp.Or(r.p.cluster.fetchLimit.Load(), largestFetch))
	for _, limit := range []int64{r.run.o.MaxBytes, r.run.o.BytesPerSecond} {
		if limit > 0 {
			size = min(size, limit/(2*lanesAtOnce))
		}
	}
	return int32(max(size, smallestFetch))
}

// fetch reads once, and again after errors that pass, such as those of a broker's restart.
func (r *reader) fetch(ctx context.Context, offset int64, size int32, committed bool) response {
	c := r.p.cluster
	for try := 0; ; try++ {
		var got kmsg.FetchResponseTopicPartition
		err := c.unreachable()
		retry := false
		if err == nil {
			began := time.Now()
			got, err = c.ReadAt(ctx, r.p.part, offset, size, committed)
			c.noteSpeed(len(got.RecordBatches), time.Since(began))
			action, _ := kafka.Classify(err)
			if retry = action == kafka.Retry || action == kafka.Refresh; ctx.Err() == nil && (err == nil || retry) {
				c.observe(err)
			}
		}
		if err == nil {
			return newResponse(offset, committed, got, r.run.pace(ctx, len(got.RecordBatches)))
		}
		if !retry || try == fetchRetries || !pause.For(ctx, retryPause<<try) {
			return response{offsets: Range{offset, offset}, committed: committed, err: fmt.Errorf("cluster %s: %w", c.Name(), err)}
		}
	}
}

// close waits for the fetch that is running. The caller has cancelled its context.
func (r *reader) close() {
	if r.ahead != nil {
		<-r.ahead
	}
	r.ahead, r.last = nil, response{}
}

// batchAt is a batch of a log, and record one of its records.
type (
	batchAt = logscan.Batch
	record  = batch.Record
)

// batches starts to fetch a range, and returns the batches of it that the link's consumers see. Records of an open transaction
// are among them, so that none holds up a run: below a source's cursor there are none, and the link writes none.
func (r *reader) batches(ctx context.Context, offsets Range) iter.Seq2[batchAt, error] {
	log := logscan.Log{Cluster: r, Part: r.p.part, Isolation: logscan.FlagAborted}
	if r.run.link.Uncommitted {
		log.Isolation = logscan.Uncommitted
	}
	r.until = offsets.To
	r.fetchAhead(ctx, offsets.From, !r.run.link.Uncommitted)
	return func(yield func(batchAt, error) bool) {
		for b, err := range log.Batches(ctx, offsets.From, offsets.To) {
			r.run.bytes.Add(int64(len(b.Raw)))
			if !b.Aborted && !yield(b, err) {
				return
			}
		}
	}
}

// errEnough ends a scan early, without an error.
var errEnough = errors.New("no more batches are wanted")

// scan calls fn for the batches of a range that the log still has.
func (r *reader) scan(ctx context.Context, offsets Range, fn func(batchAt) error) error {
	for next := offsets.From; ; {
		next = max(next, r.p.log.From)
		var err error
		for b, failed := range r.batches(ctx, Range{next, offsets.To}) {
			if err = failed; err == nil {
				next, err = b.Next(), fn(b)
			}
			if err != nil {
				break
			}
		}
		if errors.Is(err, errEnough) {
			return nil
		}
		if !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
		if now, rerr := r.p.refresh(ctx); rerr != nil || now.From <= next {
			return errors.Join(err, rerr)
		}
	}
}

// pace waits until the rate allows for so many bytes.
func (r *run) pace(ctx context.Context, n int) error {
	for ; r.limiter != nil && n > 0; n -= smallestFetch {
		if err := r.limiter.WaitN(ctx, min(n, smallestFetch)); err != nil {
			return fmt.Errorf("wait for the rate limit: %w", err)
		}
	}
	return nil
}

// share returns about how many bytes of one cluster a lane needs.
func (l *lane) share() int64 {
	if len(l.segments) == 0 {
		return 0
	}
	from := l.segments[0].from
	return max(min(max(l.whole.to.src-from.src, l.dst.log.To-from.dst), groupBytes)*guessedRecord, smallestShare)
}

// groupSmall divides lanes into groups, in their order. A large lane is alone in its group.
func groupSmall(lanes []*lane) (groups [][]*lane) {
	start, size := 0, int64(0)
	for i, l := range lanes {
		if size += l.share(); size > groupBytes && i > start {
			groups, start, size = append(groups, lanes[start:i]), i, l.share()
		}
	}
	return append(groups, lanes[start:])
}

// compareGroup compares lanes one after the other. Several get their first responses from one fetch per broker.
func (r *run) compareGroup(ctx context.Context, group []*lane) {
	srcReads, dstReads := make(map[*reader]kafka.Read), make(map[*reader]kafka.Read)
	for _, l := range group {
		l.srcLog, l.dstLog = &reader{run: r, p: &l.src, rules: l.rules}, &reader{run: r, p: &l.dst}
		if len(l.segments) == 0 {
			continue
		}
		s, size := l.segments[0], int32(min(l.share(), groupBytes))
		if s.from.src < min(s.to.src, l.src.log.To) {
			srcReads[l.srcLog] = kafka.Read{Offset: s.from.src, MaxBytes: size}
		}
		if s.from.dst < l.dst.log.To {
			dstReads[l.dstLog] = kafka.Read{Offset: s.from.dst, MaxBytes: size}
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.preload(ctx, r.src, srcReads) })
	r.preload(ctx, r.dst, dstReads)
	wg.Wait()
	for _, l := range group {
		l.compare(ctx)
	}
}

// preload gives readers their first response. One that gets none, or an error, fetches alone later.
func (r *run) preload(ctx context.Context, c *remote, wanted map[*reader]kafka.Read) {
	if len(wanted) < 2 || r.limited() || c.unreachable() != nil {
		return
	}
	reads := make(map[kafka.Part]kafka.Read, len(wanted))
	for rd, read := range wanted {
		reads[rd.p.part] = read
	}
	got := c.ReadMany(ctx, reads, !r.link.Uncommitted)
	for rd, read := range wanted {
		if f, ok := got[rd.p.part]; ok && f.Err == nil {
			rd.last = newResponse(read.Offset, !r.link.Uncommitted, f.Partition, r.pace(ctx, len(f.Partition.RecordBatches)))
		}
	}
}
