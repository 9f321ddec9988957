package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

const (
	// paddingRecords is how many records a batch of padding has, unless the target rejects that size.
	paddingRecords = 1 << 17
	// batchesPerTurn is how many batches a lane writes before it deletes them and lets another lane pad.
	batchesPerTurn = 32
	// turnsPerBroker is how many lanes pad at one broker. They share a connection, whose requests the broker handles one at a time,
	// so padding takes one of its threads at most.
	turnsPerBroker = 2
)

// padder writes padding, in a task for each lane. The opener decides where it starts and ends: see pad.go.
type padder struct {
	*link
	full func() ([]byte, error) // a batch of paddingRecords, encoded once

	mu    sync.Mutex              // guards turns
	turns map[int32]chan struct{} // by broker; holds an element for each lane that has its turn
}

func newPadder(lk *link) *padder {
	return &padder{link: lk, turns: make(map[int32]chan struct{}), full: sync.OnceValues(func() ([]byte, error) { return batch.Padding(paddingRecords) })}
}

// encode returns a new batch of n records.
func (pd *padder) encode(n int64) ([]byte, error) {
	if n < paddingRecords {
		return batch.Padding(int(n))
	}
	raw, err := pd.full()
	return slices.Clone(raw), err
}

// padJob is the padding of one lane under one opening.
type padJob struct {
	lane    *lane
	part    kafka.Part
	opening offsetsync.Opening
	records int64 // per batch
	from    int64 // the mirror's end when the job began
	end     int64
	began   time.Time
}

// start pads a mirror from its end on, unless a task does that already. It calls done when the opener is to look again.
func (pd *padder) start(e *entry, done func(error)) {
	j := &padJob{lane: e.lane, part: e.part, opening: *e.padding, records: paddingRecords, from: e.end, end: e.end, began: pd.now()}
	if j.lane.padding.Swap(true) {
		return
	}
	j.show(j.began)
	pd.spawn(func(ctx context.Context) {
		var err error
		for err == nil && pd.wanted(j) {
			err = pd.turn(ctx, j)
		}
		j.lane.padding.Store(false)
		if ctx.Err() == nil {
			done(err)
		}
	})
}

// wanted reports whether the job is to write another batch.
func (pd *padder) wanted(j *padJob) bool {
	l := j.lane
	if j.end >= j.opening.PadTo || l.dstPart() != j.part || !pd.view.IsProvisional(l.id, j.opening.Nonce) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mayOpenLocked()
}

// turn waits for the job's turn, writes some batches and deletes them.
func (pd *padder) turn(ctx context.Context, j *padJob) error {
	turns := pd.turnsAt(j.part)
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
	case <-ctx.Done():
		return ctx.Err()
	}
	pd.padding.Add(1) // a shutdown waits, so that the turn's padding is deleted
	defer pd.padding.Add(-1)
	from := j.end
	if err := pd.write(ctx, j); err != nil || j.end == from {
		return cmp.Or(err, ctx.Err())
	}
	if j.end == j.opening.PadTo {
		return nil // the opener deletes the rest, for many lanes in one request
	}
	return deletePadding(ctx, pd.dst, map[kafka.Part]int64{j.part: j.end})[j.part].Err
}

func (pd *padder) turnsAt(p kafka.Part) chan struct{} {
	leader, _ := pd.dstLeaders.Lookup(p) // without one, the turn fails at once
	pd.mu.Lock()
	defer pd.mu.Unlock()
	if pd.turns[leader.Broker] == nil {
		pd.turns[leader.Broker] = make(chan struct{}, turnsPerBroker)
	}
	return pd.turns[leader.Broker]
}

// errPaddingMoved says that something else has taken offsets of a mirror that is being padded.
var errPaddingMoved = errors.New("the padding was written at another offset than expected")

// write sends the batches of one turn, one at a time. A batch's sequence follows from its offset, so the broker takes each once,
// whichever process sends it.
func (pd *padder) write(ctx context.Context, j *padJob) error {
	for range batchesPerTurn {
		if !pd.suspension.await(ctx) || !pd.wanted(j) {
			break
		}
		n := min(j.records, j.opening.PadTo-j.end)
		raw, err := pd.encode(n)
		if err != nil {
			return err
		}
		batch.Stamp(raw, j.opening.Term.PID, j.opening.Term.Epoch, model.Seq(paddingCount(&j.opening, j.end)))
		failpoint.Pass("before_pad")
		base, err := pd.produce(ctx, j.part, raw)
		failpoint.Pass("after_pad")
		switch _, reason := kafka.Classify(err); {
		case reason == model.ReasonTooLarge && n > 1:
			j.records = n / 2
		case err != nil:
			return err
		case base != j.end:
			return errPaddingMoved
		default:
			j.end += n
			j.show(pd.now())
		}
	}
	return nil
}

// paddingCount returns how many records of o's term come before a target offset.
func paddingCount(o *offsetsync.Opening, offset int64) int64 {
	return o.Origin.Count + offset - o.Origin.Dst
}

// show reports the job's progress as the lane's state. An error that is being retried stays until there is progress.
func (j *padJob) show(now time.Time) {
	l, to := j.lane, j.opening.PadTo
	detail := fmt.Sprintf("padding the mirror: at offset %s of %s", phrase.Grouped(j.end), phrase.Grouped(to))
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mayOpenLocked() || j.end == j.from && l.fault.activeLocked() {
		return
	}
	if j.end > j.from {
		left := time.Duration(float64(now.Sub(j.began)) * float64(to-j.end) / float64(j.end-j.from))
		detail += fmt.Sprintf(", about %s left", left.Round(time.Second))
		l.fault.clearLocked()
		l.send.sequenceErrors = 0
	}
	l.reportLocked(model.StateOpening, model.ReasonPadding, detail, now)
}

// produceAside sends one batch, on a connection that no sender uses, and returns its offset.
func (lk *link) produceAside(ctx context.Context, p kafka.Part, raw []byte) (int64, error) {
	leader, ok := lk.dstLeaders.Lookup(p)
	if !ok {
		return -1, kerr.LeaderNotAvailable
	}
	return kafka.ProduceBatch(ctx, lk.opt.Target, leader.Broker, p, raw)
}
