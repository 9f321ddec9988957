package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// commitsInFlight is how many groups are committed at a time, all coordinators together.
const commitsInFlight = 32

// Apply commits the rows that have Write on the target, whose Bases are durable: one commit for each group. Right before
// it reads those groups again: what is not any more as the plan saw it is left out, and so are groups that have members
// or cannot be read. The rows returned are those given, without Write and with the state that each came to.
func Apply(ctx context.Context, c *kafka.Cluster, rows []Row) []Row {
	out := slices.Clone(rows)
	writes := map[string][]*Row{}
	for i := range out {
		if r := &out[i]; r.Write {
			r.Write = false
			writes[r.DstGroup] = append(writes[r.DstGroup], r)
		}
	}
	if len(writes) == 0 {
		return out
	}
	a := applier{c: c, target: Reread(ctx, c, slices.Sorted(maps.Keys(writes)))}
	a.topics, a.topicsErr = c.Metadata(ctx, topicsOf(writes)...)
	a.commitEligible(ctx, writes)
	return out
}

func topicsOf(writes map[string][]*Row) []string {
	names := map[string]bool{}
	for _, rows := range writes {
		for _, r := range rows {
			names[r.DstTopic] = true
		}
	}
	return slices.Collect(maps.Keys(names))
}

// applier writes what a plan decided, if the target is still as the plan saw it.
type applier struct {
	c         *kafka.Cluster
	target    Picture
	topics    kafka.Meta
	topicsErr error
}

// commitEligible commits what the target's picture does not speak against.
func (a *applier) commitEligible(ctx context.Context, writes map[string][]*Row) {
	for group, rows := range writes {
		if rows = slices.DeleteFunc(rows, a.skipIfBlocked); len(rows) == 0 {
			delete(writes, group)
		} else {
			writes[group] = rows
		}
	}
	a.commitAll(ctx, writes)
}

// skipIfBlocked reports whether a row must not be written, and notes why.
func (a *applier) skipIfBlocked(r *Row) bool {
	state, detail := targetConflict(a.target, *r)
	if state == "" {
		state, detail = a.missingPartition(*r)
	}
	if state == "" {
		return false
	}
	r.setOutcome(state, detail)
	return true
}

// targetConflict says what keeps a row from being written, given the target as it is now; "" for nothing. A group that is
// nowhere has no positions: see Reread.
func targetConflict(target Picture, r Row) (State, string) {
	if err := target.Failed[r.DstGroup]; err != nil {
		return readErrorState(err, r)
	}
	g, exists := target.Groups[r.DstGroup]
	current := int64(-1)
	if o, ok := g.Offsets[r.dstKey()]; ok {
		current = o.Offset
	}
	switch {
	case !exists && r.Target < 0:
		return "", ""
	case exists && (!g.Supported() || !g.hasConsumerProtocol()):
		return StateTypeConflict, fmt.Sprintf("on the target %s is a group of type %s and protocol %q", g.Name, g.Type, g.Protocol)
	case exists && !g.Idle():
		return StateActiveOnTarget, fmt.Sprintf("the group is in state %s on the target", cmp.Or(g.State, "unknown"))
	case g.Unstable[r.dstKey()] != nil:
		return StatePending, fmt.Sprintf("the committed offset on the target is about to change: %v", g.Unstable[r.dstKey()])
	case current == r.Target:
		return "", ""
	case current == r.Translated:
		return StateSynced, ""
	case r.Target < 0:
		return StateExistsOnTarget, fmt.Sprintf("offset %d was committed on the target since the last check, when there was none", current)
	}
	return StateMovedOnTarget, fmt.Sprintf("the committed offset on the target changed from %d to %d since the last check", r.Target, current)
}

// missingPartition says that the partition of a row does not exist on the target: some brokers would take a commit for it.
func (a *applier) missingPartition(r Row) (State, string) {
	t, ok := a.topics.Topics[r.DstTopic]
	err := cmp.Or(a.topicsErr, t.Err)
	if _, found := t.Part(r.Partition); err == nil && (!ok || !found) {
		err = kerr.UnknownTopicOrPartition
	}
	switch {
	case err == nil:
		return "", ""
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return StatePending, fmt.Sprintf("the target has no partition %s", r.dstKey())
	}
	return readErrorState(err, r)
}

