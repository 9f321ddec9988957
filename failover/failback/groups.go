package failback

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// lanesByKey indexes the mapped lanes by their partition on the cluster that side selects.
func (j *job) lanesByKey(side func(*lane) kafka.Part) map[checkpoint.Key]*lane {
	out := make(map[checkpoint.Key]*lane)
	for _, l := range j.mappedLanes() {
		out[checkpoint.Key{Topic: side(l).Topic, Partition: l.Partition}] = l
	}
	return out
}

// saveOldOffsets stores the old source's committed offsets, so that `lockstep offsets undo` can restore them.
func (j *job) saveOldOffsets(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.awaitMembers(ctx, run); err != nil { // here the run can still be aborted
		return failover.Result{}, err
	}
	p, err := j.readOldGroups(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	lanes := j.lanesByKey(func(l *lane) kafka.Part { return l.oldPart })
	var kept []reset.KeptPosition
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		for k, c := range p.Groups[name].Offsets {
			if lanes[k] != nil {
				kept = append(kept, reset.KeptPosition{Group: name, Key: k, Was: c.Offset, Metadata: c.Metadata, Became: c.Offset})
			}
		}
	}
	if len(kept) == 0 {
		return failover.Result{Detail: "no group has committed offsets there", Skipped: true}, nil
	}
	log := statelog.New(j.Forth.Dst, j.Forth.Link.Name, statelog.Options{})
	defer log.Close()
	before, err := reset.ReadKept(ctx, log)
	if err != nil {
		return failover.Result{}, err
	}
	now := time.Now()
	k := reset.Kept{ID: reset.NewID(now), At: now, By: run.By, Reason: run.Reason, Does: "failback " + run.ID, Cluster: j.Forth.Src.Name(), Positions: kept}
	return failover.Result{Detail: fmt.Sprintf("%s; lockstep offsets undo --link %s %s restores them", phrase.Count(len(kept), "committed offset"), j.Forth.Link.Name, k.ID)},
		reset.Keep(ctx, log, k, before)
}

