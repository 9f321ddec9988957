package changetest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// withLateHoles returns a world whose source is like a former mirror. Its records at offsets 0, 2 and 4 are of three minutes
// an hour ago, and each is followed by a marker with the current time. It also returns the time of the last record.
func withLateHoles(t *testing.T) (_ *world, last string) {
	t.Helper()
	w, at := newWorld(t), time.Now().Add(-time.Hour)
	w.src.create(trimmed, 1)
	marker := kadm.TxnMarkers{ProducerID: 1 << 40}
	marker.Topics.Add(trimmed, 0)
	for range 3 {
		at = at.Add(time.Minute)
		kafkatest.Produce(t, w.src.Target, trimmed, 0, []*kgo.Record{{Value: []byte(kafkatest.Nonce(8)), Timestamp: at}})
		_, err := kadm.NewClient(kafkatest.NewClient(t, w.src.Target)).WriteTxnMarkers(t.Context(), marker)
		w.src.check(err)
	}
	return w, at.UTC().Format(time.RFC3339)
}

func TestByTime_ResetOnAMirrorWithHoles(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w, last := withLateHoles(t)
		w.links = linksThatPreserve
		w.start()
		w.prints("offsets reset --link dr --group g --dry-run --topic "+trimmed+" --to-datetime "+last, "-> 4", "null "+last)
	})
}

func TestByTime_StartOnAFormerMirror(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w, last := withLateHoles(t)
		w.links = "  - {name: dr, source: a, target: b, start: " + last + ", topics: {include: [" + trimmed + "]}}\n"
		w.node = servicetest.StartBetween(t, w.src.Target, w.dst.Target, w.links)
		w.node.Stop()
		w.must("run", "--once")
		if got := kafkatest.Read(t, w.dst.Target, trimmed, 0, true); len(got) != 1 || got[0].Timestamp.UTC().Format(time.RFC3339) != last {
			t.Errorf("the mirror has %d records, want the one of %s", len(got), last)
		}
	})
}
