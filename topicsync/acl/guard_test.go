package acl

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/topicsync/drift"
)

// authorizer decides as Kafka's StandardAuthorizer does. kfake has no allow.everyone.if.no.acl.found, so it responds in kfake's
// place to what a trial asks.
type authorizer struct {
	open  bool   // allow.everyone.if.no.acl.found
	super bool   // Lockstep's user is a super user
	user  string // the name that the brokers give it

	mu     sync.Mutex
	acls   []Binding
	trials int
	lost   bool // Lockstep could at some time not write to orders
	opened bool // orders has at some time lost its last ACL
}

func (a *authorizer) allowsLocked(user string, kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) bool {
	if a.super && user == a.user {
		return true
	}
	var found, allowed bool
	for _, b := range a.acls {
		if b.Type != kind || b.Name != name && b.Name != "*" && (b.Pattern != prefixed || !strings.HasPrefix(name, b.Name)) {
			continue
		}
		found = true
		if (b.Principal == "User:"+user || b.Principal == "User:*") && b.Host == "*" && (b.Operation == op || b.Operation == all) {
			if b.Deny {
				return false
			}
			allowed = true
		}
	}
	return allowed || a.open && !found
}

func (a *authorizer) allows(user string, kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.allowsLocked(user, kind, name, op)
}

func (a *authorizer) install(f *kafkatest.Fake) {
	for _, key := range []kmsg.Key{kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.DescribeConfigs, kmsg.Metadata, kmsg.FindCoordinator} {
		f.ControlKey(key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			a.mu.Lock()
			defer a.mu.Unlock()
			could := a.allowsLocked(a.user, topicType, "orders", write)
			closed := !a.allowsLocked("stranger", topicType, "orders", read)
			resp := a.respondLocked(req)
			a.opened = a.opened || closed && a.allowsLocked("stranger", topicType, "orders", read)
			a.lost = a.lost || could && !a.allowsLocked(a.user, topicType, "orders", write)
			return resp, nil, resp != nil
		})
	}
}

func (a *authorizer) respondLocked(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.CreateACLsRequest:
		for _, c := range req.Creations {
			a.acls = append(a.acls, Binding{c.ResourceType, c.ResourceName, c.ResourcePatternType, c.Principal, c.Host, c.Operation, c.PermissionType == kmsg.ACLPermissionTypeDeny})
		}
		if strings.HasPrefix(req.Creations[0].ResourceName, probePrefix) {
			a.trials++
		}
	case *kmsg.DeleteACLsRequest:
		for _, f := range req.Filters {
			gone := Binding{f.ResourceType, *f.ResourceName, f.ResourcePatternType, *f.Principal, *f.Host, f.Operation, f.PermissionType == kmsg.ACLPermissionTypeDeny}
			a.acls = slices.DeleteFunc(a.acls, func(b Binding) bool { return b == gone })
		}
	case *kmsg.DescribeConfigsRequest:
		if r := req.Resources[0]; a.open && slices.Contains(r.ConfigNames, "allow.everyone.if.no.acl.found") {
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: r.ResourceName,
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: r.ConfigNames[0], IsSensitive: true}}}}
			return resp
		}
	case *kmsg.MetadataRequest:
		if len(req.Topics) == 1 && req.Topics[0].Topic != nil && a.hidesLocked(topicType, *req.Topics[0].Topic) {
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: req.Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			return resp
		}
	case *kmsg.FindCoordinatorRequest:
		if len(req.CoordinatorKeys) == 1 && a.hidesLocked(groupType, req.CoordinatorKeys[0]) {
			resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
			resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{ErrorCode: kerr.GroupAuthorizationFailed.Code}}
			return resp
		}
	}
	return nil
}

func (a *authorizer) hidesLocked(kind kmsg.ACLResourceType, name string) bool {
	return strings.HasPrefix(name, probePrefix) && !a.allowsLocked(a.user, kind, name, describe)
}

// me is the user of a login without credentials.
const me = "ANONYMOUS"

