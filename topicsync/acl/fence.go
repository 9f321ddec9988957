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
func Fence(ctx context.Context, c *kafka.Cluster, topics []string) error {
	return explainError(c, errors.Join(Create(ctx, c, xslices.Map(topics, fenceACL))...))
}

// Unfence deletes the ACLs that Fence created on the topics.
func Unfence(ctx context.Context, c *kafka.Cluster, topics []string) error {
	return explainError(c, errors.Join(Remove(ctx, c, xslices.Map(topics, fenceACL))...))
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
