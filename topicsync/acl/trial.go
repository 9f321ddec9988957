package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

// client is the principal and host of an ACL.
type client struct{ principal, host string }

func (b Binding) client() client { return client{b.Principal, b.Host} }

// standing is how a cluster's authorizer treats a user. No request reports it: brokers hide the values of super.users and
// allow.everyone.if.no.acl.found, and may map a login to another principal. The zero value is a super user's.
type standing struct {
	open bool            // the user has access to a resource until that gets its first ACL
	is   map[client]bool // whether the ACLs of a client apply to the user
}

// probePrefix starts the names of a trial's resources. They never exist, and no prefixed ACL is likely to cover them.
const probePrefix = "0-lockstep-probe-"

// mayBeOpen is false if a broker shows that allow.everyone.if.no.acl.found is not set.
func mayBeOpen(ctx context.Context, c *kafka.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	broker, err := someBroker(ctx, c)
	if err != nil || !c.MayDescribeConfigs(ctx) {
		return true
	}
	got, err := c.DescribeBroker(ctx, broker, "allow.everyone.if.no.acl.found")
	return err != nil || got.Err != nil || len(got.Entries) > 0
}

func someBroker(ctx context.Context, c *kafka.Cluster) (int32, error) {
	meta, err := c.Metadata(ctx)
	for id := range meta.Brokers {
		return id, err
	}
	return 0, cmp.Or[error](err, kerr.BrokerNotAvailable)
}

// try finds out user's standing. As admin, it creates ACLs on unused names, checks which of these names user may describe, and
// deletes the ACLs. have are the cluster's ACLs. If the cluster rejects the trial's ACLs, the result is a super user's.
func try(ctx context.Context, admin, user *kafka.Cluster, have []Binding, clients []client) (standing, error) {
	prefix := probePrefix + uuid.NewString()[:8] + "-"
	kind := unguardedType(have, prefix)
	on := func(name string, c client, deny bool) Binding {
		return Binding{Type: kind, Name: prefix + name, Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: c.principal, Host: c.host,
			Operation: kmsg.ACLOperationDescribe, Deny: deny}
	}
	everyone := client{everyUser, wildcard}
	probes := []Binding{on("allowed", everyone, false), on("another", client{"User:lockstep-probe", wildcard}, false)}
	names := []string{"bare", "allowed", "another"}
	for i, c := range clients {
		name := strconv.Itoa(i)
		probes = append(probes, on(name, everyone, false), on(name, c, true))
		names = append(names, name)
	}
	defer Remove(context.WithoutCancel(ctx), admin, probes)

	var may map[string]bool
	err := cmp.Or(Create(ctx, admin, probes)...)
	if rejection := new(kerr.Error); errors.As(err, &rejection) && !rejection.Retriable {
		return standing{}, nil
	}
	if err == nil {
		may, err = describable(ctx, admin, user, probes, prefix, names)
	}
	if err != nil {
		return standing{}, fmt.Errorf("check that lockstep keeps its own access: %w", err)
	}
	s := standing{open: may["bare"] && !may["another"], is: make(map[client]bool)}
	for i, c := range clients {
		s.is[c] = may["allowed"] && !may[strconv.Itoa(i)]
	}
	return s, nil
}

// unguardedType returns a resource type in which no ACL covers a name, if there is one.
func unguardedType(have []Binding, name string) kmsg.ACLResourceType {
	for _, t := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId} {
		if !slices.ContainsFunc(have, func(b Binding) bool { return b.Type == t && b.resource().covers(name) }) {
			return t
		}
	}
	return kmsg.ACLResourceTypeTopic
}

// describable reports which names after the prefix user may describe. Brokers learn of ACLs one by one, so it asks one that has the probes.
func describable(ctx context.Context, admin, user *kafka.Cluster, probes []Binding, prefix string, names []string) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	broker, err := someBroker(ctx, admin)
	if err != nil {
		return nil, err
	}
	if err := awaitProbes(ctx, kafka.BrokerOf(ctx, admin.Admin(), broker), probes, prefix); err != nil {
		return nil, err
	}
	may := make(map[string]bool)
	for _, name := range names {
		if may[name], err = mayDescribe(ctx, kafka.BrokerOf(ctx, user.Admin(), broker), probes[0].Type, prefix+name); err != nil {
			return nil, err
		}
	}
	return may, nil
}

func awaitProbes(ctx context.Context, broker kmsg.Requestor, probes []Binding, prefix string) error {
	for {
		resources, err := kafka.DescribeACLsOf(ctx, broker, probes[0].Type, kmsg.ACLResourcePatternTypeLiteral, nil)
		found := 0
		for _, r := range resources {
			if strings.HasPrefix(r.ResourceName, prefix) {
				found += len(r.ACLs)
			}
		}
		if err != nil || found == len(probes) {
			return err
		}
		if !pause.For(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}

// mayDescribe sends a request that a broker authorises before it looks the resource up.
func mayDescribe(ctx context.Context, broker kmsg.Requestor, kind kmsg.ACLResourceType, name string) (bool, error) {
	if kind == kmsg.ACLResourceTypeTopic {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
		resp, err := req.RequestWith(ctx, broker)
		return err == nil && len(resp.Topics) > 0 && resp.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code, err
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = name
	req.CoordinatorKeys = []string{name}
	denied := kerr.GroupAuthorizationFailed
	if kind == kmsg.ACLResourceTypeTransactionalId {
		req.CoordinatorType = 1
		denied = kerr.TransactionalIDAuthorizationFailed
	}
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && len(resp.Coordinators) > 0 {
		resp.ErrorCode = resp.Coordinators[0].ErrorCode
	}
	return err == nil && resp.ErrorCode != denied.Code, err
}
