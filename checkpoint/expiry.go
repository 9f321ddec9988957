package checkpoint

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
)

// The source deletes committed offsets that were not used for offsets.retention.minutes. That needs no operator. Kafka does not
// report why an offset is gone, so it counts as expired only when nothing shows that it was used within that time.

// groupUsage is when a source group was used, as far as this process has seen.
type groupUsage struct {
	firstRead, lastRead time.Time         // of the group's offsets, by this process
	lastActive          time.Time         // when the group last had members
	offsets             map[Key]Committed // as of lastRead
	committedAt         map[Key]time.Time // the last read before each offset changed, so a lower bound; zero if unknown
}

// expiryTracker holds the evidence that distinguishes expired offsets from deleted or lost ones.
type expiryTracker struct {
	groups map[string]*groupUsage
	// listedAt is when all groups were last listed, under filter. A group that appears later has committed since.
	listedAt time.Time
	filter   Filter
	// assumedAt has an entry for each group that was recently assumed to have expired although its age was unknown.
	assumedAt []time.Time
	sweptAt   time.Time
}

// update records which groups and offsets were used since the previous pass. began is the start of the current one.
func (e *expiryTracker) update(source Picture, f Filter, bases map[string]map[Key]Base, began time.Time) {
	if e.groups == nil {
		e.groups = make(map[string]*groupUsage)
	}
	if e.filter != f {
		e.listedAt = time.Time{}
		e.filter = f
	}
	for name, g := range source.Groups {
		u := e.groups[name]
		if u == nil {
			u = &groupUsage{firstRead: began, lastRead: e.listedAt, committedAt: make(map[Key]time.Time)}
			e.groups[name] = u
		}
		u.update(g, began)
	}
	for name := range source.Failed {
		if e.groups[name] == nil {
			e.groups[name] = &groupUsage{firstRead: began, committedAt: make(map[Key]time.Time)}
		}
	}
	if source.Partial != nil {
		return
	}
	e.listedAt = began
	maps.DeleteFunc(e.groups, func(name string, _ *groupUsage) bool {
		_, there := source.Groups[name]
		return !there && source.Failed[name] == nil && len(bases[name]) == 0
	})
}

func (u *groupUsage) update(g Group, now time.Time) {
	if !g.Idle() {
		u.lastActive = now
	}
	if reflect.ValueOf(g.Offsets).Pointer() != reflect.ValueOf(u.offsets).Pointer() && !u.lastRead.IsZero() { // Observer reuses unchanged maps
		for k, c := range g.Offsets {
			if was, ok := u.offsets[k]; !ok || was != c {
				u.committedAt[k] = u.lastRead
			}
		}
	}
	u.offsets, u.lastRead = g.Offsets, now
}

// age classifies the time since a missing offset was last used. The higher the value, the less likely is expiry.
type age int

const (
	ageExpired age = iota // seen unused for the retention time
	ageUnknown            // not observed for long enough
	ageRecent             // used within the retention time
)

// ageOf classifies one missing offset. g is its group as the source has it now.
func (e *expiryTracker) ageOf(r *Row, g Group, now time.Time, retention time.Duration) age {
	u := e.groups[r.Group]
	if u == nil {
		u = &groupUsage{firstRead: now}
	}
	used := u.committedAt[r.Key]
	// Members keep the offsets of the topics they subscribe to, and only those.
	if (len(g.Offsets) == 0 || !g.Idle() && readsTopic(g, r.Topic)) && u.lastActive.After(used) {
		used = u.lastActive
	}
	switch {
	case now.Sub(used) < retention:
		return ageRecent
	case !used.IsZero(), now.Sub(u.firstRead) >= retention:
		return ageExpired
	case max(now.Sub(u.firstRead), now.Sub(r.Base.At)) < retention/1000:
		// Expiry within so short a time (ten minutes of Kafka's seven days) of the first read and the last sync is far less likely
		// than a deletion.
		return ageRecent
	}
	return ageUnknown
}

func readsTopic(g Group, topic string) bool {
	for k := range g.Offsets {
		if k.Topic == topic {
			return true
		}
	}
	return false
}

// findExpired returns the rows whose offsets have just vanished from the source by expiry.
func (run *passRun) findExpired(ctx context.Context, in Input, rows []Row) (gone []*Row) {
	for i := range rows {
		if r := &rows[i]; r.State == StateSuspectSource && r.Source < 0 && in.Bases[r.Group][r.Key].Suspect == nil {
			gone = append(gone, r)
		}
	}
	logs, ok := run.syncer.opt.Sides.(sourceLogs)
	if !ok || len(gone) == 0 {
		return nil
	}
	ages := run.groupAges(ctx, logs, gone)
	count := make(map[age]int)
	for _, age := range ages {
		count[age]++
	}
	e := &run.cache.expiries
	e.assumedAt = slices.DeleteFunc(e.assumedAt, func(t time.Time) bool { return run.sourceReadAt.Sub(t) > assumedFor })
	// Groups of unknown age are assumed to have expired, unless the source seems to have lost offsets: a recently used group
	// vanished with them, or many or all groups did.
	unknown := count[ageUnknown]
	many := manyGroups(unknown+len(e.assumedAt), in.Known+len(e.assumedAt))
	all := unknown > 1 && len(ages) >= in.Known
	lost := count[ageRecent] > 0 || many || all
	if !lost && in.Rules.Sync {
		e.assumedAt = append(e.assumedAt, slices.Repeat([]time.Time{run.sourceReadAt}, unknown)...)
	}
	return slices.DeleteFunc(gone, func(r *Row) bool { return ages[r.Group] == ageRecent || ages[r.Group] == ageUnknown && lost })
}

