package acl

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/topicsync/drift"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }

// rig is a Part between two simulated clusters with authorizers.
type rig struct {
	*Part
	t       *testing.T
	fakes   [2]*kafkatest.Fake
	node    node
	scope   drift.Scope
	writes  atomic.Int32 // requests that change permissions on the target
	refuse  [2]atomic.Pointer[kerr.Error]
	rejects atomic.Pointer[kerr.Error] // the response to CreateAcls
}

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{t: t, scope: scope(link(".*"), []string{"orders", "payments"})}
	var dialled [2]*kafka.Cluster
	for i, name := range []string{"src", "dst"} {
		r.fakes[i] = kafkatest.NewFake(t)
		r.watch(i)
		k := linktest.Dial(t, name, r.fakes[i])
		dialled[i] = k
	}
	for _, t := range r.scope.Topics {
		kafkatest.Topic(r.t, r.fakes[0], kafkatest.TopicOptions{Name: t.Src})
	}
	r.node = startNode(t, dialled[1])
	r.Part = New(Options{Source: dialled[0], Target: dialled[1], Journal: r.node.Journal})
	return r
}

// watch counts and refuses requests.
func (r *rig) watch(i int) {
	r.fakes[i].ControlKey(int16(kmsg.DescribeACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fakes[i].KeepControl()
		err := r.refuse[i].Load()
		if err == nil {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
		resp.ErrorCode = err.Code
		return resp, nil, true
	})
	for _, key := range []kmsg.Key{kmsg.CreateACLs, kmsg.DeleteACLs} {
		r.fakes[i].ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			r.fakes[i].KeepControl()
			if i == 0 {
				r.t.Errorf("permissions of the source are being changed: %T", req)
			}
			r.writes.Add(1)
			create, ok := req.(*kmsg.CreateACLsRequest)
			if !ok || r.rejects.Load() == nil {
				return nil, nil, false
			}
			resp := create.ResponseKind().(*kmsg.CreateACLsResponse)
			for range create.Creations {
				resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: r.rejects.Load().Code})
			}
			return resp, nil, true
		})
	}
}

func (r *rig) pass(o *drift.Order) drift.Outcome {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	r.scope.Order = o
	return r.Pass(ctx, r.scope)
}

// holds makes a cluster's permissions these.
func (r *rig) holds(i int, want ...Binding) {
	r.t.Helper()
	c := r.o.Source
	if i == 1 {
		c = r.o.Target
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	has, err := Read(ctx, c)
	if err != nil {
		r.t.Fatal(err)
	}
	admin := linktest.Dial(r.t, "admin", r.fakes[i])
	r.asOperator(func() {
		for _, err := range append(Remove(ctx, admin, has), Create(ctx, admin, want)...) {
			if err != nil {
				r.t.Fatal(err)
			}
		}
	})
}

// asOperator does something that is not lockstep's.
func (r *rig) asOperator(do func()) {
	n, t := r.writes.Load(), r.t
	r.t = &testing.T{} // the source may be changed now
	do()
	r.t = t
	r.writes.Store(n)
}

func (r *rig) target() []string {
	r.t.Helper()
	got, err := Read(r.t.Context(), r.o.Target)
	if err != nil {
		r.t.Fatal(err)
	}
	return texts(got)
}

func (r *rig) has(want ...Binding) {
	r.t.Helper()
	slices.SortFunc(want, Binding.compare)
	if diff := cmp.Diff(texts(want), r.target()); diff != "" {
		r.t.Errorf("the target's permissions: -want +got:\n%s", diff)
	}
}

func TestPart_RoundTrip(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads, writes, owns := on(topicType, "orders", literal, "a", read), on(topicType, "orders", literal, "a", write), on(topicType, "pay", prefixed, "b", all)
	ownsReading, theirs := owns, on(topicType, "theirs", literal, "z", all)
	ownsReading.Operation = read
	r.holds(0, reads, writes, owns)
	r.holds(1, theirs)
	if o := r.pass(&drift.Order{DryRun: true}); o.Condition != drift.OK || len(o.Items) != 4 || r.writes.Load() != 0 || len(r.Part.o.Journal.all()) != 0 {
		t.Fatalf("a dry run: %+v, %d writes", o, r.writes.Load())
	}
	if o := r.pass(nil); o.Condition != drift.OK {
		t.Fatalf("%+v", o)
	}
	r.has(reads, ownsReading, theirs)

	r.writes.Store(0)
	stored := r.node.Stored(t, r.fakes[1])
	for range 3 {
		if o := r.pass(nil); o.Condition != drift.OK || len(o.Items) != 2 { // what is staged
			t.Fatalf("a pass with nothing to do: %+v", o)
		}
	}
	if n, puts := r.writes.Load(), r.node.Stored(t, r.fakes[1])-stored; n != 0 || puts != 0 {
		t.Errorf("passes with nothing to do sent %d requests, and wrote %d state records", n, puts)
	}

	r.holds(0, writes, owns) // revoked
	r.pass(nil)
	r.has(ownsReading, theirs)

	r.holds(1, theirs) // another client deletes one ACL on the target
	r.pass(nil)
	r.has(theirs)
	if o := r.pass(&drift.Order{Takeover: true}); o.Condition != drift.OK {
		t.Errorf("%+v", o)
	}
	r.has(ownsReading, theirs)
}

// The process that promotes is another one, and the source is gone.
func TestPart_PromotesWithoutTheSource(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads, writes := on(topicType, "orders", literal, "a", read), on(topicType, "orders", literal, "a", write)
	r.holds(0, reads, writes)
	r.pass(nil)
	r.has(reads)
	r.refuse[0].Store(kerr.BrokerNotAvailable)
	r.lead(startNode(t, r.o.Target))
	if o := r.pass(&drift.Order{Promote: true}); o.Condition != drift.OK {
		t.Fatalf("%+v", o)
	}
	r.has(reads, writes)
}

func TestPart_Conditions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		side int
		err  *kerr.Error
		want drift.Condition
		says string
	}{
		"no authorizer on the source":      {0, kerr.SecurityDisabled, drift.NotApplicable, "cluster src has no authorizer"},
		"no authorizer on the target":      {1, kerr.SecurityDisabled, drift.NotApplicable, "cluster dst has no authorizer"},
		"the source may not be read":       {0, kerr.ClusterAuthorizationFailed, drift.Unreachable, "--operation Describe"},
		"the target may not be read":       {1, kerr.ClusterAuthorizationFailed, drift.Unreachable, "--operation Describe"},
		"the target does not know of that": {1, kerr.UnsupportedVersion, drift.Unreachable, "does not support"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			reads := on(topicType, "orders", literal, "a", read)
			r.holds(0, reads)
			r.refuse[c.side].Store(c.err)
			for range 2 {
				o := r.pass(nil)
				if o.Condition != c.want || !strings.Contains(strings.ToUpper(o.Why+o.Remedy), strings.ToUpper(c.says)) || r.writes.Load() != 0 {
					t.Fatalf("%+v, %d writes; want %s, %q", o, r.writes.Load(), c.want, c.says)
				}
			}
			r.refuse[c.side].Store(nil) // the sync resumes automatically
			if o := r.pass(nil); o.Condition != drift.OK {
				t.Fatalf("%+v", o)
			}
			r.has(reads)
		})
	}
}

