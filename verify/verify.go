package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"lockstep/internal/base/pause"
	"lockstep/internal/feature/difference"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

const (
	// lanesAtOnce is how many lanes are compared at the same time.
	lanesAtOnce   = 16
	progressEvery = 200 * time.Millisecond
)

// ErrTopics is wrapped by the error for an entry of Options.Topics that selects nothing.
var ErrTopics = errors.New("select topics")

// Cluster is the part of [kafka.Cluster] that a run needs.
type Cluster interface {
	logscan.Cluster
	ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched
	ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset
	Metadata(ctx context.Context, topics ...string) (kafka.Meta, error)
	Cleanups(ctx context.Context, topics []string) map[string]kafka.Cleanup
}

// State is the part of a running [offsetsync.View] that a run needs.
type State interface {
	Barrier(context.Context) error
	Lanes() []model.Lane
	Lane(model.Lane) (offsetsync.LaneState, bool)
	Terms() []model.Term
	Stops() []offsetsync.Stop
}

// Link is what a run compares.
type Link struct {
	Name           string
	Source, Target Cluster
	State          State
	// Differences says which records a failback has left on one cluster. Optional.
	Differences *difference.Log
	// Selects reports whether the link copies a source topic.
	Selects func(topic string) bool
	// Rules are applied to the source's records before they are compared; nil leaves them as they are.
	Rules *rules.Set
	// Uncommitted is set if the link copies aborted records too.
	Uncommitted bool
	// StartsEarliest is set if the link starts new lanes at the source's log start.
	StartsEarliest bool
	// Staging is set if other producers may write to the mirrors, and a refresh may empty them.
	Staging bool
	// Stops is set if the link has a stop_at.
	Stops bool
	// Slice returns StartsEarliest and Stops for a source topic. If it is nil, the link's apply.
	Slice func(topic string) (startsEarliest, stops bool)
}

func (l Link) slice(topic string) (startsEarliest, stops bool) {
	if l.Slice == nil {
		return l.StartsEarliest, l.Stops
	}
	return l.Slice(topic)
}

// run is what the lanes of one run share.
type run struct {
	link     Link
	o        Options
	src, dst *remote
	codecs   *batch.Codecs
	account  difference.Account
	limiter  *rate.Limiter  // nil without a rate
	own      map[int64]bool // the producer ids of the link's terms

	// manySuspects is held by the one lane that may keep more than fewSuspects keys; it keeps at most maxSuspects.
	manySuspects chan struct{}
	maxSuspects  int

	active atomic.Int64 // lanes that are being compared
	done   atomic.Int64 // source offsets
	bytes  atomic.Int64
	listed atomic.Int64 // findings
}

// Run compares the source and the target of a link. It returns an error if it could not start or ctx ended; the errors of single
// lanes are in the report.
func Run(ctx context.Context, link Link, o Options) (Report, error) {
	r, err := newRun(link, o)
	if err != nil {
		return Report{}, err
	}
	return r.compare(ctx)
}

func newRun(link Link, o Options) (*run, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	if o.Sample >= 1 {
		o.Sample = 0
	}
	r := &run{link: link, o: o, account: link.Differences.Account(), src: &remote{Cluster: link.Source}, dst: &remote{Cluster: link.Target}, codecs: codecs,
		manySuspects: make(chan struct{}, 1), maxSuspects: maxSuspects}
	if o.BytesPerSecond > 0 {
		r.limiter = rate.NewLimiter(rate.Limit(o.BytesPerSecond), smallestFetch)
		r.limiter.AllowN(time.Now(), smallestFetch) // empty, so that many short runs keep the rate too
	}
	return r, nil
}

func (r *run) compare(ctx context.Context) (Report, error) {
	began := time.Now().UTC()
	lanes, err := r.findLanes(ctx)
	if err != nil {
		return Report{}, err
	}
	var total int64
	for _, l := range lanes {
		l.plan()
		total += l.work()
	}
	stop := r.reportProgress(ctx, total)
	queue := slices.Clone(lanes)
	slices.SortStableFunc(queue, func(a, b *lane) int { return r.o.Resume[a.id].At.Compare(r.o.Resume[b.id].At) })
	r.compareAll(ctx, queue)
	stop()
	if ctx.Err() != nil {
		return Report{}, fmt.Errorf("verify link %s: %w", r.link.Name, context.Cause(ctx))
	}
	return r.report(began, lanes), nil
}

func (r *run) compareAll(ctx context.Context, lanes []*lane) {
	groups := make(chan []*lane)
	var wg sync.WaitGroup
	for range lanesAtOnce {
		wg.Go(func() {
			for group := range groups {
				r.active.Add(1)
				r.compareGroup(ctx, group)
				r.active.Add(-1)
			}
		})
	}
	for _, group := range groupSmall(lanes) {
		select {
		case groups <- group:
		case <-ctx.Done():
		}
	}
	close(groups)
	wg.Wait()
}

func (r *run) reportProgress(ctx context.Context, total int64) (stop func()) {
	if r.o.Progress == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for more := true; more; {
			more = pause.For(ctx, progressEvery)
			r.o.Progress(Progress{Done: r.done.Load(), Total: total, Bytes: r.bytes.Load()})
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// limited reports whether the byte limit is reached.
func (r *run) limited() bool { return r.o.MaxBytes > 0 && r.bytes.Load() >= r.o.MaxBytes }

func (r *run) report(began time.Time, lanes []*lane) Report {
	out := Report{Link: r.link.Name, Result: Equal, Began: began, Ended: time.Now().UTC(), Since: r.o.Since, Sample: r.o.Sample,
		Bytes: r.bytes.Load(), Lanes: make([]Lane, 0, len(lanes))}
	// A link without any record is equal. A resumed run may have nothing new.
	failed, expectsRecords := false, len(lanes) == 0 || !r.o.Since.IsZero()
	for _, l := range lanes {
		out.Lanes = append(out.Lanes, l.out)
		out.Records += l.out.Records
		out.Counts = out.Counts.Plus(l.out.Counts)
		out.Limited = out.Limited || l.limited
		failed = failed || l.out.Error != ""
		expectsRecords = expectsRecords || len(l.out.NotCompared) > 0
	}
	slices.SortFunc(out.Lanes, func(a, b Lane) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	switch {
	case out.Counts.Total() > 0:
		out.Result = Different
	case failed || out.Limited || out.Records == 0 && expectsRecords && len(r.o.Resume) == 0:
		out.Result = Incomplete
	}
	return out
}
