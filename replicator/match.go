package replicator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// A match compares the source with a copy that another program left on the target, to find where the lane can resume. It runs
// outside of the opener, since it can take hours. Matching only reads; adopt.go stores the result.

var (
	// ErrWriterActive says that another program may still write the target partition.
	ErrWriterActive = errors.New("another producer is active")
	// ErrOpenTransaction says that the target partition has an open transaction.
	ErrOpenTransaction = errors.New("a transaction is open")
	// ErrUnmatched says that the records do not show where to resume, and that a retry would not change that.
	ErrUnmatched = errors.New("cannot be adopted")
)

const (
	// MatchesAtOnce is how many partitions of a link one process compares at a time.
	MatchesAtOnce = 8
	// TransactionPatience is how long a match waits for an open transaction. It outlasts that of a killed producer with Kafka's
	// defaults: a timeout of one minute, which the coordinator checks every ten seconds.
	TransactionPatience = 90 * time.Second
	// matchRetry is the pause before a match is tried again.
	matchRetry = 2 * time.Second
)

// MatchRequest names a lane to match.
type MatchRequest struct {
	Lane     model.Lane
	Identity model.Identity
	Whole    bool // map the entire log, not only as far back as groups need
	Empty    bool // the target partition holds nothing, so it is only checked for other producers
}

// PreparedMatch is a lane whose target was checked. Err says why it must not be adopted now; Run is nil if it cannot be
// compared either.
type PreparedMatch struct {
	Err error
	Run func(context.Context) (Match, error)
	// Unchecked says what could not be checked about other producers.
	Unchecked string
	// ResumeAt is, for an empty partition, the source offset after what the other program recorded as copied; 0 if that does not count.
	ResumeAt int64
}

// Match is where a lane resumes, with the map of the range that was compared.
type Match struct {
	model.Match
	Map      *offsetsync.Map
	Unmapped *offsetsync.Unmapped
	Groups   *offsetsync.AdoptedGroups
}

// Adopting configures the adoption of other programs' copies.
type Adopting struct {
	// Prepare returns one result for each request. Without it no lane can be matched.
	Prepare func(context.Context, []MatchRequest) []PreparedMatch
	// Automatic matches and adopts every lane that would stop as not_empty.
	Automatic bool
	// CheckEmpty has a new lane with an empty target wait for the other program to stop, as it does with Automatic.
	CheckEmpty bool
	// Patience is the timeout of that wait; 0 is none.
	Patience time.Duration
	// Adopted is called when a lane was adopted. It must not block. Optional.
	Adopted func()
}

// matcher runs the matches of a link.
type matcher struct {
	*link
	slots           chan struct{} // holds an element for each comparison that runs
	uncheckedLogged atomic.Bool   // see noteUnchecked
}

// matchJob is one match of a lane.
type matchJob struct {
	lane      *lane
	req       MatchRequest
	automatic bool // the opener started the job, not an operator's command
	began     time.Time
	done      chan struct{}

	// The lane's lock guards the fields below.
	activity  string    // what the job is doing, as shown to operators
	unchecked string    // see PreparedMatch.Unchecked
	ended     time.Time // zero until done is closed
	match     Match
	err       error
	reported  bool // an operator has seen err
}

const (
	checkingTarget   = "checking that no other producer writes the target partition"
	comparingRecords = "comparing the target's records with the source's"
)

func (mt *matcher) newJobLocked(l *lane, req MatchRequest, automatic bool) *matchJob {
	j := &matchJob{lane: l, req: req, automatic: automatic, began: mt.now(), done: make(chan struct{})}
	l.control.match = j
	j.showLocked(model.StateOpening, model.ReasonNone, checkingTarget)
	return j
}

// automaticJob returns a new job for a lane in the opener, or nil if one is under way.
func (mt *matcher) automaticJob(l *lane, empty bool) *matchJob {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j := l.control.match; l.control.intent != nil || j != nil && j.automatic && j.ended.IsZero() && j.req.Identity == l.ident {
		return nil
	}
	return mt.newJobLocked(l, MatchRequest{Lane: l.id, Identity: l.ident, Empty: empty}, true)
}

