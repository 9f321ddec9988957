package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/term"
)

const (
	// sealRetryFor bounds retrying seals after transient errors. A resumed run seals the remaining partitions.
	sealRetryFor   = 15 * time.Second
	sealBackoff    = 200 * time.Millisecond // doubles up to sealBackoffMax
	sealBackoffMax = 2 * time.Second
	// sealAttemptTimeout bounds one attempt to seal all partitions, and termTimeout taking the term for the seals.
	sealAttemptTimeout = 2 * time.Minute
	termTimeout        = 30 * time.Second
)

// How long running nodes get to stop their lanes cleanly.
const (
	cleanStopTimeout        = time.Second
	cleanStopTimeoutPlanned = 5 * time.Second
)

// seal makes sure that nothing more is copied: it ends the lanes that have stopped cleanly, and seals the others.
func (j *job) seal(ctx context.Context, run *model.FailoverRun) (Result, error) {
	all := j.unsettled()
	if len(all) == 0 {
		run.Unsealed = nil
		return Result{Detail: "all lanes have ended"}, nil
	}
	began := time.Now()
	t, err := TakeTerm(ctx, j.Dst, j.Link.Name, j.View, j.Store, replicator.EndOwner(run.ID))
	if err != nil {
		return Result{}, err
	}
	j.awaitCleanEnds(ctx, began)
	mustSeal, warning := j.fenceSharedIDs(ctx, run, t)
	rest, err := replicator.EndClean(ctx, j.Dst, j.Store, j.View, t, xslices.Filter(all, func(s replicator.Shutting) bool { return !mustSeal[s.Lane] }))
	if err != nil {
		return Result{}, err
	}
	rest = append(rest, xslices.Filter(all, func(s replicator.Shutting) bool { return mustSeal[s.Lane] })...)
	var res Result
	if len(rest) == 0 {
		run.Unsealed = nil
	} else {
		res, err = j.writeSeals(ctx, run, t, rest)
	}
	if clean := len(all) - len(rest); clean > 0 {
		res.Detail = phrase.Clauses(res.Detail, "not needed for "+phrase.Count(clean, "lane")+" that stopped cleanly")
	}
	res.Detail = phrase.Clauses(res.Detail, warning)
	return res, err
}

