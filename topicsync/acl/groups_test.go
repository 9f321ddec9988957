package acl

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// commit creates groups on the source (0) or the target (1).
func (r *rig) commit(side int, groups ...string) {
	r.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(kafkatest.Topic(r.t, r.fakes[side], kafkatest.TopicOptions{}), 0, 0, -1)
	for _, g := range groups {
		if err := kadm.NewClient(r.fakes[side].Admin()).CommitAllOffsets(r.t.Context(), g, offsets); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *rig) expire(side int, groups ...string) {
	r.t.Helper()
	deleted, err := kadm.NewClient(r.fakes[side].Admin()).DeleteGroups(r.t.Context(), groups...)
	if err != nil || deleted.Error() != nil {
		r.t.Fatal(err, deleted.Error())
	}
}

func TestPart_GroupsOfTheTargetAloneGetNoReaders(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.commit(0, "app-billing")
	r.commit(1, "app-billing", "app-local")
	jobs := on(groupType, "job-", prefixed, "a", read) // no such group exists between two runs
	r.holds(0, on(groupType, "app-", prefixed, "a", read), on(groupType, "*", literal, "b", read), on(groupType, "app-local", literal, "c", read), jobs)
	r.pass(nil)
	r.has(on(groupType, "app-billing", literal, "a", read), on(groupType, "app-billing", literal, "b", read), jobs)
}

// A synced group that expires on the source first is still that application's on the target, also for the next process.
func TestPart_ExpiredGroupsKeepTheirReaders(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.commit(0, "app-billing", "monthly")
	r.commit(1, "app-billing", "monthly")
	acls := []Binding{on(groupType, "app-", prefixed, "a", read), on(groupType, "monthly", literal, "b", read)}
	r.holds(0, acls...)
	r.pass(nil)
	r.expire(0, "app-billing", "monthly")
	r.lead(startNode(t, r.o.Target))
	for range 2 {
		r.pass(nil)
		r.has(acls...)
	}

	r.expire(1, "monthly")
	r.pass(nil)
	r.commit(1, "monthly") // another application's
	r.pass(nil)
	r.has(acls[0])
}

// Removals that the source's ACLs still account for are no sign of a source that lost its ACLs.
func TestPart_NarrowingIsNotHeld(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.commit(0, "billing")
	var wide, narrow []Binding
	for i := range 2 * maxUnconfirmedRemovals {
		wide = append(wide, on(groupType, "*", literal, fmt.Sprint("u", i), all))
		narrow = append(narrow, on(groupType, "billing", literal, fmt.Sprint("u", i), read))
	}
	r.holds(0, wide...)
	r.pass(nil)
	r.commit(1, "local")
	r.pass(nil)
	r.has(narrow...)
}

func TestPart_TransactionalIDsOfEveryUser(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.scope.Link.ACLs.Mode = "migrate"
	acls := []Binding{on(topicType, "orders", literal, "a", write), on(txnType, "shop-", prefixed, "*", write), deny(on(txnType, "shop-old", literal, "*", write))}
	r.holds(0, acls...)
	r.pass(nil)
	r.has(acls...)
}
