package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/ownership"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// passRun is what one pass sees and decides.
type passRun struct {
	syncer       *Syncer
	cache        *passCache
	settings     Settings
	hold         Hold
	startedAt    time.Time
	sourceReadAt time.Time // when the source had been read
	selection    *groupSelection
	source       Picture
	targetList   Picture      // of the target, without positions
	lanes        map[Key]Lane // changed only by setLane
	moved        ownership.Moved
	accept       map[string]bool
	unreadable   map[string]error // groups of the source that are there, or may be, and could not be read
	// lanesShared says that lanes is also the map of an earlier Pass, which others may be reading.
	lanesShared bool
	// topicsListed says that this pass has listed the source's topics.
	topicsListed bool
	// bases are the stored bases but the expired ones.
	bases, expiredBases map[string]map[Key]Base
	expiryRows          []Row // bases of expired offsets to store or forget
	resumption          *resumption
}

// runPass looks at everything, decides about what changed and writes it.
func (s *Syncer) runPass(ctx context.Context) Pass {
	run := s.newPassRun()
	if run.hold.Source != "" {
		return run.failedResult(&passError{StateLaneHeld, fmt.Errorf("the source was replaced: %s", run.hold.Source)})
	}
	if err := run.readInputs(ctx, run.selection.want); err != nil {
		return run.failedResult(err)
	}
	run.findUnreadable()
	names := run.dueGroups()
	rows, err := run.planGroups(ctx, names)
	if err != nil {
		return run.failedResult(err)
	}
	run.sweepExpired()
	rows, err = run.storeAndCommit(ctx, rows)
	run.annotateRows(rows)
	run.updateCache(names, rows)
	p := run.result()
	p.Err = err
	return p
}

func (s *Syncer) newPassRun() *passRun {
	run := &passRun{syncer: s, cache: &s.cache, settings: s.currentSettings(), hold: s.opt.Hold(), startedAt: s.now()}
	run.selection, run.cache.passStart = newGroupSelection(run.settings.Filter), run.startedAt
	return run
}

// readInputs looks at both clusters and at what was copied. Nothing is kept of a look that failed.
func (run *passRun) readInputs(ctx context.Context, want func(group string) bool) error {
	if err := run.readState(ctx); err != nil {
		return err
	}
	g, both := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		run.source, err = run.syncer.opt.Sides.Source(both, want)
		run.sourceReadAt = run.syncer.now()
		if err == nil {
			err = run.syncer.opt.SameSource(both)
		}
		return wrapPassError(StateSourceUnreadable, "read the source's groups", err)
	})
	g.Go(func() (err error) {
		run.targetList, err = run.syncer.opt.Sides.Listed(both)
		return wrapPassError(StateTargetUnreadable, "list the target's groups", err)
	})
	if err := g.Wait(); err != nil {
		return err
	}
	// After the source: what was copied meanwhile is translated and not ahead.
	run.readLanes()
	run.markMoved()
	if err := run.findStreams(ctx); err != nil {
		return err
	}
	run.readBases()
	if err := run.holdPipelines(ctx); err != nil {
		return err
	}
	run.cache.expiries.update(run.source, run.settings.Filter, run.bases, run.startedAt)
	run.applyCachedStarts()
	run.refreshRetention(ctx)
	return nil
}

// stateTimeout is for how long a pass waits for the state topic before it is shown that it does not answer.
const stateTimeout = 20 * time.Second

var errStateTimeout = errors.New("the request to the state topic timed out")

// readState returns when everything in the state topic was read.
func (run *passRun) readState(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stateTimeout, errStateTimeout)
	defer cancel()
	return wrapPassError(StateTargetUnreadable, "read the state topic", run.syncer.opt.Barrier(ctx))
}

// wrapPassError says which side did not answer; a missing permission is told as such.
func wrapPassError(state State, what string, err error) error {
	if err == nil {
		return nil
	}
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		state = StateNotAuthorized
	}
	return &passError{state, fmt.Errorf("%s: %w", what, err)}
}

// How long Kafka keeps the offsets of groups without members unless it was told otherwise, and how often we ask.
const (
	defaultRetention = 7 * 24 * time.Hour
	retentionRefresh = time.Hour
)

func (run *passRun) refreshRetention(ctx context.Context) {
	if !run.cache.retentionReadAt.IsZero() && run.startedAt.Sub(run.cache.retentionReadAt) < retentionRefresh {
		return
	}
	run.cache.retentionReadAt = run.startedAt
	d, err := run.syncer.opt.Sides.Retention(ctx)
	if err != nil || d <= 0 {
		run.syncer.log.Debug("the target's offsets.retention.minutes cannot be read", "error", err)
		d = cmp.Or(run.cache.retention, defaultRetention) // as it was before, if it ever told
	}
	run.cache.retention = d
}