// awaitCleanEnds waits briefly for the nodes, if any may be running, to store the clean ends of their lanes.
func (j *job) awaitCleanEnds(ctx context.Context, since time.Time) {
	if !j.observed.linkRunning() {
		return
	}
	limit := cleanStopTimeout
	if j.opts.Planned {
		limit = cleanStopTimeoutPlanned
	}
	ctx, done := waiting.Optional(ctx, limit-time.Since(since))
	defer done()
	for lanes := j.observed.Lanes; len(lanes) > 0 && ctx.Err() == nil; {
		changed := j.View.Changed()
		l := &lanes[0]
		if st, found := j.View.Lane(l.Lane); !found || st.Clean || st.Opening.Continued || replicator.Ended(st) || l.Seen.State == model.StateStopped {
			lanes = lanes[1:]
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// writeSeals fences the terms before t on each partition. It retries until all are sealed, the rest are denied, or
// sealRetryFor has passed, and lists the unsealed ones in run.Unsealed.
func (j *job) writeSeals(ctx context.Context, run *model.FailoverRun, t model.Term, todo []replicator.Shutting) (Result, error) {
	sealer := term.NewSealer(j.Dst, j.Link.Name, term.Options{Logger: j.Log, Way: j.observed.Way, Timeout: sealAttemptTimeout})
	began := time.Now()
	lanes := slices.Clone(todo)
	last := map[kafka.Part]term.Outcome{}
	mirrors := xslices.SortedKeys(todo, func(s replicator.Shutting) string { return s.Part.Topic })
	wait := waiting.Begin(ctx, "the seals on cluster "+j.Dst.Name(), j.Dst.TopicsCause(mirrors...))
	defer wait.End(ctx)
	for backoff := (pause.Backoff{First: sealBackoff, Max: sealBackoffMax}); ; {
		out, err := replicator.Shut(ctx, j.Store, j.View, sealer, t, todo, time.Now())
		if err != nil {
			return Result{}, err
		}
		if w := sealer.Way(); w != term.WayUnknown {
			j.observed.Way = w
		}
		maps.Copy(last, out)
		todo = slices.DeleteFunc(todo, func(s replicator.Shutting) bool {
			return out[s.Part].Sealed() || errors.Is(out[s.Part].Err, term.ErrNoSeal)
		})
		allDenied := !slices.ContainsFunc(todo, func(s replicator.Shutting) bool { return !denied(last[s.Part].Err) })
		if len(todo) == 0 || allDenied || time.Since(began) > sealRetryFor || !backoff.Wait(ctx) {
			break
		}
		wait.Because(fmt.Sprintf("%s: %v", todo[0].Part, last[todo[0].Part].Err))
	}
	run.Unsealed = nil
	why := j.Dst.WhyNoMarkers()
	for _, s := range lanes {
		if !last[s.Part].Sealed() {
			run.Unsealed = append(run.Unsealed, s.Part.String())
		}
		if errors.Is(last[s.Part].Err, kafka.ErrMarkersRejected) {
			why = kafka.ErrMarkersRejected.Error()
		}
	}
	slices.Sort(run.Unsealed)
	all := phrase.Count(len(lanes), "partition")
	switch {
	case len(todo) > 0:
		return Result{Left: fmt.Sprintf("%d of %s are not sealed (%s): %v", len(run.Unsealed), all, phrase.List(run.Unsealed), last[todo[0].Part].Err)}, ctx.Err()
	case len(run.Unsealed) > 0:
		return Result{Detail: fmt.Sprintf("%d of %s have no seal, because %s", len(run.Unsealed), all, why)}, ctx.Err()
	}
	return Result{Detail: fmt.Sprintf("%s, %s", all, sealer.Way())}, ctx.Err()
}

// markerless returns the mirrors of the lanes that have rejected a seal, except those of completed waves.
func (s *Standby) markerless(lanes []Lane) []string {
	rejects := func(l Lane) bool { return !l.Moved && replicator.RejectsMarkers(s.View, l.Lane) }
	return xslices.SortedKeys(xslices.Filter(lanes, rejects), func(l Lane) string { return l.Part.Topic })
}

// denied reports whether a seal failed for lack of an ACL, so that a retry cannot help.
func denied(err error) bool { return errors.Is(err, term.ErrDenied) || errors.Is(err, term.ErrOldID) }

// unsettled returns the lanes whose final cursor is not stored yet, except those of completed waves.
func (j *job) unsettled() (out []replicator.Shutting) {
	for _, l := range j.observed.Lanes {
		if st, found := j.View.Lane(l.Lane); !l.Moved && (!found || !replicator.Ended(st)) {
			out = append(out, replicator.Shutting{Lane: l.Lane, Part: l.Part})
		}
	}
	return out
}

// TakeTerm starts and stores a new term of a link whose state topic is on cluster c. No records are copied in that term. If a
// node takes a term at the same time, TakeTerm tries again: that node had not read the stop yet, and reads it now.
func TakeTerm(ctx context.Context, c *kafka.Cluster, link string, view *offsetsync.View, store *offsetsync.Store, owner string) (model.Term, error) {
	return TakeTermWithin(ctx, termTimeout, c, link, view, store, owner)
}

// TakeTermWithin is TakeTerm with another time limit. It takes some twenty round trips.
func TakeTermWithin(ctx context.Context, limit time.Duration, c *kafka.Cluster, link string, view *offsetsync.View, store *offsetsync.Store, owner string) (model.Term, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errors.New("the cluster returns no producer epoch; check that its transaction coordinators are available"))
	defer cancel()
	for backoff := (pause.Backoff{First: 10 * time.Millisecond, Max: time.Second, Jitter: 0.5}); ; backoff.Wait(ctx) {
		var last model.Term
		if all := view.Terms(); len(all) > 0 {
			last = all[len(all)-1]
		}
		wait := waiting.Begin(ctx, "the transaction coordinator of cluster "+c.Name(), c.TopicsCause("__transaction_state"))
		t, err := term.Next(ctx, c, link, last, owner, term.Options{Way: replicator.SealWay(view)})
		wait.End(ctx)
		if err == nil {
			err = store.PutTerm(ctx, t)
		}
		if err == nil {
			err = view.Barrier(ctx)
		}
		if err != nil {
			return t, fmt.Errorf("start a new term of link %s: %w", link, errors.Join(err, context.Cause(ctx)))
		}
		if all := view.Terms(); all[len(all)-1] == t {
			return t, nil
		}
	}
}

// settle stores each sealed lane's final cursor. It then computes the loss again, since more may have been copied since the plan.
func (j *job) settle(ctx context.Context, run *model.FailoverRun) (Result, error) {
	res, err := j.endLanes(ctx, run)
	if err != nil {
		return res, err
	}
	lanes := xslices.Map(j.observed.Lanes, func(l Lane) replicator.Shutting { return replicator.Shutting{Lane: l.Lane, Part: l.Part} })
	if err := replicator.DropPadding(ctx, j.Dst, j.View, lanes); err != nil {
		res.Left = phrase.Clauses(res.Left, "consumers may read empty records: "+err.Error())
	}
	settled := j.observeAfterSettle(ctx, run)
	run.Plan.RPO = sumRisks(settled, j.countedLosses(ctx, &settled, countInRun))
	if run.Plan.Kind == model.KindFailover {
		run.Plan.Transactions = j.recordsAtRisk(ctx, settled.Lanes)
		if err := j.keepObservation(ctx); err != nil {
			return res, err
		}
	}
	if run.Step(StepReserve) != nil {
		return res, nil
	}
	return j.appendLateFillers(ctx, run, res)
}

// appendLateFillers is for partitions that get markers after the promote step, which appends fillers and is not repeated. A restore
// has no such step.
func (j *job) appendLateFillers(ctx context.Context, run *model.FailoverRun, res Result) (Result, error) {
	if promote := run.Step(StepPromote); promote != nil && promote.State == model.RunDone {
		return j.appendFillers(ctx, run, res)
	}
	return res, nil
}

// observeAfterSettle returns the observed state with the lanes' final cursors, and the source's end offsets from the freeze
// step. An unplanned run has not waited for the producers to stop, so it lists the end offsets again if the source responded
// to the plan.
func (j *job) observeAfterSettle(ctx context.Context, run *model.FailoverRun) Picture {
	frozen := j.Journal.Frozen(j.Link.Name, run.ID)
	p := j.observed
	p.Lanes = j.settledLanes()
	selects := selector(j.Link)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if f, ok := frozen[l.Lane]; ok {
			l.Readable = f.Readable
		}
		l.unwatched = j.opts.Planned && !l.Moved && !selects(l.Topic)
	}
	if !j.opts.Planned && p.Source == nil {
		ctx, done := waiting.Optional(ctx, 3*sourceTimeout)
		defer done()
		p.At = time.Now()
		ends := j.listSourceEnds(ctx, &p, sourceParts(p.Lanes))
		j.applySourceEnds(ctx, &p, ends)
		p.markOpenTransactions(j.findOpenTransactions(ctx, ends))
	}
	return p
}

// settledLanes returns the observed lanes, with the final cursors of those that have ended.
func (j *job) settledLanes() []Lane {
	return xslices.Map(j.observed.Lanes, func(l Lane) Lane {
		if st, ok := j.View.Lane(l.Lane); ok && replicator.Ended(st) {
			l.State = st
		}
		return l
	})
}

// endLanes stores the final cursor of each lane that this run has sealed, or for which the target offers no seal.
func (j *job) endLanes(ctx context.Context, run *model.FailoverRun) (Result, error) {
	owner := replicator.EndOwner(run.ID)
	for try := 0; ; try++ {
		if err := j.View.Barrier(ctx); err != nil {
			return Result{}, err
		}
		var todo []replicator.Ending
		var t model.Term
		unsealed := 0
		for _, s := range j.unsettled() {
			st, found := j.View.Lane(s.Lane)
			if !found {
				continue // never copied: there is no end to store
			}
			seals := j.View.Seals(s.Lane)
			if pending.Appending(st) { // it has written after the run's first seals
				seals = xslices.Filter(seals, func(x offsetsync.Seal) bool { return x.Term.N > st.Opening.Term.N })
			}
			i := slices.IndexFunc(seals, func(x offsetsync.Seal) bool { return x.Confirmed && x.Term.Owner == owner })
			switch {
			case i >= 0:
				todo = append(todo, replicator.Ending{Shutting: s, End: seals[i].Marker + 1})
				t = seals[i].Term
			case len(seals) > 0 && (j.observed.Way == term.WayNone || slices.Contains([]string{string(term.WayNone), kafka.SealOff, kafka.SealRejected}, seals[len(seals)-1].Way)):
				todo = append(todo, replicator.Ending{Shutting: s, End: -1}) // no marker, so the high watermark is used
				t = seals[len(seals)-1].Term
			default:
				unsealed++
			}
		}
		errs := replicator.Final(ctx, j.Dst, j.Store, j.View, t, todo)
		if len(errs) == 0 && unsealed == 0 {
			return Result{Detail: phrase.Count(len(j.observed.Lanes), "lane")}, nil
		}
		if len(errs) == 0 {
			return Result{Left: phrase.Count(unsealed, "lane") + " not sealed yet"}, nil
		}
		if try < 5 && pause.For(ctx, sealBackoff) {
			continue
		}
		for id, err := range errs {
			return Result{Left: fmt.Sprintf("%s without a known last copied offset, such as %s/%d: %v", phrase.Count(len(errs), "lane"), id.Topic, id.Partition, err)}, ctx.Err()
		}
	}
}
