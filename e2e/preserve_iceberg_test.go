package e2e

import (
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The table stores offsets of the control topic, which is transactional. With unfinished commits, a shift below zero drops a batch,
// and one above zero repeats one.
func TestPreserveJobs_IcebergThereAndHome(t *testing.T) {
	kafkatest.Long(t)
	c := newIcebergScene(t, preserveOffsets)
	c.stopWithUnfinishedCommits()
	c.wantCopies(1, 1, 0)
	c.startLinks()

	c.failOverUntranslated("dr")
	c.resumeOn(c.dst)
	c.wantCopies(1, 1, 1, 1)

	c.lockstep("failback run dr")
	c.sinkBatch()
	c.worker.Stop(t)
	c.failOverUntranslated("dr-back")
	c.resumeOn(c.src)
	c.wantCopies(1, 1, 1, 1, 1, 1)
}

// The table's offset lies in the reserve. The batch whose announcement was lost is repeated, as it is after a translation.
func TestPreserveJobs_IcebergResumesInTheReserve(t *testing.T) {
	kafkatest.Long(t)
	c := newIcebergScene(t, preserveOffsets)
	c.startLinks()
	c.loseSource()
	c.lockstep("failover run dr").says(t, "Connect sink lake", "need no translation")
	c.resumeOn(c.dst)
	c.wantCopies(1, 2, 1, 1)
}

// failOverUntranslated runs a planned failover, which must not ask for a translation of the sink's offsets.
func (c *icebergScene) failOverUntranslated(link string) {
	c.t.Helper()
	if out := c.lockstep("failover run " + link + " --planned"); strings.Contains(out.stdout+out.stderr, "Connect sink lake") {
		c.t.Errorf("the failover of %s warns of the sink", link)
	}
}
