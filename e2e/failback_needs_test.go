package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// A failback that lacks an ACL is refused before it changes anything, or else finishes.
func TestFailback_PlanChecksWhatTheRunNeeds(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka4, kafkatest.Kafka4)
	for _, c := range []*kafkatest.Cluster{src, dst} {
		grant(t, c, aclOf().Topics("*").Groups("*").TransactionalIDs("*").Clusters().Allow("User:lockstep").AllowHosts("*").Operations(kadm.OpAll))
	}
	// copied returns a round whose link has copied its records and the group r.groups.
	copied := func(t *testing.T) *round {
		r, c := newRound(t, src, dst, 1)
		c.primaryMore, c.backupUser = sasl("lockstep"), "lockstep"
		kafkatest.Produce(t, src, r.topic, 0, kafkatest.Records(20, 1))
		commitAt(t, src, r.groups, r.topic, 0, 5)
		forth := c
		forth.links = c.links[:1]
		newService(t, forth).once(0)
		r.s = newService(t, c)
		return r
	}
	failedOver := func(t *testing.T) *round {
		r := copied(t)
		r.turns("failover", "run", r.s.link(), "--force")
		return r
	}
	deny := func(t *testing.T, c *kafkatest.Cluster, resource *kadm.ACLBuilder, op kadm.ACLOperation) (allow func()) {
		b := resource.Deny("User:lockstep").DenyHosts("*").Operations(op)
		grant(t, c, b)
		return func() { revoke(t, c, b) }
	}
	failback := func(r *round, args ...string) result {
		return r.s.command(append([]string{"failback", "run", r.s.link(), "--quiet", "0.3", "--yes"}, args...)...)
	}
	deleteTopic := func(r *round) {
		if _, err := src.Kadm().DeleteTopic(r.t.Context(), r.topic); err != nil {
			r.t.Fatal(err)
		}
		kafkatest.AwaitApplied(r.t, src)
	}

	t.Run("NoReadOnASyncedGroup", func(t *testing.T) {
		r := failedOver(t)
		deny(t, src, aclOf().Groups(r.groups), kadm.OpRead)
		failback(r).show(t).want(t, 0).says(t, "lacks READ on group "+r.groups, "cannot commit their offsets")
	})
	t.Run("AnotherTeamsGroup", func(t *testing.T) {
		r := failedOver(t)
		other := r.groups + "-other"
		commitAt(t, dst, other, kafkatest.Topic(t, dst), 0, 0)
		deny(t, dst, aclOf().Groups(other), kadm.OpAll)
		failback(r).show(t).want(t, 0).says(t, "will be skipped ("+other+" on backup)")
	})
	t.Run("ASyncedGroup", func(t *testing.T) {
		r := failedOver(t)
		for name, c := range map[string]*kafkatest.Cluster{"primary": src, "backup": dst} {
			allow := deny(t, c, aclOf().Groups(r.groups), kadm.OpAll)
			failback(r).want(t, 3).says(t, r.groups+" on "+name)
			allow()
		}
		deny(t, src, aclOf().Groups(r.groups), kadm.OpAll)
		r.s.conf.links[1].more[0] = fmt.Sprintf("groups: {include: ['%s'], exclude: ['%s']}", beginning(r.groups), r.groups)
		r.s.put(r.s.conf.yaml())
		failback(r).want(t, 0)
	})
	t.Run("TheTailAndTheStateTopic", func(t *testing.T) {
		r := failedOver(t)
		kafkatest.Produce(t, src, r.topic, 0, kafkatest.Records(3, 2))
		for _, c := range []struct {
			cluster     *kafkatest.Cluster
			op          kadm.ACLOperation
			topic, tail string
		}{
			{src, kadm.OpDelete, r.topic, "rebuild"}, {dst, kadm.OpWrite, r.topic, "forward"}, {src, kadm.OpWrite, stateTopic(r.back().link()), "keep"},
		} {
			allow := deny(t, c.cluster, aclOf().Topics(c.topic), c.op)
			failback(r, "--tail", c.tail).want(t, 3).says(t, fmt.Sprintf("lacks %s on topic %s", c.op, c.topic))
			allow()
		}
		failback(r).want(t, 0)
	})
	t.Run("TopicsToCreate", func(t *testing.T) {
		r := failedOver(t)
		deleteTopic(r)
		state := stateTopic(r.back().link())
		defer deny(t, src, aclOf().Topics(r.topic, state).Clusters(), kadm.OpCreate)()
		failback(r).show(t).want(t, 3).says(t, "create it manually", "--operation Create --topic "+r.topic)
	})
	t.Run("AnOperatorsFence", func(t *testing.T) {
		r := failedOver(t)
		fence := aclOf().Topics(r.topic).Deny("User:*").DenyHosts("*").Operations(kadm.OpWrite)
		grant(t, src, fence)
		failback(r, "--fence", "acl").want(t, 1)
		r.turns("failback", "abort", r.s.link())
		if left, err := src.Kadm().DescribeACLs(t.Context(), fence); err != nil || len(left[0].Described) != 1 {
			t.Fatalf("after an aborted run, the operator's ACL is gone: %+v, %v", left, err)
		}
		allow := deny(t, src, aclOf().Clusters(), kadm.OpAlter)
		failback(r).want(t, 3).says(t, "lacks ALTER on the cluster")
		allow()
		failback(r).want(t, 0).says(t, "deletes the ACL that denies writes")
	})
	t.Run("ARestore", func(t *testing.T) {
		r := copied(t)
		deleteTopic(r)
		restore := []string{"failback", "run", r.s.link(), "--topics", exactly(r.topic), "--yes"}
		allow := deny(t, src, aclOf().Topics(r.topic), kadm.OpWrite)
		r.s.command(restore...).want(t, 3).says(t, "lacks WRITE on topic "+r.topic)
		allow()
		r.s.command(restore...).want(t, 0)
	})
}

// The quotas' names are so long that the failover stores its fence in two records.
func TestFailback_RemovesALargeQuotaFence(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	const users, rate = 40, 1000
	admin := kadm.NewClient(src.Admin())
	for n := range users {
		if _, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(fmt.Sprintf("%030000d", n))}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate}},
		}}); err != nil {
			t.Fatal(err)
		}
	}
	c := linkBetween(src, dst, []string{kafkatest.Topic(t, src)}).complete(t)
	newService(t, c).once(0)
	c.links = append(c.links, linkConf{include: c.links[0].include, back: true, more: []string{"reverse_of: " + c.links[0].name}})
	s := newService(t, c)
	s.command("failover", "run", s.link(), "--planned", "--fence", "quota", "--quiet", "0.3", "--yes", "--force").want(t, 0)
	s.command("failback", "run", s.link(), "--quiet", "0.3", "--yes").want(t, 0)
	quotas, err := admin.DescribeClientQuotas(t.Context(), false, nil)
	restored := slices.DeleteFunc(quotas, func(q kadm.DescribedClientQuota) bool { return len(q.Values) != 1 || q.Values[0].Value != rate })
	if err != nil || len(restored) != users {
		t.Errorf("%d of %d quotas are restored: %v", len(restored), users, err)
	}
}
