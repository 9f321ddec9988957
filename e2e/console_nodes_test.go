package e2e

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// startConsoleTrio starts three secured nodes. Partition p of their topic has 10+p records, and the group is synced at offset 7 of
// partition 8.
func startConsoleTrio(t *testing.T) (*trio, apiKeys, string) {
	t.Helper()
	src, dst := pair(t)
	topic, group, keys := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 9}), groupName("billing"), newAPIKeys(t)
	for p := range int32(9) {
		kafkatest.Produce(t, src, topic, p, kafkatest.Records(10+int(p), 1))
	}
	stand(t, src, group, at(topic, 8, 7))
	base := groupsBetween(src, dst, group, []string{topic})
	base.links[0].name, base.apiMore = linkName(), keys.settings()
	c, secret := &trio{t: t, src: src, dst: dst, steady: topic}, rand.Text()+rand.Text()
	c.filesOf(base)
	for i, s := range c.nodes {
		c.rewrite(i, func(f *conf) { f.more = strings.TrimSuffix(f.more, "}") + fmt.Sprintf(", secret: %q}", secret) })
		keys.connect(s)
	}
	c.start(0, 1, 2)
	c.nodes[0].awaitStands(dst, group, at(topic, 8, 7))
	return c, keys, group
}

func TestConsole_OnAFollower(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, keys, group := startConsoleTrio(t)
	topic := c.steady
	leader := c.leader(0, 1, 2)
	follower := c.nodes[others(leader)[0]]

	viewer := keys.signIn(follower, "viewer")
	viewer.visit("Nodes")
	viewer.control("button", "Drain")
	viewer.offersNoChange()

	b := keys.signIn(follower, "admin")
	b.answers("Yes")
	b.shows("main", "9 copying", "1 synced", "What would I lose? 0 records")
	b.visit("Lanes")
	for p := range int32(9) {
		b.showsRow(row{"Lane": laneKey(topic, p), "State": "copying", "Source offset": fmt.Sprint(10 + p)})
	}
	b.visit("Nodes")
	b.showsRow(row{"Node": nodeName(leader), "Role": "leader"})
	for i := range c.nodes {
		b.showsRow(row{"Node": nodeName(i), "State": "alive", "Lanes": "3"})
	}
	b.screenshot("nodes")
	b.confirm("Drain", "Drain node n1")
	b.closeDone()
	b.showsRow(row{"Node": "n1", "State": "draining", "Lanes": "0"})

	b.visit("Verification")
	b.confirm("Run verification")
	b.shows("main", "Result: equal. 126 records compared")
	b.visit("Drills")
	b.confirm("Run drill")
	b.showsRow(row{"Check": "groups", "Result": "ok"})

	b.visit("Failover")
	b.fill("textbox", follower.confirmLabel(), follower.link())
	b.click("button", "Fail over")
	b.completesRun()
	b.shows("#run", "by the-admin")
	stillStands(t, c.dst, group, at(topic, 8, 7))
}

// The node that is left knows too little for a verdict, but a failover needs no quorum.
func TestConsole_FailsOverWithoutAQuorum(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, keys, group := startConsoleTrio(t)
	last := others(c.leader(0, 1, 2))[0]
	s := c.nodes[last]
	b := keys.signIn(s, "admin")
	b.shows("main", "Can I fail over now? Yes", "9 copying", "What would I lose? 0 records")

	for _, i := range others(last) {
		c.nodes[i].kill()
	}
	b.shows("main", "cannot reach a leader", "Can I fail over now? Unknown", "What would I lose? Unknown")
	b.screenshot("overview")
	b.visit("Failover")
	b.fill("textbox", s.confirmLabel(), s.link())
	b.click("button", "Fail over")
	b.completesRun()
	b.shows("#run", "by the-admin")
	stillStands(t, c.dst, group, at(c.steady, 8, 7))
}
