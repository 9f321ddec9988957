package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Observer is what a drill looks at on both clusters. Nothing of it changes anything.
type Observer interface {
	// Groups returns the source's groups that the link keeps, with their positions.
	Groups(ctx context.Context) (checkpoint.Picture, error)
	// Lanes returns the lanes of the wanted partitions, of all when want is nil. Their maps reach the wanted source offsets
	// where the copying does.
	Lanes(ctx context.Context, want map[checkpoint.Key]int64) (map[checkpoint.Key]Lane, error)
	// Lane returns one lane with everything that its copy holds at the time of the call.
	Lane(ctx context.Context, k checkpoint.Key) (Lane, error)
	// Read returns what a consumer gets from offset from on, up to the nth record at or behind offset at, or to the end. The
	// topic has the name that it has on that side.
	Read(ctx context.Context, side Side, k checkpoint.Key, from, at int64, n int) (Window, error)
	// Plan is how a failover would go now, as lockstep failover plan answers.
	Plan(ctx context.Context) (model.FailoverPlan, error)
	// Lag measures how far the target is behind.
	Lag(ctx context.Context) (Lag, error)
	// Promotion tells what a promotion of the target would do, and what only people can.
	Promotion(ctx context.Context) (map[drift.Kind]drift.Outcome, error)
}

// Trials are what a drill does on the target, all of it with topics and groups of its own names.
type Trials interface {
	// Consume commits positions for a group that does not exist yet, and lets a member of it read. It returns the first record of
	// each wanted partition, and how long the commit took.
	Consume(ctx context.Context, group string, from map[checkpoint.Key]int64, want []checkpoint.Key) (Consumed, error)
	// Write makes a topic, writes into each of its partitions for all replicas to have it, and reads it back.
	Write(ctx context.Context, topic string) (partitions int, err error)
	// Seal ends all terms in each partition of that topic.
	Seal(ctx context.Context, topic string) (Sealed, error)
	// Names lists all topics and groups that drills have made.
	Names(ctx context.Context) (topics, groups []string, err error)
	// Remove deletes topics and groups, and returns what is left and why.
	Remove(ctx context.Context, topics, groups []string) map[string]error
}

// Consumed is what a copy of a group read.
type Consumed struct {
	Commit time.Duration
	First  map[checkpoint.Key]Window // a window of one record
}

// Options say how a drill is done. The zero value is usable but for the names.
type Options struct {
	Link, Source, Target string
	By                   string                  // who asked for it
	Copied               func(topic string) bool // whether the link copies a topic of the source
	NoGroups             bool                    // the link is set to keep none
	StateRead            time.Duration           // how long it took to read the state topic, which a failover does first; 0: not known
	Positions            int                     // at most so many are looked at on both clusters; 200 when 0
	Groups               int                     // at most so many are copied; 10 when 0
	Seed                 uint32                  // 0: a random one
	Progress             func(what string)       // called before each check; nil: nobody watches
}

const (
	defaultPositions = 200
	defaultGroups    = 10
	recordsAround    = 2 // records that are compared before a position, and behind it

	checkTimeout   = 3 * time.Minute
	cleanupTimeout = 15 * time.Second
)

// drill is one drill.
type drill struct {
	observer Observer
	trials   Trials
	opts     Options
	report   Report

	// What earlier checks found.
	offsets        []groupOffset // that have a place on the target
	lanes          map[checkpoint.Key]Lane
	groupCount     int // with positions in the link's topics
	laneCount      int // lanes of the link
	translateTime  time.Duration
	commitTimes    []time.Duration
	sealed         Sealed
	noSeal         bool // nobody may seal
	scratchWritten bool // the topic can be written

	mu      sync.Mutex // guards the fields below
	created []string   // topics and groups that are there, or may be
}

// Run makes a drill. What it made on the target is removed at the end, also when ctx ends: then the error says so, and the
// report has what was found until then.
func Run(ctx context.Context, observer Observer, trials Trials, o Options) (Report, error) {
	began := time.Now()
	d := newDrill(observer, trials, o, began)
	for _, s := range d.steps() {
		d.runCheck(ctx, checkTimeout, s)
		if ctx.Err() != nil {
			break
		}
	}
	d.runCheck(context.WithoutCancel(ctx), cleanupTimeout, step{CheckCleanup, "cleaning up", d.cleanup})
	d.report.Seconds = time.Since(began).Seconds()
	d.report.Result = OK
	for _, c := range d.report.Checks {
		d.report.Result = worse(d.report.Result, c.Result)
	}
	if ctx.Err() != nil {
		return d.report, fmt.Errorf("the drill of link %s did not finish: %w", o.Link, context.Cause(ctx))
	}
	return d.report, nil
}

func newDrill(observer Observer, trials Trials, o Options, now time.Time) *drill {
	o.Positions, o.Groups = cmp.Or(o.Positions, defaultPositions), cmp.Or(o.Groups, defaultGroups)
	o.Seed = cmp.Or(o.Seed, rand.Uint32(), 1)
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	return &drill{observer: observer, trials: trials, opts: o, report: Report{ID: newID(now), Link: o.Link, Source: o.Source, Target: o.Target,
		At: now.UTC().Truncate(time.Millisecond), By: o.By, Seed: o.Seed, RTO: RTO{Parts: []Part{}}}}
}

// step is a check and how it is done. run returns what was seen, and findings; its error means that it could not be run.
type step struct {
	name, progress string
	run            func(ctx context.Context, f *findings) (string, error)
}

// CheckCount returns the number of checks in a drill; the last one is the cleanup.
func CheckCount() int { return len(new(drill).steps()) + 1 }

func (d *drill) steps() []step {
	return []step{
		{CheckPlan, "planning a failover", d.checkPlan},
		{CheckTranslation, "translating committed offsets", d.checkTranslation},
		{CheckRecords, "comparing records around committed offsets", d.checkRecords},
		{CheckGroups, "consuming with copies of groups", d.checkGroups},
		{CheckWrite, "writing on the target", d.checkWrite},
		{CheckSeal, "sealing", d.checkSeal},
		{CheckPromotion, "checking what a promotion would change", d.checkPromotion},
		{CheckRPO, "measuring how far the target is behind", d.measureRPO},
		{CheckRTO, "estimating how long a failover would take", d.estimateRTO},
	}
}

func (d *drill) runCheck(ctx context.Context, limit time.Duration, s step) {
	d.opts.Progress(s.progress)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errCheckTimeout)
	defer cancel()
	began := time.Now()
	var f findings
	detail, err := s.run(ctx, &f)
	c := f.check(s.name, detail)
	if err != nil {
		c.Result, c.Detail = worse(c.Result, NotRun), truncate(err.Error())
	}
	c.Seconds = time.Since(began).Seconds()
	d.report.Checks = append(d.report.Checks, c)
}

// errCheckTimeout is the cause when a check takes too long.
var errCheckTimeout = errors.New("the check took too long")
