package repartition

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

const (
	// mergeBytes bounds the fetches of all partitions of a topic together, unless each would get less than smallestFetch.
	mergeBytes    = 16 << 20
	smallestFetch = 32 << 10
	// checkpointEvery is how often progress is stored. After a crash, the records since then are copied again.
	checkpointEvery = time.Second
	// drainTime is how long a worker that is stopped waits for the target's responses.
	drainTime = 5 * time.Second
)

// reader is one partition during a round.
type reader struct {
	*partition
	number int32
	to     int64
	pull   func() (logscan.Record, error, bool)
	head   batch.Record // the next record
	sent   cursor       // becomes the partition's cursor at the next checkpoint
}

// readers is a heap with the oldest head first.
type readers []*reader

func (h readers) Len() int           { return len(h) }
func (h readers) Less(i, j int) bool { return h[i].head.Timestamp < h[j].head.Timestamp }
func (h readers) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *readers) Push(r any)        { *h = append(*h, r.(*reader)) }

func (h *readers) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// limitedSource caps each fetch, and counts it against limits.bytes_per_second. A broker returns the first batch whatever its size.
type limitedSource struct {
	*kafka.Cluster
	link     Link
	maxBytes int32
}

func (s limitedSource) ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	got, err := s.Cluster.ReadAt(ctx, p, off, min(maxBytes, s.maxBytes), committed)
	s.link.Limit(ctx, int64(len(got.RecordBatches)))
	return got, err
}

// copy writes the readable records of some partitions in the order of their timestamps. Each partition of the mirror gets records
// of all of them, and Kafka Streams would miss joins and close windows early if time went back and forth in it.
func (t *topic) copy(ctx context.Context, behind []int32) error {
	codecs, err := t.codecs()
	if err != nil {
		return err
	}
	t.publish(false, time.Time{})
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	writing, stopWriting := pause.Outlast(ctx, drainTime, nil)
	defer stopWriting()

	source := limitedSource{t.Source, t.Link, int32(max(smallestFetch, mergeBytes/len(behind)))}
	var all, active readers
	for _, n := range behind {
		p := t.partitions[n]
		log := logscan.Log{Cluster: source, Part: t.source(n), Codecs: codecs, Isolation: logscan.IsolationOf(t.committed())}
		pull, stop := iter.Pull2(log.Records(ctx, p.Next, p.readable))
		defer stop()
		r := &reader{partition: p, number: n, to: p.readable, pull: pull, sent: p.cursor}
		if all = append(all, r); t.advance(r) {
			heap.Push(&active, r)
		}
	}
	found := &rules.Found{Matched: make([]bool, len(t.rules.Masks()))}
	for due := time.Now().Add(checkpointEvery); len(active) > 0 && ctx.Err() == nil; {
		r := active[0]
		sent, err := t.send(ctx, writing, r, found)
		if err != nil {
			return err
		}
		if sent && t.advance(r) {
			heap.Fix(&active, 0)
		} else {
			heap.Pop(&active)
		}
		if time.Now().After(due) {
			if err := t.checkpoint(ctx, writing, all); err != nil {
				return err
			}
			due = time.Now().Add(checkpointEvery)
		}
	}
	return t.flush(writing, all)
}

// advance reads a partition's next record, and reports whether it is to be copied in this round.
func (t *topic) advance(r *reader) bool {
	next, err, ok := r.pull()
	switch {
	case err != nil:
		r.fault.set(err)
		return false
	case !ok:
		r.sent.Next, r.behindSince, r.caughtUp = r.to, time.Time{}, r.caughtUp || r.to >= r.readable
	case next.Timestamp >= t.stopAt && t.stopAt < math.MaxInt64:
		r.sent = cursor{Next: next.Offset, Reached: t.stopAt}
	default:
		r.head = next.Record
		return true
	}
	r.fault.set(nil)
	return false
}

// send applies the rules to a partition's head and writes the result. It returns false if the partition cannot pass that record.
func (t *topic) send(ctx, writing context.Context, r *reader, found *rules.Found) (bool, error) {
	out, outcome, err := t.apply(ctx, r.head, found)
	if err == nil && outcome.Copied() {
		err = t.writer.check(out)
	}
	if err != nil {
		r.fault.set(fmt.Errorf("source offset %d: %w", r.head.Offset, err))
		r.fault.atRecord = r.fault.stops()
		return false, nil
	}
	if outcome.Copied() {
		size, err := t.writer.put(writing, out, r.number)
		if err != nil {
			return false, err
		}
		r.records, r.bytes = r.records+1, r.bytes+size
	}
	rules.Count(&r.counts, &r.head, outcome, found)
	r.sent.Next = r.head.Offset + 1
	r.fault.set(nil)
	return true, nil
}

// apply applies the rules, and gives an error its reason.
func (t *topic) apply(ctx context.Context, r batch.Record, found *rules.Found) (batch.Record, rules.Outcome, error) {
	out, outcome, err := t.rules.ApplyGuarded(ctx, r, found)
	switch p, panicked := errors.AsType[*rules.PanicError](err); {
	case panicked:
		t.Logger.Error("bug in Lockstep: applying a rule panicked; please report it", "topic", t.name, "source_offset", r.Offset, "panic", p.What, "stack", p.Stack)
		err = &StopError{Reason: model.ReasonInternal, Detail: p.Error()}
	case mask.IsUnreadable(err):
		err = &StopError{Reason: model.ReasonUnreadable, Detail: err.Error(), Remedy: model.Say("fix the topic's rule or give it on_error: drop, and the lane resumes")}
	case err != nil:
		err = &registryError{err}
	}
	return out, outcome, err
}

// errInterrupted ends a round whose rules or stop_at have changed, or whose topic was paused.
var errInterrupted = errors.New("the round was interrupted")

// checkpoint stores and shows the progress of a long round.
func (t *topic) checkpoint(ctx, writing context.Context, all readers) error {
	if err := t.flush(writing, all); err != nil {
		return err
	}
	if err := t.store(writing); err != nil {
		return err
	}
	if why, _ := t.Held(t.name); why != "" || t.Link.Rules() != t.set || t.presentStopAt() != t.stopAt {
		return errInterrupted
	}
	ctx, cancel := context.WithTimeout(ctx, checkpointEvery)
	defer cancel()
	t.listOffsets(ctx) // for the lag
	t.fault.set(nil)
	t.publish(false, time.Time{})
	return nil
}

// flush waits for the target's responses, and moves the cursors.
func (t *topic) flush(writing context.Context, all readers) error {
	if err := t.writer.flush(writing); err != nil {
		return err
	}
	for _, r := range all {
		r.cursor = r.sent
	}
	return nil
}
