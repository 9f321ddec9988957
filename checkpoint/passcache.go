package checkpoint

import (
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/grace"
	"lockstep/offsetsync"
)

// passCache is what a Syncer knows from one pass to the next. Whoever has the turn may use it.
type passCache struct {
	groups                      map[string]*cachedGroup
	names                       []string // of groups, sorted; nil when they changed
	rows                        []Row    // of all groups, in order; nil when one changed
	source                      map[string]Group
	target                      map[string]Group // listed: without positions
	lanes                       map[Key]Lane
	reusableLanes               map[Key]Lane     // see readLanes
	starts                      map[Key]logStart // of the target's logs
	topics                      topicList        // of the source
	pipelines                   pipelines
	truncations                 truncations
	expiries                    expiryTracker
	settings                    Settings
	writeHold                   string // why nothing was written
	round                       uint64
	sourceReadAt                time.Time // of the last successful look at the source
	retention                   time.Duration
	retentionReadAt             time.Time // when the target's retention was asked for
	passStart                   time.Time // when the present pass began
	passFailure, historyFailure grace.Failure
	changes                     stateChanges // since they were told
}

// cachedGroup is one group's rows, as they were decided last.
type cachedGroup struct {
	rows []Row
	// steadyRows is rows, or what they were before a read failure that is still in its grace period. state is the worst of lasting.
	steadyRows  []Row
	state       State
	readFailure grace.Failure
	// replan says that the next pass has to decide again, whatever has changed.
	replan bool
	// ahead are positions behind what was copied: they are decided again when more has been.
	ahead []Key
	// staleSince is when the positions were read, if that was not by the newest pass.
	staleSince time.Time
}

func newPassCache() passCache {
	return passCache{groups: make(map[string]*cachedGroup), starts: make(map[Key]logStart)}
}

// put remembers what was decided for a group.
func (c *passCache) put(group string, rows []Row) {
	cached := c.groups[group]
	if cached == nil {
		cached = &cachedGroup{}
		c.groups[group] = cached
		c.names = nil
	}
	state, _ := worstState(rows)
	if slices.ContainsFunc(rows, Row.readFailed) {
		cached.readFailure.Failed(c.passStart, "", state != StateNotAuthorized)
	} else {
		cached.readFailure.Ended(c.passStart)
	}
	if !cached.readFailure.Pending() {
		c.changes.add(group, cached.state, state)
		cached.state, cached.steadyRows = state, rows
	}
	cached.staleSince = time.Time{}
	cached.replan = false
	cached.ahead = nil
	for i := range rows {
		cached.replan = cached.replan || isTransient(rows[i].State) || rows[i].TargetUnknown || rows[i].Resume != nil
		if rows[i].Kind == offsetsync.Ahead || rows[i].Base.Ahead {
			cached.ahead = append(cached.ahead, rows[i].Key)
		}
	}
	if !slices.EqualFunc(cached.rows, rows, sameRow) {
		c.rows = nil
	}
	cached.rows = rows // also when they look the same: the bases in them may be newer
}

// readFailed reports whether one of the clusters could not be read for the row.
func (r Row) readFailed() bool {
	return r.TargetUnknown || r.State == StateTargetUnreadable || r.State == StateSourceUnreadable
}

// excluded reports whether the group is only shown as left out.
func (g *cachedGroup) excluded() bool { return len(g.rows) == 1 && g.rows[0].State == StateExcluded }

// drop forgets a group.
func (c *passCache) drop(group string) {
	if _, there := c.groups[group]; there {
		delete(c.groups, group)
		c.names, c.rows = nil, nil
	}
}

// isTransient says that a state is expected to change without anything that a pass would notice.
func isTransient(s State) bool {
	switch s {
	case StatePending, StateUnstable, StateNotYetCopied, StateTargetUnreadable, StateSourceUnreadable:
		return true
	default:
		return false
	}
}

// sameRow reports whether two rows show the same.
func sameRow(a, b Row) bool {
	return a.Group == b.Group && a.DstGroup == b.DstGroup && a.Key == b.Key && a.DstTopic == b.DstTopic && a.Source == b.Source &&
		a.Translated == b.Translated && a.Kind == b.Kind && a.Off == b.Off && a.Target == b.Target && a.TargetUnknown == b.TargetUnknown && a.Metadata == b.Metadata &&
		a.State == b.State && a.Detail == b.Detail && a.Again == b.Again && a.Write == b.Write && a.Backwards == b.Backwards &&
		a.Pipeline == b.Pipeline && (a.Resume == b.Resume || a.Resume != nil && b.Resume != nil && *a.Resume == *b.Resume)
}

// allRows returns the rows of all groups by group, topic and partition. The result is never changed.
func (c *passCache) allRows() []Row {
	if c.rows != nil {
		return c.rows
	}
	if c.names == nil {
		c.names = slices.Sorted(maps.Keys(c.groups))
	}
	n := 0
	for _, k := range c.groups {
		n += len(k.rows)
	}
	c.rows = make([]Row, 0, n)
	for _, name := range c.names {
		c.rows = append(c.rows, c.groups[name].rows...)
	}
	return c.rows
}

// steadyRows is all without the read failures that are in their grace period. It returns false if there is none. It follows all.
func (c *passCache) steadyRows() (rows []Row, differs bool) {
	if !slices.ContainsFunc(c.names, func(name string) bool { return c.groups[name].readFailure.Pending() }) {
		return nil, false
	}
	for _, name := range c.names {
		rows = append(rows, c.groups[name].steadyRows...)
	}
	return rows, true
}

// staleGroups tells when the positions of groups were read that the newest pass could not read.
func (c *passCache) staleGroups() map[string]time.Time {
	out := make(map[string]time.Time)
	for name, k := range c.groups {
		if !k.staleSince.IsZero() {
			out[name] = k.staleSince
		}
	}
	return out
}

// recheckInterval is within which time every group is decided anew, also if nothing about it seems to have changed: what
// others do on the target is seen by then.
const recheckInterval = 30 * time.Second

// dueForRecheck reports whether it is a group's turn to be decided anew in this round.
func (c *passCache) dueForRecheck(group string) bool {
	rounds := uint64(max(1, recheckInterval/max(c.settings.Interval, time.Millisecond)))
	h := fnv.New64a()
	_, _ = h.Write([]byte(group)) // never fails
	return h.Sum64()%rounds == c.round%rounds
}