// findUnreadable lets groups that are there and could not be read be as they were: that is not the same as having vanished.
// Of a source that did not list all of its groups, the missing ones may be there.
func (run *passRun) findUnreadable() {
	missing := make(map[string]error)
	maps.Copy(missing, run.source.Failed)
	if run.source.Partial != nil {
		for name := range run.cache.groups {
			if _, there := run.source.Groups[name]; !there && !run.cache.groups[name].excluded() {
				if missing[name] == nil {
					missing[name] = run.source.Partial
				}
			}
		}
	}
	run.unreadable = missing
}

// planGroups plans for groups, and reads of the target what that needs.
func (run *passRun) planGroups(ctx context.Context, names []string) ([]Row, error) {
	if len(names) == 0 {
		return nil, nil
	}
	run.refreshEnds(ctx, names)
	bases, dst := make(map[string]map[Key]Base, len(names)), make([]string, len(names))
	for i, name := range names {
		dst[i] = run.settings.Filter.Target(name)
		if b := run.basesOf(name); len(b) > 0 {
			bases[name] = b
		}
	}
	run.resumption = run.resumable(ctx, names, bases)
	in := Input{Now: run.sourceReadAt, Source: run.resumption.source, Lanes: run.lanes, Bases: run.resumption.bases, Known: len(run.bases), Accept: run.accept,
		Rules: Rules{Link: run.syncer.opt.Link, Staging: run.syncer.opt.Staging, Sync: run.settings.Sync && run.hold.Writes == "", MaxRewind: run.settings.MaxRewind, RewindHold: run.settings.RewindHold,
			Retention: run.cache.retention, DstGroup: run.settings.Filter.Target}}
	run.refreshStarts(ctx, in.Source)
	in.Target = run.syncer.opt.Sides.Target(ctx, dst)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	rows := run.planWithoutExpired(ctx, in)
	if in.Rules.Sync {
		run.resumption.saveLowered(rows)
	}
	run.holdRecreatedByID(ctx, rows)
	run.holdRecreatedByRecords(ctx, rows)
	for i := range rows {
		switch r := &rows[i]; {
		case r.State == StateSyncOff && run.hold.Writes != "":
			r.Detail = run.hold.Writes
		case r.State == StateNotYetCopied && r.Detail == "":
			r.Detail = run.lanes[r.Key].Waits
		}
	}
	return rows, nil
}

// annotateRows completes rows that were decided and written with what their plan did not know.
func (run *passRun) annotateRows(rows []Row) {
	for i := range rows {
		rows[i].Pipeline = rows[i].Topic != "" && run.cache.pipelines.groups[rows[i].Group] != nil
	}
	if run.resumption != nil {
		run.resumption.restoreCommitted(rows)
	}
}

// only returns the part of a picture that is about some groups.
func (p Picture) only(names []string) Picture {
	out := Picture{Groups: make(map[string]Group, len(names)), Failed: make(map[string]error), Partial: p.Partial}
	for _, name := range names {
		if g, ok := p.Groups[name]; ok {
			out.Groups[name] = g
		}
		if err, ok := p.Failed[name]; ok {
			out.Failed[name] = err
		}
	}
	return out
}

// storeAndCommit stores what is about to be written, and writes it. Without the first nothing is written: a crash in between would
// make our own writing look like a stranger's.
func (run *passRun) storeAndCommit(ctx context.Context, rows []Row) ([]Row, error) {
	if len(rows)+len(run.expiryRows) == 0 {
		return rows, nil
	}
	if err := run.mayWrite(ctx); err != nil {
		return withCommitsPending(rows, err), err
	}
	if err := run.syncer.opt.Store.Save(ctx, append(slices.Clip(run.cancelMoved(rows)), run.expiryRows...)); err != nil {
		err = wrapPassError(StateTargetUnreadable, "store the offsets that are about to be committed", err)
		return withCommitsPending(rows, err), err
	}
	if !slices.ContainsFunc(rows, func(r Row) bool { return r.Write }) {
		return rows, nil
	}
	// This process may have been frozen since it looked: whoever took the link over is seen by now.
	if err := run.readState(ctx); err != nil {
		return withCommitsPending(rows, err), err
	}
	if err := run.mayWrite(ctx); err != nil {
		return withCommitsPending(rows, err), err
	}
	failpoint.Pass("after_bases")
	written := run.syncer.opt.Sides.Apply(ctx, run.cancelMoved(rows))
	failpoint.Pass("after_commit")
	return written, nil
}

