package repartition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/topicsync"
)

const (
	// A topic without new records is checked after firstPoll, and less often up to longestPoll.
	firstPoll   = 200 * time.Millisecond
	longestPoll = time.Second
	// retryEvery is the pause before a partition that stopped at a record is tried again.
	retryEvery = 5 * time.Second
	// configsEvery is how often the rules and the mirror's limits are read again, since both depend on topic configs.
	configsEvery = 15 * time.Second
	// stopGrace is how long after stop_at a partition may still receive older records, as for lanes.
	stopGrace = 5 * time.Second
)

// topic is one repartitioned topic. Its fields belong to its worker while that runs, and otherwise to the holder of Copier.control.
type topic struct {
	*Copier
	name       string
	identity   model.Identity
	born       bool // as it was offered last
	gone       model.Reason
	partitions map[int32]*partition
	fault      fault // of all partitions
	stop       func()

	opened    bool
	stored    progress
	storedAt  time.Time
	set       *rules.Set
	rules     *rules.Topic
	configsAt time.Time
	stopAt    int64 // of this round
	writer    writer

	shown shown // guarded by Copier.mu
}

// partition is one source partition.
type partition struct {
	ready *topicsync.Ready // nil until it is offered
	cursor
	begun                bool // cursor is set
	start, readable, end int64
	listedAt             time.Time
	listErr              error
	behindSince          time.Time // when the records at the cursor were first seen; zero without any
	caughtUp             bool      // at some time in this process; until then the records may be older than behindSince
	fault                fault
	records, bytes       int64
	counts               model.RuleStatus
}

func (t *topic) partition(n int32) *partition {
	if t.partitions[n] == nil {
		t.partitions[n] = &partition{start: -1, readable: -1, end: -1}
	}
	return t.partitions[n]
}

func (t *topic) source(n int32) kafka.Part {
	return kafka.Part{Topic: t.name, ID: t.identity.Src, Partition: n}
}

// start runs the worker of a halted topic, which resumes at the stored progress.
func (t *topic) start() {
	t.fault = fault{}
	t.startAgain()
}

// startAgain is start for a topic in which nothing has changed. Its fault is shown until the worker finds it gone.
func (t *topic) startAgain() {
	t.opened, t.configsAt = false, time.Time{}
	for _, p := range t.partitions {
		p.fault = fault{}
	}
	if t.gone != model.ReasonNone {
		t.fault.set(t.goneError())
	}
	if t.publish(t.gone != model.ReasonNone, time.Time{}); t.gone != model.ReasonNone || t.running == nil {
		return
	}
	ctx, cancel := context.WithCancel(t.running)
	done := make(chan struct{})
	t.stop = func() { cancel(); <-done }
	go func() { defer close(done); t.work(ctx) }()
}

// halt ends the worker, which stores its progress first.
func (t *topic) halt() {
	if t.stop != nil {
		t.stop()
		t.stop = nil
	}
}

func (t *topic) work(ctx context.Context) {
	defer t.writer.close()
	defer t.storeLast(ctx)
	for poll := (pause.Backoff{First: firstPoll, Max: longestPoll}); ; {
		began := time.Now()
		copied, err := t.round(ctx)
		if ctx.Err() != nil {
			return
		}
		t.fault.set(err)
		_, rejected := errors.AsType[*rejectedError](err)
		if t.temporaryFault() || errors.Is(err, errInterrupted) {
			began = time.Time{}
		}
		if t.publish(rejected, began); rejected { // a retry would repeat the records that other partitions have accepted
			return
		}
		if copied {
			poll.Reset()
		}
		if !poll.Wait(ctx) {
			return
		}
	}
}

// round copies what is readable now, and reports whether there was anything.
func (t *topic) round(ctx context.Context) (copied bool, err error) {
	if why, remedy := t.Held(t.name); why != "" {
		return false, &StopError{model.ReasonPaused, why, remedy}
	}
	began := time.Now()
	if err := t.prepare(ctx); err != nil {
		return false, err
	}
	t.stopAt = t.presentStopAt()
	stopPassed := t.stopAt <= began.Add(-stopGrace).UnixMilli()
	var behind []int32
	ends := make(map[*partition]int64, len(t.partitions))
	for n, p := range t.partitions {
		if ends[p] = p.end; t.stopAt > p.Reached {
			p.Reached = 0
		}
		if t.isBehind(n, p) {
			behind = append(behind, n)
		}
	}
	if len(behind) > 0 {
		if err := t.copy(ctx, behind); err != nil {
			return true, err
		}
	}
	for p, end := range ends { // the high watermark counts, since an open transaction may hold older records
		if stopPassed && p.Reached == 0 && p.fault.err == nil && p.Next >= end {
			p.Reached = t.stopAt
		}
	}
	return len(behind) > 0, t.storeDue(ctx)
}