// wantedLocked reports whether the lane still waits for the job. Once it does not, it never will.
func (j *matchJob) wantedLocked() bool {
	l := j.lane
	waits := l.phase.stopped() && l.reason == model.ReasonNotEmpty
	if j.automatic {
		waits = l.mayOpenLocked()
	}
	if !waits && l.control.match == j {
		l.control.match = nil
	}
	return l.control.match == j
}

func (j *matchJob) wanted() bool {
	j.lane.mu.Lock()
	defer j.lane.mu.Unlock()
	return j.wantedLocked()
}

func (j *matchJob) show(s model.State, r model.Reason, activity string) {
	j.lane.mu.Lock()
	defer j.lane.mu.Unlock()
	j.showLocked(s, r, activity)
}

// showLocked notes what the job does. A lane that an operator has matched stays stopped meanwhile.
func (j *matchJob) showLocked(s model.State, r model.Reason, activity string) {
	j.activity = activity
	if j.automatic && j.wantedLocked() {
		j.lane.fault.since = time.Time{}
		j.lane.reportLocked(s, r, activity, j.lane.m.now())
	}
}

// start runs jobs in the background. They share the requests that check their targets.
func (mt *matcher) start(jobs []*matchJob) {
	if len(jobs) == 0 {
		return
	}
	mt.spawn(func(ctx context.Context) {
		for jobs = mt.prepare(ctx, jobs); len(jobs) > 0 && mt.pause(ctx, matchRetry); {
			jobs = mt.prepare(ctx, jobs)
		}
	})
}

// prepare starts the comparison of the jobs whose target is ready, and returns those that wait.
func (mt *matcher) prepare(ctx context.Context, jobs []*matchJob) (waiting []*matchJob) {
	var reqs []MatchRequest
	jobs = slices.DeleteFunc(jobs, func(j *matchJob) bool {
		if !j.wanted() {
			j.end(Match{}, errReleased)
			return true
		}
		reqs = append(reqs, j.req)
		return false
	})
	if len(jobs) == 0 {
		return nil
	}
	for i, p := range mt.opt.Adopting.Prepare(ctx, reqs) {
		switch j := jobs[i]; {
		case ctx.Err() != nil:
			return nil
		case p.Err == nil && j.req.Empty:
			j.handToOpener(&intent{kind: model.OrderAdopt, adoption: &adoption{Match: model.Match{ResumeAt: p.ResumeAt}, empty: true}, result: make(chan error, 1)})
		case p.Err == nil:
			j.noteUnchecked(p.Unchecked)
			j.show(model.StateOpening, model.ReasonNone, comparingRecords)
			mt.spawn(func(ctx context.Context) { mt.runMatch(ctx, j, p.Run) })
		case mt.shouldRetry(j, p.Err):
			j.show(model.StateRetrying, model.ReasonNotEmpty, p.Err.Error())
			waiting = append(waiting, j)
		default:
			j.end(Match{}, p.Err)
		}
	}
	return waiting
}

// noteUnchecked keeps a warning for the job's command, and logs the link's first one.
func (j *matchJob) noteUnchecked(text string) {
	if m := j.lane.m; text != "" && !m.matcher.uncheckedLogged.Swap(true) {
		m.log.Warn("adopting without a check", "detail", text)
	}
	j.lane.mu.Lock()
	defer j.lane.mu.Unlock()
	j.unchecked = text
}

// shouldRetry reports whether a job is prepared again after an error.
func (mt *matcher) shouldRetry(j *matchJob, err error) bool {
	waited, timeout := mt.now().Sub(j.began), mt.opt.Adopting.Patience
	if !j.automatic {
		return errors.Is(err, ErrOpenTransaction) && waited < TransactionPatience
	}
	return !endsMatch(err) && (timeout == 0 || waited < timeout)
}

// endsMatch reports whether an error of matching needs an operator.
func endsMatch(err error) bool {
	if errors.Is(err, ErrWriterActive) || errors.Is(err, ErrOpenTransaction) || errors.Is(err, offsetsync.ErrForestalled) {
		return false
	}
	action, _ := kafka.Classify(err)
	return action == kafka.Stop || errors.Is(err, ErrUnmatched)
}

