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
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/claims"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// Ready is a lane that can be copied: its target partition's leader responds, or an earlier run copied it.
type Ready struct {
	Lane     model.Lane
	Identity model.Identity
	// BornAfterStart says that the source partition was created after the Syncer's first pass. It is copied from its first record,
	// regardless of the link's start setting.
	BornAfterStart bool
	// Chosen says that the topic already existed when SetLink selected it, so the link's start setting applies.
	Chosen bool
	Limits TopicLimits
}

// Lanes starts and stops the lanes that a Syncer finds. Its methods are called by one goroutine at a time.
type Lanes interface {
	// Offer hands over lanes that can be copied now. Each is offered once, and again after a topic id has changed or after Gone.
	// After an error, the next pass offers all of them again.
	Offer(ctx context.Context, link string, ready []Ready) error
	// Gone reports that the lanes' topic or partition no longer exists on the source (ReasonSourceDeleted) or on the target
	// (ReasonTargetLost), according to two successful responses in a row. The lanes were offered, or are Known from an earlier
	// run. With ReasonOtherLink or ReasonCycle it reports that the claim on their mirror was refused.
	Gone(ctx context.Context, lanes []model.Lane, why model.Reason)
	// Leave stops the lanes of source topics that the link no longer selects or is about to retire (see Retirer), and waits until
	// they have stopped or ctx is done. They are offered again if their topics are selected again.
	Leave(ctx context.Context, topics []string)
}

// Options configure a Syncer.
type Options struct {
	Link config.Link
	// Links are all running links, including Link; only Link if empty. Topics that collide among them are not copied.
	Links    []config.Link
	Src, Dst *kafka.Cluster
	Lanes    Lanes
	Logger   *slog.Logger
	// Interval is the pause between passes; 1 s when 0. The pause is shorter while a topic is waiting, and longer after a slow pass.
	Interval time.Duration
	// Known returns a lane's identity from the state topic. Without it, a mirror that was deleted while Lockstep was down is recreated.
	Known func(model.Lane) (model.Identity, bool)
	// Stored returns the stored identities of all lanes that match accepts. Optional.
	Stored func(match func(model.Lane, model.Identity) bool) map[model.Lane]model.Identity
	// Assigned returns the lanes of matching topics that are assigned to any node. Another node's Syncer may have offered them. Optional.
	Assigned func(match func(topic string) bool) []model.Lane
	// Moved returns the topics that have failed over. Their mirrors are neither created nor grown, and may be deleted. Optional.
	Moved func() ownership.Moved
	// Journal records each topic before and after its creation. Optional.
	Journal Journal
	// Open reports whether new mirrors may get unlimited retention, because package trim can delete their records. Optional.
	Open func() bool
}

// Journal records which topics Lockstep created, and with which configs.
type Journal interface {
	Intend(ctx context.Context, creations []configs.Creation) error
	Created(ctx context.Context, creations []configs.Creation) error
}

const (
	defaultInterval = time.Second
	// firstPause is the pause after a pass that leaves topics waiting; it doubles up to the interval. The leader of a new
	// partition responds after about 0.2 s.
	firstPause = 50 * time.Millisecond
	// longestPause bounds how far slow passes stretch the interval: a new topic is to be copied within 5 s.
	longestPause = 2 * time.Second
	// pausePerPartition stretches the interval on large clusters, up to longestIdlePause: every pass decodes all metadata of both.
	pausePerPartition = 150 * time.Microsecond
	longestIdlePause  = 3 * time.Second
	// onceTimeout is how long Once retries topics in TopicWaiting.
	onceTimeout = 30 * time.Second
)

// Syncer creates and grows the mirrors of one link, and offers its lanes. Its methods may be called from any goroutine.
type Syncer struct {
	o              Options // Link and Links are the initial values; see SetLink
	log            *slog.Logger
	passLock       chan struct{}          // holds an element while a pass runs
	wake           chan struct{}          // holds an element when the next pass should start early
	collisions     collisionCache         // only passes use this field and the rest of this block
	batchSize      int                    // the most topics that the target accepts in one request
	defaults       *configs.BrokerDefault // of the target
	claims         *claims.Journal        // nil: mirrors are not claimed; see UseClaims
	claimer        *claims.Claimer
	unauthorizedAt map[string]time.Time // by source topic; see unauthorizedBackoff
	deletedLoaded  bool                 // loadDeletedTopics has run
	partitionCount atomic.Int64         // partitions of both clusters in the last pass

	mu             sync.Mutex               // guards the fields below; never held across I/O
	link           config.Link              // applies from the next pass on
	links          []config.Link            // all links, including link
	nextLink       *config.Link             // set from Narrow until SetLink
	linkChanged    bool                     // link or nextLink has changed since takeDeselected ran
	previousLink   *config.Link             // the link before SetLink, until recordBaseline has run
	topics         map[string]*trackedTopic // by source name
	baseline       map[string]baselineTopic // see recordBaseline; nil before the first pass
	clusterIDs     [2]string                // source, target
	unknownConfigs map[string]string        // config names that the target does not know, with its error message
	dstBrokers     int                      // live brokers of the target
	unmatchedFor   map[string]int           // consecutive passes without a match, by pattern; also the logged warnings
	unmatched      []config.Unmatched       // the patterns that have reached unmatchedAfter
	scope          *drift.Scope             // of the latest pass; replaced, never modified
}

