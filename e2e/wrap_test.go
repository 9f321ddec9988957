package e2e

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The sequence of a batch has 31 bits, and a busy lane uses them up in days. Lanes that stand shortly before the wrap cross
// it, die on either side of it and in its middle, and every offset translates as it should.
func TestSequence_WrapsAround(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const before = 20
	start := fmt.Sprintf("LOCKSTEP_FIRST_COUNT=%d", math.MaxInt32+1-before)
	for name, point := range map[string]string{
		"alive":            "",
		"dies before it":   "after_send:4",
		"dies in it":       "before_answer:7",
		"dies behind it":   "after_send:14",
		"dies unsaved":     "before_state:1",
		"dies right after": "after_state:1",
		"merged alive":     "",
		"merged dies":      "before_state:1",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2, Configs: map[string]string{"max.message.bytes": "100000"}})
			some := sequel()
			for i := range 24 { // three records a batch: one of them lies across the wrap
				o := kafkatest.ProduceOptions{}
				if i%5 == 0 {
					o.Txn = kafkatest.Commit // its marker makes the source offsets jump
				}
				records := some(3)
				if !strings.HasPrefix(name, "merged") { // more than half of what the target accepts: each is sent alone
					records[0].Value = append(records[0].Value, noise(60_000, uint64(i))...)
				}
				kafkatest.Produce(t, src, topic, 0, records, o)
			}
			kafkatest.Produce(t, src, topic, 1, some(200))
			s := newService(t, linkBetween(src, dst, []string{topic}))
			if point != "" {
				s.launch(start, "LOCKSTEP_FAILPOINT="+point)
				s.diesByItself(t, point)
			}
			s.start(start)
			s.equal(src, dst, topic)
			s.stop()
			s.start() // a clean end beyond the wrap is one like every other
			kafkatest.Produce(t, src, topic, 0, some(50))
			s.equal(src, dst, topic)
			s.stop()
			s.checkWrapped(t, dst, topic, before)
			forth := s.translateAll(false, logEnds(t, src, topic))
			back := s.translateAll(true, logEnds(t, dst, topic))
			for p := range partitions(t, src, topic) {
				truth := readTruth(t, src, dst, topic, p)
				truth.checkForth(t, forth[laneKey(topic, p)])
				truth.checkBack(t, back[laneKey(topic, p)])
			}
		})
	}
}

// checkWrapped makes sure that the lane did begin where it was told to.
func (s *service) checkWrapped(t *testing.T, dst kafkatest.Target, topic string, before int32) {
	t.Helper()
	for p := range partitions(t, dst, topic) {
		batches, want := rawBatches(t, dst, topic, p), math.MaxInt32-(before-1)
		if p == 1 && batches[0].control { // the other lane reached the fail point before this one had sent anything
			batches, want = batches[1:], 0
		}
		if first := batches[0]; first.sequence != want {
			t.Errorf("%s/%d begins at sequence %d: the test did not test much", topic, p, first.sequence)
		}
	}
}
