package e2e

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// markersAhead is the 1,000 markers that a lane with a backlog writes at once, and some seals.
const markersAhead = 1050

// withPreservedOffsets gives both links offsets: preserve.
func withPreservedOffsets(*testing.T) soakFeature {
	var earlier, reserved map[soakcheck.Lane]int64 // the standby's end offsets after the last two failovers
	return soakFeature{
		ending: endUnplanned,
		configure: func(_ *soak, _ int, c *conf) {
			for i := range c.links {
				c.links[i].more = append(slices.Clone(c.links[i].more), preserveOffsets)
			}
		},
		afterStart: func(s *soak) {
			s.observer.record(func(h *soakcheck.History) { h.HoleTopics = []string{soakTxns, soakCompacted} })
		},
		whileUnhealthy: (*soak).acknowledgeShifts,
		beforeFailover: func(s *soak) {
			s.checkShifts(s.observer.source, s.observer.target, nil) // with the records that compaction has removed since
			s.checkShifts(s.readAgain(s.source), s.readAgain(s.target), nil)
		},
		afterFailover: func(s *soak) {
			earlier, reserved = reserved, map[soakcheck.Lane]int64{}
			for lane := range s.readAgain(s.standby).records() {
				reserved[lane] = kafkatest.End(s.t, s.standby.Cluster, lane.Topic, lane.Partition)
			}
		},
		beforeFailback: func(s *soak) {
			old := s.readAgain(s.active)
			s.checkReserve(old, reserved)
			s.checkShifts(old, s.readAgain(s.standby), earlier)
		},
		afterFailback: func(s *soak) { s.checkShifts(s.readAgain(s.active), s.readAgain(s.standby), reserved) },
	}
}

// acknowledgeShifts accepts the shifts that the verdict names and the logs show. A crash causes them in a compacted topic, and
// an unclean election in any. checkShifts finds those without such a cause.
func (s *soak) acknowledgeShifts() {
	link, err := s.nodes[0].client.Link(s.t.Context(), soakLink)
	if err != nil {
		return
	}
	h, shifted := s.observer.history(), map[string]bool{}
	for lane, copies := range s.observer.target.records() {
		realigns := lane.Topic == soakTxns && !h.Damaged(lane, time.Time{}) // so the verdict only warns
		if n := len(copies); n > 0 && !realigns && copies[n-1].Offset != s.ledger.Entry(copies[n-1].ID).Offset {
			shifted[lane.Topic] = true
		}
		if h.Damaged(lane, time.Time{}) && s.observer.target.of(lane).next > s.observer.source.of(lane).next { // its next record will be
			shifted[lane.Topic] = true
		}
	}
	for topic := range shifted {
		names := func(reason string) bool {
			return strings.Contains(reason, topic) && strings.Contains(reason, " shifted ")
		}
		if slices.ContainsFunc(link.SafeToFailOver.Because, names) {
			s.step("  the shift of " + topic + " is acknowledged")
			s.nodes[0].command("topics", "acknowledge", soakLink+":"+topic, "--reason", "a fault of the soak", "--yes").show(s.t)
		}
	}
}

// checkShifts compares the offsets of the records that both logs have, from each lane's offset in since. No shift may be below
// zero. Without an unclean election, plain topics must have none, and others no more than a lane writes ahead of their holes.
func (s *soak) checkShifts(from, to *soakLogs, since map[soakcheck.Lane]int64) {
	s.step("offsets are compared from the " + from.c.name + " to the " + to.c.name)
	h := s.observer.history()
	compared, shifted := map[string]int{}, map[string]int{}
	for lane, originals := range from.records() {
		copies := map[int]int64{}
		for _, r := range to.of(lane).records {
			copies[r.ID] = r.Offset
		}
		var most int64
		if h.Damaged(lane, time.Time{}) {
			most = math.MaxInt64
		} else if lane.Topic == soakTxns || lane.Topic == soakCompacted {
			most = markersAhead
		}
		for _, r := range originals {
			at, ok := copies[r.ID]
			if !ok || r.Offset < since[lane] { // the comparison with the ledger finds missing records
				continue
			}
			if at < r.Offset || at-r.Offset > most {
				s.t.Errorf("%s: record %d has offset %d, and its copy %d", lane, r.ID, r.Offset, at)
				break
			}
			compared[lane.Topic]++
			if at > r.Offset {
				shifted[lane.Topic]++
			}
		}
	}
	s.t.Logf("records compared: %v; shifted above zero: %v", compared, shifted)
	for _, topic := range []string{soakPlain, soakTxns} { // compaction may leave the logs no common record
		if compared[topic] == shifted[topic] {
			s.t.Errorf("no record of %s has equal offsets", topic)
		}
	}
}

// checkReserve wants every offset of the old source to lie before the target's first new record.
func (s *soak) checkReserve(old *soakLogs, reserved map[soakcheck.Lane]int64) {
	s.step("the reserve is compared with the lost tail")
	for lane := range old.records() {
		if end := old.of(lane).next; end > reserved[lane] {
			s.t.Errorf("%s: the old source ends at offset %d, and the reserve at %d", lane, end, reserved[lane])
		}
	}
}