func TestGuard_SyncKeepsLockstepsAccess(t *testing.T) {
	t.Parallel()
	reads := on(topicType, "orders", literal, "app", read)
	readsMany := on(topicType, "ord", prefixed, "app", read)
	mine := on(topicType, "orders", literal, me, all)
	readOnly := deny(on(topicType, "ord", prefixed, "*", write))
	for name, c := range map[string]struct {
		target         *authorizer
		mode           string
		before, source []Binding
		added          []Binding // on the target
		says           string    // of the one rejected ACL
		closing        int       // closing ACLs that are rejected too
	}{
		"a topic": {target: &authorizer{open: true, user: me}, source: []Binding{reads}, added: []Binding{reads, mine}},
		"a prefix": {target: &authorizer{open: true, user: me}, source: []Binding{readsMany},
			added: []Binding{readsMany, on(topicType, "ord", prefixed, me, all)}},
		"all topics": {target: &authorizer{open: true, user: me}, mode: "migrate", source: []Binding{on(topicType, "*", literal, "app", read)},
			added: []Binding{on(topicType, "*", literal, "app", read), on(topicType, "*", literal, me, all)}},
		"a group, while all topics have ACLs": {target: &authorizer{open: true, user: me}, before: []Binding{on(topicType, "*", literal, me, all)},
			source: []Binding{on(groupType, "g", literal, "app", read)}, added: []Binding{on(groupType, "g", literal, "app", read), on(groupType, "g", literal, me, all)}},
		"an application's transactional id": {target: &authorizer{open: true, user: me}, mode: "migrate",
			source: []Binding{reads, on(txnType, "app", literal, "app", write)}, added: []Binding{reads, mine, on(txnType, "app", literal, "app", write)}},
		"a prefix over a topic with fewer operations": {target: &authorizer{open: true, user: me}, source: []Binding{readsMany},
			before: []Binding{on(topicType, "ord2", literal, me, read), on(topicType, "ord2", literal, me, write), on(topicType, "ord2", literal, me, kmsg.ACLOperationDescribeConfigs)},
			added:  []Binding{readsMany, on(topicType, "ord", prefixed, me, read), on(topicType, "ord", prefixed, me, write), on(topicType, "ord", prefixed, me, kmsg.ACLOperationDescribeConfigs)}},
		"a prefix over another team's topic": {target: &authorizer{open: true, user: me}, before: []Binding{on(topicType, "ord2", literal, "team", all)},
			source: []Binding{readsMany}, added: []Binding{closingACL("orders"), mine}, says: "--operation All --topic ord --resource-pattern-type prefixed"},
		"an unknown principal": {target: &authorizer{open: true, user: "mapped"}, source: []Binding{reads}, says: "--operation All --topic orders", closing: 1},
		"a mapped principal that is an admin": {target: &authorizer{open: true, user: "mapped"}, source: []Binding{reads},
			before: []Binding{on(clusterResource.Type, clusterResource.Name, literal, "mapped", all)}, added: []Binding{reads, on(topicType, "orders", literal, "mapped", all)}},
		"a super user": {target: &authorizer{open: true, super: true, user: me}, source: []Binding{reads, readOnly}, added: []Binding{reads, readOnly}},
		"a DENY for all users": {target: &authorizer{user: me}, before: []Binding{mine}, source: []Binding{reads, readOnly}, added: []Binding{reads},
			says: "no ALLOW overrides a DENY"},
		"a DENY for Lockstep": {target: &authorizer{user: me}, before: []Binding{mine}, source: []Binding{deny(on(topicType, "orders", literal, me, write))},
			says: "no ALLOW overrides a DENY"},
		"a DENY that does not stop the link": {target: &authorizer{user: me}, before: []Binding{mine},
			source: []Binding{deny(on(topicType, "orders", literal, "*", kmsg.ACLOperationDelete))}, added: []Binding{deny(on(topicType, "orders", literal, "*", kmsg.ACLOperationDelete))}},
		"a DENY for another host": {target: &authorizer{user: me}, before: []Binding{mine},
			source: []Binding{{topicType, "orders", literal, everyUser, "192.0.2.1", all, true}}, added: []Binding{{topicType, "orders", literal, everyUser, "192.0.2.1", all, true}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			if c.mode != "" {
				r.scope.Link.ACLs.Mode = c.mode
			}
			c.target.install(r.fakes[1])
			r.holds(1, c.before...)
			r.holds(0, c.source...)
			r.pass(nil)
			o := r.pass(nil)
			r.has(slices.Concat(c.before, labelled(c.added...))...)
			rejected := slices.DeleteFunc(o.Items, func(i drift.Item) bool { return i.State != drift.Refused })
			if said := len(rejected) == 1+c.closing && strings.Contains(rejected[0].Why, c.says); said != (c.says != "") || o.Condition != drift.OK {
				t.Errorf("the pass is %s and rejects %+v; want %q", o.Condition, rejected, c.says)
			}
			c.target.mu.Lock()
			defer c.target.mu.Unlock()
			if c.target.lost || c.target.trials > 1 {
				t.Errorf("lockstep was locked out: %t; %d trials", c.target.lost, c.target.trials)
			}
		})
	}
}