// assumedFor is the time within which groups of unknown age count as having vanished together.
const assumedFor = 5 * time.Minute

// groupAges returns the highest age value among each group's missing offsets. An unknown age becomes ageRecent if the group
// had read a record younger than the retention time, and so has committed within it, or if that cannot be checked.
func (run *passRun) groupAges(ctx context.Context, logs sourceLogs, gone []*Row) map[string]age {
	retention, err := logs.sourceRetention(ctx)
	if err != nil || retention <= 0 {
		run.syncer.log.Debug("the source's offsets.retention.minutes cannot be read; Kafka's default is assumed", "error", err)
		retention = defaultRetention
	}
	ages, keys := make(map[string]age), make(map[Key]bool)
	for _, r := range gone {
		ages[r.Group] = max(ages[r.Group], run.cache.expiries.ageOf(r, run.source.Groups[r.Group], run.sourceReadAt, retention))
		keys[r.Key] = true
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	firstRecent := logs.firstSince(ctx, slices.Collect(maps.Keys(keys)), run.sourceReadAt.Add(-retention))
	for _, r := range gone {
		if first, ok := firstRecent[r.Key]; ages[r.Group] == ageUnknown && (!ok || first >= 0 && first < r.Base.Source) {
			ages[r.Group] = ageRecent
		}
	}
	return ages
}

// planWithoutExpired calls Plan, and calls it again without the bases of offsets that turn out to have expired. Those bases go
// into run.expiryRows, to be stored as expired.
func (run *passRun) planWithoutExpired(ctx context.Context, in Input) []Row {
	rows := Plan(in)
	gone := run.findExpired(ctx, in, rows)
	if len(gone) == 0 {
		return rows
	}
	changes := make(map[string]map[Key]*Base)
	for _, r := range gone {
		b := in.Bases[r.Group][r.Key]
		b.Expired = run.sourceReadAt
		xslices.PutIn(changes, r.Group, r.Key, nil)
		if in.Rules.Sync {
			run.expiryRows = append(run.expiryRows, Row{Group: r.Group, Key: r.Key, Base: b, Save: true})
		}
	}
	for group, of := range changes {
		in.Bases[group] = withChanges(in.Bases[group], of)
	}
	if in.Rules.Sync {
		run.syncer.log.Info("committed offsets expired on the source and are no longer synced", "count", len(changes), "groups", sampleGroups(slices.Collect(maps.Keys(changes))))
	}
	return Plan(in)
}

// expiredStore is a Store whose All omits expired bases.
type expiredStore interface {
	split() (live, expired map[string]map[Key]Base)
}

func (run *passRun) readBases() {
	if s, ok := run.syncer.opt.Store.(expiredStore); ok {
		run.bases, run.expiredBases = s.split()
		return
	}
	run.bases, run.expiredBases = splitExpired(run.syncer.opt.Store.All())
}

// splitExpired removes the expired bases from all. It replaces inner maps, and does not change them.
func splitExpired(all map[string]map[Key]Base) (live, expired map[string]map[Key]Base) {
	expired = make(map[string]map[Key]Base)
	for group, of := range all {
		for k, b := range of {
			if b.Expired.IsZero() {
				continue
			}
			if expired[group] == nil {
				expired[group] = make(map[Key]Base)
				all[group] = maps.Clone(of)
			}
			expired[group][k] = b
			delete(all[group], k)
		}
		if len(all[group]) == 0 {
			delete(all, group)
		}
	}
	return all, expired
}

// basesOf returns the bases to plan a group with.
func (run *passRun) basesOf(group string) map[Key]Base {
	return withRecommitted(run.bases[group], run.expiredBases[group], run.source.Groups[group])
}

// WithRecommitted returns a copy of live, with the expired bases of the partitions in which source has a committed offset again.
func (b *Bases) WithRecommitted(live map[string]map[Key]Base, source Picture) map[string]map[Key]Base {
	_, expired := b.split()
	out := maps.Clone(live)
	for group, of := range expired {
		if bases := withRecommitted(live[group], of, source.Groups[group]); len(bases) > 0 {
			out[group] = bases
		}
	}
	return out
}

// withRecommitted adds a group's expired bases where it has a new commit. They show that the offset which the target may still
// have is lockstep's own.
func withRecommitted(live, expired map[Key]Base, g Group) map[Key]Base {
	recommitted := make(map[Key]*Base)
	for k, b := range expired {
		if _, ok := g.Offsets[k]; ok {
			recommitted[k] = &b
		}
	}
	if len(recommitted) == 0 {
		return live
	}
	return withChanges(live, recommitted)
}

// sweepExpired plans, once an hour, to remove the bases that expired longer ago than the target's offset retention plus a day.
// The target is not read: it is assumed to have deleted those offsets too by then.
func (run *passRun) sweepExpired() {
	if e := &run.cache.expiries; run.settings.Sync && run.hold.Writes == "" && run.sourceReadAt.Sub(e.sweptAt) >= time.Hour {
		e.sweptAt = run.sourceReadAt
		for group, of := range run.expiredBases {
			for k, b := range of {
				if _, recommitted := run.source.Groups[group].Offsets[k]; !recommitted && run.sourceReadAt.Sub(b.Expired) > run.cache.retention+24*time.Hour {
					run.expiryRows = append(run.expiryRows, Row{Group: group, Key: k, Forget: true})
				}
			}
		}
	}
}
