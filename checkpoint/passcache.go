package checkpoint

import (
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/grace"
	"lockstep/offsetsync"
)

// passCache is the state that a Syncer carries from pass to pass, so that it need not plan unchanged groups again.
// Syncer.passToken guards it.
type passCache struct {
	groups                      map[string]*cachedGroup
	names                       []string // the keys of groups, sorted; nil after a change
	rows                        []Row    // the result of allRows; nil after a change
	source                      map[string]Group
	target                      map[string]Group // without offsets
	lanes                       map[Key]Lane
	reusableLanes               map[Key]Lane     // the lanes for the next pass if the link is idle; nil: read them again
	starts                      map[Key]logStart // of the target's logs
	topics                      topicList        // of the source
	pipelines                   pipelines
	truncations                 truncations
	expiries                    expiryTracker
	settings                    Settings
	writeHold                   string        // the last pass's Hold.Writes
	round                       uint64        // counts passes, for dueForRecheck
	sourceReadAt                time.Time     // of the last pass that updated the cache
	retention                   time.Duration // the target's offsets.retention.minutes
	retentionReadAt             time.Time     // when the target's retention was last requested
	passStart                   time.Time     // of the running pass
	passFailure, historyFailure grace.Failure
	changes                     stateChanges // not logged yet
}

// cachedGroup is the result of the last plan for one group.
type cachedGroup struct {
	rows []Row
	// steadyRows is rows, or the rows from before a read failure that has lasted less than grace.Period, and so is not reported
	// yet. state is the worst state that was reported.
	steadyRows  []Row
	state       State
	readFailure grace.Failure
	// replan makes the next pass plan the group even if nothing has changed.
	replan bool
	// ahead are the partitions whose offset is beyond the lane's cursor. The group is planned again when those lanes advance.
	ahead []Key
	// staleSince is when the offsets were last read; zero if the newest pass read them.
	staleSince   time.Time
	checkedBases map[Key]Base // see hasNewerBase
}

func newPassCache() passCache {
	return passCache{groups: make(map[string]*cachedGroup), starts: make(map[Key]logStart)}
}

// put caches a group's rows, and records a change of its state for the log.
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
	} else if cached.state == "" || cached.state == StateNoMirroredTopics {
		if waiting := firstOffsets(rows); len(waiting) > 0 {
			cached.steadyRows = waiting
		}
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
	cached.rows = rows // even if sameRow: their bases may be newer
}

// readFailed reports whether one of the clusters could not be read for the row.
func (r Row) readFailed() bool {
	return r.TargetUnknown || r.State == StateTargetUnreadable || r.State == StateSourceUnreadable
}

func (g *cachedGroup) excluded() bool { return len(g.rows) == 1 && g.rows[0].State == StateExcluded }

func (c *passCache) drop(group string) {
	if _, there := c.groups[group]; there {
		delete(c.groups, group)
		c.names, c.rows = nil, nil
	}
}

// isTransient reports whether a state can end without any change that isDue would notice.
func isTransient(s State) bool {
	switch s {
	case StatePending, StateUnstable, StateNotYetCopied, StateTargetUnreadable, StateSourceUnreadable:
		return true
	default:
		return false
	}
}

// sameRow reports whether two rows are alike enough to keep the result of allRows. Of their bases it compares only the past.
func sameRow(a, b Row) bool {
	return a.Group == b.Group && a.DstGroup == b.DstGroup && a.Key == b.Key && a.DstTopic == b.DstTopic && a.Source == b.Source &&
		a.Translated == b.Translated && a.Kind == b.Kind && a.Off == b.Off && a.Target == b.Target && a.TargetUnknown == b.TargetUnknown && a.Metadata == b.Metadata &&
		a.State == b.State && a.Detail == b.Detail && a.Again == b.Again && a.Write == b.Write && a.Backwards == b.Backwards &&
		a.Unmapped == b.Unmapped && a.Blocked == b.Blocked && a.Committer == b.Committer && a.Base.Past.Equal(b.Base.Past) &&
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

// firstOffsets returns the offsets that have never been synced, as waiting. They stand in for the earlier rows that a new group
// lacks, as while a new target loads its coordinators. Otherwise a failover would not know of the group.
func firstOffsets(rows []Row) (waiting []Row) {
	for _, r := range rows {
		if r.Topic != "" && r.Source >= 0 && r.Base.At.IsZero() {
			r.State = StateNotYetCopied
			r.Detail = ""
			waiting = append(waiting, r)
		}
	}
	return waiting
}

// steadyRows is allRows without the read failures that are in their grace period. It returns false if there are none. Call
// allRows first, which sets c.names.
func (c *passCache) steadyRows() (rows []Row, differs bool) {
	if !slices.ContainsFunc(c.names, func(name string) bool { return c.groups[name].readFailure.Pending() }) {
		return nil, false
	}
	for _, name := range c.names {
		rows = append(rows, c.groups[name].steadyRows...)
	}
	return rows, true
}

// staleGroups returns the groups that the newest pass could not read, and when each was last read.
func (c *passCache) staleGroups() map[string]time.Time {
	out := make(map[string]time.Time)
	for name, k := range c.groups {
		if !k.staleSince.IsZero() {
			out[name] = k.staleSince
		}
	}
	return out
}

// recheckInterval is how often a group is planned even if nothing seems to have changed. It bounds how long another client's
// commit on the target goes unnoticed.
const recheckInterval = 30 * time.Second

// dueForRecheck reports whether this round rechecks the group. The hash spreads the groups over recheckInterval.
func (c *passCache) dueForRecheck(group string) bool {
	rounds := uint64(max(1, recheckInterval/max(c.settings.Interval, time.Millisecond)))
	h := fnv.New64a()
	_, _ = h.Write([]byte(group)) // never fails
	return h.Sum64()%rounds == c.round%rounds
}