// labelled adds the label of each ALLOW of Lockstep's user.
func labelled(bs ...Binding) []Binding {
	for _, b := range bs {
		if (b.Principal == "User:"+me || b.Principal == "User:mapped") && !b.Deny {
			b.Host = "192.0.2.0"
			bs = append(bs, b)
		}
	}
	return bs
}

func TestGuard_NoLinkCopiesLockstepsOwnAllow(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.scope.Link.ACLs.Mode = "migrate"
	reads := on(topicType, "orders", literal, "app", read)
	r.holds(0, labelled(reads, on(topicType, "orders", literal, me, all))...)
	r.pass(nil)
	r.has(reads)
}

func TestGuard_ATopicWithoutACLsOpensAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, user: me}).install(r.fakes[1])
	stays := on(topicType, "payments", literal, "app", read)
	r.holds(0, stays, on(topicType, "orders", literal, "app", read))
	r.pass(nil)
	r.holds(0, stays)
	r.pass(nil)
	r.has(labelled(stays, on(topicType, "payments", literal, me, all))...)
}

func TestGuard_APromotionKeepsLockstepsAccess(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, user: me}).install(r.fakes[1])
	writes := on(topicType, "orders", literal, "app", write)
	r.holds(0, writes)
	r.pass(nil)
	r.has(labelled(closingACL("orders"), on(topicType, "orders", literal, me, all))...)
	r.pass(&drift.Order{Promote: true})
	r.has(labelled(closingACL("orders"), writes, on(topicType, "orders", literal, me, all))...)
}

func TestGuard_KeepsTheLastAllowOfLockstep(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.scope.Link.ACLs.Mode = "migrate"
	(&authorizer{user: me}).install(r.fakes[1])
	reads, mine := on(topicType, "orders", literal, "app", read), on(topicType, "orders", literal, me, all)
	r.holds(0, reads, mine)
	r.pass(nil)
	r.holds(0, reads)
	r.pass(nil)
	r.has(reads, mine)
}

func TestFence_TakesOnlyWritesAway(t *testing.T) {
	t.Parallel()
	topics := []string{"orders", "payments"}
	before := []Binding{on(topicType, "payments", literal, me, read), on(topicType, "payments", literal, "billing", all)}
	for name, a := range map[string]*authorizer{"open": {open: true, user: me}, "closed, with a super user": {super: true, user: me}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := kafkatest.NewFake(t)
			a.install(fake)
			c := linktest.Dial(t, "src", fake)
			Create(t.Context(), c, before)
			if err := Fence(t.Context(), c, c, topics); err != nil {
				t.Fatal(err)
			}
			got := []bool{a.allows(me, topicType, "orders", read), a.allows("app", topicType, "orders", read), a.allows("app", topicType, "orders", write),
				a.allows("app", topicType, "payments", read), a.allows("billing", topicType, "payments", write)}
			if want := []bool{true, a.open, false, false, false}; !slices.Equal(got, want) {
				t.Errorf("access behind the fence is %v, want %v", got, want)
			}
			synced, err := readOrdinary(t.Context(), c)
			if err != nil || !slices.Equal(slices.DeleteFunc(synced, isFence), before) {
				t.Errorf("a link would sync %v: %v", texts(synced), err)
			}
			if err := Unfence(t.Context(), c, topics); err != nil {
				t.Fatal(err)
			}
			if left, err := Read(t.Context(), c); err != nil || !slices.Equal(left, before) {
				t.Errorf("the fence has left %v: %v", texts(left), err)
			}
		})
	}
}
