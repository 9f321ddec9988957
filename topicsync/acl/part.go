package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Options configure a Part.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal
	Adoptions      drift.Adoptions // optional
	Logger         *slog.Logger
}

// Part syncs a link's ACLs. It implements drift.Part.
type Part struct {
	o     Options
	log   *slog.Logger
	guard Guard
}

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), guard: Guard{Cluster: o.Target}}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.ACL }

// Pass implements drift.Part.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	if !s.Link.ACLs.Sync {
		return drift.Outcome{Condition: drift.Off}
	}
	target, err := Read(ctx, p.o.Target)
	authorizerOff := errors.Is(err, kerr.SecurityDisabled)
	switch {
	case authorizerOff && s.Promotes():
		o := unavailableOutcome(p.o.Target, err)
		o.Items = p.unenforcedItems(s)
		return o
	case authorizerOff:
		p.storeUnenforced(ctx, s)
		return unavailableOutcome(p.o.Target, err)
	case err != nil:
		return unavailableOutcome(p.o.Target, err)
	}
	if err := p.o.Target.Require(ctx, kmsg.CreateACLs); err != nil {
		return unavailableOutcome(p.o.Target, err)
	}
	in := input{link: s.Link.Name, target: target, marks: p.o.Journal.all(), topicOf: topicOf(s)}
	if s.Order != nil {
		in.takeover, in.confirm = s.Order.Takeover, s.Order.Confirm
	}
	if s.Promotes() {
		return p.promote(ctx, s, in)
	}
	if s.Order != nil && s.Order.AddOnly {
		return p.addMissing(ctx, s, in)
	}
	return p.syncFromSource(ctx, s, in)
}

// Check returns why the ACLs of src cannot be synced to dst. It does not check for ALTER on dst.
func Check(ctx context.Context, src, dst *kafka.Cluster) error {
	for _, c := range []*kafka.Cluster{dst, src} {
		_, err := Read(ctx, c)
		if err == nil && c == dst {
			err = c.Require(ctx, kmsg.CreateACLs, kmsg.DeleteACLs)
		}
		if err != nil {
			return errors.New(unavailableOutcome(c, err).Why)
		}
	}
	return nil
}

// syncFromSource translates the source's ACLs, applies the changes to the target, and stores the remaining differences. A plan
// removes only marked ACLs, so the keep methods protect ACLs by dropping their marks from the input.
func (p *Part) syncFromSource(ctx context.Context, s drift.Scope, in input) drift.Outcome {
	found := p.o.Journal.findings()
	source, all, err := p.readSource(ctx)
	if err != nil {
		p.storeSourceError(ctx, s, err)
		return unavailableOutcome(p.o.Source, err)
	}
	w, synced, groupsErr := p.loadWorld(ctx, s, found.syncedGroups)
	if groupsErr != nil {
		w.WithGroups = false
		in.keepGroups()
	}
	in.sourceEmpty = len(source) == 0
	in.source = w.withTargetNames(source, s.Link.ACLs.Mode)
	in.immediate, in.staged = Translate(source, w, s.Link.ACLs.Mode)
	in.unmatched, err = Unmatched(ctx, p.o.Target, slices.Concat(in.immediate, in.staged))
	if err != nil {
		return unavailableOutcome(p.o.Target, err)
	}
	in.withdrawLimited()
	if closing := in.closingACLs(s, all); len(closing) > 0 && mayBeOpen(ctx, p.o.Target) {
		in.immediate = append(in.immediate, closing...)
	}
	in.keepInherited(w, source)
	stillShared := in.stillShared(found.shared, s.Moved)
	revoked := in.markRevoked(found.shared, s.Moved)
	untouched := in.excludeMoved(s.Moved, found.differs)
	maps.Copy(untouched, stillShared)
	maps.DeleteFunc(untouched, func(_ Binding, r reason) bool { return r.Cause == "" })
	in.keepOrphans(slices.Concat(s.Orphans, p.justDeleted(ctx, in)))
	if partial(s) {
		in.keepOtherTopics()
	}
	adopted := in.adopt(p.adoptedMirrors(s))
	pl := in.plan()
	maps.Copy(pl.newMarks, adopted)
	maps.Copy(pl.newMarks, revoked)
	for b, r := range untouched {
		if !b.onOneOf(s.Orphans) && b.owner(s.Moved) != ownership.Target {
			pl.items[b] = new(r.item(s.Link.Name, b))
			pl.items[b].Topic = in.topicOf(b)
		}
	}
	if s.DryRun() {
		return outcome(s, pl, groupsErr)
	}
	if err := p.o.Journal.storeMarks(ctx, pl.newMarks); err != nil {
		return outcome(s, pl, err)
	}
	done, err := p.apply(ctx, s, pl)
	switch {
	case partial(s):
	case groupsErr != nil:
		found.sourceRead = &reason{Cause: groupsUnread, Detail: groupsErr.Error()}
	default:
		found = findings{sourceRead: &reason{}, differs: w.skippedACLs(source, s.Link), syncedGroups: synced, shared: in.shared()}
		maps.Copy(found.differs, w.targetDifferences(in, pl))
		maps.Copy(found.differs, untouched)
		for b := range stillShared {
			found.shared[b] = true
		}
	}
	p.dropOwnAccess(ctx, pl, done)
	storeErr := p.o.Journal.store(ctx, done, found)
	return outcome(s, pl, cmp.Or(errors.Join(err, storeErr), groupsErr))
}

