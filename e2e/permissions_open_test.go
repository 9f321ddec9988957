package e2e

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/test/kafkatest"
)

// Lockstep's user is no super user, and reaches what has no ACL only through allow.everyone.if.no.acl.found.
func TestPermissions_AFirstACLDoesNotLockLockstepOut(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o := kafkatest.Options{Authorizer: true, HeapMB: 400,
		Security:   kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep", "admin": "admin", "app": "app"}},
		Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin", "allow.everyone.if.no.acl.found": "true"}}
	both := kafkatest.StartAll(t, o, o)
	src, dst := both[0], both[1]
	p := newPermitted(t, src, dst, []string{"acls: {sync: true}"}, func(prefix string) []string { return []string{beginning(prefix)} })
	guarded, bare := p.topics[0], p.topics[1]
	grant(t, src, aclOf().Topics(guarded).Groups(p.group).Allow("User:app").AllowHosts("*").Operations(kadm.OpRead))
	grant(t, src, aclOf().Topics(guarded).Allow("User:lockstep").AllowHosts("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	grant(t, src, aclOf().Groups(p.group).Allow("User:lockstep").AllowHosts("*").Operations(kadm.OpDescribe))
	awaitACLs := func(c *kafkatest.Cluster, topic string, want int) {
		t.Helper()
		kafkatest.Eventually(t, 60*time.Second, func() (bool, string) {
			got, err := c.Kadm().DescribeACLs(t.Context(), aclOf().Topics(topic).Allow().AllowHosts().Deny().DenyHosts().Operations(kadm.OpAny))
			return err == nil && len(got[0].Described) == want, "topic " + topic + " has other ACLs"
		})
	}

	p.start()
	awaitACLs(dst, guarded, 5) // the source's, and Lockstep's own with its label
	kafkatest.Produce(t, src, guarded, 0, kafkatest.Records(20, 1))
	p.equal(src, dst, p.topics...)

	w := writeAs(t, src, "app", bare)
	w.awaitFirst(t)
	p.command("failover", "run", p.link(), "--planned", "--fence", "acl", "--quiet", "1", "--yes").want(t, 0).show(t)
	if w.end(t); !errors.Is(w.err, kerr.TopicAuthorizationFailed) {
		t.Errorf("the producer was told %v", w.err)
	}
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: guarded, Dst: guarded}, {Src: bare, Dst: bare}})
	consumer, err := kadm.NewOptClient(src.ClientOpts("app")...)
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	if ends, err := consumer.ListEndOffsets(t.Context(), bare); err != nil || ends.Error() != nil || len(ends[bare]) == 0 {
		t.Errorf("the fence keeps consumers out: %v, %v", ends, err)
	}
	awaitACLs(dst, bare, 0)
	offsets, err := dst.Kadm().FetchOffsets(t.Context(), p.group)
	if at, _ := offsets.Lookup(guarded, 0); err != nil || at.At != 40 {
		t.Errorf("the group is at %d on the target: %v", at.At, err)
	}
}

// The source's ACLs are all staged, and Lockstep's user is a super user only there.
func TestPermissions_AnOpenTargetWidensNoAccess(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	with := func(superUsers string) kafkatest.Options {
		return kafkatest.Options{Authorizer: true, HeapMB: 400,
			Security:   kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep", "admin": "admin", "app": "app", "other": "other"}},
			Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin" + superUsers, "allow.everyone.if.no.acl.found": "true"}}
	}
	both := kafkatest.StartAll(t, with(";User:lockstep"), with(""))
	src, dst := both[0], both[1]
	p := newPermitted(t, src, dst, []string{"acls: {sync: true}"}, func(prefix string) []string { return []string{beginning(prefix)} })
	written := p.topics[0]
	grant(t, src, aclOf().Topics(written).Allow("User:app").AllowHosts("*").Operations(kadm.OpWrite))
	other, err := kadm.NewOptClient(dst.ClientOpts("other")...)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	closed := func() (bool, string) {
		meta, _ := other.Metadata(t.Context())
		return len(meta.Brokers) > 0 && !meta.Topics.Has(written) && meta.Topics.Has(p.topics[1]), "another user sees the closed mirror, or not the open one"
	}

	p.start()
	p.equal(src, dst, p.topics...)
	kafkatest.Eventually(t, 60*time.Second, closed)
	kafkatest.Produce(t, src, written, 0, kafkatest.Records(20, 1))
	p.equal(src, dst, p.topics...)

	p.command("failover", "run", p.link(), "--planned", "--quiet", "1", "--yes").want(t, 0).show(t)
	kafkatest.AwaitApplied(t, dst)
	kafkatest.Eventually(t, 10*time.Second, closed)
	allowed := writeAs(t, dst, "app", written)
	allowed.awaitFirst(t)
	allowed.end(t)
}
