package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// Records, a group's offset and ACLs arrive under the new names. Topics that would get the name of a mirror are refused, and the
// mirror keeps its records, its offsets and its ACLs.
func TestRenames_FollowedAndCollisionsRefused(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	base, group, user := kafkatest.TopicName(t)+"-", groupName("renamed"), groupName("reader")
	orders, mirror := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: base + "eu.orders"}), base+"all.orders_v2"
	next := sequel()
	kafkatest.Produce(t, src, orders, 0, next(20), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	kafkatest.Produce(t, src, orders, 0, next(20))
	commitAt(t, src, group, orders, 0, 31) // after a marker
	grant(t, src, aclOf().Topics(orders).Allow("User:"+user).AllowHosts("*").Operations(kadm.OpRead))
	grant(t, src, aclOf().Topics(base+"us.orders").Allow("User:"+user).AllowHosts("*").Operations(kadm.OpDescribeConfigs))
	grant(t, src, kadm.NewACLs().ResourcePatternType(kadm.ACLPatternPrefixed).Topics(base+"eu.").Allow("User:"+user).AllowHosts("*").Operations(kadm.OpDescribe))
	c := linkBetween(src, dst, nil, keeping(group), "acls: {sync: true}")
	c.links[0].include = []string{beginning(base)}
	c.links[0].renames = fmt.Sprintf(`[{match: '%s(?:eu|us)\.(.*)', to: '%[2]sall.$1_v2'}, {match: '%[1]sasia\.(.*)', to: '%[2]sall_$1_v2'}]`, exactly(base), base)
	s := newService(t, c).start()
	s.copied(src, orders)
	awaitCommitted(t, dst, group, mirror, 0, 30, groupPatience)

	for _, region := range []string{"us", "asia"} {
		rival := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: base + region + ".orders", Partitions: 2})
		kafkatest.Produce(t, src, rival, 0, kafkatest.Records(5, 1))
		commitAt(t, src, group, rival, 0, 3)
	}
	refused := func() {
		t.Helper()
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			got := fmt.Sprint(s.linkStatus().Problems)
			return strings.Contains(got, base+"us.orders") && strings.Contains(got, base+"asia.orders") && strings.Contains(got, "change topics.renames"), got
		})
	}
	refused()
	s.stop()
	s.start()
	refused()
	kafkatest.Produce(t, src, orders, 0, next(20))
	commitAt(t, src, group, orders, 0, 51)
	s.copied(src, orders)
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: orders, Dst: mirror}})
	awaitCommitted(t, dst, group, mirror, 0, 50, groupPatience)
	s.command("topics", "sync", s.link(), "--kinds", "acls", "--yes").show(t)
	kafkatest.AwaitApplied(t, dst)
	if got, want := permissionsOf(t, dst, user), []string{"allow DESCRIBE " + mirror + " literal", "allow READ " + mirror + " literal"}; !slices.Equal(got, want) {
		t.Errorf("the target's ACLs are %q, want %q", got, want)
	}
	if got := s.command("offsets", "list", "--side", "target", "--group", group).show(t).want(t, 0); !strings.Contains(got.stdout, orders) {
		t.Errorf("offsets list does not find the mirror's source topic: %s", got)
	}
}

// A prefix that is replaced is restored by a failback. One topic has the new prefix already, so that its mirror's name does not
// show where it came from: the failback is refused until the printed entry is added.
func TestRenames_Failback(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	base, group, name := kafkatest.TopicName(t)+"-", groupName("renamed"), linkName()
	pairs := []kafkatest.Pair{{Src: base + "prod.orders", Dst: base + "dr.orders"}, {Src: base + "dr.plans", Dst: base + "dr.plans"}}
	for _, p := range pairs {
		kafkatest.Produce(t, src, kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: p.Src}), 0, ofKeys(p.Src, 10))
	}
	c, include := linkBetween(src, dst, nil), []string{beginning(base)}
	rename := fmt.Sprintf(`{match: '%sprod\.(.*)', to: '%sdr.$1'}`, exactly(base), base)
	c.links = []linkConf{
		{name: name, include: include, renames: "[" + rename + "]", more: []string{keeping(group)}},
		{name: name + "-back", include: include, back: true, more: []string{keeping(group), "reverse_of: " + name}},
	}
	s := newService(t, c).start()
	s.copied(src, pairs[0].Src, pairs[1].Src)
	entry := fmt.Sprintf("{match: '%s', to: '%s'}", exactly(pairs[1].Src), pairs[1].Dst)
	if got := s.command("validate"); !strings.Contains(got.stdout, entry) {
		t.Errorf("validate does not warn: %s", got)
	}
	s.command("failover", "run", name, "--planned", "--quiet", "0.5", "--yes").want(t, 0)
	for _, p := range pairs {
		kafkatest.Produce(t, dst, p.Dst, 0, ofKeys(p.Dst, 5))
	}
	if got := s.command("failback", "run", name, "--quiet", "0.5", "--yes").show(t); got.code == 0 || !strings.Contains(got.String(), entry) {
		t.Fatalf("the failback is not refused with the entry to add: %s", got)
	}
	s.reconfigure(func(c *conf) { c.links[0].renames = "[" + entry + ", " + rename + "]" })
	s.inForce()
	s.command("failback", "run", name, "--quiet", "0.5", "--yes").show(t).want(t, 0)
	s.of(1).copied(dst, pairs[0].Dst, pairs[1].Dst)
	kafkatest.MustEqual(t, src, dst, pairs)
	commitAt(t, dst, group, pairs[0].Dst, 0, kafkatest.Read(t, dst, pairs[0].Dst, 0, true)[12].Offset)
	awaitCommitted(t, src, group, pairs[0].Src, 0, kafkatest.Read(t, src, pairs[0].Src, 0, true)[12].Offset, groupPatience)
	if topicExists(t, src, base+"prod.plans") {
		t.Error("a mirror was copied back under another name")
	}
}
