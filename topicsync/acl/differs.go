package acl

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// reason says why source and target disagree on an ACL, or why the source's ACLs are not known. It is stored.
type reason struct {
	Cause  cause  `json:"cause,omitempty"`
	Detail string `json:"detail,omitempty"`
}

type cause string

// Why the target does not get an ACL of the source. Such ACLs are stored under the source's names.
const (
	groupsOff     cause = "groups_off"     // the detail is the key that is false
	groupExcluded cause = "group_excluded" // the detail is why
	groupTaken    cause = "group_taken"    // only the target has the group
	byName        cause = "by_name"        // a wide ACL is written for each copy; the detail is a name that it must not cover
	onCluster     cause = "cluster"        // cluster ACLs are never synced
	likeFence     cause = "fence"          // equal to the DENY of Fence, which would stop the copy
	noAuthorizer  cause = "no_authorizer"  // the target has none
)

// Why the target differs although the ACL translates. Such ACLs are stored under the target's names.
const (
	rejected        cause = "rejected"      // the detail is the broker's error
	revoked         cause = "revoked"       // its removal is held; the detail is the remedy
	targetOnlyDeny  cause = "targets_deny"  // a DENY that only the target has
	targetOnlyAllow cause = "targets_allow" // deleted on the source, but another client created the target's
	neededByMoved   cause = "moved_needs"   // its removal could take access from a moved application
	movedRevoked    cause = "moved_revoked" // another client removed it on the target, where a moved application runs
	movedDenied     cause = "moved_denied"  // a new DENY that could hit a moved application, or an ALLOW that needs that DENY
)

// Why the source's ACLs are not known. The detail is the error.
const (
	sourceNoAuthorizer cause = "source_open"
	sourceUnread       cause = "source_unread" // the source denies DescribeACLs
	sourceUnsupported  cause = "source_lacks"  // the source does not support DescribeACLs
	groupsUnread       cause = "groups_unread" // a cluster's groups could not be listed
)

// skippedACLs returns the source's ACLs that matter to clients of copied topics or synced groups, and that Translate omits or narrows.
func (w World) skippedACLs(source []Binding, link config.Link) map[Binding]reason {
	rest := slices.DeleteFunc(slices.Clone(source), isFence)
	w.literalNames = w.literalNamesOf(rest)
	split := w.allowsToNarrow(rest)
	users := w.topicPrincipals(rest, split)
	out := make(map[Binding]reason)
	for _, b := range source {
		var r reason
		switch {
		case b.Type == kmsg.ACLResourceTypeTopic && !coversOneOf(b, w.Topics):
		case isFence(b):
			r.Cause = likeFence
		case b.Type == kmsg.ACLResourceTypeTopic:
			r = w.narrowingReason(b, split)
		case b.Type == kmsg.ACLResourceTypeGroup && (users.has(b.Principal) || w.onSyncedGroup(b, link)):
			r = w.groupSkipReason(b, split, link)
		case b.Type == kmsg.ACLResourceTypeCluster && users.has(b.Principal) && slices.Contains(producersOperations, b.Operation):
			r.Cause = onCluster
		}
		if r.Cause != "" {
			out[b] = r
		}
	}
	return out
}

// producersOperations are the cluster operations that producers may depend on.
var producersOperations = []kmsg.ACLOperation{kmsg.ACLOperationIdempotentWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationAll}

// coversOneOf reports whether an ACL covers one of the keys.
func coversOneOf(b Binding, names map[string]string) bool {
	if _, ok := names[b.Name]; ok || !b.resource().wide() {
		return ok
	}
	for name := range names {
		if b.resource().covers(name) {
			return true
		}
	}
	return false
}

// onSyncedGroup reports whether an ACL covers a synced group. If the groups were not listed, it reports whether the ACL could.
func (w World) onSyncedGroup(b Binding, link config.Link) bool {
	if w.WithGroups {
		return coversOneOf(b, w.Groups)
	}
	_, selected := w.Group(b.Name)
	return link.Groups.Sync && (selected || b.resource().wide())
}

// groupSkipReason returns why a group ACL is omitted or narrowed; the zero reason if neither. split is from allowsToNarrow.
func (w World) groupSkipReason(b Binding, split map[resource]bool, link config.Link) reason {
	_, selected := w.Group(b.Name)
	switch carried := len(w.translateOne(b, split)) > 0; {
	case !link.Groups.Sync:
		return reason{groupsOff, "groups.sync"}
	case !link.ACLs.Groups:
		return reason{groupsOff, "acls.groups"}
	case !carried && !selected && b.Name != wildcard:
		return reason{groupExcluded, w.groupExcluded(b.Name)}
	case !carried && !b.resource().wide():
		return reason{Cause: groupTaken}
	}
	return w.narrowingReason(b, split)
}