func TestPart_MayNotAlter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.holds(0, on(topicType, "orders", literal, "a", read))
	r.rejects.Store(kerr.ClusterAuthorizationFailed)
	o := r.pass(nil)
	if o.Condition != drift.Partly || len(o.Items) != 1 || o.Items[0].State != drift.Unavailable || !strings.Contains(strings.ToUpper(o.Items[0].Remedy), "ALTER") {
		t.Fatalf("%+v", o)
	}
	r.rejects.Store(nil)
	if o := r.pass(nil); o.Condition != drift.OK {
		t.Fatalf("%+v", o)
	}
	r.has(on(topicType, "orders", literal, "a", read))
}

func TestPart_SourceWithoutAnyRemovesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads := on(topicType, "orders", literal, "a", read)
	r.holds(0, reads)
	r.pass(nil)
	r.holds(0)
	if o := r.pass(nil); len(o.Items) != 1 || o.Items[0].State != drift.Held {
		t.Fatalf("%+v", o)
	}
	r.has(reads)
	r.pass(&drift.Order{Takeover: true, Confirm: 1})
	r.has()
}

// Nothing is written whose note is not durable.
func TestPart_NothingIsWrittenThatIsNotStored(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads := on(topicType, "orders", literal, "a", read)
	r.holds(0, reads)
	r.node.Log.Close()
	if o := r.pass(nil); o.Condition != drift.Partly || r.writes.Load() != 0 || len(r.node.all()) != 0 {
		t.Fatalf("%+v, %d writes", o, r.writes.Load())
	}
	r.lead(startNode(t, r.o.Target))
	r.pass(nil)
	r.has(reads)
}

// lead makes a node the one that syncs.
func (r *rig) lead(n node) {
	r.t.Helper()
	n.CatchUp(r.t)
	r.node, r.o.Journal = n, n.Journal
}

// An ACL that another node created is revoked by a node that has written the same resource before.
func TestPart_RevokesWhatAnotherNodeCreated(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.node, startNode(t, r.o.Target)
	first, second := on(topicType, "orders", literal, "a", read), on(topicType, "orders", literal, "b", read)
	r.holds(0, first)
	r.pass(nil)
	r.lead(b)
	r.holds(0, first, second)
	r.pass(nil)
	r.has(first, second)
	r.lead(a)
	r.holds(0, first)
	r.pass(nil)
	r.has(first)
}

// An order for one topic leaves the ACLs of the others alone.
func TestPart_OrderForOneTopic(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.scope.Own = []string{"lockstep.dr.state"}
	pays := on(topicType, "pay", prefixed, "b", read)
	r.holds(0, on(topicType, "*", literal, "a", read), pays)
	r.pass(nil)
	r.scope.Topics = r.scope.Topics[:1] // as the Keeper does
	r.pass(&drift.Order{Topics: []string{"orders"}, Takeover: true})
	r.has(on(topicType, "orders", literal, "a", read), on(topicType, "payments", literal, "a", read), pays)
}