// mayWrite asks once more: much can have happened since the pass began.
func (run *passRun) mayWrite(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	hold := run.syncer.opt.Hold()
	switch {
	case hold.Source != "":
		return &passError{StateLaneHeld, fmt.Errorf("the source was replaced: %s", hold.Source)}
	case hold.Writes != run.hold.Writes && hold.Writes != "":
		return &passError{StateSyncOff, fmt.Errorf("%s", hold.Writes)}
	}
	return nil
}

// withCommitsPending are rows whose writes did not come about.
func withCommitsPending(rows []Row, err error) []Row {
	out := slices.Clone(rows)
	for i := range out {
		if out[i].Write {
			out[i].Write, out[i].State, out[i].Detail = false, StatePending, err.Error()
		}
	}
	return out
}

// updateCache keeps what was decided about names, and what else the pass saw.
func (run *passRun) updateCache(names []string, rows []Row) {
	groupRows := byGroup(rows)
	for _, name := range names {
		if rs := groupRows[name]; len(rs) > 0 {
			run.cache.put(name, rs)
		} else {
			run.cache.drop(name)
		}
	}
	for name, err := range run.unreadable {
		run.cacheUnreadable(name, err)
	}
	for name := range run.selection.excluded {
		run.cache.put(name, []Row{run.selection.excludedRow(name)})
	}
	run.dropDeletedExcluded()
	run.cache.source = run.source.Groups
	run.cache.target = run.targetList.Groups
	run.cache.sourceReadAt = run.sourceReadAt
}

// cacheUnreadable keeps a group's rows, and since when they are old.
func (run *passRun) cacheUnreadable(name string, err error) {
	cached := run.cache.groups[name]
	if cached == nil {
		run.cache.put(name, []Row{{Group: name, DstGroup: run.settings.Filter.Target(name), Source: -1, Translated: -1, Target: -1,
			State: StateSourceUnreadable}})
		cached = run.cache.groups[name]
	}
	since := cached.staleSince
	if since.IsZero() {
		if since = run.cache.sourceReadAt; since.IsZero() {
			since = run.sourceReadAt
		}
	}
	state := StateSourceUnreadable
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		state = StateNotAuthorized
	}
	run.cache.put(name, withError(cached.rows, state, err))
	cached.staleSince = since
	if g, ok := run.cache.source[name]; ok {
		run.source.Groups[name] = g
	}
}

// byGroup cuts ordered rows into those of each group.
func byGroup(rows []Row) map[string][]Row {
	of := make(map[string][]Row)
	for g := range eachGroup(rows) {
		of[g[0].Group] = g
	}
	return of
}

// dropDeletedExcluded forgets groups that are left out now, or were, and are gone from the source.
func (run *passRun) dropDeletedExcluded() {
	for name, k := range run.cache.groups {
		_, onSource := run.source.Groups[name]
		_, unread := run.unreadable[name]
		_, excluded := run.selection.excluded[name]
		if !onSource && !unread && !excluded && (k.excluded() || run.settings.Filter.Excludes(name) != "") {
			run.cache.drop(name)
		}
	}
}

// result is the pass as it is shown.
func (run *passRun) result() Pass {
	p := Pass{At: run.sourceReadAt, Took: run.syncer.now().Sub(run.startedAt), Groups: run.source.Groups, Target: run.targetList.Groups, Rows: run.cache.allRows(), Lanes: run.lanes, Stale: run.cache.staleGroups(),
		Partial: run.source.Partial}
	if rows, differs := run.cache.steadyRows(); differs {
		steady := p
		steady.Rows, steady.Partial = rows, cmp.Or(p.Partial, run.source.Incomplete())
		p.Steady = &steady
	}
	return p
}

// failedResult is the pass before, with what is known about it now.
func (run *passRun) failedResult(err error) Pass {
	p := run.syncer.last.Load().Lasting()
	p.Err, p.Took = err, run.syncer.now().Sub(run.startedAt)
	if len(p.Rows) > 0 {
		p.Rows, p.Stale = withError(p.Rows, stateOf(err), err), allStale(p)
	}
	return p
}

// withError are rows of which nothing newer is known, for a reason.
func withError(rows []Row, state State, err error) []Row {
	out := slices.Clone(rows)
	for i := range out {
		if out[i].State != StateExcluded && out[i].State != StateNoMirroredTopics {
			out[i].State, out[i].Detail, out[i].Write = state, err.Error(), false
		}
	}
	return out
}

// allStale tells when the positions of a pass's groups were read: none of them by the newest one.
func allStale(p Pass) map[string]time.Time {
	out := maps.Clone(p.Stale)
	if out == nil {
		out = make(map[string]time.Time)
	}
	for i := range p.Rows {
		if _, there := out[p.Rows[i].Group]; !there {
			out[p.Rows[i].Group] = p.At
		}
	}
	return out
}