// runMatch compares a lane when its turn has come, and gives up if the lane is paused or moves to another node.
func (mt *matcher) runMatch(ctx context.Context, j *matchJob, run func(context.Context) (Match, error)) {
	select {
	case mt.slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	watched, cancel := context.WithCancel(ctx)
	defer cancel()
	mt.spawn(func(context.Context) {
		for j.wanted() && mt.pause(watched, time.Second) {
		}
		cancel()
	})
	match, err := run(watched)
	<-mt.slots
	var it *intent
	if err == nil && j.automatic && j.wanted() {
		it, err = mt.storeMatch(watched, j.req, match)
	}
	switch {
	case ctx.Err() != nil:
	case it != nil:
		j.handToOpener(it)
	case err != nil && j.wanted() && j.automatic && mt.shouldRetry(j, err):
		j.show(model.StateRetrying, model.ReasonNotEmpty, err.Error())
		mt.after(matchRetry, func() { mt.start([]*matchJob{j}) })
	default:
		j.end(match, err)
	}
}

// end records a job's result. The lane of an automatic one stops on an error.
func (j *matchJob) end(match Match, err error) {
	l := j.lane
	l.mu.Lock()
	defer l.mu.Unlock()
	j.match = match
	j.err = err
	j.ended = l.m.now()
	close(j.done)
	if j.automatic && err != nil && j.wantedLocked() {
		j.reported = true
		l.stopLocked(model.ReasonNotEmpty, err.Error())
	}
}

// handToOpener ends an automatic job whose map is stored, or that needs none.
func (j *matchJob) handToOpener(it *intent) {
	l := j.lane
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.wantedLocked() {
		it.automatic = true
		l.control.match = nil
		l.control.intent = it
		l.m.opener.openQ.push(l)
	}
}

// adviceLocked returns the remedy of the lane's reason.
func (l *lane) adviceLocked(skipTo int64) model.Advice {
	switch j := l.control.match; {
	case l.reason == model.ReasonUnreadable && l.rules != nil && l.rules.missing:
		return model.Say(model.MissingFieldRemedy)
	case l.limits.Compacted && (l.reason == model.ReasonDiverged || l.reason == model.ReasonSourceTruncated || l.reason == model.ReasonPlanLost):
		return model.Say("the mirror is compacted only: before a rebuild, check that the source works, delete the mirror, and wait for target_lost").And(model.LaneAdvice(l.reason, l.id, skipTo))
	case j == nil || l.reason != model.ReasonNotEmpty:
	case !l.phase.stopped():
		return model.Say("stop the program that writes the target topic, if it still runs; the lane resumes automatically")
	case errors.Is(j.err, ErrUnmatched):
		return model.UnmatchedAdvice(l.id)
	}
	return model.LaneAdvice(l.reason, l.id, skipTo)
}

// logAdopted logs a lane's match, with one line for each kind of note. It bypasses logLimited, since nothing else keeps the notes.
func (op *opener) logAdopted(id model.Lane, match model.Match) {
	log := op.log.With("topic", id.Topic, "partition", id.Partition)
	log.Info("lane adopted", "src_next", match.ResumeAt, "dst_next", match.TargetEnd, "mapped_from", match.MappedFrom, "bytes_read", match.BytesRead)
	var texts []string
	for i, n := range match.Notes {
		texts = append(texts, n.Text)
		if i+1 == len(match.Notes) || match.Notes[i+1].Kind != n.Kind {
			noted := log.With("kind", n.Kind, "detail", strings.Join(texts, "; "))
			if n.Kind == model.NoteRewind || n.Kind == model.NoteKept || n.Kind == model.NoteForward {
				noted.Warn("committed offsets on the target differ from the source's")
			} else {
				noted.Warn("the adopted copy is not exact")
			}
			texts = nil
		}
	}
}

// MatchText says what adopting does after a match.
func MatchText(m model.Match) string {
	return fmt.Sprintf("resumes at source offset %d and target offset %d; offsets translate exactly from source offset %d on", m.ResumeAt, m.TargetEnd, m.MappedFrom)
}