// narrowingReason returns why a wide ACL is narrowed to literal ACLs; the zero reason if it is not.
func (w World) narrowingReason(b Binding, split map[resource]bool) reason {
	if !b.resource().wide() {
		return reason{}
	}
	n, _ := w.mappingFor(b.Type)
	t, whole := n.translateWide(b)
	if whole && (b.Deny || !split[b.resource()]) {
		return reason{}
	}
	if i := slices.IndexFunc(n.foreign, t.resource().covers); i >= 0 {
		return reason{byName, n.foreign[i]}
	}
	return reason{Cause: byName}
}

// targetDifferences returns, after a plan was applied, the rejected ACLs, the held removals, and the DENYs that only the target has.
func (w World) targetDifferences(in input, pl plan) map[Binding]reason {
	out := make(map[Binding]reason)
	for _, b := range pl.create {
		if i := pl.items[b]; i.State == drift.Refused {
			out[b] = reason{rejected, i.Why}
		}
	}
	copies := map[kmsg.ACLResourceType]map[string]string{kmsg.ACLResourceTypeTopic: invert(w.Topics), kmsg.ACLResourceTypeGroup: invert(w.Groups)}
	same := xslices.SetOf(slices.Concat(in.immediate, in.staged, in.source))
	for _, b := range in.target {
		switch i := pl.items[b]; {
		case i != nil && i.State == drift.Held:
			out[b] = reason{revoked, i.Remedy}
		case i == nil && b.Deny && !same[b] && !isFence(b) && coversOneOf(b, copies[b.Type]): // a promotion removes fences
			out[b] = reason{Cause: targetOnlyDeny}
		}
	}
	return out
}

func invert(m map[string]string) map[string]string {
	out := make(map[string]string, len(m))
	for k, v := range m {
		out[v] = k
	}
	return out
}

// withTargetNames returns the source's ACLs under the target's names, whatever they would cover there.
func (w World) withTargetNames(source []Binding, mode string) (out []Binding) {
	for _, b := range source {
		if b, ok := w.withTargetName(b); ok {
			now, later := stage(b, mode)
			out = append(append(out, now...), later...)
		}
	}
	return out
}

// withTargetName returns an ACL under the target's name; false if its prefix has no equivalent there.
func (w World) withTargetName(b Binding) (_ Binding, ok bool) {
	one, prefix := w.Topic, w.TopicPrefix
	if b.Type == kmsg.ACLResourceTypeGroup {
		one, prefix = w.Group, w.GroupPrefix
	}
	switch {
	case b.Type != kmsg.ACLResourceTypeTopic && b.Type != kmsg.ACLResourceTypeGroup, one == nil:
	case b.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		b.Name, ok = prefix(b.Name)
		return b, ok
	case b.Name != wildcard:
		b.Name, _ = one(b.Name)
	}
	return b, true
}

// storeSourceError records why the source's ACLs cannot be read. If the source is only unreachable, the findings stay unchanged.
func (p *Part) storeSourceError(ctx context.Context, s drift.Scope, err error) {
	found := p.o.Journal.findings()
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		found.sourceRead = &reason{Cause: sourceNoAuthorizer}
		found.differs = nil
	case drift.Unsupported(err):
		found.sourceRead = &reason{sourceUnsupported, err.Error()}
	case drift.Denied(err):
		found.sourceRead = &reason{sourceUnread, err.Error()}
	default:
		return
	}
	p.storeFindings(ctx, s, found)
}

// storeUnenforced stores the ACLs that a target without an authorizer would otherwise get.
func (p *Part) storeUnenforced(ctx context.Context, s drift.Scope) {
	source, _, err := p.readSource(ctx)
	if err != nil {
		p.storeSourceError(ctx, s, err)
		return
	}
	w, err := newWorld(s, nil, nil)
	if err != nil {
		return // only for a configuration that Load has not validated
	}
	found := p.o.Journal.findings()
	found.sourceRead = &reason{}
	found.differs = make(map[Binding]reason)
	w.WithGroups = false
	users := w.topicPrincipals(source, nil)
	for _, b := range source {
		onTopic := b.Type == kmsg.ACLResourceTypeTopic && coversOneOf(b, w.Topics)
		onGroup := b.Type == kmsg.ACLResourceTypeGroup && w.onSyncedGroup(b, s.Link)
		onTransactionalID := b.Type == kmsg.ACLResourceTypeTransactionalId && users.has(b.Principal)
		if onTopic || onGroup || onTransactionalID {
			found.differs[b] = reason{Cause: noAuthorizer}
		}
	}
	p.storeFindings(ctx, s, found)
}

func (p *Part) storeFindings(ctx context.Context, s drift.Scope, found findings) {
	if s.DryRun() || partial(s) {
		return
	}
	if err := p.o.Journal.store(ctx, nil, found); err != nil && ctx.Err() == nil {
		p.log.Warn("cannot store how the source's ACLs differ; the next pass retries", "error", err)
	}
}

func sortedBindings[V mark | reason | bool](m map[Binding]V) []Binding {
	return slices.SortedFunc(maps.Keys(m), Binding.compare)
}