// commitAll commits the groups at their coordinators, all of them at once. Each has answered just now, so none is given up
// early: a commit waits for the replicas of the topic of offsets, which may take as long as one of them is being replaced.
func (a *applier) commitAll(ctx context.Context, writes map[string][]*Row) {
	coordinatorOf, lookupErrs := a.c.Coordinators(ctx, slices.Sorted(maps.Keys(writes)))
	for group, err := range lookupErrs {
		for _, r := range writes[group] {
			r.setOutcome(commitErrorState(err, *r))
		}
	}
	byBroker := xslices.Group(slices.Sorted(maps.Keys(coordinatorOf)), func(group string) int32 { return coordinatorOf[group] })
	limit := max(1, commitsInFlight/max(1, len(byBroker)))
	a.c.EachBroker(ctx, slices.Collect(maps.Keys(byBroker)), 0, func(ctx context.Context, broker int32, heard func()) {
		groups := byBroker[broker]
		parallel.For(len(groups), limit, func(i int) {
			a.commit(ctx, broker, groups[i], writes[groups[i]])
			heard()
		})
	})
}

// commit writes the rows of one group. A target that takes less metadata than the source gets the positions without.
func (a *applier) commit(ctx context.Context, broker int32, group string, rows []*Row) {
	offsets := make(map[Key]Committed, len(rows))
	for _, r := range rows {
		offsets[r.dstKey()] = Committed{Offset: r.Translated, LeaderEpoch: -1, Metadata: r.Metadata}
	}
	refused, err := commitAt(ctx, a.c, broker, group, offsets)
	noMetadata := map[Key]Committed{}
	for k, err := range refused {
		if errors.Is(err, kerr.OffsetMetadataTooLarge) {
			noMetadata[k] = Committed{Offset: offsets[k].Offset, LeaderEpoch: -1}
		}
	}
	if len(noMetadata) > 0 {
		refusedAgain, err := commitAt(ctx, a.c, broker, group, noMetadata)
		for k := range noMetadata {
			refused[k] = cmp.Or(err, refusedAgain[k])
		}
	}
	for _, r := range rows {
		_, without := noMetadata[r.dstKey()]
		r.setCommitResult(cmp.Or(err, refused[r.dstKey()]), without)
	}
}

// setCommitResult notes what became of a row's commit.
func (r *Row) setCommitResult(err error, metadataDropped bool) {
	if err != nil {
		r.setOutcome(commitErrorState(err, *r))
		return
	}
	detail := r.Detail
	if metadataDropped {
		detail = "written without its metadata, which is larger than the target's offset.metadata.max.bytes"
	}
	r.setOutcome(StateSynced, detail)
}

// setOutcome gives a row its state. What is synced stands where it belongs; if it was only written again so that the target does
// not forget it, it is in no other state than before.
func (r *Row) setOutcome(state State, detail string) {
	if state == StateSynced {
		r.Target = r.Translated
		if r.State != StatePending && r.State != "" {
			return
		}
		r.Again = 0
	}
	r.State, r.Detail = state, detail
	r.Blocked = (state == StateActiveOnTarget || state == StateTypeConflict) && r.Target != r.Translated
}

func (r Row) dstKey() Key { return Key{r.DstTopic, r.Partition} }

// readErrorState is the state of a row whose target cannot be looked at.
func readErrorState(err error, r Row) (State, string) {
	if state, detail := aclErrorState(err, r, "DESCRIBE"); state != "" {
		return state, detail
	}
	return StateTargetUnreadable, err.Error()
}

// commitErrorState is the state of a row whose commit failed. That of a group with members is refused since we are none of them.
func commitErrorState(err error, r Row) (State, string) {
	if state, detail := aclErrorState(err, r, "READ"); state != "" {
		return state, detail
	}
	switch {
	case RefusedForMembers(err):
		return StateActiveOnTarget, fmt.Sprintf("the target rejected the commit: the group has members there: %v", err)
	case isOneOf(err, kerr.GroupIDNotFound, kerr.InconsistentGroupProtocol):
		return StateTypeConflict, fmt.Sprintf("the target rejected the commit: the group is of another type there: %v", err)
	}
	return StatePending, err.Error()
}

// aclErrorState names the permission that is missing; "" when that is not the reason.
func aclErrorState(err error, r Row, operation string) (State, string) {
	_, reason := kafka.Classify(err)
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return StateNotAuthorized, fmt.Sprintf("%s on group %s of the target is needed: %v", operation, r.DstGroup, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return StateNotAuthorized, fmt.Sprintf("%s on topic %s of the target is needed: %v", operation, r.DstTopic, err)
	case reason == model.ReasonNotAuthorized:
		return StateNotAuthorized, err.Error()
	}
	return "", ""
}

// RefusedForMembers reports whether a coordinator refused a commit because the group has members, of which we are none.
func RefusedForMembers(err error) bool {
	return isOneOf(err, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID, kerr.RebalanceInProgress,
		kerr.StaleMemberEpoch, kerr.FencedMemberEpoch, kerr.UnreleasedInstanceID)
}

func isOneOf(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(t error) bool { return errors.Is(err, t) })
}
