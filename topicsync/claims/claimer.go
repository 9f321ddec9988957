package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	// readTimeout bounds reading state topics in one pass, writeTimeout storing claims.
	readTimeout  = 3 * time.Second
	writeTimeout = 10 * time.Second
	// waitTimeout is how long a link waits for another link's pending claim, and for a state topic of its source.
	waitTimeout = 15 * time.Second
	// retryEvery is how often a refused topic or a failed check is tried again, checkEvery how often all others are checked.
	retryEvery = 5 * time.Second
	checkEvery = 30 * time.Second
	// targetEvery is how often held claims are compared with the target's state topics, which are read from their start for it.
	targetEvery = 10 * time.Minute
)

// errAnnouncing says that a claim has to be stored as pending, and the other state topics read again, before it can be held.
var errAnnouncing = errors.New("the target topic is being claimed")

// Claimer claims the mirrors of one link. It is used by one goroutine at a time.
type Claimer struct {
	journal        *Journal
	log            *slog.Logger
	source, target peers

	claims       map[string]claim     // this link's, by source topic; nil before the first check
	changes      int                  // Journal.Changes when claims was loaded
	waitingSince map[string]time.Time // by source topic, while its claim is undecided
	targetUnread bool                 // reading a state topic of the target failed transiently
	logged       []Warning
	// nextCheck is when to check again if nothing changes. From nextTargetRead on, a check also reads the target's state topics.
	nextCheck, nextTargetRead time.Time
}

// New returns the claimer of the journal's link. It does no I/O. The caller closes it.
func New(journal *Journal, src, dst *kafka.Cluster, log *slog.Logger) *Claimer {
	return &Claimer{
		journal: journal, log: cmp.Or(log, slog.New(slog.DiscardHandler)), waitingSince: make(map[string]time.Time),
		source: peers{cluster: src, byLink: make(map[string]*peer)},
		target: peers{cluster: dst, ownLink: journal.log.Link(), byLink: make(map[string]*peer)},
	}
}

// Close stops following the state topics of other links. A later Claim starts from the beginning.
func (c *Claimer) Close() {
	c.source.close()
	c.target.close()
	c.claims = nil
	c.nextCheck = time.Time{}
	c.nextTargetRead = time.Time{}
	clear(c.waitingSince)
}

// Request lists the mirrors to claim, with the metadata of the current pass.
type Request struct {
	Link     config.Link
	Src, Dst kafka.Meta // with all topics
	Topics   []Topic
	// Selected reports whether the link still selects a source topic that is not among Topics. If not, its claim is released.
	Selected func(topic string) bool
}

// Claim claims the mirrors of the request and releases those of topics that are no longer selected. It returns the topics
// whose mirrors must not be created, changed or written, each with a [*Refusal] or the reason for waiting. While all claims
// are held and nothing changes, most calls send no request.
func (c *Claimer) Claim(ctx context.Context, r Request) map[string]error {
	c.load()
	in := c.newInput(r)
	unused := c.releaseUnused(r)
	undecided, refused := c.countUndecided(r, in.failovers)
	mayConflict := undecided > 0 || c.target.changed(r.Dst)
	if !mayConflict && len(unused) == 0 && time.Now().Before(c.nextCheck) && !c.source.changed(r.Src) {
		return refused
	}
	withTarget := mayConflict || len(refused) > 0 || c.targetUnread || time.Now().After(c.nextTargetRead)
	c.readPeers(ctx, r.Src, r.Dst, withTarget, readTimeout)
	blocked, err := c.decideAndStore(ctx, r, in, unused)
	if err == nil && slices.ContainsFunc(r.Topics, func(t Topic) bool { return c.claims[t.Name].State == pending }) {
		if err = c.rereadPeers(ctx); err == nil {
			in.announced = true
			blocked, err = c.decideAndStore(ctx, r, in, nil)
		}
	}
	if err != nil || len(blocked) > 0 || c.targetUnread {
		c.nextCheck = time.Now().Add(retryEvery)
		return blocked
	}
	c.target.close() // a held claim wins against new ones, so there is nothing to follow
	c.nextCheck = time.Now().Add(checkEvery)
	return blocked
}

// Preview returns the refusals, by source topic, and the warnings that Claim would produce. It stores nothing, and reads for
// at most timeout.
func (c *Claimer) Preview(ctx context.Context, r Request, timeout time.Duration) (map[string]Refusal, []Warning) {
	c.load()
	c.readPeers(ctx, r.Src, r.Dst, true, timeout)
	in := c.withPeerClaims(c.newInput(r), 0, 0)
	refusals := make(map[string]Refusal)
	warnings := slices.Concat(in.source.warnings, in.target.warnings)
	for _, t := range r.Topics {
		next, why := in.decide(t, c.claims[t.Name], false)
		if next.State == released && next.Refusal != nil {
			refusals[t.Name] = *next.Refusal
		} else if w, ok := in.secondWriterWarning(t); ok && why == nil {
			warnings = append(warnings, w)
		}
	}
	return refusals, warnings
}

// load updates c.claims from the journal.
func (c *Claimer) load() {
	switch changes := c.journal.Changes(); {
	case c.claims == nil:
		c.claims, c.changes = c.journal.all(), changes
	case changes != c.changes:
		maps.Copy(c.claims, c.journal.claims.All())
		c.changes = changes
	}
}

