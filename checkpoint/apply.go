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

// commitsInFlight is how many groups are committed concurrently. The coordinators share it equally, but each gets at least one.
const commitsInFlight = 32

// Apply commits the rows that have Write on the target, group by group. Their bases must be durable already. It first reads
// those groups again, and skips offsets that changed since the plan, and groups that have members or cannot be read. It
// returns a copy of rows, with Write cleared and the resulting states.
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

// applier holds the target's groups and topics as read just before the commits.
type applier struct {
	c         *kafka.Cluster
	target    Picture
	topics    kafka.Meta
	topicsErr error
}

// commitEligible commits the rows that still pass the checks against the target. writes is by target group.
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

// skipIfBlocked reports whether a row must not be committed, and if so sets its state.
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

// targetConflict returns the state of a row that the target's current group makes wrong or needless to commit, or "" if the
// commit may proceed. target must come from Reread, so that a missing group is known to have no offsets.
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

// missingPartition returns the state of a row whose target partition is not known to exist, or "" if it exists. Some brokers
// would accept a commit for a missing partition.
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

// commitAll commits at all coordinators concurrently. Each has just responded to Reread, so a slow one is not abandoned early
// (a patience of 0): a commit waits for the in-sync replicas of __consumer_offsets, which may last until a failed one is removed.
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

// commit commits the rows of one group. Offsets whose metadata is too large for the target are sent again without it.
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

// setOutcome sets a row's state after its commit was sent or skipped. A row that was not pending, and was only committed again
// so that its offset does not expire, keeps its state if that succeeds.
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

// readErrorState returns the state and detail of a row whose target group or topic cannot be read.
func readErrorState(err error, r Row) (State, string) {
	if state, detail := aclErrorState(err, r, "DESCRIBE"); state != "" {
		return state, detail
	}
	return StateTargetUnreadable, err.Error()
}

// commitErrorState returns the state and detail of a row whose commit failed.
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

// aclErrorState returns StateNotAuthorized and the missing ACL, or "" if err is not an authorization error.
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

// RefusedForMembers reports whether a coordinator rejected a non-member's commit because the group has members.
func RefusedForMembers(err error) bool {
	return isOneOf(err, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID, kerr.RebalanceInProgress,
		kerr.StaleMemberEpoch, kerr.FencedMemberEpoch, kerr.UnreleasedInstanceID)
}

func isOneOf(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(t error) bool { return errors.Is(err, t) })
}
