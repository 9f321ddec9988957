package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// fenceACL returns the DENY that keeps all but super users from writing to a topic.
func fenceACL(topic string) Binding {
	return Binding{Type: kmsg.ACLResourceTypeTopic, Name: topic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: everyUser, Host: wildcard,
		Operation: kmsg.ACLOperationWrite, Deny: true}
}

func isFence(b Binding) bool { return b == fenceACL(b.Name) && b.Name != wildcard }

// openingACLs keep a topic open to all users, as allow.everyone.if.no.acl.found did before the fence became its first ACL. The
// label allows nothing: it tells this ALLOW from an operator's.
func openingACLs(topic string) (allow, label Binding) {
	r := fenceACL(topic).resource()
	return entry{Principal: everyUser, Host: wildcard, Operation: kmsg.ACLOperationAll}.on(r),
		entry{Principal: "User:lockstep-fence", Host: wildcard, Operation: kmsg.ACLOperationDescribe}.on(r)
}

// openings returns the opening ACLs among a cluster's ACLs.
func openings(have []Binding) map[Binding]bool {
	out := make(map[Binding]bool)
	for _, b := range have {
		if allow, label := openingACLs(b.Name); b == label {
			out[allow] = true
			out[label] = true
		}
	}
	return out
}

// withoutFences returns a cluster's ACLs without those of Fence.
func withoutFences(have []Binding) []Binding {
	opening := openings(have)
	return xslices.Filter(have, func(b Binding) bool { return !opening[b] && !isFence(b) })
}

// ordinary returns a cluster's ACLs without the opening and closing ones and Lockstep's own ALLOWs, which no other cluster must get.
func ordinary(have []Binding) []Binding {
	opening, own := openings(have), ownACLs(have)
	return xslices.Filter(have, func(b Binding) bool { return !opening[b] && !own[b] && !b.closes() })
}

// readOrdinary is Read with only the ordinary ACLs.
func readOrdinary(ctx context.Context, c *kafka.Cluster) ([]Binding, error) {
	have, err := Read(ctx, c)
	return ordinary(have), err
}

// readSource returns the source's ordinary ACLs that have an effect there, and all that are not a fence's.
func (p *Part) readSource(ctx context.Context) (effective, all []Binding, err error) {
	have, err := Read(ctx, p.o.Source)
	if err != nil {
		return nil, nil, err
	}
	effective, err = withoutUnmatched(ctx, p.o.Source, ordinary(have))
	return effective, withoutFences(have), err
}

// Unfenced returns the topics that do not have Fence's DENY yet. Only these may be unfenced later, so that an existing DENY survives.
func Unfenced(ctx context.Context, c *kafka.Cluster, topics []string) ([]string, error) {
	have, err := Read(ctx, c)
	if err == nil {
		err = c.Require(ctx, kmsg.CreateACLs, kmsg.DeleteACLs) // a fence has to be removable
	}
	if err != nil {
		return nil, explainError(c, err)
	}
	return slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return slices.Contains(have, fenceACL(t)) }), nil
}

// Fence denies WRITE on the topics to all users. A DENY overrides every ALLOW, but does not apply to super users.
// If user has access to topics only because they have no ACL, so has everyone, and keeps it for all but writing.
func Fence(ctx context.Context, admin, user *kafka.Cluster, topics []string) error {
	have, err := Read(ctx, admin)
	before := indexOf(have)
	isBare := func(topic string) bool { return len(before.over(fenceACL(topic).resource())) == 0 }
	var s standing
	if err == nil && slices.ContainsFunc(topics, isBare) && mayBeOpen(ctx, admin) {
		s, err = try(ctx, admin, user, have, nil)
	}
	if err != nil {
		return explainError(admin, err)
	}
	return explainError(admin, forEachTopic(ctx, admin, Create, topics, func(topic string) []Binding {
		if allow, label := openingACLs(topic); s.open && isBare(topic) {
			return []Binding{allow, label, fenceACL(topic)}
		}
		return []Binding{fenceACL(topic)}
	}))
}

// Unfence deletes the ACLs that Fence created on the topics.
func Unfence(ctx context.Context, c *kafka.Cluster, topics []string) error {
	have, err := Read(ctx, c)
	if err != nil {
		return explainError(c, err)
	}
	opening := openings(have)
	return explainError(c, forEachTopic(ctx, c, Remove, topics, func(topic string) []Binding {
		if allow, label := openingACLs(topic); opening[label] {
			return []Binding{fenceACL(topic), label, allow}
		}
		return []Binding{fenceACL(topic)}
	}))
}

// forEachTopic creates or removes up to three ACLs for each topic. Those of one topic share a request, so they change together.
func forEachTopic(ctx context.Context, c *kafka.Cluster, send func(context.Context, *kafka.Cluster, []Binding) []error, topics []string, acls func(string) []Binding) error {
	var errs []error
	for some := range slices.Chunk(topics, perRequest/3) {
		errs = append(errs, send(ctx, c, slices.Concat(xslices.Map(some, acls)...))...)
	}
	return errors.Join(errs...)
}

// explainError adds the cluster and a remedy to the error of an ACL request. It returns nil for nil.
func explainError(c *kafka.Cluster, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.SecurityDisabled):
		return fmt.Errorf("cluster %s has no authorizer, so no ACL can block producers: stop them yourself, or use --fence quota", c.Name())
	case drift.Unsupported(err):
		return fmt.Errorf("change ACLs on cluster %s: %w; stop the producers yourself, and leave out --fence", c.Name(), err)
	case drift.Denied(err):
		return fmt.Errorf("change ACLs on cluster %s: %w; %s, or name another user with failover.fence_as", c.Name(), err, drift.Grant("Alter", "--cluster"))
	}
	return fmt.Errorf("change ACLs on cluster %s: %w", c.Name(), err)
}
