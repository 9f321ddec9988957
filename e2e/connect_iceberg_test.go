package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

func TestConnect_IcebergPlannedFailoverAndReturn(t *testing.T) {
	kafkatest.Long(t)
	c := newIcebergScene(t)
	c.stopWithUnfinishedCommits()
	c.wantCopies(1, 1, 0)
	c.startLinks()

	c.failOver("dr", " --planned")
	c.translateTable("dr")
	if out, err := c.shell(c.runbookLine(storeOffsets)); err == nil || !strings.Contains(out, "already translated") {
		t.Errorf("a second translation: %v\n%s", err, out)
	}
	c.resumeOn(c.dst)
	c.wantCopies(1, 1, 1, 1)
	c.returnToSource()
	c.wantCopies(1, 1, 1, 1, 1)
}

// The batch that the table has and the target has no announcement of is repeated.
func TestConnect_IcebergUnplannedFailoverAndReturn(t *testing.T) {
	kafkatest.Long(t)
	c := newIcebergScene(t)
	c.startLinks()
	c.loseSource()

	c.failOver("dr", "")
	c.translateTable("dr")
	c.resumeOn(c.dst)
	c.wantCopies(1, 2, 1, 1)
	c.src.Restart(t, 1)
	for _, topic := range []string{lakeTopic, controlTopic, "connect-configs", "connect-offsets", "connect-status"} {
		kafkatest.AwaitLeaders(t, c.src, topic)
	}
	c.returnToSource()
	c.wantCopies(1, 2, 1, 1, 1)
}

func TestConnect_IcebergDropsRecordsUntilTranslated(t *testing.T) {
	kafkatest.Long(t)
	c := newIcebergScene(t)
	c.startLinks()
	c.worker.Stop(t)
	c.failOver("dr", " --planned")
	c.resumeOn(c.dst)
	c.worker.Stop(t)
	c.wantCopies(1, 0)

	c.translateTable("dr")
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) { // the sink's coordinator does not always leave its group
		groups, err := c.dst.Kadm().ListGroups(t.Context())
		return groups["connect-lake-coord"].State == "Empty", fmt.Sprint(groups, err)
	})
	c.mustShell(c.runbookLine("lockstep offsets import .*") + " --yes")
	c.resumeOn(c.dst)
	c.wantCopies(1, 1, 1)
}
