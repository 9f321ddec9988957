package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Staging's own applications write into a mirror, also in transactions, and consume it. Nothing reports them, their offsets
// stay theirs, the copy and its translation stay exact across a kill, and every kind of failover is refused.
func TestStaging_SharesItsMirrorsAndRefusesFailover(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	some, topic, ran, idle := sequel(), kafkatest.Topic(t, src), groupName("ran"), groupName("idle")
	s := newService(t, linkBetween(src, dst, []string{topic}, "purpose: staging", allUnmasked, fmt.Sprintf("groups: {include: [%s, %s], interval: 500ms}", ran, idle)))
	production := ownClient(t, src)
	put(t, production, topic, 0, some(5))
	commitAt(t, src, ran, topic, 0, 3)
	s.start().copied(src, topic)
	awaitCommitted(t, dst, ran, topic, 0, 3, 30*time.Second)
	if r := nextRead(t, dst, ran, topic); r.Offset != 3 {
		t.Fatalf("staging's consumer starts at offset %d, want 3", r.Offset)
	}

	own := func() []*kgo.Record { return []*kgo.Record{{Key: []byte("stranger"), Value: []byte("test data")}} }
	for _, txn := range []kafkatest.ProduceOptions{{}, {Txn: kafkatest.Commit}, {Txn: kafkatest.Abort}} {
		kafkatest.Produce(t, dst, topic, 0, own(), txn)
		put(t, production, topic, 0, some(2))
		s.copied(src, topic)
	}
	commitAt(t, src, ran, topic, 0, 7)
	commitAt(t, src, idle, topic, 0, 7)
	awaitCommitted(t, dst, idle, topic, 0, truthAmongStrangers(t, src, dst, topic).dst[7], 30*time.Second)
	s.awaitGroupState(ran, "moved_on_target", 30*time.Second)
	if at := committedAt(t, dst, ran, topic, 0); at != 3 {
		t.Errorf("the group that ran on staging was moved from offset 3 to %d", at)
	}
	if m := s.metrics(); strings.Contains(m, "lockstep_foreign_writer_total{") || strings.Contains(m, "lockstep_failover_safe{") || s.metric("lockstep_link_staging", s.link()) != 1 {
		t.Errorf("the metrics are those of a standby:\n%s", m)
	}
	shown := s.command("status").want(t, 0).String() + s.now().log()
	const counts = "2: 1 moved_on_target, 1 synced" // the details count every state
	shown += strings.Replace(s.command("status", "--verbose").want(t, 0).String(), counts, "", 1)
	for _, alarm := range []string{"fail over", "moved_on_target", "another producer"} {
		if strings.Contains(shown, alarm) {
			t.Errorf("status or the log has %q:\n%s", alarm, shown)
		}
	}
	for _, line := range []string{"failover plan", "failover run --force --yes", "failover resume --yes", "failback plan", "drill run"} {
		s.command(strings.Fields(line)...).want(t, 3).says(t, "purpose: staging")
	}
	s.command("failover", "run", "--force", "--yes", "--server", "http://"+s.conf.listen).want(t, 3).says(t, "purpose: staging")

	s.kill()
	kafkatest.Produce(t, dst, topic, 0, own())
	put(t, production, topic, 0, some(3))
	s.start().copied(src, topic)
	truthAmongStrangers(t, src, dst, topic).checkForth(t, s.translateAll(false, logEnds(t, src, topic))[laneKey(topic, 0)])
	s.stop()
}