// trackedTopic is the state that a Syncer keeps of a source topic between passes.
type trackedTopic struct {
	status         TopicStatus
	offered        map[int32]model.Identity // by partition: the identity with which its lane was offered
	skippedConfigs []configs.Left           // see TopicStatus.Left
	newlySelected  bool                     // SetLink added the topic to the selection
	mirrorLost     bool                     // the mirror existed, and was deleted
	recreate       bool                     // Remake allows creating or growing the mirror
	srcMissing     int                      // consecutive Metadata responses without the topic
	dstMissing     int                      // the same for its mirror
	shrunk         int                      // consecutive responses with fewer partitions than lanes
	retry          retry
	refused        refusedLanes
}

// baselineTopic is a source topic's id and partition count at the first pass, or when SetLink selected it.
type baselineTopic struct {
	id    model.TopicID
	parts int
}

// New returns a Syncer. It does no I/O.
func New(o Options) *Syncer {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Interval = cmp.Or(o.Interval, defaultInterval)
	if len(o.Links) == 0 {
		o.Links = []config.Link{o.Link}
	}
	return &Syncer{
		passLock: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		link: o.Link, links: o.Links, batchSize: topicsPerRequest, defaults: configs.NewBrokerDefault(o.Dst),
		o: o, log: o.Logger.With("link", o.Link.Name),
		topics: make(map[string]*trackedTopic), unknownConfigs: make(map[string]string), unauthorizedAt: make(map[string]time.Time),
	}
}

// Run runs passes until ctx is done, and then returns nil. Failures are logged, shown by Topics and retried; only
// ErrClusterChanged stops Run.
func (s *Syncer) Run(ctx context.Context) error {
	var failure grace.Failure
	backoff := pause.Backoff{First: firstPause, Max: s.o.Interval}
	for {
		began := time.Now()
		waiting, err := s.runPass(ctx)
		if errors.Is(err, ErrClusterChanged) {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		s.logPass(&failure, err)
		wait := backoff.Next()
		if waiting == 0 {
			wait = max(s.o.Interval, min(time.Duration(s.partitionCount.Load())*pausePerPartition, longestIdlePause))
			backoff.Reset()
		}
		if !pause.OrWake(ctx, max(wait, min(10*time.Since(began), longestPause)), s.wake) {
			return nil
		}
	}
}

// logPass logs that passes fail, once for each reason, and that they work again.
func (s *Syncer) logPass(failure *grace.Failure, err error) {
	if err == nil {
		if failure.Ended(time.Now()) > 0 {
			s.log.Info("topics can be checked again")
		}
		return
	}
	_, reason := kafka.Classify(err)
	if failure.Failed(time.Now(), string(reason), kafka.Transient(err)) {
		s.log.Warn("cannot check topics", "error", err)
	}
}

// Once runs passes until every topic has all its lanes offered or has failed, which Topics shows. It gives up on waiting
// topics after 30 s, without an error. It returns ErrClusterChanged, or, if ctx is done first, the last pass's error or the
// cause of ctx.
func (s *Syncer) Once(ctx context.Context) error {
	deadline := time.Now().Add(onceTimeout)
	backoff := pause.Backoff{First: firstPause, Max: s.o.Interval}
	for {
		waiting, err := s.runPass(ctx)
		switch {
		case errors.Is(err, ErrClusterChanged):
			return err
		case err == nil && (waiting == 0 || time.Now().After(deadline)):
			return nil
		}
		if !pause.OrWake(ctx, backoff.Next(), s.wake) {
			return cmp.Or(err, fmt.Errorf("wait for %d topics: %w", waiting, context.Cause(ctx)))
		}
	}
}

// Reset forgets the source's cluster id and the topics' state, after the source was replaced on purpose. No pass may be
// running. target is the cluster id that the target must still have.
func (s *Syncer) Reset(target string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clusterIDs = [...]string{"", target}
	s.scope = nil
	clear(s.topics)
}

// Topics returns the status of every known source topic, including skipped ones, sorted by name.
func (s *Syncer) Topics() []TopicStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]TopicStatus, 0, len(s.topics))
	for _, name := range slices.Sorted(maps.Keys(s.topics)) {
		if st := s.topics[name].status; st.State != "" { // empty during the topic's first pass
			out = append(out, st)
		}
	}
	return out
}

// Remake allows a source topic's mirror to be recreated if it was deleted, or grown if another client recreated it with too
// few partitions. All its lanes are then offered again. This needs an operator's command, because the copied records are gone.
// It applies until the lanes have been offered, so a second deletion needs a second Remake.
func (s *Syncer) Remake(name string) {
	s.withTopic(name, func(t *trackedTopic) {
		clear(t.offered)
		t.recreate = true
		t.mirrorLost = false
		t.dstMissing = 0
		t.retry = retry{}
	})
}

// mayRecreate reports whether Remake still applies to a topic. It clears the flag once every lane has been offered.
func (s *Syncer) mayRecreate(w Wanted) (allowed bool) {
	s.withTopic(w.Src.Name, func(t *trackedTopic) {
		t.recreate = t.recreate && len(t.offered) < len(w.Src.Parts)
		allowed = t.recreate
	})
	return allowed
}

// retry is the backoff of a topic that the target failed to create or grow.
type retry struct {
	after    time.Time
	pause    time.Duration
	failures int
}

const longestRetry = 10 * time.Second

func (r *retry) recordFailure(now time.Time, first time.Duration) {
	r.pause = pause.Backoff{First: first, Max: longestRetry}.Delay(r.failures)
	r.after = now.Add(r.pause)
	r.failures++
}

func (r *retry) due(now time.Time) bool { return !now.Before(r.after) }
