package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// promote creates the staged ACLs, without the source. A dry run also reports, with its effect, every difference to the
// source that remains afterwards.
func (p *Part) promote(ctx context.Context, s drift.Scope, in input) drift.Outcome {
	if err := in.markUnmatched(ctx, p.o.Target); err != nil {
		return unavailableOutcome(p.o.Target, err)
	}
	if partial(s) {
		in.restrictTo(s.Topics)
	}
	earlier := in.excludePromoted(s.Orphans)
	in.promote()
	pl := in.plan()
	if s.DryRun() {
		remaining := p.remainingDifferences(ctx, s, in, pl)
		o := outcome(s, pl, nil)
		o.Items = slices.Concat(o.Items, remaining, p.stillSyncedItems(s.Moved))
		return o
	}
	if partial(s) { // not marked as created: the link keeps running, and would stage the ACLs again
		done, err := p.apply(ctx, s, pl)
		for b := range done {
			done[b] = promoted
		}
		return outcome(s, pl, errors.Join(err, p.o.Journal.storeMarks(ctx, done)))
	}
	found := p.o.Journal.findings()
	maps.Copy(found.shared, in.shared())
	maps.Copy(found.shared, earlier)
	if err := p.o.Journal.store(ctx, pl.newMarks, found); err != nil {
		return outcome(s, pl, err)
	}
	done, err := p.apply(ctx, s, pl)
	return outcome(s, pl, errors.Join(err, p.o.Journal.storeMarks(ctx, done)))
}

// addMissing promotes the source's ACLs that were never synced. One that the target has had was revoked there on purpose.
func (p *Part) addMissing(ctx context.Context, s drift.Scope, in input) drift.Outcome {
	source, _, err := p.readSource(ctx)
	if err != nil {
		return unavailableOutcome(p.o.Source, err)
	}
	found := p.o.Journal.findings()
	w, _, err := p.loadWorld(ctx, s, found.syncedGroups)
	if err != nil {
		return outcome(s, plan{}, err)
	}
	stored, onTarget, broad := in.marks, xslices.SetOf(in.target), broadOf(in.target)
	revoked := func(b Binding, _ mark) bool {
		return !onTarget[b] && (found.shared[b] || !slices.Contains([]mark{0, pending, staged}, stored[b]))
	}
	now, later := Translate(source, w, s.Link.ACLs.Mode)
	in.marks = make(map[Binding]mark)
	for _, b := range slices.Concat(now, later) {
		in.marks[b] = staged
	}
	maps.DeleteFunc(in.marks, revoked)
	if err := in.markUnmatched(ctx, p.o.Target); err != nil {
		return unavailableOutcome(p.o.Target, err)
	}
	if partial(s) {
		in.restrictTo(s.Topics)
		in.restrictToUsers()
	}
	maps.DeleteFunc(in.marks, func(b Binding, m mark) bool {
		_, covered := broad.covering(b)
		return (covered || onTarget[b]) && in.unmatched[b] == nil || revoked(b, m)
	})
	held := in.holdLoneDenials()
	if !s.DryRun() {
		return p.promote(ctx, s, in)
	}
	in.promote()
	o := outcome(s, in.plan(), nil)
	o.Items = append(o.Items, held...)
	return o
}

// markUnmatched finds the unmatched ACLs among the marked ones. Such a DENY counts as failed, even if the target has stored it.
func (in *input) markUnmatched(ctx context.Context, target *kafka.Cluster) (err error) {
	in.unmatched, err = Unmatched(ctx, target, sortedBindings(in.marks))
	for b := range in.unmatched {
		in.marks[b] = pending
	}
	return err
}

// holdLoneDenials drops the DENYs that limit none of the ALLOWs, and returns their items. They may be meant for the old source only.
func (in *input) holdLoneDenials() (items []drift.Item) {
	denials, allows := splitDenies(sortedBindings(in.marks))
	for _, b := range denials {
		if !slices.ContainsFunc(allows, b.limits) {
			delete(in.marks, b)
			i := reason{Cause: movedDenied}.item(in.link, b)
			i.Topic = in.topicOf(b)
			items = append(items, i)
		}
	}
	return items
}

