package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// twoWay are links in both directions, each in a process and a file of its own. Topic foo is on b, and its mirror on a has other
// offsets: record n is at 2n on b and at n on a.
type twoWay struct {
	a, b        *kafkatest.Cluster
	aToB, bToA  *service
	foo, mirror string
	bar         string // on a
	prefix      string // of the groups
}

func newTwoWay(t *testing.T, a, b *kafkatest.Cluster) *twoWay {
	t.Helper()
	w := prepareTwoWay(t, a, b, func(_, _ *conf) {})
	w.aToB.start()
	return w
}

// prepareTwoWay starts only the link from b to a. In its file the link from a to b calls b "backup".
func prepareTwoWay(t *testing.T, a, b *kafkatest.Cluster, change func(aToB, bToA *conf)) *twoWay {
	t.Helper()
	w := &twoWay{a: a, b: b, foo: kafkatest.Topic(t, b), bar: kafkatest.Topic(t, a), prefix: groupName("two") + "-"}
	w.mirror = "backup." + w.foo
	for i := range 10 {
		kafkatest.Produce(t, b, w.foo, 0, kafkatest.Records(1, uint64(i)), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	}
	kafkatest.Produce(t, a, w.bar, 0, kafkatest.Records(5, 1))
	back, forth := groupsBetween(b, a, w.prefix, []string{w.foo}), groupsBetween(a, b, w.prefix, []string{w.bar})
	forth.links[0].include[0] += "|" + w.foo // so that it may commit there
	back.links[0].rename, forth.links[0].rename = "backup.{topic}", "primary.{topic}"
	change(&forth, &back)
	w.bToA = newService(t, back).start()
	w.bToA.copied(b, w.foo)
	w.aToB = newService(t, forth)
	return w
}

// settles waits until both links have seen the group at these offsets, and checks that neither has moved it.
func (w *twoWay) settles(t *testing.T, group string, onA, onB int64) {
	t.Helper()
	for s, source := range map[*service]int64{w.aToB: onA, w.bToA: onB} {
		s.awaitGroup(group, groupPatience, func(g api.GroupDetail) bool {
			return g.State == "synced" && len(g.Positions) == 1 && g.Positions[0].SourceOffset != nil && *g.Positions[0].SourceOffset == source
		})
	}
	stillStands(t, w.a, group, at(w.mirror, 0, onA))
	stillStands(t, w.b, group, at(w.foo, 0, onB))
}

// A group that reads a mirror is committed in the original topic, and follows its consumers from cluster to cluster.
func TestTwoWay_GroupMovesBetweenClusters(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b := pair(t)
	w := newTwoWay(t, a, b)
	group := w.prefix + "billing"
	for _, step := range []struct {
		commitsOnA bool
		onA, onB   int64
	}{
		{true, 3, 6}, {true, 5, 10},
		{true, 3, 6},   // a rewind is not undone by the other link
		{false, 4, 7},  // 7 is a transaction marker, and is not replaced by its round trip, 8
		{false, 7, 14}, // the group reads on
		{false, 4, 8},
		{true, 9, 18},
	} {
		if step.commitsOnA {
			stand(t, a, group, at(w.mirror, 0, step.onA))
			w.aToB.awaitStands(b, group, at(w.foo, 0, step.onB))
		} else {
			stand(t, b, group, at(w.foo, 0, step.onB))
			w.bToA.awaitStands(a, group, at(w.mirror, 0, step.onA))
		}
		w.settles(t, group, step.onA, step.onB)
	}
	w.aToB.command("translate", "--link", w.aToB.link(), "--group", group, "-o", "csv").want(t, 0).says(t, w.foo+",0,18")

	if first := firstOf(t, join(t, b, group, w.foo, false)); first.Offset != 18 {
		t.Errorf("a member on the target starts at %d, want 18", first.Offset)
	}
	stand(t, a, group, at(w.mirror, 0, 2))
	w.aToB.groupIs(group, "active_on_target")
	stillStands(t, b, group, at(w.foo, 0, 18))
}

// The inverse map is lost with the source. The failover still has the offsets that were committed through it.
func TestTwoWay_FailoverWithoutTheSource(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b := pair(t)
	w := newTwoWay(t, a, b)
	kept, moved := w.prefix+"kept", w.prefix+"moved"
	for _, group := range []string{kept, moved} {
		stand(t, a, group, at(w.mirror, 0, 7))
		w.aToB.awaitStands(b, group, at(w.foo, 0, 14))
	}
	w.aToB.copied(a, w.bar)
	w.bToA.stop()
	w.aToB.stop()
	stand(t, b, moved, at(w.foo, 0, 18))
	gone := w.aToB.conf
	gone.primary = []string{kafkatest.Address(t)} // reserved for this test, and nothing listens there
	lockstep(t, "failover", "run", w.aToB.link(), "--yes", "--force", "-c", gone.write(t)).want(t, 0).says(t, "2 groups", moved, "moved_on_target")
	stillStands(t, b, kept, at(w.foo, 0, 14))
	stillStands(t, b, moved, at(w.foo, 0, 18))
}

// A planned failover reads the inverse map itself: no service has to have seen the group's last commit.
func TestTwoWay_PlannedFailover(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b := pair(t)
	w := newTwoWay(t, a, b)
	group := w.prefix + "billing"
	w.aToB.copied(a, w.bar)
	w.bToA.stop()
	w.aToB.stop()
	stand(t, a, group, at(w.mirror, 0, 7))
	w.aToB.command("failover", "run", w.aToB.link(), "--planned", "--quiet", "0.5", "--yes").want(t, 0)
	stillStands(t, b, group, at(w.foo, 0, 14))
}

// While ACLs hide the opposite link's state topic, or only forbid reading it, the group says so and is not synced.
func TestTwoWay_UnreadableInverseMap(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, b := pair(t)
	a := kafkatest.Start(t, kafkatest.Options{Authorizer: true,
		Security:   kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep", "admin": "admin"}},
		Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin", "allow.everyone.if.no.acl.found": "true"}})
	w := prepareTwoWay(t, a, b, func(aToB, bToA *conf) { aToB.primaryMore, bToA.backupUser = sasl("lockstep"), "admin" })
	allow := func(user string, op kadm.ACLOperation) {
		grant(t, a, kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Topics(stateTopic(w.bToA.link())).Operations(op).Allow("User:"+user).AllowHosts("*"))
	}
	group := w.prefix + "billing"
	stand(t, a, group, at(w.mirror, 0, 7))
	says := func(state, cause string) {
		t.Helper()
		w.aToB.awaitGroup(group, groupPatience, func(g api.GroupDetail) bool { return g.State == state && strings.Contains(g.Detail, cause) })
		stillStands(t, b, group, stands{})
	}
	allow("admin", kadm.OpRead)
	w.aToB.start()
	says("source_unreadable", "shows no state topic")
	w.aToB.status().says(t, "source_unreadable", "lockstep runbook offsets-topic")
	allow("lockstep", kadm.OpDescribe)
	says("not_authorized", "READ on topic "+stateTopic(w.bToA.link()))
	allow("lockstep", kadm.OpRead)
	w.aToB.awaitStands(b, group, at(w.foo, 0, 14))
}
