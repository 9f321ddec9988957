package replicator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/orders"
)

const (
	// matchPoll is how long an adopt command waits for matches. They continue afterwards, and repeating the command returns their results.
	matchPoll = 10 * time.Second
	// matchErrorRetention is how long a failed match keeps its error for the command that started it.
	matchErrorRetention = time.Minute
)

// adoption lets a lane resume after the records that another program copied. Its offset map is stored already, but is valid
// only once the opening is stored too.
type adoption struct {
	model.Match
	copies  *offsetsync.Map
	opening offsetsync.Opening
	empty   bool // there is no map or opening: the target was empty, and no other producer is active
}

// startsEmpty reports whether the intent only permits the first start of a lane with an empty target.
func (it *intent) startsEmpty() bool { return it != nil && it.adoption != nil && it.adoption.empty }

// mustCheckEmpty reports whether a new lane with an empty target must be checked for other producers first.
func (op *opener) mustCheckEmpty(e *entry) bool {
	return e.intent == nil && (op.opt.Adopting.Automatic || op.opt.Adopting.CheckEmpty)
}

// adoptEmpty starts a lane with an empty target after the source offset that the other program recorded as copied.
func (op *opener) adoptEmpty(e *entry) {
	if op.opt.Adopting.Automatic { // the other program may have committed offsets in an empty partition too
		e.next.Adoption = &offsetsync.Adoption{To: e.end}
	}
	// The other program's recorded offset cannot belong to a topic that is newer than the link.
	if e.intent.startsEmpty() && e.intent.adoption.ResumeAt > 0 && !e.newTopic {
		e.next.Origin.Src = e.intent.adoption.ResumeAt
	}
}

// storeMatch stores a match's map, and returns the intent with which the opener adopts the lane.
func (mt *matcher) storeMatch(ctx context.Context, req MatchRequest, match Match) (*intent, error) {
	failpoint.Pass("before_adopted_map")
	next, err := mt.store.Adopt(ctx, req.Lane, req.Identity, match.Map, match.Unmapped)
	if err != nil {
		return nil, err
	}
	failpoint.Pass("after_adopted_map")
	next.Adoption.Groups = match.Groups
	return &intent{kind: model.OrderAdopt, adoption: &adoption{Match: match.Match, copies: match.Map, opening: next}, result: make(chan error, 1)}, nil
}

// openAdopted sets the opening of a matched lane whose target was sealed below offset end. It returns false if the match is
// outdated or cannot be checked.
func (op *opener) openAdopted(ctx context.Context, e *entry, end int64) bool {
	it, a := e.intent, e.intent.adoption
	written, err := logread.HoldsRecords(ctx, e.dst, e.part, min(max(a.TargetEnd, e.start), end), end)
	if err == nil && e.ident.Src.IsZero() { // the lane needs a batch to check its first fetch against
		got := sourceComparer{Copy{Src: e.srcPart(), Dst: e.part, Map: a.copies}, e.src, e.dst, op.codecs}.compare(ctx)
		e.matched = got.matched
		err = got.Err
	}
	var outdated string
	switch {
	case err != nil:
		op.retryOrStop(e.lane, "read what the target holds", err)
		return false
	case written:
		outdated = fmt.Sprintf("another producer wrote to target %s at offset %d or later, after the records were matched", e.part, a.TargetEnd)
	case e.end < a.TargetEnd:
		outdated = fmt.Sprintf("target %s was truncated from offset %d to %d after the records were matched", e.part, a.TargetEnd, e.end)
	case a.opening.Identity != e.ident:
		outdated = "a topic was recreated after the records were matched"
	case !op.view.IsProvisional(e.lane.id, a.opening.Prev):
		outdated = "another start of the lane was stored first"
	default:
		e.next = a.opening
		e.next.Term = e.term
		e.next.Origin.Dst = end
		return op.recordMissing(ctx, e, a.Notes)
	}
	if it.automatic {
		e.lane.control.finishIntent(it, nil)
		op.retryLater(e.lane, model.ReasonNotEmpty, outdated)
	} else {
		e.lane.stop(model.ReasonNotEmpty, outdated)
	}
	return false
}

// recordMissing stores a gap for each source range that the other program did not copy.
func (op *opener) recordMissing(ctx context.Context, e *entry, notes []model.MatchNote) bool {
	for _, n := range notes {
		g := model.Gap{Lane: e.lane.id, From: n.Source[0], To: n.Source[1], Records: n.Records, Reason: model.GapMissing}
		if n.Kind == model.NoteMissing && !op.recordGap(ctx, e, g) {
			return false
		}
	}
	return true
}

// orderMatch matches the lanes whose steps are not refused and, unless the command is a dry run, adopts them.
func (cs *commands) orderMatch(ctx context.Context, o model.Order, lanes []*lane, ps []orders.Snapshot, steps []model.OrderStep) {
	wait := matchPoll
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*3/4)
	}
	polling, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var fresh []*matchJob
	var working sync.WaitGroup
	for i, l := range lanes {
		if steps[i].Refused != "" {
			continue
		}
		j, isNew := cs.matcher.jobForCommand(l, ps[i], o.From == "earliest")
		if isNew {
			fresh = append(fresh, j)
		}
		working.Go(func() {
			select {
			case <-j.done:
			case <-polling.Done():
			}
			switch s := &steps[i]; {
			case j.describe(s) && !o.DryRun:
				*s = cs.finishStep(o, *s, cs.adoptMatched(ctx, j))
			case s.Matching && !o.DryRun:
				s.Error = "the match has not finished, and continues; run the command again"
			}
		})
	}
	cs.matcher.start(fresh)
	working.Wait()
}

// jobForCommand returns the lane's last match if that is still running or its result is still valid, and otherwise a new one.
func (mt *matcher) jobForCommand(l *lane, p orders.Snapshot, whole bool) (j *matchJob, isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	req := MatchRequest{Lane: l.id, Identity: p.Now, Whole: whole}
	j = l.control.match
	switch {
	case j == nil || j.automatic || j.req != req:
	case j.ended.IsZero(),
		j.err == nil && j.match.TargetEnd == p.Dst.End,
		j.err != nil && !j.reported && mt.now().Sub(j.ended) < matchErrorRetention:
		return j, false
	}
	return mt.newJobLocked(l, req, false), true
}

// describe fills in a command's step, and reports whether the lane is matched.
func (j *matchJob) describe(s *model.OrderStep) bool {
	j.lane.mu.Lock()
	defer j.lane.mu.Unlock()
	switch {
	case j.ended.IsZero():
		s.Matching = true
		s.Does = j.activity
	case errors.Is(j.err, ErrUnmatched):
		s.Refused = j.err.Error() + "; " + model.UnmatchedAdvice(j.req.Lane).String()
		j.reported = true
	case j.err != nil:
		s.Refused = j.err.Error()
		j.reported = true
	default:
		s.Match = new(j.match.Match)
		s.Does = MatchText(j.match.Match)
		s.Unchecked = j.unchecked
	}
	return s.Match != nil
}

// adoptMatched stores the result of a finished match, and resumes the stopped lane after the other program's records.
func (cs *commands) adoptMatched(ctx context.Context, j *matchJob) error {
	it, err := cs.matcher.storeMatch(ctx, j.req, j.match)
	if err != nil {
		return err
	}
	it.stoppedFor = j.lane.currentCause()
	if err := cs.handOver(j.lane, it, false); err != nil {
		return err
	}
	return cs.await(ctx, j.lane, it)
}
