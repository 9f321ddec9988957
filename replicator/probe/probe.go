package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// The results of a fact.
const (
	OK       = "ok"
	Failed   = "failed"
	Warning  = "warning"   // the fact does not hold, but no promise depends on it alone
	NotTried = "not tried" // a fact that this one depends on is not OK
)

// Fact is the result of checking one broker behaviour on the target.
type Fact struct {
	Name   string `json:"fact"`
	Result string `json:"result"` // OK, Warning, Failed or NotTried
	Detail string `json:"detail"` // the observation, or the error
	For    string `json:"for"`    // the promise or operation that needs the fact; "" if it is only informational
}

// Report holds the results of all facts, and of the promises that depend on them.
type Report struct {
	Cluster  string    `json:"cluster"`
	Topic    string    `json:"topic"` // the scratch topic, which is deleted at the end
	Facts    []Fact    `json:"facts"`
	Promises []Promise `json:"promises"`
	// Leftovers are the scratch topics of probes that were killed. Removed lists those that this probe deleted.
	Leftovers []string `json:"leftovers,omitempty"`
	Removed   []string `json:"removed,omitempty"`
}

// Options configure a probe. The zero value is usable.
type Options struct {
	Logger   *slog.Logger
	Progress func(what string) // called before each step; may be nil
}

const (
	stepTimeout    = 30 * time.Second
	cleanupTimeout = 20 * time.Second
)

// Run probes a target. It returns an error if the scratch topic cannot be created or deleted, or if ctx ends. The report then
// holds the facts that were checked so far.
func Run(ctx context.Context, dst *kafka.Cluster, o Options) (r Report, err error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		return r, err
	}
	p := &prober{dst: dst, opt: o, codecs: codecs, id: newID(time.Now()), report: Report{Cluster: dst.Name()}, results: make(map[string]string)}
	p.report.Topic = TopicPrefix + p.id
	defer func() { // runs even after ctx has ended, with its own timeout
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		o.Progress("deleting " + p.report.Topic)
		err = errors.Join(err, p.deleteTopic(ctx, p.report.Topic))
		r = p.report
	}()
	p.removeLeftovers(ctx)
	o.Progress("making " + p.report.Topic)
	if err := p.createTopic(ctx); err != nil {
		return r, err
	}
	for _, s := range p.steps() {
		p.runStep(ctx, s)
		if ctx.Err() != nil {
			return r, fmt.Errorf("probe cluster %s: %w", dst.Name(), context.Cause(ctx))
		}
	}
	p.report.Promises = promises(p.results)
	return r, nil
}

// prober holds the state of one Run. Its steps share one partition, and each continues where the previous one stopped.
type prober struct {
	dst     *kafka.Cluster
	opt     Options
	codecs  *batch.Codecs
	id      string // the scratch topic's name after TopicPrefix
	report  Report
	results map[string]string // Fact.Result by Fact.Name

	replication  int16 // the scratch topic's replication factor
	topicCreated bool
	part         kafka.Part
	leader       int32
	// The probe produces as a lane does. records counts the records that consumers should see.
	term             model.Term
	nextSeq          int32
	endOffset        int64
	records          int
	lastRecordOffset int64
}

// step checks one fact. check returns the detail for the report, or an error if the fact does not hold.
type step struct {
	name, neededFor string
	dependsOn       []string // facts that must be OK, or the step is skipped
	warnOnly        bool     // a failure is a Warning: another fact can replace this one, or no promise needs it
	check           func(ctx context.Context) (string, error)
}

func (p *prober) runStep(ctx context.Context, s step) {
	f := Fact{Name: s.name, Result: OK, For: s.neededFor}
	if i := slices.IndexFunc(s.dependsOn, func(name string) bool { return p.results[name] != OK }); i >= 0 {
		f.Result, f.Detail = NotTried, "depends on: "+s.dependsOn[i]
	} else {
		p.opt.Progress(s.name)
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		p.refreshEndOffset(ctx)
		detail, err := s.check(ctx)
		f.Detail = detail
		if err != nil {
			f.Result, f.Detail = Failed, err.Error()
		}
		if err != nil && s.warnOnly {
			f.Result = Warning
		}
	}
	p.results[s.name] = f.Result
	p.report.Facts = append(p.report.Facts, f)
}