// partial reports whether the scope holds only some of the link's topics.
func partial(s drift.Scope) bool { return s.Order != nil && len(s.Order.Topics) > 0 }

// keepOtherTopics limits removals to the ACLs of the scope's topics, since the pass does not know which ACLs the others need.
func (in *input) keepOtherTopics() {
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	maps.DeleteFunc(in.marks, func(b Binding, _ mark) bool { return !wanted[b] && in.topicOf(b) == "" })
}

// keepGroups leaves group ACLs unchanged, for a pass that could not list the groups.
func (in *input) keepGroups() {
	maps.DeleteFunc(in.marks, func(b Binding, _ mark) bool { return b.Type == kmsg.ACLResourceTypeGroup })
}

// keepOrphans keeps the ACLs that were deleted together with their source topic. The mirror stays, so its clients keep their access.
func (in *input) keepOrphans(orphans []string) {
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	maps.DeleteFunc(in.marks, func(b Binding, _ mark) bool { return b.onOneOf(orphans) && !wanted[b] })
}

// justDeleted returns the mirrors that would lose an ACL and whose source topic no longer exists. A topic and its ACLs are
// often deleted together, before the Syncer notices. If the request fails, it returns every mirror that would lose an ACL:
// removals can wait for the next pass.
func (p *Part) justDeleted(ctx context.Context, in input) (copies []string) {
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	mirrorOf := make(map[string]string)
	for b := range in.marks {
		if src := in.topicOf(b); src != "" && !wanted[b] {
			mirrorOf[src] = b.Name
		}
	}
	if len(mirrorOf) == 0 {
		return nil
	}
	meta, err := p.o.Source.Metadata(ctx, slices.Collect(maps.Keys(mirrorOf))...)
	for src, dst := range mirrorOf {
		if err != nil || errors.Is(meta.Topics[src].Err, kerr.UnknownTopicOrPartition) {
			copies = append(copies, dst)
		}
	}
	return copies
}

// onOneOf reports whether an ACL names one of the topics literally.
func (b Binding) onOneOf(topics []string) bool {
	return b.Type == kmsg.ACLResourceTypeTopic && !b.resource().wide() && slices.Contains(topics, b.Name)
}

// outcome returns a plan's items, with the condition that err implies.
func outcome(s drift.Scope, pl plan, err error) drift.Outcome {
	o := drift.Outcome{Condition: drift.OK, Items: requestedItems(pl.sortedItems(), s.Order)}
	if err != nil {
		o.Condition = drift.Partly
		o.Why = err.Error()
		o.Lasting = drift.Unsupported(err)
		if drift.Denied(err) {
			o.Remedy, o.Advice = grants.Advice("Alter", "--cluster").Fields()
		}
	}
	return o
}

// requestedItems returns the items of the order's topics. A promotion's plan is already limited to them.
func requestedItems(items []drift.Item, o *drift.Order) []drift.Item {
	return xslices.Filter(items, func(i drift.Item) bool { return o == nil || o.Promote || o.AddOnly || o.Covers(i.Topic) })
}

// apply executes a plan, and returns the new marks of the ACLs that it changed. Changes that restrict access are sent before
// those that widen it. Changes that depend on a failed DENY wait.
func (p *Part) apply(ctx context.Context, s drift.Scope, pl plan) (map[Binding]mark, error) {
	pl.rejected = make(map[Binding]error)
	maps.Copy(pl.rejected, p.keepOwnAccess(ctx, s, pl))
	maps.Copy(pl.rejected, pl.unmatched)
	newDenies, newAllows := splitDenies(pl.create)
	oldDenies, oldAllows := splitDenies(pl.remove)
	done := make(map[Binding]mark)
	denyErr := errors.Join(p.create(ctx, pl, xslices.Filter(newAllows, Binding.closes), done), p.create(ctx, pl, newDenies, done))
	newAllows = slices.DeleteFunc(newAllows, Binding.closes)
	failed := xslices.Filter(newDenies, func(b Binding) bool { return !pl.items[b].Done })
	if s.Promotes() {
		pl.refuseLimitedBy(failed)
	}
	newAllows = pl.postpone(newAllows, failed, Binding.overrides)
	oldDenies = pl.postpone(oldDenies, failed, Binding.replaces)
	err := errors.Join(
		denyErr,
		p.remove(ctx, pl, oldAllows, done),
		p.create(ctx, pl, newAllows, done),
		p.remove(ctx, pl, oldDenies, done))
	if len(done) > 0 {
		p.log.Info("changed ACLs on the target", "count", len(done))
	}
	return done, err
}