func (c *Claimer) newInput(r Request) input {
	failovers, _ := c.journal.failovers()
	return input{link: r.Link.Name, reverse: r.Link.ReverseOf != "", failovers: failovers,
		srcID: r.Src.ClusterID, dstID: r.Dst.ClusterID, srcName: c.source.cluster.Name(), dstName: c.target.cluster.Name()}
}

// releaseUnused returns, for the caller to store, a released claim for each one that the link no longer needs. The mirror of a
// deleted source topic stays claimed.
func (c *Claimer) releaseUnused(r Request) map[string]claim {
	wanted := xslices.Set(r.Topics, func(t Topic) string { return t.Name })
	out := make(map[string]claim)
	for topic, was := range c.claims {
		_, exists := r.Src.Topics[topic]
		switch {
		case wanted[topic], was.State == released && was.Refusal == nil:
		case (was.State == held || was.State == released && exists) && r.Selected(topic):
		default:
			out[topic] = claim{Mirror: was.Mirror, State: released}
			delete(c.waitingSince, topic)
		}
	}
	return out
}

// countUndecided counts the topics that are neither held nor refused, and returns the refused ones.
func (c *Claimer) countUndecided(r Request, failovers int) (undecided int, refused map[string]error) {
	refused = make(map[string]error)
	for _, t := range r.Topics {
		switch was := c.claims[t.Name]; {
		case was.holds(t, failovers):
		case was.Mirror == t.Mirror && was.State == released && was.Refusal != nil:
			refused[t.Name] = was.Refusal
		default:
			undecided++
		}
	}
	return undecided, refused
}

// holds reports whether the claim is held for the topic's current mirror, and no failover has voided it since.
func (c claim) holds(t Topic, failovers int) bool {
	return c.State == held && c.Mirror == t.Mirror && c.Stops == failovers
}

// readPeers reads the other links' state topics on the source, and optionally on the target.
func (c *Claimer) readPeers(ctx context.Context, src, dst kafka.Meta, withTarget bool, timeout time.Duration) {
	var reading sync.WaitGroup
	if withTarget {
		c.nextTargetRead = time.Now().Add(targetEvery)
		reading.Go(func() { c.target.read(ctx, dst, timeout) })
	}
	c.source.read(ctx, src, timeout)
	reading.Wait()
}

// rereadPeers lists and reads the state topics after pending claims were stored.
func (c *Claimer) rereadPeers(ctx context.Context) error {
	var src kafka.Meta
	var srcErr error
	var listing sync.WaitGroup
	listing.Go(func() { src, srcErr = c.source.cluster.Metadata(ctx) })
	dst, err := c.target.cluster.Metadata(ctx)
	listing.Wait()
	if err = cmp.Or(err, srcErr); err != nil {
		return err
	}
	c.readPeers(ctx, src, dst, true, readTimeout)
	return nil
}

// withPeerClaims adds the other links' claims from the last read. The timeouts say how long an unreadable state topic on each
// cluster blocks new claims before it becomes a warning.
func (c *Claimer) withPeerClaims(in input, srcTimeout, dstTimeout time.Duration) input {
	in.now = time.Now()
	in.source = c.source.summarize(srcTimeout, "a cycle of links would not be detected")
	in.target = c.target.summarize(dstTimeout, "a second link writing a mirror would not be detected")
	if in.reverse {
		in.source.warnings, in.source.err = nil, nil
	}
	return in
}

// decideAndStore decides every claim from the last read, stores the results with the given changes, and returns the blocked
// topics. A pending claim is stored again before each reread: an earlier write with an unknown outcome may have replaced it.
func (c *Claimer) decideAndStore(ctx context.Context, r Request, in input, changes map[string]claim) (map[string]error, error) {
	in = c.withPeerClaims(in, waitTimeout, math.MaxInt64) // another writer's claim may be in any state topic of the target
	blocked := make(map[string]error)
	write := make(map[string]claim, len(changes))
	maps.Copy(write, changes)
	warnings := slices.Concat(in.source.warnings, in.target.warnings)
	for _, t := range r.Topics {
		was := c.claims[t.Name]
		since, waits := c.waitingSince[t.Name]
		next, why := in.decide(t, was, waits && in.now.Sub(since) > waitTimeout)
		if !was.Stored || !next.equal(was) || next.State == pending && !in.announced {
			write[t.Name] = next
		}
		if _, refused := errors.AsType[*Refusal](why); why == nil || refused {
			delete(c.waitingSince, t.Name)
		} else if !waits {
			c.waitingSince[t.Name] = in.now
		}
		if why != nil {
			blocked[t.Name] = why
		} else if w, ok := in.secondWriterWarning(t); ok {
			warnings = append(warnings, w)
		}
	}
	c.targetUnread = in.target.err != nil
	if err := c.store(ctx, write, warnings); err != nil {
		for _, t := range r.Topics {
			newlyHeld := blocked[t.Name] == nil && !c.claims[t.Name].holds(t, in.failovers)
			if newlyHeld || errors.Is(blocked[t.Name], errAnnouncing) {
				blocked[t.Name] = fmt.Errorf("claim target topic %s: %w", t.Mirror, err)
			}
		}
		return blocked, err
	}
	return blocked, nil
}

func (c *Claimer) store(ctx context.Context, claims map[string]claim, warnings []Warning) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := c.journal.put(ctx, claims, warnings); err != nil {
		return err
	}
	for _, w := range warnings {
		if !slices.Contains(c.logged, w) {
			c.log.Warn("cannot rule out a conflict with another link", "detail", w.Detail, "remedy", w.Remedy)
		}
	}
	c.logged = warnings
	c.load()
	return nil
}
