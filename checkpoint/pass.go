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

// attempt is what one pass sees and decides.
type attempt struct {
	s        *Syncer
	m        *memory
	settings Settings
	hold     Hold
	began    time.Time
	at       time.Time // when the source had been read
	chosen   *chosen
	source   Picture
	listed   Picture      // of the target, without positions
	lanes    map[Key]Lane // changed only by setLane
	moved    ownership.Moved
	accept   map[string]bool
	unread   map[string]error // groups of the source that are there, or may be, and could not be read
	// lanesShared says that lanes is also the map of an earlier Pass, which others may be reading.
	lanesShared bool
	// topicsListed says that this pass has listed the source's topics.
	topicsListed bool
	// bases are the stored bases but the expired ones.
	bases, expiredBases map[string]map[Key]Base
	retired             []Row // bases of expired offsets to store or forget
	resumption          *resumption
}

// pass looks at everything, decides about what changed and writes it.
func (s *Syncer) pass(ctx context.Context) Pass {
	a := s.begin()
	if a.hold.Source != "" {
		return a.failed(&sideError{StateLaneHeld, fmt.Errorf("the source was replaced: %s", a.hold.Source)})
	}
	if err := a.see(ctx, a.chosen.want); err != nil {
		return a.failed(err)
	}
	a.keepUnread()
	names := a.due()
	rows, err := a.decide(ctx, names)
	if err != nil {
		return a.failed(err)
	}
	a.sweepExpired()
	rows, err = a.write(ctx, rows)
	a.show(rows)
	a.remember(names, rows)
	p := a.result()
	p.Err = err
	return p
}

func (s *Syncer) begin() *attempt {
	a := &attempt{s: s, m: &s.state, settings: s.current(), hold: s.opt.Hold(), began: s.now()}
	a.chosen, a.m.now = newChosen(a.settings.Filter), a.began
	return a
}

// see looks at both clusters and at what was copied. Nothing is kept of a look that failed.
func (a *attempt) see(ctx context.Context, want func(group string) bool) error {
	if err := a.readState(ctx); err != nil {
		return err
	}
	g, both := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		a.source, err = a.s.opt.Sides.Source(both, want)
		a.at = a.s.now()
		if err == nil {
			err = a.s.opt.SameSource(both)
		}
		return sideFault(StateSourceUnreadable, "read the source's groups", err)
	})
	g.Go(func() (err error) {
		a.listed, err = a.s.opt.Sides.Listed(both)
		return sideFault(StateTargetUnreadable, "list the target's groups", err)
	})
	if err := g.Wait(); err != nil {
		return err
	}
	// After the source: what was copied meanwhile is translated and not ahead.
	a.readLanes()
	a.markMoved()
	if err := a.findStreams(ctx); err != nil {
		return err
	}
	a.readBases()
	if err := a.holdPipelines(ctx); err != nil {
		return err
	}
	a.m.expiries.see(a.source, a.settings.Filter, a.bases, a.began)
	a.knownStarts()
	a.learnRetention(ctx)
	return nil
}

// stateWait is for how long a pass waits for the state topic before it is shown that it does not answer.
const stateWait = 20 * time.Second

var errStateWait = errors.New("the request to the state topic timed out")

// readState returns when everything in the state topic was read.
func (a *attempt) readState(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stateWait, errStateWait)
	defer cancel()
	return sideFault(StateTargetUnreadable, "read the state topic", a.s.opt.Barrier(ctx))
}

// sideFault says which side did not answer; a missing permission is told as such.
func sideFault(state State, what string, err error) error {
	if err == nil {
		return nil
	}
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		state = StateNotAuthorized
	}
	return &sideError{state, fmt.Errorf("%s: %w", what, err)}
}

// How long Kafka keeps the offsets of groups without members unless it was told otherwise, and how often we ask.
const (
	usualRetention = 7 * 24 * time.Hour
	askRetention   = time.Hour
)

