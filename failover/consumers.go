package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

const (
	// consumersTimeout bounds waiting for the source's consumers. The producers are stopped meanwhile.
	consumersTimeout      = 30 * time.Second
	consumersPollInterval = time.Second
)

// awaitConsumers lets the source's consumers finish, so that they read nothing twice on the target. It waits until the groups
// with members there have committed all records of the run's topics, and the output of pipelines is copied. active has the
// number of unread records of each group with members. A read error or a timeout only ends the wait, and the run continues.
func (j *job) awaitConsumers(ctx context.Context) (active map[string]int64, waited bool) {
	if !j.Link.Groups.Sync {
		return nil, false
	}
	ctx, done := waiting.Optional(ctx, consumersTimeout)
	defer done()
	deadline, _ := ctx.Deadline()
	wait := waiting.BeginUnlimited(ctx, fmt.Sprintf("the consumers on cluster %s, for up to %s", j.Src.Name(), time.Until(deadline).Round(time.Second)))
	defer wait.End(ctx)
	for {
		now, busy, err := j.pollConsumers(ctx)
		if err != nil {
			return active, waited
		}
		active = now
		if len(busy) == 0 {
			return active, waited
		}
		wait.Because(phrase.List(busy))
		waited = true
		if !pause.For(ctx, consumersPollInterval) {
			return active, waited
		}
	}
}

// pollConsumers counts the unread records of the groups with members on the source. busy lists the reasons to keep waiting.
func (j *job) pollConsumers(ctx context.Context) (active map[string]int64, busy []string, _ error) {
	filter, err := j.Link.Groups.Filter()
	if err != nil {
		return nil, nil, err
	}
	stored := make(map[model.Lane]offsetsync.LaneState)
	for _, l := range j.observed.Lanes {
		if st, ok := j.View.Lane(l.Lane); ok && !j.observed.Ended(&l) && l.Seen.State != model.StateStopped {
			stored[l.Lane] = st
		}
	}
	now, err := j.observeResumable(ctx, filter, nil, j.Bases.All(), j.awaitedInRun(j.opts))
	if err != nil {
		return nil, nil, err
	}
	landed := sync.OnceValue(func() map[model.Lane]offsetsync.LaneState { l, _ := replicator.Landed(ctx, j.Dst, stored); return l })
	active = make(map[string]int64)
	for _, name := range slices.Sorted(maps.Keys(now.Groups)) {
		held := false
		for k, c := range now.Groups[name].Offsets {
			id := model.Lane{Link: j.Link.Name, Topic: k.Topic, Partition: k.Partition}
			if _, ok := stored[id]; !ok {
				continue
			}
			if h, ok := now.held[name][k]; ok {
				held = true
				c.Offset = h.committed
			}
			if hasMembers(now.Groups[name]) {
				active[name] += unreadRecords(landed()[id], c.Offset)
			}
		}
		if active[name] > 0 {
			busy = append(busy, fmt.Sprintf("group %s has %s left", name, phrase.Count(int(active[name]), "record")))
		} else if held && !slices.Contains(heldGroups(j.observed.Groups), name) { // the plan has already reported those as held
			busy = append(busy, "the output of pipeline "+name+" is not copied yet")
		}
	}
	return active, busy, ctx.Err()
}

func hasMembers(g checkpoint.Group) bool { return g.State != "" && !g.Idle() }

// unreadRecords counts the copied records from a source offset on.
func unreadRecords(st offsetsync.LaneState, from int64) int64 {
	if st.Map == nil {
		return 0
	}
	_, end := st.Map.End()
	return st.Map.Records(st.Map.SpanFrom(from).Dst, end) + st.Map.PriorRecords(st.Map.Translate(from).Offset, end)
}

// recordConsumers adds to a run the groups with unread records on the source. It returns a text that names all groups with
// members there.
func (j *job) recordConsumers(run *model.FailoverRun, active map[string]int64) string {
	run.Plan.Groups = slices.DeleteFunc(run.Plan.Groups, readsOnSource)
	names := slices.Sorted(maps.Keys(active))
	for _, name := range names {
		if active[name] > 0 {
			run.Plan.Groups = append(run.Plan.Groups, model.GroupOutcome{Group: name, State: model.GroupActiveOnSource, Again: active[name],
				Detail: fmt.Sprintf("it has members on %s: what they still read there is read again on %s", j.Src.Name(), j.Dst.Name())})
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%s with members on %s (%s)", phrase.Count(len(names), "group"), j.Src.Name(), phrase.List(names))
}

func readsOnSource(o model.GroupOutcome) bool { return o.State == model.GroupActiveOnSource }