func splitDenies(bs []Binding) (denials, rest []Binding) {
	for _, b := range bs {
		if b.Deny {
			denials = append(denials, b)
		} else {
			rest = append(rest, b)
		}
	}
	return denials, rest
}

func (p *Part) create(ctx context.Context, pl plan, bs []Binding, done map[Binding]mark) error {
	errs := exceptRejected(bs, pl.rejected, func(bs []Binding) []error { return Create(ctx, p.o.Target, bs) })
	return p.recordResults(pl, bs, errs, done, func(Binding) mark { return created })
}

func (p *Part) remove(ctx context.Context, pl plan, bs []Binding, done map[Binding]mark) error {
	errs := exceptRejected(bs, pl.rejected, func(bs []Binding) []error { return Remove(ctx, p.o.Target, bs) })
	return p.recordResults(pl, bs, errs, done, pl.markAfterRemoval)
}

// recordResults stores each ACL's result in its item, and its new mark in done. It returns the first error that a retry may end.
func (p *Part) recordResults(pl plan, bs []Binding, errs []error, done map[Binding]mark, after func(Binding) mark) error {
	var first error
	for n, b := range bs {
		i := pl.items[b]
		if errs[n] == nil {
			i.Done = true
			done[b] = after(b)
			continue
		}
		i.Err = errs[n]
		i.Why = errs[n].Error()
		i.State = drift.Refused
		if drift.Denied(errs[n]) {
			i.State = drift.Unavailable
			i.Remedy, i.Advice = grants.Advice("Alter", "--cluster").Fields()
		}
		final := errors.Is(errs[n], errLockout) || errors.Is(errs[n], errSubnet) || b.closes() && kafka.Rejects(errs[n])
		if first == nil && !final {
			first = fmt.Errorf("change ACLs on cluster %s: %w", p.o.Target.Name(), errs[n])
		}
	}
	return first
}

// unavailableOutcome explains why a cluster's ACLs cannot be synced.
func unavailableOutcome(c *kafka.Cluster, err error) drift.Outcome {
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return drift.Outcome{Condition: drift.NotApplicable, Why: fmt.Sprintf("cluster %s has no authorizer", c.Name())}
	case drift.Denied(err):
		remedy, advice := grants.Advice("Describe", "--cluster").Fields()
		return drift.Outcome{Condition: drift.Unreachable, Why: fmt.Sprintf("cluster %s does not let lockstep read ACLs: %v", c.Name(), err), Remedy: remedy, Advice: advice}
	case drift.Unsupported(err):
		return drift.Outcome{Condition: drift.Unreachable, Lasting: true, Why: fmt.Sprintf("cluster %s does not support ACL requests: %v", c.Name(), err),
			Remedy: "give applications access to the target with its own tools, and set acls.sync: false"}
	}
	return drift.Outcome{Condition: drift.Unreachable, Why: fmt.Sprintf("read the ACLs of cluster %s: %v", c.Name(), err)}
}

// loadWorld lists both clusters' groups, if group ACLs are synced. It returns the World, and the source names of the groups
// that have a copy on the target. A copy stays one when its group expires on the source, or is excluded for a time.
func (p *Part) loadWorld(ctx context.Context, s drift.Scope, syncedBefore map[string]bool) (w World, synced map[string]bool, err error) {
	if !s.Link.ACLs.Groups || !s.Link.Groups.Sync {
		w, err = newWorld(s, nil, nil)
		return w, nil, err
	}
	// The target first: a group that is synced between the two requests is then not taken for the target's own.
	target, targetErr := p.o.Target.GroupNames(ctx)
	source, sourceErr := p.o.Source.GroupNames(ctx)
	if w, err = newWorld(s, source, target); err != nil {
		return w, nil, err
	}
	onTarget := func(group string) bool {
		name, selected := w.Group(group)
		_, exists := slices.BinarySearch(target, name)
		return exists && (selected || syncedBefore[group])
	}
	synced = make(map[string]bool)
	for _, g := range slices.AppendSeq(slices.Clone(source), maps.Keys(syncedBefore)) {
		if onTarget(g) {
			synced[g] = true
		}
	}
	w, err = newWorld(s, slices.AppendSeq(source, maps.Keys(synced)), target)
	return w, synced, cmp.Or(err, sourceErr, targetErr)
}

// topicOf returns a function that maps a literal ACL on a mirror to its source topic, and any other ACL to "".
func topicOf(s drift.Scope) func(Binding) string {
	sourceOf := make(map[string]string, len(s.Topics))
	for _, t := range s.Topics {
		sourceOf[t.Dst] = t.Src
	}
	return func(b Binding) string {
		if b.Type != kmsg.ACLResourceTypeTopic || b.resource().wide() {
			return ""
		}
		return sourceOf[b.Name]
	}
}
