package acl

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/ownership"
	"lockstep/topicsync/drift"
)

// rejectDenies makes the target reject new DENYs until stop is called.
func (r *rig) rejectDenies() (stop func()) {
	var stopped atomic.Bool
	r.fakes[1].ControlKey(int16(kmsg.CreateACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fakes[1].KeepControl()
		creations := req.(*kmsg.CreateACLsRequest).Creations
		if stopped.Load() || creations[0].PermissionType != kmsg.ACLPermissionTypeDeny {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
		resp.Results = slices.Repeat([]kmsg.CreateACLsResponseResult{{ErrorCode: kerr.InvalidRequest.Code}}, len(creations))
		return resp, nil, true
	})
	return func() { stopped.Store(true) }
}

func TestPart_FailedDenyPostponesTheAllowsThatItLimits(t *testing.T) {
	t.Parallel()
	denials := []Binding{deny(on(topicType, "orders", literal, "a", read)), deny(on(topicType, "payments", literal, "a", write))}
	limited := []Binding{on(topicType, "orders", literal, "*", read)}
	free := []Binding{on(topicType, "orders", literal, "b", read), on(topicType, "payments", literal, "a", read)}
	for name, order := range map[string]*drift.Order{
		"until the DENY is created": nil,
		"also in a failover":        {Promote: true},
		"also in a wave":            {Promote: true, Topics: []string{"payments"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.holds(0, slices.Concat(denials, limited, free)...)
			stop := r.rejectDenies()
			for range 2 {
				if o := r.pass(nil); o.Condition != drift.Partly {
					t.Errorf("%+v", o)
				}
				r.has(slices.Clone(free)...)
			}
			want := slices.Clone(free)
			if order == nil {
				stop()
				want = slices.Concat(want, limited, denials)
			} else if len(order.Topics) > 0 {
				r.scope.Topics = r.scope.Topics[1:]
				usage := ownership.Usage{Reads: map[string]map[string]bool{"billing": {"orders": true, "payments": true}}}
				r.scope.Moved = usage.Of(map[string]bool{"payments": true})
			}
			r.pass(order)
			r.has(want...)
		})
	}
}

func TestPart_APromotionNamesTheAllowsThatAFailedDenyLimits(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	limited := on(topicType, "orders", literal, "*", write)
	r.holds(0, deny(on(topicType, "orders", literal, "a", write)), limited)
	r.rejectDenies()
	r.pass(nil)
	for _, dryRun := range []bool{true, false} {
		o := r.pass(&drift.Order{Promote: true, DryRun: dryRun})
		if !slices.ContainsFunc(o.Items, func(i drift.Item) bool {
			return i.Name == limited.String() && i.State == drift.Refused && i.Effect == "User:* loses WRITE on topic orders"
		}) {
			t.Errorf("dry run %t: %+v", dryRun, o.Items)
		}
	}
	r.has()
}

func TestPart_AWaveCreatesNoWideAllowThatAFailedDenyLimits(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.holds(0, deny(on(topicType, "orders", literal, "a", read)), on(topicType, "*", literal, "a", read))
	r.rejectDenies()
	r.pass(nil)
	r.scope.Topics = r.scope.Topics[1:]
	r.pass(&drift.Order{Promote: true, Topics: []string{"payments"}})
	r.has(on(topicType, "payments", literal, "a", read))
}

func TestPart_FailedDenyKeepsTheDenyThatItIncludes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	replaced, replacement := deny(on(topicType, "orders", literal, "a", read)), deny(on(topicType, "ord", prefixed, "a", all))
	broader := deny(on(topicType, "orders", literal, "*", read)) // it would lock other users out after a failover
	r.holds(0, replaced, broader, deny(on(topicType, "payments", literal, "a", read)))
	r.pass(nil)
	r.holds(0, replacement)
	stop := r.rejectDenies()
	r.pass(nil)
	r.has(replaced)
	stop()
	r.pass(nil)
	r.has(replacement)
}