// presentStopAt returns stop_at in milliseconds since 1970, or without one a time that no record reaches.
func (t *topic) presentStopAt() int64 {
	if at, stops := t.Link.StopAt(t.name); stops {
		return at
	}
	return math.MaxInt64
}

// prepare sends the requests that come before a round's fetches.
func (t *topic) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if !t.opened {
		if err := t.open(ctx); err != nil {
			return err
		}
	}
	if err := t.readConfigs(ctx); err != nil {
		return err
	}
	if err := t.chooseStarts(ctx); err != nil {
		return err
	}
	t.listOffsets(ctx)
	return nil
}

// open takes the stored progress, or begins a topic that has none.
func (t *topic) open(ctx context.Context) error {
	if err := t.Journal.view.Barrier(ctx); err != nil {
		return fmt.Errorf("read the state topic: %w", err)
	}
	if err := t.addPartitions(ctx); err != nil {
		return err
	}
	ends, err := t.mirrorEnds(ctx)
	if err != nil {
		return err
	}
	if stop := t.Journal.Obstacle(t.Config(), t.name, t.identity, len(ends) == 0); stop != nil {
		return stop
	}
	if _, ok := t.Journal.of(t.name, t.identity); !ok {
		_, before := t.Journal.topics.Get(t.name)
		if err := t.begin(ctx, t.born && !before && !t.Journal.hasLanes(t.name)); err != nil {
			return err
		}
	}
	t.stored, _ = t.Journal.topics.Get(t.name)
	for n, p := range t.partitions {
		p.cursor, p.begun = t.stored.Cursors[n]
	}
	t.opened = true
	return nil
}

// addPartitions adds the source partitions that topic sync has not offered yet, since the merge by timestamp needs all of them.
func (t *topic) addPartitions(ctx context.Context) error {
	meta, err := t.Source.Metadata(ctx, t.name)
	if err := errors.Join(err, meta.Topics[t.name].Err); err != nil {
		return fmt.Errorf("describe source topic %s: %w", t.name, err)
	}
	for _, p := range meta.Topics[t.name].Parts {
		t.partition(p.Partition)
	}
	return nil
}

// begin stores that the topic is copied from its start.
func (t *topic) begin(ctx context.Context, born bool) error {
	if err := t.Retire(ctx, t.name); err != nil {
		return fmt.Errorf("remove the offset map of topic %s: %w", t.name, err)
	}
	for _, p := range t.partitions {
		p.cursor, p.begun = cursor{}, false // so that status does not show the earlier copy's offsets
	}
	return t.Journal.store(ctx, t.name, progress{Identity: t.identity, Born: born})
}

