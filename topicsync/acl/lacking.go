package acl

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// Lacking returns the source's ACLs on copies for which the target has no equivalent, apart from Lockstep's own. copies maps the names of
// topics and groups to those on the target. uses reports whether a principal may have access to a copy. The error means "not known".
func Lacking(ctx context.Context, src, dst *kafka.Cluster, copies map[kmsg.ACLResourceType]map[string]string) (lacking []Binding, uses func(principal string) bool, _ error) {
	source, srcErr := describeIfAllowed(ctx, src)
	target, dstErr := describeIfAllowed(ctx, dst)
	unmatched, _ := Unmatched(ctx, dst, target) // at worst a warning is missing
	target = slices.DeleteFunc(target, func(t Binding) bool { return unmatched[t] != nil })
	own, _ := src.Principal() // without it, Lockstep counts as an application
	users := principals{everyUser: srcErr != nil}
	held := xslices.Group(target, func(t Binding) string { return t.Principal })
	for _, b := range slices.DeleteFunc(source, func(b Binding) bool { return b.Principal == own || isFence(b) }) {
		onCopies := nameMapping{copies: copies[b.Type]}.expandToLiterals(b)
		users[b.Principal] = users[b.Principal] || len(onCopies) > 0 && !b.Deny
		if slices.ContainsFunc(onCopies, func(c Binding) bool {
			return !slices.ContainsFunc(held[c.Principal], c.impliedBy) && !slices.ContainsFunc(held[everyUser], c.impliedBy)
		}) {
			lacking = append(lacking, b)
		}
	}
	uses = func(principal string) bool { return principal != own && users.has(principal) }
	if errors.Is(errors.Join(srcErr, dstErr), kerr.SecurityDisabled) || srcErr == nil && len(lacking) == 0 {
		return nil, uses, nil
	}
	return lacking, uses, cmp.Or(srcErr, dstErr)
}

// describeIfAllowed sends no request that a broker would log as denied.
func describeIfAllowed(ctx context.Context, c *kafka.Cluster) ([]Binding, error) {
	if !c.MayDescribeCluster(ctx) {
		return nil, kerr.ClusterAuthorizationFailed
	}
	return readOrdinary(ctx, c)
}

// impliedBy reports whether t allows or denies at least what the literal ACL b does, whatever their principals.
func (b Binding) impliedBy(t Binding) bool {
	describes := !b.Deny && b.Operation == kmsg.ACLOperationDescribe && (t.Operation == kmsg.ACLOperationRead || t.Operation == kmsg.ACLOperationWrite)
	return t.Type == b.Type && t.Deny == b.Deny && t.resource().covers(b.Name) && t.includesHost(b) &&
		(t.Operation == b.Operation || t.Operation == kmsg.ACLOperationAll || describes)
}
