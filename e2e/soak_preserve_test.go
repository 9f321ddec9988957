package e2e

import (
	"slices"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// withPreservedOffsets gives both links offsets: preserve. The soak must end with an unplanned failover.
func withPreservedOffsets() soakFeature {
	reserved := map[soakcheck.Lane]int64{} // the target's end offsets after the failover
	return soakFeature{
		configure: func(_ int, c *conf) {
			for i := range c.links {
				c.links[i].more = append(slices.Clone(c.links[i].more), preserveOffsets)
			}
		},
		beforeFailover: func(s *soak) {
			s.checkShifts(s.observer.source, s.observer.target, nil) // with the records that compaction has removed since
			s.checkShifts(s.readAgain(s.source), s.readAgain(s.target), nil)
		},
		afterFailover: func(s *soak) {
			for lane := range s.readAgain(s.target).records() {
				reserved[lane] = kafkatest.End(s.t, s.dst, lane.Topic, lane.Partition)
			}
		},
		beforeFailback: func(s *soak) { s.checkReserve(reserved) },
		afterFailback:  func(s *soak) { s.checkShifts(s.readAgain(s.target), s.readAgain(s.source), reserved) },
	}
}

// checkShifts compares the offsets of the records that both logs have, from each lane's offset in since. No shift may be below
// zero, and plain topics must have none.
func (s *soak) checkShifts(from, to *soakLogs, since map[soakcheck.Lane]int64) {
	s.step("offsets are compared from the " + from.c.name + " to the " + to.c.name)
	compared, shifted := map[string]int{}, map[string]int{}
	for lane, originals := range from.records() {
		copies := map[int]int64{}
		for _, r := range to.of(lane).records {
			copies[r.ID] = r.Offset
		}
		plain := lane.Topic != soakTxns && lane.Topic != soakCompacted
		for _, r := range originals {
			at, ok := copies[r.ID]
			if !ok || r.Offset < since[lane] { // the comparison with the ledger finds missing records
				continue
			}
			if at < r.Offset || plain && at > r.Offset {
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
func (s *soak) checkReserve(reserved map[soakcheck.Lane]int64) {
	s.step("the reserve is compared with the lost tail")
	old := s.readAgain(s.source)
	for lane := range old.records() {
		if end := old.of(lane).next; end > reserved[lane] {
			s.t.Errorf("%s: the old source ends at offset %d, and the reserve at %d", lane, end, reserved[lane])
		}
	}
	s.checkShifts(old, s.readAgain(s.target), nil)
}
