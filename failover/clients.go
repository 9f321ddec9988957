package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/clients"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/replicator"
	"lockstep/replicator/term"
)

// This file prepares the target for clients that keep running. Restarted clients need none of it, so a failure is only a warning.

const (
	// sharedIDFor is how long after its last batch a producer with a lane's id is assumed to be running.
	sharedIDFor = 7 * 24 * time.Hour
	// sharedSealTimeout bounds the seals that only such a producer needs.
	sharedSealTimeout = 5 * time.Second
	// readGroupsTimeout bounds reading the groups that are to get the consumer protocol.
	readGroupsTimeout = 15 * time.Second
)

// checkClients returns warnings for what a run could not prepare.
func (j *job) checkClients(ctx context.Context) (found []model.Finding) {
	if !j.observed.Target.OK() {
		return nil // the requests could time out, and the run warns too
	}
	if groups := j.groupsOf(j.observed.Groups, MembersConsumer); len(groups) > 0 {
		if err := clients.CheckConsumerProtocol(ctx, j.Dst, j.onTarget(groups)[0]); err != nil {
			found = append(found, protocolWarning(groups, err))
		}
	}
	if highest, ok := j.highestProducerID(); ok {
		if err := clients.CheckProducerIDs(ctx, j.Dst, statelog.Topic(j.Link.Name), highest); err != nil {
			found = append(found, j.producerIDWarning(err))
		}
	}
	return found
}

// groupsOf returns, sorted, the rows' groups that have that kind of members on the source.
func (j *job) groupsOf(rows []checkpoint.Row, kind MemberKind) []string {
	return xslices.Filter(groupsWithOffsets(rows), func(group string) bool { return j.observed.Inventory.Members[group] == kind && !j.Src.IsArchive() })
}

// onTarget returns the names that source groups have on the target.
func (j *job) onTarget(groups []string) []string {
	filter, err := j.Link.Groups.Filter()
	if err != nil {
		return groups // a loaded configuration has valid patterns
	}
	return xslices.Map(groups, filter.Target)
}

// convertGroups gives the consumer protocol to the groups that use it on the source, and describes the outcome. A group with
// uncommitted offsets waits for the resumed run: its members would follow, and start at the wrong offsets.
func (j *job) convertGroups(ctx context.Context, run *model.FailoverRun, rows []checkpoint.Row) string {
	uncommitted := xslices.Set(xslices.Filter(rows, outstanding), func(r checkpoint.Row) string { return r.Group })
	groups := slices.DeleteFunc(j.groupsOf(rows, MembersConsumer), func(group string) bool { return uncommitted[group] })
	if len(groups) == 0 {
		return ""
	}
	groups = j.onTarget(groups)
	var empty []string
	failed := make(map[string]error)
	reading, done := waiting.Optional(ctx, readGroupsTimeout)
	onTarget := j.readTargetGroups(reading, groups)
	done()
	for _, name := range groups {
		switch g, exists := onTarget.Groups[name]; {
		case g.Type == checkpoint.TypeConsumer:
		case !exists:
			failed[name] = errors.New("its offsets could not be read there")
		case !g.Idle(): // a join would convert the group under its members
			failed[name] = errors.New("it has members of another protocol there")
		default:
			empty = append(empty, name)
		}
	}
	maps.Copy(failed, clients.UseConsumerProtocol(ctx, j.Dst, empty))
	if names := slices.Sorted(maps.Keys(failed)); len(names) > 0 {
		return warn(ctx, run, protocolWarning(names, failed[names[0]]))
	}
	return fmt.Sprintf("%d with the consumer protocol", len(groups))
}

// highestProducerID returns the highest producer id that the link's lanes have seen on the source. Those outside a wave count
// too, since their producers may write to its topics later.
func (j *job) highestProducerID() (id int64, known bool) {
	next := j.Seen.everSeen().NextProducerID
	return next - 1, next > 0 && !j.Src.IsArchive()
}

// moveProducerIDs keeps the target from giving a new producer the id of a running one, and describes the outcome.
func (j *job) moveProducerIDs(ctx context.Context, run *model.FailoverRun) string {
	highest, ok := j.highestProducerID()
	if !ok {
		return ""
	}
	if err := clients.MoveProducerIDs(ctx, j.Dst, statelog.Topic(j.Link.Name), highest); err != nil {
		return warn(ctx, run, j.producerIDWarning(err))
	}
	return fmt.Sprintf("new producer ids are above %d", highest)
}

// sharingLanes returns the lanes whose source partition has a producer with the id that the lane uses on the target.
func (j *job) sharingLanes() []Lane {
	seen := j.Seen.All(j.Link.Name)
	return xslices.Filter(j.observed.Lanes, func(l Lane) bool {
		return !l.Moved && time.Since(time.UnixMilli(seen[l.Lane].Producers.Union(l.Seen.Producers).SharedAt)) < sharedIDFor && !j.Src.IsArchive()
	})
}

// fenceSharedIDs writes a marker to the sharing lanes that have stopped cleanly, since the broker could take that producer's batches
// for retries of the lane's. It returns the other sharing lanes, which need their seal even if they stop cleanly meanwhile.
//
// The marker is not announced in the state topic, so a lane without it can still end cleanly. With it, the mirror has grown, and
// is sealed like any other.
func (j *job) fenceSharedIDs(ctx context.Context, run *model.FailoverRun, t model.Term) (mustSeal map[model.Lane]bool, warning string) {
	if run.Plan.Kind != model.KindFailover { // a failback that restores topics moves no producer
		return nil, ""
	}
	mustSeal = make(map[model.Lane]bool)
	var targets []term.Target
	for _, l := range j.sharingLanes() {
		if st, found := j.View.Lane(l.Lane); found && st.Clean && !replicator.Ended(st) {
			targets = append(targets, term.Target{Part: l.Part, From: st.Cursor.Dst, Ends: st.Opening.Term})
		} else {
			mustSeal[l.Lane] = true
		}
	}
	if len(targets) == 0 {
		return mustSeal, ""
	}
	sealer := term.NewSealer(j.Dst, j.Link.Name, term.Options{Logger: j.Log, Way: j.observed.Way, Timeout: sharedSealTimeout})
	sealing, done := waiting.Optional(ctx, sharedSealTimeout)
	outcomes, _ := sealer.Seal(sealing, t, targets)
	done()
	targets = slices.DeleteFunc(targets, func(x term.Target) bool { return outcomes[x.Part].Sealed() })
	if len(targets) == 0 {
		return mustSeal, ""
	}
	return mustSeal, warn(ctx, run, sharedIDWarning(xslices.SortedKeys(targets, func(x term.Target) string { return x.Topic }), outcomes[targets[0].Part].Err))
}
