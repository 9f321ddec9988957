package e2e

import (
	"slices"

	"lockstep/internal/test/kafkatest"
)

// withPreservedOffsets gives both links offsets: preserve. The tail of an unplanned failover shifts the copy back.
func withPreservedOffsets(e soakEnding) soakFeature {
	f := soakFeature{
		configure: func(_ int, c *conf) {
			for i := range c.links {
				c.links[i].more = append(slices.Clone(c.links[i].more), preserveOffsets)
			}
		},
		beforeHealthy:  (*soak).acknowledgeHoles,
		beforeFailover: (*soak).checkSameOffsets,
	}
	if e.planned {
		f.afterFailback = (*soak).checkSameOffsets
	}
	return f
}

// acknowledgeHoles accepts the shifts of the two topics that have holes, so that only a shift of a plain topic changes the verdict.
// An aborted transaction shifts them now, which compaction would do at any time.
func (s *soak) acknowledgeHoles() {
	for _, topic := range []string{soakTxns, soakCompacted} {
		kafkatest.Produce(s.t, s.src, topic, 0, noisy(100, 10, 1), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
		kafkatest.Eventually(s.t, copyPatience, func() (bool, string) {
			got := s.nodes[0].command("topics", "acknowledge", soakLink+":"+topic, "--reason", "it has holes", "--yes")
			return got.code == 0, got.String()
		})
	}
}

// checkSameOffsets wants each record of a plain topic at the same offset on both clusters. No producer may run.
func (s *soak) checkSameOffsets() {
	s.step("the offsets of plain topics are compared")
	target := s.readAgain(s.target).records()
	for lane, originals := range s.readAgain(s.source).records() {
		if lane.Topic == soakTxns || lane.Topic == soakCompacted {
			continue
		}
		for i, r := range originals {
			if copies := target[lane]; i >= len(copies) || copies[i].ID != r.ID || copies[i].Offset != r.Offset {
				s.t.Errorf("%s: the target does not have record %d at offset %d", lane, r.ID, r.Offset)
				break
			}
		}
	}
}