// handOverGroups stores the old source's committed offsets as bases of the reverse link, which may then overwrite them. It
// commits nothing itself. The step stays incomplete while members or missing ACLs block a group, and can be repeated after the
// release.
func (j *job) handOverGroups(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.loadDivergences(run); err != nil {
		return failover.Result{}, err
	}
	if !j.Back.Groups.Sync {
		return failover.Result{Detail: fmt.Sprintf("groups.sync of link %s is false", j.Back.Name), Skipped: true}, nil
	}
	released := run.Step(StepRelease).State == model.RunDone
	if _, returned := j.laterReverseFailover(); released && (returned || j.state.Whole == nil) {
		run.Plan.Groups = nil
		return failover.Result{Detail: "cluster " + j.Forth.Src.Name() + " has taken over again since", Skipped: true}, nil
	}
	if err := j.reverseState.Sinks.Store(ctx, j.sinks); err != nil {
		return failover.Result{}, err
	}
	if err := j.awaitMembers(ctx, run); err != nil { // a short timeout may have ended the wait of an earlier attempt
		return failover.Result{}, err
	}
	filter, err := j.Back.Groups.Filter()
	if err != nil {
		return failover.Result{}, err
	}
	newGroups, oldGroups, denied, err := j.readGroups(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	f := j.newGroupHandover(filter)
	checkpoint.MarkStreams(newGroups.Groups, slices.Values(xslices.Map(j.mappedLanes(), func(l *lane) string { return l.newPart.Topic })))
	f.pipelines = make(map[string]bool)
	for name, g := range newGroups.Groups {
		f.pipelines[name] = g.Streams || filter.Pipeline(name)
	}
	if released { // the reverse link syncs the other groups already
		f.reverseBases = j.reverseState.Bases.All()
		f.runBegan = run.Began
		maps.DeleteFunc(newGroups.Groups, func(name string, _ checkpoint.Group) bool {
			return !slices.ContainsFunc(run.Plan.Groups, func(o model.GroupOutcome) bool { return o.Group == name || o.Group == filter.Target(name) })
		})
	}
	rows, incomplete := f.plan(newGroups, oldGroups, time.Now())
	all := rows
	if !released {
		all = j.withOutdatedBases(rows, j.goneOffsets(ctx, filter, newGroups, denied))
	}
	if err := j.reverseState.Bases.Save(ctx, all); err != nil {
		return failover.Result{}, err
	}
	run.Plan.Groups = nil
	for _, name := range incomplete {
		run.Plan.Groups = append(run.Plan.Groups, model.GroupOutcome{Group: name, State: string(checkpoint.StateActiveOnTarget),
			Detail: fmt.Sprintf("the group has members on %s: stop them, then resume", j.Forth.Src.Name())})
	}
	for _, g := range denied {
		run.Plan.Groups = append(run.Plan.Groups, model.GroupOutcome{Group: g.name, State: string(checkpoint.StateNotAuthorized),
			Detail: fmt.Sprintf("skipped: DESCRIBE on the group is missing on cluster %s", g.cluster)})
		if len(f.forwardBases[j.oldName(g, filter)]) > 0 {
			incomplete = append(incomplete, g.name)
		}
	}
	switch {
	case len(incomplete) > 0:
		return failover.Result{Left: fmt.Sprintf("the offsets of %s cannot be committed on %s: %s", phrase.Count(len(incomplete), "group"), j.Forth.Src.Name(), phrase.List(incomplete))}, nil
	case released:
		return failover.Result{Detail: "link " + j.Back.Name + " commits the remaining offsets"}, nil
	}
	return failover.Result{Detail: phrase.Count(len(rows), "committed offset")}, nil
}

// groupHandover holds the inputs, besides the groups themselves, for deciding the reverse link's first bases.
type groupHandover struct {
	forwardBases map[string]map[checkpoint.Key]checkpoint.Base // the forward link's commits on the new source, by the old source's names
	lanes        map[checkpoint.Key]*lane                      // by partition on the new source
	oldGroupName func(string) string                           // maps a group's name to that on the old source
	pipelines    map[string]bool                               // by their names on the new source
	keepsRecords bool                                          // false if the old source is emptied
	// reverseBases is set once the reverse link is released. Bases stored after runBegan belong to this failback, and stay.
	reverseBases map[string]map[checkpoint.Key]checkpoint.Base
	runBegan     time.Time
}

// plan returns a base for each offset that a group has committed on both clusters. If the group has not moved since the
// failover and the copied records are intact, the base is marked Home, and the old source keeps its own offset. blocked are
// the groups that need a commit on the old source but may have members there, by their names on the new source.
func (f groupHandover) plan(newGroups, oldGroups checkpoint.Picture, at time.Time) (rows []checkpoint.Row, blocked []string) {
	for _, name := range slices.Sorted(maps.Keys(newGroups.Groups)) {
		oldName := f.oldGroupName(name)
		oldGroup, exists := oldGroups.Groups[oldName]
		if !exists {
			continue
		}
		needsCommit := false
		for _, k := range slices.SortedFunc(maps.Keys(newGroups.Groups[name].Offsets), checkpoint.Key.Compare) {
			l := f.lanes[k]
			if l == nil {
				continue
			}
			oldKey := checkpoint.Key{Topic: l.Topic, Partition: l.Partition}
			oldCommit, ok := oldGroup.Offsets[oldKey]
			if !ok {
				needsCommit = true
				continue
			}
			newOffset := newGroups.Groups[name].Offsets[k].Offset
			if b := f.reverseBases[name][k]; b.At.After(f.runBegan) {
				// The base is from this run. Its commit is still due if the old source's offset is unchanged and is not meant to stay.
				stillHome := b.Home && b.Source == newOffset
				needsCommit = needsCommit || oldCommit.Offset == b.Next && !stillHome
				continue
			}
			atFailover, known := f.forwardBases[oldName][oldKey]
			b := checkpoint.Base{Source: newOffset, Next: oldCommit.Offset, At: at}
			logIntact := f.keepsRecords && !l.Lost && !l.recreated
			unmoved := known && atFailover.Next == newOffset
			beforeJump := atFailover.Past.Rewound && atFailover.Past.Jump != model.OffsetRange{} // its old offset skips records
			b.Home = logIntact && unmoved && !beforeJump
			if known && f.pipelines[name] { // a base holds only offsets whose output is copied, and that since the failover is not
				b.Source = min(newOffset, atFailover.Next)
			}
			if logIntact {
				b.Past = b.Past.WithRead(0, oldCommit.Offset)
			}
			if oldName != name {
				b.DstGroup = oldName
			}
			rows = append(rows, checkpoint.Row{Group: name, DstGroup: oldName, Key: k, Base: b, Save: true})
			needsCommit = needsCommit || !b.Home
		}
		if needsCommit && !oldGroup.Idle() {
			blocked = append(blocked, name)
		}
	}
	return rows, blocked
}
