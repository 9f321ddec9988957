package acl

import (
	"slices"
	"testing"

	"lockstep/topicsync/drift"
)

func TestPart_AReadOnlyTopicStaysSoAndAFenceIsNotSynced(t *testing.T) {
	t.Parallel()
	writes := []Binding{on(topicType, "orders", literal, "a", write), on(topicType, "*", literal, "b", write)}
	mine := on(topicType, "orders", literal, me, all)
	for name, c := range map[string]struct {
		source   []Binding
		fenced   []string
		readOnly bool
	}{
		"an operator's DENY": {source: []Binding{fenceACL("orders")}, readOnly: true},
		"a fence":            {source: []Binding{fenceACL("orders"), fenceLabel("orders")}},
		"a fence of 0.6.0":   {source: []Binding{fenceACL("orders")}, fenced: []string{"orders"}},
	} {
		for _, mode := range []string{"dr", "migrate"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				r, a := newRig(t), &authorizer{user: me}
				a.install(r.fakes[1])
				r.scope.Link.ACLs.Mode = mode
				r.o.Fenced = func() []string { return c.fenced }
				r.holds(1, mine)
				r.holds(0, slices.Concat(writes, c.source)...)
				r.pass(nil)
				if got := a.allows("b", topicType, "orders", write); !a.allows(me, topicType, "orders", write) || got != (mode == "migrate" && !c.readOnly) {
					t.Errorf("the standby has %v", r.target())
				}
				if got := r.effects(); len(got) > 0 {
					t.Errorf("the plan says %q", got)
				}
				r.pass(&drift.Order{Promote: true})
				want := append([]Binding{mine}, writes...)
				if c.readOnly {
					want = append(want, fenceACL("orders"))
				}
				r.has(want...)
			})
		}
	}
}

// A failback removes the DENY from the old source unless Lockstep is a super user there, and may have fenced the topic.
func TestPart_AReadOnlyTopicStaysSoOnTheWayBack(t *testing.T) {
	t.Parallel()
	denial := fenceACL("orders")
	for name, c := range map[string]struct {
		target []Binding
		mark   mark
	}{
		"the target has it":    {target: []Binding{denial}},
		"the target is fenced": {target: []Binding{denial, fenceLabel("orders"), fenceACL("payments"), fenceLabel("payments")}},
		"it was removed":       {mark: removedByOther},
		"it was created":       {target: []Binding{denial}, mark: created},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.holds(0, denial)
			r.holds(1, c.target...)
			if err := r.o.Journal.storeMarks(t.Context(), map[Binding]mark{denial: c.mark}); err != nil {
				t.Fatal(err)
			}
			r.pass(nil)
			r.pass(&drift.Order{Promote: true})
			if err := Unfence(t.Context(), r.o.Target, []string{"orders", "payments"}, r.ReadOnly()...); err != nil {
				t.Fatal(err)
			}
			r.has(denial)
		})
	}
}
