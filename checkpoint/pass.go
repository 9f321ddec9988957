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
	"lockstep/internal/outcome"
)

// passRun is the working state of one pass, or of one call of Accept.
type passRun struct {
	syncer       *Syncer
	cache        *passCache
	settings     Settings
	hold         Hold
	startedAt    time.Time
	sourceReadAt time.Time
	selection    *groupSelection
	source       Picture
	targetList   Picture      // the target's groups, without offsets
	lanes        map[Key]Lane // changed only by setLane
	moved        ownership.Moved
	skips        map[groupKey]model.Tally // the skips that Accept accepts
	outcomes     []outcome.Group          // of the groups before Accept
	accept       map[string]bool          // the groups that Accept plans; nil in a pass
	unreadable   map[string]error         // source groups that may exist and could not be read
	// lanesShared says that lanes is also the map of an earlier Pass, which others may be reading.
	lanesShared bool
	// topicsListed says that this pass has listed the source's topics.
	topicsListed bool
	// The stored bases, split by whether the offset expired on the source.
	bases, expiredBases map[string]map[Key]Base
	expiryRows          []Row       // bases of expired offsets to store or forget
	resumption          *resumption // set by planGroups; nil if no group was planned
}

// runPass reads both clusters, plans the groups that are due, stores their bases and commits their offsets.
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
	run.selection = newGroupSelection(run.settings.Filter)
	run.cache.passStart = run.startedAt
	return run
}

// readInputs reads the state topic, the groups of both clusters, the lanes and the bases. After an error the run must not be planned.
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
	// Read the lanes after the offsets, so that the offset maps include the records copied in the meantime.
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

// stateTimeout bounds each wait for the state topic, so that a pass reports an unresponsive one.
const stateTimeout = 20 * time.Second

var errStateTimeout = errors.New("the request to the state topic timed out")

// readState waits until the state topic has been read to its end.
func (run *passRun) readState(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stateTimeout, errStateTimeout)
	defer cancel()
	return wrapPassError(StateTargetUnreadable, "read the state topic", run.syncer.opt.Barrier(ctx))
}

// wrapPassError wraps a non-nil err in a passError with the given state, or with StateNotAuthorized if an ACL is missing.
func wrapPassError(state State, what string, err error) error {
	if err == nil {
		return nil
	}
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		state = StateNotAuthorized
	}
	return &passError{state, fmt.Errorf("%s: %w", what, err)}
}

// Kafka's default for offsets.retention.minutes, and how often the target's value is read.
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
		d = cmp.Or(run.cache.retention, defaultRetention) // keep the last value, if there is one
	}
	run.cache.retention = d
}

// findUnreadable sets run.unreadable, so that those groups keep their rows and are not treated as deleted. If the source's
// list is incomplete, that includes the cached groups that it lacks.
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

// planGroups reads the named groups from the target, and returns their planned rows. It writes to neither cluster.
func (run *passRun) planGroups(ctx context.Context, names []string) ([]Row, error) {
	if len(names) == 0 {
		return nil, nil
	}
	run.refreshEnds(ctx, names)
	bases := make(map[string]map[Key]Base, len(names))
	dst := make([]string, len(names))
	for i, name := range names {
		dst[i] = run.settings.Filter.Target(name)
		if b := run.basesOf(name); len(b) > 0 {
			bases[name] = b
		}
	}
	run.resumption = run.resumable(ctx, names, bases)
	in := Input{Now: run.sourceReadAt, Source: run.resumption.source, Lanes: run.lanes, Bases: run.resumption.bases, Known: len(run.bases), Accept: run.accept, acceptedSkips: run.skips,
		Rules: Rules{Link: run.syncer.opt.Link, Staging: run.syncer.opt.Staging, Sync: run.settings.Sync && run.hold.Writes == "",
			MaxRewind: run.settings.MaxRewind, RewindHold: run.settings.RewindHold,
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

// annotateRows adds the details of pipelines and truncations, which Plan does not know. Call it after the commit.
func (run *passRun) annotateRows(rows []Row) {
	for i := range rows {
		rows[i].Pipeline = rows[i].Topic != "" && run.cache.pipelines.groups[rows[i].Group] != nil
	}
	if run.resumption != nil {
		run.resumption.restoreCommitted(rows)
	}
}

// only returns p restricted to the named groups.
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

// storeAndCommit stores the rows' bases, and only then commits their offsets. In the other order, a crash in between would
// make lockstep's commit look like another client's.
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
	// This process may have been frozen since it read the state topic. Catch up, in case another has taken the link over.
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

// mayWrite returns an error if ctx is done, or if the link was put on hold after the pass started.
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

// withCommitsPending returns a copy of rows in which the planned commits are cancelled and pending, with err as the detail.
func withCommitsPending(rows []Row, err error) []Row {
	out := slices.Clone(rows)
	for i := range out {
		if out[i].Write {
			out[i].Write = false
			out[i].State = StatePending
			out[i].Detail = err.Error()
		}
	}
	return out
}

// updateCache caches the rows of the planned groups (names), the unreadable and excluded groups, and both clusters' lists.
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

// cacheUnreadable marks a group's cached rows as unreadable and stale, and carries its last offsets into run.source.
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

// byGroup splits rows, which are sorted by group.
func byGroup(rows []Row) map[string][]Row {
	of := make(map[string][]Row)
	for g := range eachGroup(rows) {
		of[g[0].Group] = g
	}
	return of
}

// dropDeletedExcluded drops cached groups that are gone from the source, and are or were excluded.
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

// result returns the Pass to publish.
func (run *passRun) result() Pass {
	p := Pass{At: run.sourceReadAt, Took: run.syncer.now().Sub(run.startedAt), Groups: run.source.Groups, Target: run.targetList.Groups,
		Rows: run.cache.allRows(), Lanes: run.lanes, Stale: run.cache.staleGroups(), Partial: run.source.Partial,
		OnHold: run.settings.Sync && run.hold.Writes != ""}
	if rows, differs := run.cache.steadyRows(); differs {
		steady := p
		steady.Rows = rows
		steady.Partial = cmp.Or(p.Partial, run.source.Incomplete())
		p.Steady = &steady
	}
	return p
}

// failedResult returns the previous Pass, with its rows marked as stale because of err.
func (run *passRun) failedResult(err error) Pass {
	p := run.syncer.last.Load().failed(err)
	p.Took = run.syncer.now().Sub(run.startedAt)
	return p
}

// WithoutSource returns the pass as the next one will be if the source does not respond. That one first has to time out.
func (p Pass) WithoutSource(err error) Pass {
	return p.failed(&passError{StateSourceUnreadable, err})
}

func (p Pass) failed(err error) Pass {
	p = p.Lasting()
	p.Err = err
	if len(p.Rows) > 0 {
		p.Stale = allStale(p)
		p.Rows = withError(p.Rows, stateOf(err), err)
	}
	return p
}

// withError returns a copy of rows with the given state and err as the detail. Groups that are excluded or have no mirrored
// topics keep their state.
func withError(rows []Row, state State, err error) []Row {
	out := slices.Clone(rows)
	for i := range out {
		if out[i].State != StateExcluded && out[i].State != StateNoMirroredTopics {
			out[i].State = state
			out[i].Detail = err.Error()
			out[i].Write = false
		}
	}
	return out
}

// allStale returns p.Stale extended to all of p's groups.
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