func (a *attempt) learnRetention(ctx context.Context) {
	if !a.m.asked.IsZero() && a.began.Sub(a.m.asked) < askRetention {
		return
	}
	a.m.asked = a.began
	d, err := a.s.opt.Sides.Retention(ctx)
	if err != nil || d <= 0 {
		a.s.log.Debug("the target's offsets.retention.minutes cannot be read", "error", err)
		d = cmp.Or(a.m.retention, usualRetention) // as it was before, if it ever told
	}
	a.m.retention = d
}

// keepUnread lets groups that are there and could not be read be as they were: that is not the same as having vanished.
// Of a source that did not list all of its groups, the missing ones may be there.
func (a *attempt) keepUnread() {
	missing := make(map[string]error)
	maps.Copy(missing, a.source.Failed)
	if a.source.Partial != nil {
		for name := range a.m.groups {
			if _, there := a.source.Groups[name]; !there && !a.m.groups[name].excluded() {
				if missing[name] == nil {
					missing[name] = a.source.Partial
				}
			}
		}
	}
	a.unread = missing
}

// decide plans for groups, and reads of the target what that needs.
func (a *attempt) decide(ctx context.Context, names []string) ([]Row, error) {
	if len(names) == 0 {
		return nil, nil
	}
	a.refreshEnds(ctx, names)
	bases, dst := make(map[string]map[Key]Base, len(names)), make([]string, len(names))
	for i, name := range names {
		dst[i] = a.settings.Filter.Target(name)
		if b := a.basesOf(name); len(b) > 0 {
			bases[name] = b
		}
	}
	a.resumption = a.resumable(ctx, names, bases)
	in := Input{Now: a.at, Source: a.resumption.source, Lanes: a.lanes, Bases: a.resumption.bases, Known: len(a.bases), Accept: a.accept,
		Rules: Rules{Link: a.s.opt.Link, Staging: a.s.opt.Staging, Sync: a.settings.Sync && a.hold.Writes == "", MaxRewind: a.settings.MaxRewind, RewindHold: a.settings.RewindHold,
			Retention: a.m.retention, DstGroup: a.settings.Filter.Target}}
	a.refreshStarts(ctx, in.Source)
	in.Target = a.s.opt.Sides.Target(ctx, dst)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	rows := a.planExpiry(ctx, in)
	if in.Rules.Sync {
		a.resumption.saveLowered(rows)
	}
	a.holdStrangers(ctx, rows)
	a.holdRecreated(ctx, rows)
	for i := range rows {
		switch r := &rows[i]; {
		case r.State == StateSyncOff && a.hold.Writes != "":
			r.Detail = a.hold.Writes
		case r.State == StateNotYetCopied && r.Detail == "":
			r.Detail = a.lanes[r.Key].Waits
		}
	}
	return rows, nil
}

