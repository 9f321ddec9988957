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

// Observer is a drill's read-only access to both clusters.
type Observer interface {
	// Groups returns the source's groups that the link syncs, with their committed offsets.
	Groups(ctx context.Context) (checkpoint.Picture, error)
	// Lanes returns the lanes of the wanted partitions, or all if want is nil. Their offset maps cover the wanted source offsets,
	// as far as those are copied.
	Lanes(ctx context.Context, want map[checkpoint.Key]int64) (map[checkpoint.Key]Lane, error)
	// Lane returns one lane, whose offset map covers all records copied before the call.
	Lane(ctx context.Context, k checkpoint.Key) (Lane, error)
	// Read returns the records from offset from up to the nth record at or after offset at, or up to the end offset. k has the
	// topic's name on that cluster.
	Read(ctx context.Context, side Side, k checkpoint.Key, from, at int64, n int) (Window, error)
	// Plan returns the same plan as lockstep failover plan.
	Plan(ctx context.Context) (model.FailoverPlan, error)
	// Lag measures how far the target is behind.
	Lag(ctx context.Context) (Lag, error)
	// Promotion dry-runs a failover's changes to the target's topic configs, ACLs and quotas.
	Promotion(ctx context.Context) (map[drift.Kind]drift.Outcome, error)
}

// Trials are a drill's writes to the target. They change only the topics and groups of drills.
type Trials interface {
	// Consume commits offsets for a new group, and consumes as a member of it. It returns the first record of each wanted
	// partition, and how long the commit took.
	Consume(ctx context.Context, group string, from map[checkpoint.Key]int64, want []checkpoint.Key) (Consumed, error)
	// Write creates a topic, produces a record to each partition with acks=all, and reads the records back.
	Write(ctx context.Context, topic string) (partitions int, err error)
	// Seal seals each partition of a topic that Write has created.
	Seal(ctx context.Context, topic string) (Sealed, error)
	// Names lists the topics and groups that have a drill's prefix.
	Names(ctx context.Context) (topics, groups []string, err error)
	// Remove deletes topics and groups, and returns an error for each name that remains.
	Remove(ctx context.Context, topics, groups []string) map[string]error
}

// Consumed is the result of Trials.Consume.
type Consumed struct {
	Commit time.Duration
	First  map[checkpoint.Key]Window // a window of one record
}

// Options configure a drill. Link, Source, Target and Copied are required.
type Options struct {
	Link, Source, Target string
	By                   string                  // who started the drill
	Copied               func(topic string) bool // whether the link copies a topic of the source
	NoGroups             bool                    // groups.sync is false
	StateRead            time.Duration           // how long it took to read the state topic, which a failover does first; 0: not known
	Positions            int                     // the most committed offsets to compare records around; 200 when 0
	Groups               int                     // the most groups to copy; 10 when 0
	Seed                 uint32                  // 0: a random one
	Progress             func(what string)       // called before each check; may be nil
}

const (
	defaultPositions = 200
	defaultGroups    = 10
	recordsAround    = 2 // records compared before an offset, and as many from it on

	checkTimeout   = 3 * time.Minute
	cleanupTimeout = 15 * time.Second
)

// drill holds the state that the checks of one drill share.
type drill struct {
	observer Observer
	trials   Trials
	opts     Options
	report   Report

	// Results of earlier checks.
	offsets        []groupOffset // those that can be translated
	lanes          map[checkpoint.Key]Lane
	groupCount     int // groups with committed offsets in the link's topics
	laneCount      int
	translateTime  time.Duration
	commitTimes    []time.Duration
	sealed         Sealed
	noSeal         bool // the target allows no seal
	scratchWritten bool

	mu      sync.Mutex // guards created and commitTimes while copies of groups consume
	created []string   // topics and groups that may exist on the target
}

// Run runs all checks, and then deletes the topics and groups that they created, even if ctx is cancelled. In that case it
// returns an error, and the report so far.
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
	o.Positions = cmp.Or(o.Positions, defaultPositions)
	o.Groups = cmp.Or(o.Groups, defaultGroups)
	o.Seed = cmp.Or(o.Seed, rand.Uint32(), 1)
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	return &drill{observer: observer, trials: trials, opts: o, report: Report{ID: newID(now), Link: o.Link, Source: o.Source, Target: o.Target,
		At: now.UTC().Truncate(time.Millisecond), By: o.By, Seed: o.Seed, RTO: RTO{Parts: []Part{}}}}
}

// step is one check. run adds findings to f and returns a summary, or an error if the check could not be run.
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

var errCheckTimeout = errors.New("the check took too long")
