package logread

import (
	"context"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// InRounds runs task(0) … task(n-1), at most limit at a time, and combines their single-partition requests: when every
// running task waits for a response, one request per broker and kind is sent for all of them. A task is therefore written for
// one lane, and up to limit lanes share each round trip.
//
// A request is always sent after the call that it serves, and nothing is cached, so a task sees what it would see alone.
// Combined requests run under ctx and the cluster's own timeout, not under the context of a call: waiting for a turn is not a
// timeout. A task must not wait for another task, nor use its clusters from two goroutines. src may be nil if no task uses it.
// With a limit of 1 the tasks run in order on the caller's goroutine.
func InRounds(ctx context.Context, src, dst Cluster, limit, n int, task func(i int, src, dst Cluster)) {
	if limit == 1 || n == 1 {
		for i := range n {
			task(i, src, dst)
		}
		return
	}
	events := make(chan func()) // run by this goroutine, which owns the queues of calls and the count of tasks
	s := &combined{Cluster: src, events: events, readLimit: limit}
	d := &combined{Cluster: dst, events: events, readLimit: limit}
	for first := 0; first < n; first += limit {
		running := min(limit, n-first)
		for i := range running {
			go func() {
				task(first+i, s, d)
				events <- func() { running-- }
			}()
		}
		for running > 0 {
			if s.waiting()+d.waiting() < running {
				(<-events)()
				continue
			}
			s.send(ctx)
			d.send(ctx)
		}
	}
}

// combined is a cluster whose single-partition calls wait for the next round of InRounds.
type combined struct {
	Cluster
	events    chan<- func()
	offsets   calls[offsetQuery, kafka.Offset]
	epochs    calls[int32, kafka.EpochEnd]
	reads     calls[kafka.Read, kafka.Fetched]
	readLimit int // partitions in the next round's fetches
}

// offsetQuery holds the arguments that all partitions of one ListOffsets call share.
type offsetQuery struct {
	at        int64
	committed bool
}

// ListOffsets implements Cluster.
func (c *combined) ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset {
	if len(parts) != 1 {
		return c.Cluster.ListOffsets(ctx, parts, at, committed)
	}
	return map[kafka.Part]kafka.Offset{parts[0]: c.offsets.await(c.events, parts[0], offsetQuery{at, committed})}
}

// EpochEnds implements Cluster.
func (c *combined) EpochEnds(_ context.Context, epochs map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd {
	out := make(map[kafka.Part]kafka.EpochEnd, len(epochs))
	for p, epoch := range epochs {
		out[p] = c.epochs.await(c.events, p, epoch)
	}
	return out
}

// ReadAt implements Cluster. It may return up to headersFetch bytes although maxBytes is less.
func (c *combined) ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	if committed {
		return c.Cluster.ReadAt(ctx, p, off, maxBytes, committed)
	}
	got := c.reads.await(c.events, p, kafka.Read{Offset: off, MaxBytes: maxBytes})
	return got.Partition, got.Err
}

func (c *combined) waiting() int { return len(c.offsets) + len(c.epochs) + len(c.reads) }

// send sends one round of requests and wakes the tasks that got a response.
func (c *combined) send(ctx context.Context) {
	c.offsets.serve(len(c.offsets), func(queries map[kafka.Part]offsetQuery) map[kafka.Part]kafka.Offset {
		return c.listOffsets(ctx, queries)
	})
	c.epochs.serve(len(c.epochs), func(epochs map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd {
		return c.Cluster.EpochEnds(ctx, epochs)
	})
	c.reads.serve(c.readLimit, func(reads map[kafka.Part]kafka.Read) map[kafka.Part]kafka.Fetched { return c.read(ctx, reads) })
}

func (c *combined) listOffsets(ctx context.Context, queries map[kafka.Part]offsetQuery) map[kafka.Part]kafka.Offset {
	byQuery := make(map[offsetQuery][]kafka.Part)
	for p, q := range queries {
		byQuery[q] = append(byQuery[q], p)
	}
	out := make(map[kafka.Part]kafka.Offset, len(queries))
	for q, parts := range byQuery {
		maps.Copy(out, c.Cluster.ListOffsets(ctx, parts, q.at, q.committed))
	}
	return out
}

// read fetches once. A partition that did not fit into the response gets a higher limit, in case its batch is larger than its
// MaxBytes. While responses are full, a round requests only a few times as many partitions as fit, because the broker looks up
// every requested partition.
func (c *combined) read(ctx context.Context, reads map[kafka.Part]kafka.Read) map[kafka.Part]kafka.Fetched {
	got := c.ReadMany(ctx, reads, false)
	for i, x := range c.reads {
		_, asked := reads[x.part]
		if _, served := got[x.part]; asked && !served {
			c.reads[i].arg.MaxBytes = max(x.arg.MaxBytes, headersFetch)
		}
	}
	if len(got) < len(reads) || len(reads) == c.readLimit {
		c.readLimit = 4 * max(len(got), 1)
	}
	return got
}

// calls are the waiting calls of one kind, oldest first.
type calls[Arg, Result any] []call[Arg, Result]

type call[Arg, Result any] struct {
	part   kafka.Part
	arg    Arg
	result chan<- Result
}

// await queues a call and waits for its result.
func (cs *calls[Arg, Result]) await(events chan<- func(), p kafka.Part, arg Arg) Result {
	result := make(chan Result, 1)
	events <- func() { *cs = append(*cs, call[Arg, Result]{p, arg, result}) }
	return <-result
}

// serve hands up to limit calls to request, the oldest one of each partition. Calls without a result keep waiting.
func (cs *calls[Arg, Result]) serve(limit int, request func(map[kafka.Part]Arg) map[kafka.Part]Result) {
	if len(*cs) == 0 {
		return
	}
	args := make(map[kafka.Part]Arg, min(limit, len(*cs)))
	for _, c := range *cs {
		if _, taken := args[c.part]; !taken && len(args) < limit {
			args[c.part] = c.arg
		}
	}
	results := request(args)
	rest := (*cs)[:0]
	for _, c := range *cs {
		if r, ok := results[c.part]; ok {
			delete(results, c.part)
			c.result <- r
		} else {
			rest = append(rest, c)
		}
	}
	clear((*cs)[len(rest):])
	*cs = rest
}