// chooseStarts gives new partitions their cursors, and stores them, since start may depend on the present time.
func (t *topic) chooseStarts(ctx context.Context) error {
	var parts []kafka.Part
	for n, p := range t.partitions {
		if !p.begun {
			parts = append(parts, t.source(n))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	starts, err := t.Link.StartOffsets(ctx, parts, t.stored.Born || len(t.stored.Cursors) > 0)
	if err != nil {
		return err
	}
	for _, part := range parts {
		if err := starts[part].Err; err != nil {
			return fmt.Errorf("list the start offset of %s: %w", part, err)
		}
	}
	for _, part := range parts {
		p := t.partitions[part.Partition]
		p.cursor, p.begun = cursor{Next: starts[part].Offset}, true
	}
	return t.store(ctx)
}

// readConfigs chooses the rules and reads the mirror's limits, if they are due. A stopped partition may be waiting for either.
func (t *topic) readConfigs(ctx context.Context) error {
	every, set := configsEvery, t.Link.Rules()
	for _, p := range t.partitions {
		if p.fault.stops() {
			every = retryEvery
		}
	}
	if set == t.set && time.Since(t.configsAt) < every {
		return nil
	}
	chosen, refused, err := t.Link.RulesFor(ctx, t.name, t.identity.DstTopic)
	if refused != "" {
		return &StopError{Reason: model.ReasonRules, Detail: refused}
	}
	if err == nil {
		err = t.writer.readLimits(ctx, t.Target, t.identity.DstTopic)
	}
	if err != nil {
		return err
	}
	changed := t.rules.Fingerprint() != chosen.Fingerprint()
	t.set, t.rules, t.configsAt = set, chosen, time.Now()
	for _, p := range t.partitions {
		if changed {
			p.counts.Entries = nil
		}
		p.counts.Masks, p.fault.atRecord = chosen.MaskCounts(p.counts.Masks), false
	}
	return nil
}

// listOffsets updates what is known of the source's partitions.
func (t *topic) listOffsets(ctx context.Context) {
	var parts []kafka.Part
	for n := range t.partitions {
		parts = append(parts, t.source(n))
	}
	starts, ends := t.Source.ListOffsets(ctx, parts, kafka.AtStart, false), t.Source.ListOffsets(ctx, parts, kafka.AtEnd, false)
	readable := ends
	if t.committed() {
		readable = t.Source.ListOffsets(ctx, parts, kafka.AtEnd, true)
	}
	for _, part := range parts {
		p := t.partitions[part.Partition]
		if err := errors.Join(starts[part].Err, ends[part].Err, readable[part].Err); err != nil {
			p.listErr = fmt.Errorf("list the offsets of %s: %w", part, err)
			continue
		}
		p.start, p.readable, p.listedAt, p.listErr = starts[part].Offset, readable[part].Offset, time.Now(), nil
		p.end = max(ends[part].Offset, p.readable)
	}
}

func (t *topic) committed() bool { return t.Config().Isolation != "read_uncommitted" }

// isBehind reports whether a partition has records to copy now. It notes why not, and passes records that the source has deleted.
func (t *topic) isBehind(n int32, p *partition) bool {
	switch {
	case p.Reached > 0:
		p.fault.set(nil)
		return false
	case p.listErr != nil:
		p.fault.set(p.listErr)
		return false
	case p.Next > p.end:
		p.fault.set(needsRefresh(t.Config(), t.name, model.ReasonSourceTruncated, fmt.Sprintf("the source log ends at offset %d, and was copied up to %d", p.end, p.Next)))
		return false
	case p.Next < p.start && t.Config().OnGap == "pause":
		p.fault.set(needsRefresh(t.Config(), t.name, model.ReasonGap, fmt.Sprintf("the source deleted offsets %d to %d before they were copied", p.Next, p.start)))
		return false
	case p.Next < p.start:
		t.Logger.Warn("the source deleted records before they were copied", "topic", t.name, "partition", n, "src_from", p.Next, "src_to", p.start)
		p.Next = p.start
	}
	if p.Next >= p.readable {
		p.fault.set(nil)
		p.behindSince, p.caughtUp = time.Time{}, true
		return false
	}
	if p.behindSince.IsZero() {
		p.behindSince = p.listedAt
	}
	return !p.fault.atRecord
}

// store writes the cursors to the state topic if they have changed.
func (t *topic) store(ctx context.Context) error {
	cursors := make(map[int32]cursor)
	maps.Copy(cursors, t.stored.Cursors) // a broker's metadata may have lacked a partition
	for n, p := range t.partitions {
		if p.begun {
			cursors[n] = p.cursor
		}
	}
	if maps.Equal(cursors, t.stored.Cursors) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	next := progress{Identity: t.identity, Cursors: cursors}
	if err := t.Journal.store(ctx, t.name, next); err != nil {
		return err
	}
	t.stored, t.storedAt = next, time.Now()
	return nil
}

func (t *topic) storeDue(ctx context.Context) error {
	if time.Since(t.storedAt) < checkpointEvery {
		return nil
	}
	return t.store(ctx)
}

// storeLast stores the progress of a worker that ends.
func (t *topic) storeLast(ctx context.Context) {
	if !t.opened {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTime)
	defer cancel()
	if err := t.store(ctx); err != nil {
		t.Logger.Warn("the last records of a repartitioned topic will be copied again", "topic", t.name, "error", err)
	}
}

func (t *topic) numbers() []int32 { return slices.Sorted(maps.Keys(t.partitions)) }
