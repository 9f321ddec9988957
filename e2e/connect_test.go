package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// Connect moves to the target and back while the database changes. No change is lost. A sink commits when its worker stops,
// so it repeats nothing.
func TestConnect_PlannedFailoverAndReturn(t *testing.T) {
	kafkatest.Long(t)
	c := newConnectScene(t)
	c.movePlanned("dr", c.dst)
	c.lockstep("failback run dr")
	c.alterTable()
	c.movePlanned("dr-back", c.src)
	c.lockstep("failback run dr-back")
	c.alterTable()
	c.s.copied(c.src, changesTopic, historyTopic)
	c.s.stop() // stores the cursors, up to which verify compares
	c.lockstep("verify dr")
}

func (c *connectScene) movePlanned(link string, to *kafkatest.Cluster) {
	c.t.Helper()
	from := c.active
	c.worker.Stop(c.t)
	c.addColumn()
	c.lockstep("failover run " + link + " --planned")
	c.startWorker(to)
	c.awaitNewRow()
	c.awaitCaptured(c.changes())
	c.wantSunkOnce(c.awaitSinkComplete())
	c.wantHistoryOnce(c.schemaChanges(from))
	c.s.command("verify", link).want(c.t, 0).show(c.t)
}

// Lockstep is killed, so the failover has to seal the schema history. The source and the worker die a little later. Debezium
// captures again what it had written only to the source, and later starts there again.
func TestConnect_UnplannedFailoverAfterAKill(t *testing.T) {
	kafkatest.Long(t)
	c := newConnectScene(t)
	synced := c.awaitSinkSynced()
	c.s.kill()
	earlier := c.changes() // the copied offset may be ahead of the last of these
	history := c.schemaChanges(c.src)
	c.alterTable()
	c.awaitOffsetStored()
	c.loseSource()

	complete := c.planRewind()
	c.lockstep("failover run dr")
	c.startWorker(c.dst)
	c.alterTable()
	c.awaitCaptured(slices.DeleteFunc(c.changes(), func(v rowVersion) bool { return slices.Contains(earlier, v) }))
	c.awaitSinkComplete()
	c.wantSunkOnce(synced)
	c.wantHistoryOnce(history)
	c.rewind(complete)
	c.awaitNewRow()
	c.awaitCaptured(c.changes())

	c.restartSource()
	c.lockstep("verify dr")

	c.s.start()
	c.lockstep("failback run dr")
	c.worker.Stop(t)
	c.lockstep("failover run dr-back --planned")
	c.startWorker(c.src)
	c.alterTable()
	c.awaitCaptured(c.changes())
	c.wantHistoryOnce(c.schemaChanges(c.dst))
	c.s.command("verify", "dr-back").want(t, 0).show(t)
}

// Debezium's offsets are copied but its records are not. The plan warns, changes are indeed missing, and the runbook's rewind
// recovers them, also across an ALTER TABLE.
func TestConnect_RewindRecoversUncopiedChanges(t *testing.T) {
	kafkatest.Long(t)
	c := newConnectScene(t)
	c.s.command("topics", "pause", "dr:"+changesTopic, "--yes").want(t, 0)
	for p := range int32(changesPartitions) {
		c.s.awaitLane(changesTopic, p, copyPatience, func(l api.LaneDetail) bool { return l.State == "paused" })
	}
	lost := c.awaitNewRow()
	c.alterTable()
	c.awaitOffsetStored()
	c.s.copied(c.src, historyTopic, "connect-offsets")
	c.loseSource()

	complete := c.planRewind()
	c.lockstep("failover run dr")
	c.startWorker(c.dst)
	c.awaitNewRow()
	if _, ok := c.captured()[lost]; ok {
		t.Fatalf("change %v is on the target before the rewind", lost)
	}
	c.rewind(complete)
	c.awaitNewRow()
	c.awaitCaptured(c.changes())
	c.awaitSinkComplete()

	c.worker.Stop(t) // Debezium has recorded the ALTER TABLE a second time, and must still be able to start
	c.startWorker(c.dst)
	c.awaitNewRow()
}

func (c *connectScene) loseSource() {
	c.t.Helper()
	c.worker.Kill(c.t)
	c.src.Kill(c.t, 1)
}

// restartSource returns when the session of the killed sink has timed out there.
func (c *connectScene) restartSource() {
	c.t.Helper()
	c.src.Restart(c.t, 1)
	for _, topic := range []string{"shop", changesTopic, historyTopic, "connect-configs", "connect-offsets", "connect-status"} {
		kafkatest.AwaitLeaders(c.t, c.src, topic)
	}
	kafkatest.Eventually(c.t, time.Minute, func() (bool, string) {
		groups, err := c.src.Kadm().DescribeGroups(c.t.Context(), sinkGroup)
		return groups[sinkGroup].State == "Empty", fmt.Sprintf("group %s is %q; %v", sinkGroup, groups[sinkGroup].State, err)
	})
}
