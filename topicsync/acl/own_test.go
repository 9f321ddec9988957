package acl

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/topicsync/drift"
)

func TestDropOwnAccess_ALabelOutlastsItsAllow(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	mine := on(topicType, "orders", literal, me, all)
	r.holds(1, labelled(mine)...)
	var failed atomic.Bool
	r.fakes[1].ControlKey(kmsg.DeleteACLs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fakes[1].KeepControl()
		filters := req.(*kmsg.DeleteACLsRequest).Filters
		if failed.Swap(true) {
			return nil, nil, false
		}
		if slices.ContainsFunc(filters, func(f kmsg.DeleteACLsRequestFilter) bool { return *f.Host == labelHost }) {
			t.Error("the label is deleted before its ALLOW has gone")
		}
		resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
		resp.Results = slices.Repeat([]kmsg.DeleteACLsResponseResult{{ErrorCode: kerr.UnknownServerError.Code}}, len(filters))
		return resp, nil, true
	})
	r.pass(nil)
	r.has(labelled(mine)...)
	r.pass(nil)
	r.has()
}

func TestPart_AMirrorIsOpenOnlyIfItsSourceTopicIs(t *testing.T) {
	t.Parallel()
	reads, writes := on(topicType, "orders", literal, "app", read), on(topicType, "orders", literal, "app", write)
	opens, label := openingACLs("orders")
	for name, c := range map[string]struct {
		earlier, source []Binding
		open            bool
	}{
		"only staged ACLs":          {source: []Binding{writes}},
		"a staged prefix":           {source: []Binding{on(topicType, "ord", prefixed, "app", write)}},
		"READ is revoked":           {earlier: []Binding{reads, writes}, source: []Binding{writes}},
		"READ goes to another user": {earlier: []Binding{reads}, source: []Binding{on(topicType, "orders", literal, "b", read)}},
		"a closed mirror":           {source: []Binding{closingACL("orders")}},
		"no ACL":                    {open: true},
		"the last ACL is deleted":   {earlier: []Binding{writes}, open: true},
		"a fence on an open topic":  {source: []Binding{opens, label, fenceACL("orders")}, open: true},
	} {
		for user, super := range map[string]bool{"user": false, "super user": true} {
			t.Run(name+"/"+user, func(t *testing.T) {
				t.Parallel()
				r, a := newRig(t), &authorizer{open: true, super: super, user: me}
				a.install(r.fakes[1])
				r.holds(0, c.earlier...)
				r.pass(nil)
				r.holds(0, c.source...)
				for _, order := range []*drift.Order{nil, nil, {Promote: true}} {
					o := r.pass(order)
					if open := a.allows("stranger", topicType, "orders", read); open != c.open || o.Condition != drift.OK || !a.allows("stranger", topicType, "payments", read) {
						t.Errorf("order %+v: open is %t with %v: %+v", order, open, r.target(), o)
					}
				}
				a.mu.Lock()
				defer a.mu.Unlock()
				if !c.open && (a.lost || a.opened) {
					t.Errorf("lockstep was locked out: %t; the mirror was open in between: %t", a.lost, a.opened)
				}
			})
		}
	}
}

func TestPart_AMirrorThatIsNoLongerSelectedStaysClosed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, super: true, user: me}).install(r.fakes[1])
	r.holds(0, on(topicType, "orders", literal, "a", read))
	r.pass(nil)
	copied := r.scope.Topics
	r.scope = scope(link("payments"), []string{"payments"}, "orders")
	r.scope.Copied = copied
	r.pass(nil)
	r.pass(nil)
	r.has(closingACL("orders"))
}

func TestPart_AMirrorWhoseACLsAreRejectedIsClosed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, super: true, user: me}).install(r.fakes[1])
	r.holds(0, deny(on(topicType, "orders", literal, "a", read)), on(topicType, "orders", literal, "*", read))
	stop := r.rejectDenies()
	r.pass(nil)
	r.pass(nil)
	r.has(closingACL("orders"))
	stop()
	r.pass(nil)
	r.pass(nil)
	r.has(deny(on(topicType, "orders", literal, "a", read)), on(topicType, "orders", literal, "*", read))
}

func TestPart_ARejectedClosingACLBlocksNoFailover(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, super: true, user: me}).install(r.fakes[1])
	r.holds(0, on(topicType, "orders", literal, "app", write))
	r.rejects.Store(kerr.InvalidRequest)
	if o := r.pass(nil); o.Blocks() {
		t.Errorf("%+v", o)
	}
	r.has()
}

func TestHandover_KeepsTheMarkOfAClosingACL(t *testing.T) {
	t.Parallel()
	if p := (handoverInput{marks: map[Binding]mark{closingACL("orders"): created}}).plan(); len(p.newMarks) > 0 {
		t.Errorf("the link would no longer remove it: %v", p.newMarks)
	}
}

func TestPart_AMirrorThatCannotBeClosedIsNamed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	(&authorizer{open: true, user: "mapped"}).install(r.fakes[1])
	r.holds(0, on(topicType, "orders", literal, "app", write))
	r.pass(nil)
	r.has()
	if got, want := r.effects(), "refused: every client has full access to topic orders"; !slices.Contains(got, want) {
		t.Errorf("the plan says %q, want %q", got, want)
	}
}