// restrictToUsers drops the ACLs on groups and transactional ids of the principals that have no ALLOW on a topic.
func (in *input) restrictToUsers() {
	users := make(principals)
	for b := range in.marks {
		if b.Type == kmsg.ACLResourceTypeTopic && !b.Deny {
			users[b.Principal] = true
		}
	}
	maps.DeleteFunc(in.marks, func(b Binding, _ mark) bool { return b.Type != kmsg.ACLResourceTypeTopic && !users.has(b.Principal) })
}

// promote changes the input so that the plan creates the staged ACLs and removes none.
func (in *input) promote() {
	in.takeover = false
	for b, m := range in.marks {
		in.immediate = append(in.immediate, b)
		if m == staged {
			in.marks[b] = 0
		}
	}
}

// excludePromoted drops from the input the ACLs on topics that were promoted earlier, since they may have been revoked there.
// It returns those still marked as staged, which the earlier promotion is taken to have created.
func (in *input) excludePromoted(topics []string) map[Binding]bool {
	made := make(map[Binding]bool)
	for b, m := range in.marks {
		if b.onOneOf(topics) {
			delete(in.marks, b)
			if m == staged {
				made[b] = true
			}
		}
	}
	return made
}

// restrictTo limits a promotion to some topics. A staged ACL on many topics is created for these by name, since the others are
// still mirrors. So is an ALLOW that waits for a DENY.
func (in *input) restrictTo(topics []drift.Topic) {
	marks := make(map[Binding]mark)
	failed := xslices.Filter(sortedBindings(in.marks), func(b Binding) bool { return b.Deny && in.marks[b] == pending })
	for b, m := range in.marks {
		postponed := m == pending && !b.Deny && slices.ContainsFunc(failed, func(denial Binding) bool { return denial.overrides(b) })
		if b.Type != kmsg.ACLResourceTypeTopic {
			marks[b] = m
			continue
		}
		for _, t := range topics {
			if b.resource().covers(t.Dst) {
				one := b
				if m == staged || postponed {
					one.Name, one.Pattern = t.Dst, kmsg.ACLResourcePatternTypeLiteral
				}
				marks[one] = cmp.Or(in.marks[one], m)
			}
		}
	}
	in.marks = marks
}

// remainingDifferences sets Effect on the plan's items that a promotion will not fix, and returns items for the stored differences.
func (p *Part) remainingDifferences(ctx context.Context, s drift.Scope, in input, pl plan) []drift.Item {
	found := p.o.Journal.findings()
	denied := len(pl.create) > 0 && p.mayNotAlter(ctx)
	pl.refuseLimitedBy(xslices.Filter(pl.create, func(b Binding) bool { return b.Deny && (pl.unmatched[b] != nil || found.differs[b].Cause == rejected) }))
	for b, i := range pl.items {
		switch r := found.differs[b]; {
		case r.Cause == movedRevoked: // differences lists it, and topics sync would not recreate it
			delete(pl.items, b)
			continue
		case i.State == drift.Kept, pl.unmatched[b] != nil:
		case denied:
			i.State = drift.Unavailable
			i.Does = ""
			i.Side = drift.Target
			i.Remedy, i.Advice = grants.Advice("Alter", "--cluster").Fields()
			i.Why = "Lockstep's user may not create ACLs on cluster " + p.o.Target.Name()
		case r.Cause == rejected:
			i.State = drift.Refused
			i.Side = drift.Target
			i.Why = r.Detail
		default:
			continue
		}
		i.Effect = effectIfMissing(b)
	}
	return append(p.incompleteItems(s, found.sourceRead), differences(s, found, xslices.SetOf(in.target))...)
}

