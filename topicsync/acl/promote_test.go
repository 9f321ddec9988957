package acl

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/topicsync/drift"
)

// effects returns what a promotion's dry run names in a new process, without the source.
func (r *rig) effects() (out []string) {
	r.t.Helper()
	r.lead(startNode(r.t, r.o.Target))
	source := r.o.Source
	r.o.Source = nil
	defer func() { r.o.Source = source }()
	for _, i := range r.pass(&drift.Order{Promote: true, DryRun: true}).Items {
		if i.Effect != "" {
			out = append(out, string(i.State)+": "+i.Effect)
		}
	}
	slices.Sort(out)
	return out
}

func TestPart_PromotionNamesWhatTheTargetWillLack(t *testing.T) {
	t.Parallel()
	reads, group := on(topicType, "orders", literal, "a", read), on(groupType, "billing", literal, "a", read)
	for name, c := range map[string]struct {
		source []Binding
		before func(*rig) // the pass that reads the source
		after  func(*rig)
		want   []string
	}{
		"everything follows": {source: []Binding{reads, group, on(topicType, "pay", prefixed, "b", all), on(txnType, "b", literal, "b", write),
			on(topicType, "other", literal, "z", all), on(clusterResource.Type, clusterResource.Name, literal, "z", all)},
			before: func(r *rig) { r.scope.Link.Topics.Exclude = []string{"other"} }},
		"a prefix that is written by name": {source: []Binding{reads, on(groupType, "bill", prefixed, "a", read)},
			before: func(r *rig) { r.commit(1, "billboard") },
			want:   []string{"excluded: User:a loses READ on groups that start with bill, except for each group that existed at the last ACL sync"}},
		"all topics of a standby": {source: []Binding{on(topicType, "*", literal, "a", write)},
			before: func(r *rig) { r.scope.Own = []string{"lockstep.dr.state"} },
			want:   []string{"excluded: User:a loses WRITE on all topics, except for each topic that existed at the last ACL sync"}},
		"group ACLs are off": {source: []Binding{reads, group}, before: func(r *rig) { r.scope.Link.ACLs.Groups = false },
			want: []string{"excluded: User:a loses READ on group billing"}},
		"an excluded group": {source: []Binding{reads, on(groupType, "connect-s3", literal, "a", read)},
			before: func(r *rig) { r.scope.Link.Groups.Exclude = []string{"connect-.*"} },
			want:   []string{"excluded: User:a loses READ on group connect-s3"}},
		"a group of the target alone": {source: []Binding{reads, on(groupType, "local", literal, "a", read)}, before: func(r *rig) { r.commit(1, "local") },
			want: []string{"excluded: User:a loses READ on group local"}},
		"the cluster": {source: []Binding{reads, on(clusterResource.Type, clusterResource.Name, literal, "a", kmsg.ACLOperationIdempotentWrite)},
			want: []string{"excluded: User:a loses IDEMPOTENT_WRITE on the cluster"}},
		"created by hand since": {source: []Binding{reads, group}, before: func(r *rig) { r.scope.Link.ACLs.Groups = false },
			after: func(r *rig) { r.holds(1, reads, group) }},
		"a read-only topic": {source: []Binding{reads, fenceACL("orders")}, want: []string{"excluded: User:* is no longer denied WRITE on topic orders"}},
		"removed on the target": {source: []Binding{reads}, after: func(r *rig) { r.holds(1) },
			want: []string{"kept: User:a loses READ on topic orders"}},
		"denied on the target": {source: []Binding{reads}, before: func(r *rig) { r.holds(1, deny(on(topicType, "*", literal, "a", read))) },
			want: []string{"kept: User:a is denied READ on all topics"}},
		"a removal that is held": {source: []Binding{reads}, after: func(r *rig) { r.holds(0); r.pass(nil) },
			want: []string{"held: User:a keeps READ on topic orders"}},
		"rejected by the target": {source: []Binding{reads}, before: func(r *rig) { r.rejects.Store(kerr.InvalidRequest) },
			want: []string{"refused: User:a loses READ on topic orders"}},
		"a target without an authorizer": {source: []Binding{reads, group}, before: func(r *rig) { r.refuse[1].Store(kerr.SecurityDisabled) },
			want: []string{"excluded: every client has full access to group billing", "excluded: every client has full access to topic orders"}},
		"a source without an authorizer": {before: func(r *rig) { r.refuse[0].Store(kerr.SecurityDisabled) },
			want: []string{"excluded: applications need ACLs on the target that they did not need on the source"}},
		"no authorizer at all": {before: func(r *rig) { r.refuse[0].Store(kerr.SecurityDisabled); r.refuse[1].Store(kerr.SecurityDisabled) }},
		"a source that was never reached": {before: func(r *rig) { r.refuse[0].Store(kerr.BrokerNotAvailable) },
			want: []string{"unavailable: applications may lack ACLs on the target"}},
		"a source that denies": {after: func(r *rig) { r.refuse[0].Store(kerr.ClusterAuthorizationFailed); r.pass(nil) },
			want: []string{"unavailable: applications may lack ACLs on the target"}},
		"a source that died": {source: []Binding{reads}, after: func(r *rig) { r.refuse[0].Store(kerr.BrokerNotAvailable); r.pass(nil) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.commit(0, "billing")
			r.holds(0, c.source...)
			if c.before != nil {
				c.before(r)
			}
			r.pass(nil)
			if c.after != nil {
				c.after(r)
			}
			if diff := cmp.Diff(c.want, r.effects()); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestPart_PromotionNamesAMissingAlter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.holds(0, on(topicType, "orders", literal, "a", write))
	r.pass(nil)
	r.fakes[1].ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
		resp.ClusterAuthorizedOperations = 1 << describe
		return resp, nil, true
	})
	if diff := cmp.Diff([]string{"unavailable: User:a loses WRITE on topic orders"}, r.effects()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// A failover of one topic opens no mirror to producers, and the link that keeps running takes nothing back.
func TestPart_PromotesOneTopic(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads, txn := on(topicType, "ord", prefixed, "b", read), on(txnType, "a-", prefixed, "a", write)
	r.holds(0, on(topicType, "*", literal, "a", write), on(topicType, "payments", literal, "b", write), reads, txn)
	r.pass(nil)
	orders, payments := r.scope.Topics[:1], r.scope.Topics[1:]
	r.scope.Topics = orders
	r.pass(&drift.Order{Topics: []string{"orders"}, Promote: true})
	want := []Binding{on(topicType, "orders", literal, "a", write), reads, txn}
	r.has(want...)
	r.scope.Topics, r.scope.Orphans = payments, []string{"orders"}
	r.pass(nil)
	r.has(want...)
}