// show completes rows that were decided and written with what their plan did not know.
func (a *attempt) show(rows []Row) {
	for i := range rows {
		rows[i].Pipeline = rows[i].Topic != "" && a.m.pipelines.groups[rows[i].Group] != nil
	}
	if a.resumption != nil {
		a.resumption.show(rows)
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

// write stores what is about to be written, and writes it. Without the first nothing is written: a crash in between would
// make our own writing look like a stranger's.
func (a *attempt) write(ctx context.Context, rows []Row) ([]Row, error) {
	if len(rows)+len(a.retired) == 0 {
		return rows, nil
	}
	if err := a.mayWrite(ctx); err != nil {
		return unwritten(rows, err), err
	}
	if err := a.s.opt.Store.Save(ctx, append(slices.Clip(a.withoutMoved(rows)), a.retired...)); err != nil {
		err = sideFault(StateTargetUnreadable, "store the offsets that are about to be committed", err)
		return unwritten(rows, err), err
	}
	if !slices.ContainsFunc(rows, func(r Row) bool { return r.Write }) {
		return rows, nil
	}
	// This process may have been frozen since it looked: whoever took the link over is seen by now.
	if err := a.readState(ctx); err != nil {
		return unwritten(rows, err), err
	}
	if err := a.mayWrite(ctx); err != nil {
		return unwritten(rows, err), err
	}
	failpoint.Pass("after_bases")
	written := a.s.opt.Sides.Apply(ctx, a.withoutMoved(rows))
	failpoint.Pass("after_commit")
	return written, nil
}

// mayWrite asks once more: much can have happened since the pass began.
func (a *attempt) mayWrite(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	now := a.s.opt.Hold()
	switch {
	case now.Source != "":
		return &sideError{StateLaneHeld, fmt.Errorf("the source was replaced: %s", now.Source)}
	case now.Writes != a.hold.Writes && now.Writes != "":
		return &sideError{StateSyncOff, fmt.Errorf("%s", now.Writes)}
	}
	return nil
}

// unwritten are rows whose writes did not come about.
func unwritten(rows []Row, err error) []Row {
	out := slices.Clone(rows)
	for i := range out {
		if out[i].Write {
			out[i].Write, out[i].State, out[i].Detail = false, StatePending, err.Error()
		}
	}
	return out
}

// remember keeps what was decided about names, and what else the pass saw.
func (a *attempt) remember(names []string, rows []Row) {
	of := byGroup(rows)
	for _, name := range names {
		if rs := of[name]; len(rs) > 0 {
			a.m.put(name, rs)
		} else {
			a.m.drop(name)
		}
	}
	for name, err := range a.unread {
		a.rememberUnread(name, err)
	}
	for name := range a.chosen.excluded {
		a.m.put(name, []Row{a.chosen.row(name)})
	}
	a.dropOthers()
	a.m.source = a.source.Groups
	a.m.target = a.listed.Groups
	a.m.at = a.at
}

// rememberUnread keeps a group's rows, and since when they are old.
func (a *attempt) rememberUnread(name string, err error) {
	k := a.m.groups[name]
	if k == nil {
		a.m.put(name, []Row{{Group: name, DstGroup: a.settings.Filter.Target(name), Source: -1, Translated: -1, Target: -1,
			State: StateSourceUnreadable}})
		k = a.m.groups[name]
	}
	since := k.stale
	if since.IsZero() {
		if since = a.m.at; since.IsZero() {
			since = a.at
		}
	}
	state := StateSourceUnreadable
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		state = StateNotAuthorized
	}
	a.m.put(name, troubled(k.rows, state, err))
	k.stale = since
	if g, ok := a.m.source[name]; ok {
		a.source.Groups[name] = g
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

// dropOthers forgets groups that are left out now, or were, and are gone from the source.
func (a *attempt) dropOthers() {
	for name, k := range a.m.groups {
		_, there := a.source.Groups[name]
		_, unread := a.unread[name]
		_, excluded := a.chosen.excluded[name]
		if !there && !unread && !excluded && (k.excluded() || a.settings.Filter.Excludes(name) != "") {
			a.m.drop(name)
		}
	}
}

// result is the pass as it is shown.
func (a *attempt) result() Pass {
	p := Pass{At: a.at, Took: a.s.now().Sub(a.began), Groups: a.source.Groups, Target: a.listed.Groups, Rows: a.m.all(), Lanes: a.lanes, Stale: a.m.stale(),
		Partial: a.source.Partial}
	if rows, differs := a.m.lasting(); differs {
		steady := p
		steady.Rows, steady.Partial = rows, cmp.Or(p.Partial, a.source.Incomplete())
		p.Steady = &steady
	}
	return p
}

// failed is the pass before, with what is known about it now.
func (a *attempt) failed(err error) Pass {
	p := a.s.last.Load().Lasting()
	p.Err, p.Took = err, a.s.now().Sub(a.began)
	if len(p.Rows) > 0 {
		p.Rows, p.Stale = troubled(p.Rows, stateOf(err), err), allStale(p)
	}
	return p
}

// troubled are rows of which nothing newer is known, for a reason.
func troubled(rows []Row, state State, err error) []Row {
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