// mayNotAlter reports whether the target says that Lockstep's user lacks ALTER on the cluster.
func (p *Part) mayNotAlter(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, p.o.Target.Admin())
	if err != nil || resp.ErrorCode != 0 {
		return false
	}
	// Reading the ACLs needed DESCRIBE on the cluster, so a response without it comes from a broker that reports no operations.
	ops := resp.ClusterAuthorizedOperations
	return ops&(1<<kmsg.ACLOperationDescribe) != 0 && ops&(1<<kmsg.ACLOperationAlter) == 0
}

// unenforcedItems returns the items of a promotion's dry run on a target without an authorizer.
func (p *Part) unenforcedItems(s drift.Scope) []drift.Item {
	found := p.o.Journal.findings()
	if !s.DryRun() || found.sourceRead != nil && found.sourceRead.Cause == sourceNoAuthorizer {
		return nil
	}
	return append(p.incompleteItems(s, found.sourceRead), differences(s, found, nil)...)
}

// incompleteItems returns an item if the stored differences are incomplete, because the source's ACLs or the groups were not read.
func (p *Part) incompleteItems(s drift.Scope, read *reason) []drift.Item {
	i := drift.Item{Kind: drift.ACL, State: drift.Unavailable, Side: drift.Source, Effect: "applications may lack ACLs on the target"}
	i.Remedy, i.Advice = model.CmdSync.With(s.Link.Name, string(drift.ACL)).In("while the source is up: ", "").Fields()
	switch {
	case read == nil:
		i.Why = "no comparison with the source's ACLs is stored"
	case read.Cause == "":
		return nil
	case read.Cause == sourceNoAuthorizer:
		i.State = drift.Excluded
		i.Side = drift.Target
		i.Why = "the source has no authorizer, and the target has one"
		i.Effect, i.Remedy = "applications need ACLs on the target that they did not need on the source", "create their ACLs on the target"
	case read.Cause == sourceUnsupported:
		i.Why, i.Remedy = "the source's ACLs could not be read: "+read.Detail, "create the applications' ACLs on the target"
	case read.Cause == groupsUnread:
		i.Why, i.Effect = "the last pass could not list groups: "+read.Detail, "group ACLs on the target may be out of date"
	default:
		i.Why = "the source's ACLs could not be read: " + read.Detail
		i.Remedy, i.Advice = grants.Advice("Describe", "--cluster").Fields()
	}
	return []drift.Item{i}
}

// differences returns the stored differences that concern the scope and that the target's current ACLs have not resolved.
func differences(s drift.Scope, found findings, target map[Binding]bool) (items []drift.Item) {
	w, _ := newWorld(s, nil, nil) // after an error, ACLs are compared without renaming
	sources := invert(w.Topics)
	for _, b := range sortedBindings(found.differs) {
		r := found.differs[b]
		topics := w.Topics
		topic := b.Name
		renamed, _ := w.withTargetName(b)
		settled := target[renamed] || r.Cause == rejected // the plan already has an item for a rejected ACL
		// ACLs with these causes are stored under the target's names.
		if slices.Contains([]cause{revoked, targetOnlyDeny, targetOnlyAllow, neededByMoved, movedDenied, movedRevoked}, r.Cause) {
			topics = sources
			topic = sources[b.Name]
			missingOnTarget := r.Cause == movedDenied || r.Cause == movedRevoked
			settled = target[b] == missingOnTarget
		}
		if settled || b.Type == kmsg.ACLResourceTypeTopic && !coversOneOf(b, topics) {
			continue
		}
		i := r.item(s.Link.Name, b)
		if b.Type == kmsg.ACLResourceTypeTopic && !b.resource().wide() {
			i.Topic, i.DstTopic = topic, w.Topics[topic]
		}
		items = append(items, i)
	}
	return items
}

