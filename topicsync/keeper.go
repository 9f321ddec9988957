package topicsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/topicsync/drift"
)

// KeeperOptions configure a Keeper.
type KeeperOptions struct {
	Parts []drift.Part
	// Scope returns the topics of the Syncer's latest pass; false before its first one.
	Scope func() (drift.Scope, bool)
	// Held returns why writes to the target are suspended; "" if they are allowed. Optional.
	Held     func() string
	Interval time.Duration // between two passes; 30 s when 0
	Logger   *slog.Logger
	Now      func() time.Time
}

// Keeper periodically runs a link's drift.Parts, which sync topic configs, ACLs and quotas, and holds their latest report. It
// runs one pass at a time. Its methods may be called from any goroutine.
type Keeper struct {
	o        KeeperOptions
	log      *slog.Logger
	passLock chan struct{} // holds an element while a pass runs
	wake     chan struct{} // holds an element when the next pass should start early

	rechecked time.Time // when recheckFailures last ran a pass; passLock guards it

	mu   sync.Mutex // guards last
	last Report
}

// Report holds each part's outcome of one pass.
type Report struct {
	At       time.Time // when the pass ended; zero before the first one
	Took     time.Duration
	Outcomes map[drift.Kind]drift.Outcome
}

// Items returns all items of a report, by topic, kind and name.
func (r Report) Items() []drift.Item {
	var items []drift.Item
	for _, k := range slices.Sorted(maps.Keys(r.Outcomes)) {
		items = append(items, r.Outcomes[k].Items...)
	}
	slices.SortStableFunc(items, func(a, b drift.Item) int { return cmp.Compare(a.Topic, b.Topic) })
	return items
}

const (
	defaultKeeperInterval = 30 * time.Second
	// minKeeperPause is how long a Keeper pauses even if it is woken, so that one pass handles a burst of new topics.
	minKeeperPause = time.Second
	// keeperPollInterval is the pause while there is no scope yet, or writes are suspended.
	keeperPollInterval = 200 * time.Millisecond
	// keeperRetryInterval is the pause after a failure that may be transient.
	keeperRetryInterval = 2 * time.Second
)

// NewKeeper returns a Keeper. It does no I/O.
func NewKeeper(o KeeperOptions) *Keeper {
	o.Interval = cmp.Or(o.Interval, defaultKeeperInterval)
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Keeper{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), passLock: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
}

// Run makes passes until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	failures := make(passFailures)
	for ctx.Err() == nil {
		wait := k.o.Interval
		if !k.regularPass(ctx, failures) {
			wait = keeperPollInterval
		} else if failures.pending() {
			wait = min(wait, keeperRetryInterval)
		}
		if !k.waitForNextPass(ctx, wait) {
			return
		}
	}
}

// waitForNextPass waits for d, or until Wake once minKeeperPause has passed. It returns false if ctx is done.
func (k *Keeper) waitForNextPass(ctx context.Context, d time.Duration) bool {
	if !pause.For(ctx, min(d, minKeeperPause)) {
		return false
	}
	return pause.OrWake(ctx, d-minKeeperPause, k.wake)
}

// Wake starts the next pass early.
func (k *Keeper) Wake() { pause.Wake(k.wake) }

// Once runs one pass. It returns an error if there is no scope yet, writes are suspended, or ctx is done before the pass starts.
func (k *Keeper) Once(ctx context.Context) error {
	if !k.regularPass(ctx, nil) {
		return errors.Join(errNoTopics, context.Cause(ctx))
	}
	return nil
}

var errNoTopics = errors.New("the topics have not been checked yet")

// regularPass runs all parts and stores their report. It returns false if the pass could not start. With nil failures,
// transient failures are reported immediately.
func (k *Keeper) regularPass(ctx context.Context, failures passFailures) bool {
	if !k.lockPass(ctx) {
		return false
	}
	defer k.unlockPass()
	scope, ok := k.o.Scope()
	if !ok {
		return false
	}
	if k.checkWritesAllowed() != nil {
		k.recheckFailures(ctx, scope)
		return false
	}
	r := k.runParts(ctx, scope)
	if ctx.Err() != nil {
		return true // an interrupted pass must not replace the last report
	}
	k.mu.Lock()
	was := k.last
	failures.suppressTransient(was, r)
	k.last = r
	k.mu.Unlock()
	k.logConditionChanges(was, r)
	return true
}

// recheckFailures repeats, as a dry run, the parts that have failed transiently. While writes are suspended no regular pass would end their failure.
func (k *Keeper) recheckFailures(ctx context.Context, scope drift.Scope) {
	was := k.Report()
	var failed []drift.Kind
	for kind, o := range was.Outcomes {
		if isTransientFailure(o) {
			failed = append(failed, kind)
		}
	}
	if len(failed) == 0 || k.o.Now().Sub(k.rechecked) < k.o.Interval {
		return
	}
	scope.Order = &drift.Order{Kinds: failed, DryRun: true}
	r := k.runParts(ctx, scope)
	if ctx.Err() != nil {
		return
	}
	k.rechecked = r.At
	now := was
	now.Outcomes = maps.Clone(was.Outcomes)
	maps.Copy(now.Outcomes, r.Outcomes)
	k.mu.Lock()
	k.last = now
	k.mu.Unlock()
	k.logConditionChanges(was, now)
}

