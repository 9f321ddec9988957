package repartition

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

//lockstep:race
func TestWriter_StopsAtARecordThatTheMirrorRejects(t *testing.T) {
	t.Parallel()
	w := writer{limits: batch.Limits{Compacted: true, AfterMS: 1000}, maxBatch: 100}
	key := []byte("k")
	for want, r := range map[model.Reason]batch.Record{
		model.ReasonNone:             {Key: key, Value: make([]byte, 200)}, // it fits when compressed
		model.ReasonMissingKey:       {},
		model.ReasonTimestampRefused: {Key: key, Timestamp: 1 << 50},
		model.ReasonTooLarge:         {Key: key, Value: []byte("the quick brown fox jumps over a lazy dog 0123456789")},
	} {
		var f fault
		var s model.LaneStatus
		if f.set(w.check(r)); f.err != nil {
			f.showIn(&s)
		}
		if s.Reason != want || f.stops() != (want != model.ReasonNone) {
			t.Errorf("want %q, got %q: %v", want, s.Reason, f.err)
		}
	}
}