// item describes a difference for the operator, with its effect and remedy.
func (r reason) item(link string, b Binding) drift.Item {
	i := drift.Item{Kind: drift.ACL, Name: b.String(), Source: drift.Text("set"), State: drift.Excluded, Side: drift.Target, Effect: effectIfMissing(b),
		Remedy: "create it on the target if applications need it"}
	kind := strings.ToLower(b.Type.String())
	switch r.Cause {
	case groupsOff:
		i.Why = r.Detail + " is false"
		i.Side = drift.Configuration
		i.Remedy = "set " + r.Detail + ": true"
	case groupExcluded:
		i.Why = "the group is not synced: " + r.Detail
	case groupTaken:
		i.Why = "the target has a group of that name, and the source has none"
	case byName:
		i.Why = fmt.Sprintf("it is written for each copied %s by name, since it would cover other names on the target", kind)
		if r.Detail != "" {
			i.Why += ", such as " + r.Detail
		}
		i.Effect += fmt.Sprintf(", except for each %s that existed at the last ACL sync", kind)
	case onCluster:
		i.Why = "cluster ACLs are never synced"
	case likeFence:
		i.Why = "a denial of WRITE to all users, which a planned failover also sets, would stop the copy"
		i.Remedy = "none if it is a fence; if the topic is to be read-only, create it on the target after the failover"
	case noAuthorizer:
		i.Why, i.Remedy = "the target has no authorizer", "set authorizer.class.name on the target's brokers"
		i.Effect = "every client has full access to " + b.resource().subject()
	case revoked:
		i.Source, i.Target = nil, i.Source
		i.State = drift.Held
		i.Side = drift.Source
		i.Why = "the source no longer has it, and its removal is held"
		i.Effect = effectIfExtra(b)
		i.Remedy = r.Detail
		i.Advice = new(model.RemovalAdvice(link, string(drift.ACL), int(model.NumberAfter("--confirm", r.Detail))))
	case targetOnlyDeny:
		i.Source, i.Target = nil, i.Source
		i.State = drift.Kept
		i.Why = "only the target has it"
		i.Effect = effectIfExtra(b)
		i.Remedy = "remove it on the target at the failover"
	case targetOnlyAllow:
		i.Source, i.Target = nil, i.Source
		i.State = drift.Kept
		i.Warning = true
		i.Effect = ""
		i.Why, i.Remedy = "the source no longer has it, but another client created it on the target", "if it was revoked, remove it on the target too"
	case neededByMoved:
		i.Source, i.Target = nil, i.Source
		i.State = drift.Held
		i.Warning = true
		i.Effect = ""
		i.Why, i.Remedy = "its removal could take access from an application that has moved", "if no application on the target needs it, remove it there"
	case movedRevoked:
		i.State = drift.Held
		i.Warning = true
		i.Effect = ""
		i.Why, i.Remedy = "another client removed it on the target, and an application that has moved would get it back", "if it is still needed, create it there"
	case movedDenied:
		i.State = drift.Held
		i.Warning = true
		i.Effect = ""
		i.Why, i.Remedy = "a new DENY could take access from an application that has moved", "if it is meant for the target too, create it there"
	default:
		i.Why = string(r.Cause)
	}
	return i
}

// effectIfMissing is the effect of an ACL that the target does not have.
func effectIfMissing(b Binding) string {
	if b.closes() {
		return "every client has full access to " + b.resource().subject()
	}
	if b.Deny {
		return fmt.Sprintf("%s is no longer denied %s on %s", b.Principal, b.Operation, b.resource().subject())
	}
	return fmt.Sprintf("%s loses %s on %s", b.Principal, b.Operation, b.resource().subject())
}

// effectIfExtra is the effect of an ACL that only the target has.
func effectIfExtra(b Binding) string {
	if b.Deny {
		return fmt.Sprintf("%s is denied %s on %s", b.Principal, b.Operation, b.resource().subject())
	}
	return fmt.Sprintf("%s keeps %s on %s", b.Principal, b.Operation, b.resource().subject())
}

// subject describes a resource, such as "groups that start with app-".
func (r resource) subject() string {
	kind := strings.ReplaceAll(strings.ToLower(r.Type.String()), "_", " ")
	switch {
	case r.Type == kmsg.ACLResourceTypeCluster:
		return "the cluster"
	case r.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		return kind + "s that start with " + r.Name
	case r.Name == wildcard:
		return "all " + kind + "s"
	}
	return kind + " " + r.Name
}