func (k *Keeper) checkWritesAllowed() error {
	if k.o.Held == nil {
		return nil
	}
	if why := k.o.Held(); why != "" {
		return errors.New(why)
	}
	return nil
}

func (k *Keeper) lockPass(ctx context.Context) bool {
	select {
	case k.passLock <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (k *Keeper) unlockPass() { <-k.passLock }

// runParts runs the parts that the scope selects. One part's failure does not stop the others.
func (k *Keeper) runParts(ctx context.Context, s drift.Scope) Report {
	began := k.o.Now()
	s.Now = began
	r := Report{Outcomes: make(map[drift.Kind]drift.Outcome)}
	for _, p := range k.o.Parts {
		if s.Wants(p.Kind()) {
			r.Outcomes[p.Kind()] = p.Pass(ctx, s)
		}
	}
	r.At = k.o.Now()
	r.Took = r.At.Sub(began)
	return r
}

// logConditionChanges logs each kind whose condition or reason has changed since the previous report.
func (k *Keeper) logConditionChanges(was, now Report) {
	for _, kind := range slices.Sorted(maps.Keys(now.Outcomes)) {
		before, after := was.Outcomes[kind], now.Outcomes[kind]
		unchanged := before.Condition == after.Condition && (before.Why == after.Why || isTransientFailure(before) && isTransientFailure(after))
		startsHealthy := before.Condition == "" && (after.Condition == drift.OK || after.Condition == drift.Off)
		if unchanged || startsHealthy {
			continue
		}
		switch after.Condition {
		case drift.Partly, drift.Unreachable:
			k.log.Warn("cannot keep everything in sync", "kind", kind, "condition", after.Condition, "why", after.Why, "remedy", after.Remedy)
		case drift.NotApplicable:
			k.log.Info("nothing to sync", "kind", kind, "why", after.Why)
		default:
			k.log.Info("in sync again", "kind", kind, "condition", after.Condition)
		}
	}
	k.logNewKeptItems(was, now)
}

// logNewKeptItems warns about other clients' changes on the target that the previous report did not have.
func (k *Keeper) logNewKeptItems(was, now Report) {
	known := make(map[string]bool)
	for _, i := range was.Items() {
		if i.State == drift.Kept {
			known[itemKey(i)] = true
		}
	}
	count, first := 0, drift.Item{}
	for _, i := range now.Items() {
		if i.State == drift.Kept && !known[itemKey(i)] {
			count++
			if count == 1 {
				first = i
			}
		}
	}
	if count > 0 {
		k.log.Warn("the target differs, and what another client wrote there is kept", "count", count, "first", first.String(), "why", first.Why, "remedy", first.Remedy)
	}
}

func itemKey(i drift.Item) string { return fmt.Sprintf("%s\x00%s\x00%s", i.Kind, i.Topic, i.Name) }

// Report returns the report of the latest regular pass.
func (k *Keeper) Report() Report {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last
}

// Order runs a pass for an operator's command, and returns its report. It first waits for a running pass.
func (k *Keeper) Order(ctx context.Context, o drift.Order) (Report, error) {
	return k.requestedPass(ctx, &o, false)
}

// Diff compares the given topics in full, and changes nothing. Without topics it compares all, and items such as quotas that
// have no topic.
func (k *Keeper) Diff(ctx context.Context, topics []string) (Report, error) {
	return k.requestedPass(ctx, &drift.Order{Topics: topics, DryRun: true}, true)
}

// requestedPass runs a pass for an operator's command. Its report does not replace that of the last regular pass.
func (k *Keeper) requestedPass(ctx context.Context, o *drift.Order, full bool) (Report, error) {
	if !k.lockPass(ctx) {
		return Report{}, context.Cause(ctx)
	}
	defer k.unlockPass()
	scope, ok := k.o.Scope()
	if !ok {
		return Report{}, errNoTopics
	}
	if err := k.checkWritesAllowed(); err != nil && !o.DryRun {
		return Report{}, err
	}
	scope.Order, scope.Full = o, full
	if len(o.Topics) > 0 {
		scope.Topics = slices.DeleteFunc(slices.Clone(scope.Topics), func(t drift.Topic) bool { return !o.Covers(t.Src) })
	}
	r := k.runParts(ctx, scope)
	if !o.DryRun {
		defer k.Wake() // so that Report reflects the changes soon
	}
	return r, context.Cause(ctx)
}
