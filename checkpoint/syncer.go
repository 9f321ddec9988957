package checkpoint

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/base/ownership"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/rules"
)

// Sides is a Syncer's access to the source and target clusters.
type Sides interface {
	// Source returns the wanted source groups with their offsets. It calls want concurrently, for each listed group. Groups of the
	// previous call that are no longer listed are checked at their coordinators.
	Source(ctx context.Context, want func(group string) bool) (Picture, error)
	// Listed returns all target groups, without their offsets.
	Listed(ctx context.Context) (Picture, error)
	// Target returns the named target groups with their offsets, and confirms that the missing ones have none.
	Target(ctx context.Context, names []string) Picture
	// Ends returns the high watermarks of source partitions. It omits those that could not be read.
	Ends(ctx context.Context, parts []Key) map[Key]int64
	// SourceIDs returns the current ids of source topics. It omits those that could not be read.
	SourceIDs(ctx context.Context, topics []string) map[string]model.TopicID
	// Starts returns the log start offsets of target partitions. It omits those that could not be read.
	Starts(ctx context.Context, parts []Key) map[Key]int64
	// Apply commits the rows that have Write on the target, and returns all rows with their resulting states.
	Apply(ctx context.Context, rows []Row) []Row
	// Retention returns the target's offsets.retention.minutes.
	Retention(ctx context.Context) (time.Duration, error)
}

// Store keeps the bases across restarts. [Bases] implements it.
type Store interface {
	All() map[string]map[Key]Base
	Save(ctx context.Context, rows []Row) error
}

// Recorder keeps the history of committed offsets. [History] implements it.
type Recorder interface {
	Note(ctx context.Context, p Pass) error
}

// Settings may change while a Syncer runs.
type Settings struct {
	Filter     Filter
	Interval   time.Duration
	Sync       bool // false: no offsets are committed, and no bases stored
	MaxRewind  int64
	RewindHold time.Duration
}

// Hold gives the reasons why group sync is suspended. Both are texts for operators; "" means no hold.
type Hold struct {
	// Source says that the source cluster was replaced. Its groups are then not even read.
	Source string
	// Writes says why no offsets may be committed and no bases stored, for example because the link is paused.
	Writes string
}

// Options configure a Syncer.
type Options struct {
	// Staging says that the target's own consumers are expected to commit offsets; see [Rules].
	Staging bool

	Link      string
	Settings  Settings
	Sides     Sides
	Lanes     Lanes
	Store     Store
	History   Recorder // nil: none
	Listeners []Listener
	// Barrier returns when lanes and bases show everything that was stored before the call.
	Barrier func(ctx context.Context) error
	// SameSource is called after each read of the source's groups. An error discards them, since they may be another cluster's. Optional.
	SameSource func(ctx context.Context) error
	// Hold is called at the start of each pass, and again before storing bases and before committing. Optional.
	Hold func() Hold
	// Selects returns the mirror's name of a source topic that the link copies. If nil, only topics with lanes count as copied.
	Selects func(topic string) (dst string, ok bool)
	// Moved returns the topics that waves have failed over. Nothing is committed in them, and no pipeline waits for them. Optional.
	Moved func() ownership.Moved
	// RuleSet returns the link's rules for records. holdRecreatedByRecords needs them to compare source records with their copies.
	// Optional.
	RuleSet func() *rules.Set
	Logger  *slog.Logger
	Now     func() time.Time // nil: time.Now
}

// Syncer syncs the consumer groups of one link, in repeated passes. Its other methods may be called concurrently with Run.
type Syncer struct {
	opt       Options
	log       *slog.Logger
	now       func() time.Time
	passToken chan struct{} // a lock: holds an element while no pass, Accept or Forget runs
	wake      chan struct{} // holds an element when a pass is due early
	last      atomic.Pointer[Pass]
	cache     passCache // guarded by passToken

	mu       sync.Mutex // guards settings
	settings Settings
}

// New returns a Syncer. It sends no request.
func New(opt Options) *Syncer {
	s := &Syncer{opt: opt, log: opt.Logger, now: opt.Now, passToken: make(chan struct{}, 1), wake: make(chan struct{}, 1), settings: opt.Settings}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.now == nil {
		s.now = time.Now
	}
	if s.opt.Hold == nil {
		s.opt.Hold = func() Hold { return Hold{} }
	}
	if s.opt.SameSource == nil {
		s.opt.SameSource = func(context.Context) error { return nil }
	}
	s.cache = newPassCache()
	s.passToken <- struct{}{}
	s.last.Store(&Pass{})
	return s
}