// refreshEndOffset reads the real end offset, in case the previous step failed after it had written something.
func (p *prober) refreshEndOffset(ctx context.Context) {
	if end, err := p.logEnd(ctx); err == nil {
		p.endOffset = end
	}
}

// The facts' names, as the report shows them.
const (
	factProducer         = "a producer id with an epoch is handed out"
	factFetched          = "a fetched batch is taken with a patched header"
	factHeaders          = "the log keeps producer id, epoch and sequence"
	factDuplicate        = "the same batch again is recognised"
	factSkip             = "a sequence that skips ahead is refused"
	factTimestamps       = "records keep their times"
	factOldTimestamps    = "records ten years old are taken"
	factUnknownProducer  = "an unknown producer starts at any sequence"
	factDescribe         = "DescribeProducers shows the last sequence"
	factEpoch            = "the next epoch starts at 0 and ends the old one"
	factDirect           = "a direct marker ends the old epoch"
	factTxn              = "an aborted transaction ends the old epoch"
	factInvisible        = "markers are invisible to consumers"
	factDelete           = "records can be deleted up to the end"
	factProducerRetained = "the producer is known after that"
	factCompacted        = "a compacted topic can be made"
	factSize             = "the largest batch"
	factProducerIDExpiry = "when producers are forgotten"
	factTxnIDExpiry      = "when transactional ids are forgotten"
)

// The promises and operations that need facts.
const (
	promiseCopy      = "copied once, in order, unchanged"
	promiseTranslate = "offsets translate exactly"
	promiseSeal      = "nothing of an older term after a seal"
	promiseGaps      = "what is missing stands in the ledger"
	forRebuild       = "lanes rebuild"
	forTrimmed       = "recovery of a trimmed log"
)

func (p *prober) steps() []step {
	return []step{
		{factProducer, promiseCopy, nil, false, p.checkProducerID},
		{factFetched, promiseCopy, []string{factProducer}, false, p.checkPassThrough},
		{factHeaders, promiseTranslate, []string{factFetched}, false, p.checkHeaders},
		{factDuplicate, promiseCopy, []string{factFetched}, false, p.checkDuplicate},
		{factSkip, promiseCopy, []string{factFetched}, false, p.checkSequenceSkip},
		{factTimestamps, promiseCopy, nil, false, p.checkTimestampType},
		{factOldTimestamps, "", []string{factFetched}, true, p.checkOldTimestamps},
		{factUnknownProducer, "", []string{factFetched}, true, p.checkUnknownProducer},
		{factDescribe, forTrimmed, []string{factFetched}, true, p.checkDescribeProducers},
		{factEpoch, promiseSeal, []string{factFetched}, false, p.checkNextEpoch},
		{factDirect, promiseSeal, []string{factEpoch}, true, p.checkDirectSeal},
		{factTxn, promiseSeal, []string{factFetched}, true, p.checkTransactionSeal},
		{factInvisible, promiseSeal, []string{factFetched}, false, p.checkMarkersHidden},
		{factDelete, forRebuild, []string{factFetched}, true, p.checkDeleteRecords},
		{factProducerRetained, "", []string{factDelete}, true, p.checkProducerRetained},
		{factCompacted, promiseGaps, nil, false, p.checkCompactedTopic},
		{factSize, "", nil, true, p.checkMaxBatchSize},
		{factProducerIDExpiry, "", nil, true, p.checkProducerIDExpiry},
		{factTxnIDExpiry, "", nil, true, p.checkTxnIDExpiry},
	}
}
