package acl

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// failBack hands the rig's ACLs over, and returns the items and the reverse link's part.
func (r *rig) failBack(h drift.Handover) (got []string, back *Part) {
	r.t.Helper()
	back = New(Options{Source: r.o.Target, Target: r.o.Source, Journal: startNode(r.t, r.o.Source).Journal})
	h.Forth, h.Back, h.Topics = r.scope.Link, r.scope.Link, r.scope.Topics
	t := r.t
	for _, topic := range h.Topics {
		kafkatest.Topic(t, r.fakes[1], kafkatest.TopicOptions{Name: topic.Src})
	}
	r.asOperator(func() {
		for try := range 2 { // the second is a resumed run's
			items, err := r.HandOver(t.Context(), h, back.o.Journal)
			if err != nil {
				t.Fatal(err)
			}
			for _, i := range items {
				if try == 0 {
					got = append(got, fmt.Sprint(i.State, " ", i.Name))
				}
			}
		}
	})
	return got, back
}

// goesHome has the reverse link sync and promote, and compares the old source's ACLs.
func (r *rig) goesHome(back *Part, want ...Binding) {
	r.t.Helper()
	ctx, s := r.t.Context(), r.scope
	r.asOperator(func() {
		for _, s.Order = range []*drift.Order{nil, {Promote: true}} {
			back.Pass(ctx, s)
		}
	})
	got, err := Read(ctx, r.o.Source)
	if diff := cmp.Diff(texts(unique(want)), texts(got)); diff != "" || err != nil {
		r.t.Errorf("-want +got: %s%v", diff, err)
	}
}

func onTopic(name, user string, op kmsg.ACLOperation) Binding {
	return on(kmsg.ACLResourceTypeTopic, name, kmsg.ACLResourcePatternTypeLiteral, user, op)
}

func TestHandOver(t *testing.T) {
	t.Parallel()
	type set = []Binding
	orders, payments := onTopic("orders", "ann", kmsg.ACLOperationRead), onTopic("payments", "ann", kmsg.ACLOperationRead)
	every, owner := onTopic("*", "ann", kmsg.ACLOperationRead), onTopic("orders", "ann", kmsg.ACLOperationAll)
	item := func(s drift.State, b Binding) string { return fmt.Sprint(s, " ", b) }
	for name, c := range map[string]struct {
		source, target set // before the first pass
		old, live      set // at the failback
		h              drift.Handover
		items          []string
		want           set
	}{
		"the last one is revoked":           {source: set{orders}, old: set{orders}, items: []string{item(drift.Pending, orders)}},
		"Lockstep had granted it to itself": {source: set{owner}, target: withLabels(set{owner}), old: set{owner}, live: append(withLabels(set{owner}), orders), want: set{owner}},
		"both had it from a tool":           {source: set{orders}, target: set{orders}, old: set{orders}, items: []string{item(drift.Pending, orders)}},
		"derived ones stay behind":          {source: set{every, owner}, old: set{every, owner}, live: set{orders, payments, owner}, want: set{every, owner}},
		"a derived one is revoked":          {source: set{every}, old: set{every}, live: set{payments}, items: []string{item(drift.Missing, orders)}, want: set{every}},
		"a broad one is revoked at home": {source: set{every}, live: set{orders, payments},
			items: []string{item(drift.Kept, orders), item(drift.Kept, payments)}},
		"ALL becomes READ": {source: set{owner}, old: set{owner}, live: set{orders},
			items: []string{item(drift.Pending, owner), item(drift.Pending, orders)}, want: set{orders}},
		"a denial is lifted": {source: set{orders, deny(payments)}, old: set{orders, deny(payments)}, live: set{orders},
			items: []string{item(drift.Pending, deny(payments))}, want: set{orders}},
		"a new cluster": {source: set{orders}, live: set{orders}, h: drift.Handover{Replaced: true},
			items: []string{item(drift.Pending, orders)}, want: set{orders}},
		"a lost topic": {source: set{orders, payments}, live: set{orders, payments}, h: drift.Handover{Lost: []string{"orders"}},
			items: []string{item(drift.Pending, orders), item(drift.Kept, payments)}, want: set{orders}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.scope.Foreign = []string{"other"}
			r.holds(0, c.source...)
			r.holds(1, c.target...)
			r.pass(nil)
			r.pass(&drift.Order{Promote: true})
			r.holds(0, c.old...)
			r.holds(1, c.live...)
			items, back := r.failBack(c.h)
			if diff := cmp.Diff(c.items, items); diff != "" {
				t.Errorf("items, -want +got: %s", diff)
			}
			r.goesHome(back, c.want...)
		})
	}
}

func TestHandOver_SecondFailbackKeepsDerivedACLs(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	owner, reader := onTopic("orders", "ann", kmsg.ACLOperationAll), onTopic("orders", "ann", kmsg.ACLOperationRead)
	r.holds(0, owner)
	r.pass(nil)
	r.pass(&drift.Order{Promote: true})
	_, back := r.failBack(drift.Handover{})
	r.goesHome(back, owner)
	items, err := back.HandOver(t.Context(), drift.Handover{Forth: r.scope.Link, Back: r.scope.Link, Topics: r.scope.Topics}, r.o.Journal)
	if len(items) > 0 || err != nil {
		t.Errorf("nothing was changed, but the handover has %v, %v", items, err)
	}
	r.has(owner, reader)
	r.pass(nil)
	r.has(reader)
}

func TestHandOver_RevokedBetweenTwoWaves(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	first, second := onTopic("orders", "ann", kmsg.ACLOperationWrite), onTopic("payments", "ann", kmsg.ACLOperationWrite)
	r.holds(0, first, second)
	r.pass(nil)
	all := r.scope.Topics
	r.scope.Topics = all[:1]
	r.pass(&drift.Order{Promote: true, Topics: []string{"orders"}})
	r.scope.Topics, r.scope.Orphans = all[1:], []string{"orders"}
	r.pass(nil)
	r.has(first)
	r.holds(1)
	r.pass(nil)
	r.scope.Topics, r.scope.Orphans = all, nil
	r.pass(&drift.Order{Promote: true})
	r.has(second)
	_, back := r.failBack(drift.Handover{})
	r.goesHome(back, second)
}