// Tune replaces the settings, and starts the next pass at once.
func (s *Syncer) Tune(set Settings) {
	s.mu.Lock()
	s.settings = set
	s.mu.Unlock()
	s.Wake()
}

// Wake starts the next pass at once.
func (s *Syncer) Wake() { pause.Wake(s.wake) }

func (s *Syncer) currentSettings() Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

// Last returns the newest pass. Its At is zero until a pass has read both clusters.
func (s *Syncer) Last() Pass { return *s.last.Load() }

// Run repeats passes until ctx is done. A failed pass is published and logged; no cluster error stops the loop.
func (s *Syncer) Run(ctx context.Context) {
	if s.acquire(ctx) != nil {
		return
	}
	s.cache.pipelines = pipelines{} // restart from the bases: another node may have synced meanwhile
	s.release()
	for ctx.Err() == nil {
		next := time.Now().Add(s.currentSettings().Interval)
		_ = s.Once(ctx) // Last reports the error
		pause.OrWake(ctx, time.Until(next), s.wake)
	}
}

// Once runs and publishes one pass. It returns Pass.Err, or ctx's error if it was interrupted.
func (s *Syncer) Once(ctx context.Context) error {
	if err := s.acquire(ctx); err != nil {
		return err
	}
	defer s.release()
	p := s.runPass(ctx)
	if ctx.Err() != nil && p.Err != nil {
		return ctx.Err() // an interrupted pass says nothing about the clusters
	}
	s.publish(ctx, p)
	return p.Err
}

func (s *Syncer) acquire(ctx context.Context) error {
	select {
	case <-s.passToken:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Syncer) release() { s.passToken <- struct{}{} }

// publish makes p the result of Last, and passes it to the log, the history and the listeners.
func (s *Syncer) publish(ctx context.Context, p Pass) {
	s.logPass(p)
	if s.cache.passFailure.Pending() {
		p.Steady = new(s.Last().Lasting())
	}
	s.last.Store(&p)
	s.logStateChanges(s.cache.changes)
	s.cache.changes = stateChanges{}
	s.recordHistory(ctx, p)
	for _, l := range s.opt.Listeners {
		l.Passed(p)
	}
}

// logPass logs when passes start to fail, fail with another state, or recover.
func (s *Syncer) logPass(p Pass) {
	failure := &s.cache.passFailure
	now := s.now()
	state := stateOf(p.Err)
	if p.Err == nil {
		if lasted := failure.Ended(now); lasted > 0 {
			s.log.Info("groups are kept in step again", "after", lasted.String())
		}
		return
	}
	transient := state == StateSourceUnreadable || state == StateTargetUnreadable
	// Record the failure at the pass's start too, so that the time spent waiting for a timeout counts towards grace.Period.
	report := failure.Failed(now.Add(-p.Took), string(state), transient)
	if !report {
		report = failure.Failed(now, string(state), transient)
	}
	if report && state != StateLaneHeld { // the link itself logs a replaced source
		s.log.Warn("groups cannot be kept in step", "error", p.Err)
	}
}

// recordHistory adds a successful pass to the history. A failure is only logged.
func (s *Syncer) recordHistory(ctx context.Context, p Pass) {
	if p.Err != nil || s.opt.History == nil {
		return
	}
	storeCtx, cancel := context.WithTimeoutCause(ctx, stateTimeout, errStateTimeout)
	defer cancel()
	err := s.opt.History.Note(storeCtx, p)
	if ctx.Err() != nil {
		return
	}
	switch report, recovered := s.cache.historyFailure.Observe(s.now(), err); {
	case report:
		s.log.Warn("the history of committed offsets cannot be stored", "error", err)
	case recovered:
		s.log.Info("the history of committed offsets is being stored again")
	}
}

// passError is the error of a pass, with the state that it gives the groups.
type passError struct {
	state State
	err   error
}

func (e *passError) Error() string { return e.err.Error() }
func (e *passError) Unwrap() error { return e.err }

// stateOf returns the state of the groups after a pass failed with err.
func stateOf(err error) State {
	if side, ok := errors.AsType[*passError](err); ok {
		return side.state
	}
	return StatePending
}
