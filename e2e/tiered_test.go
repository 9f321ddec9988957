package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// lateRead is longer than a broker waits for its remote store.
const lateRead = 800 * time.Millisecond

// stamped returns n records, one second apart, from a time on.
func stamped(n int, from time.Time) []*kgo.Record {
	rs := make([]*kgo.Record, n)
	for i := range rs {
		at := from.Add(time.Duration(i) * time.Second)
		rs[i] = &kgo.Record{Value: fmt.Append(nil, at.UnixNano()), Timestamp: at}
	}
	return rs
}

// A broker responds to a fetch whose remote read is late with no records and no error.
func TestTiered_LateRemoteReads(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, version := range kafkatest.Versions() {
		t.Run(version, func(t *testing.T) {
			tiered := kafkatest.StartTiered(t, version)
			for name, run := range map[string]func(*testing.T, *kafkatest.Cluster, *kafkatest.Tiered){
				"recovery": tieredRecovery, "run once": tieredOnce, "start at a time": tieredStart,
			} {
				t.Run(name, func(t *testing.T) {
					plain, _ := pair(t)
					run(t, plain, tiered)
					if n := tiered.PendingDelays(t); n > 0 {
						t.Errorf("%d remote reads fewer than expected", n)
					}
				})
			}
		})
	}
}

// The records after the stored cursor are in the target's remote store when translate and a recovery look for them.
func tieredRecovery(t *testing.T, src *kafkatest.Cluster, dst *kafkatest.Tiered) {
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, stamped(100, time.Now().Add(-time.Hour)))
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.launch("LOCKSTEP_FAILPOINT=before_state:1")
	s.diesByItself(t, "before_state:1")
	if end := kafkatest.End(t, dst, topic, 0); end != 100 {
		t.Fatalf("the mirror ends at %d before the first cursor is stored, want 100", end)
	}
	dst.Offload(t, topic)

	dst.DelayReads(t, 1, lateRead)
	if got := shortly(s.translateAll(false, ends{topic: {51}})[laneKey(topic, 0)][50]); got != "50 exact" {
		t.Errorf("source offset 50 is translated to %s", got)
	}

	dst.DelayReads(t, 2, lateRead)
	s.start()
	s.copied(src, topic)
	s.stop()
	if end := kafkatest.End(t, dst, topic, 0); end != 101 {
		t.Errorf("the mirror ends at %d, want 100 records and one marker", end)
	}
}

func tieredOnce(t *testing.T, dst *kafkatest.Cluster, src *kafkatest.Tiered) {
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, stamped(100, time.Now().Add(-time.Hour)))
	src.Offload(t, topic)
	src.DelayReads(t, 3, lateRead)
	newService(t, linkBetween(src, dst, []string{topic})).once(0)
	if end := kafkatest.End(t, dst, topic, 0); end != 100 {
		t.Errorf("run --once succeeded with %d of 100 records copied", end)
	}
}

func tieredStart(t *testing.T, dst *kafkatest.Cluster, src *kafkatest.Tiered) {
	topic, first := kafkatest.Topic(t, src), time.Now().Add(-time.Hour).Truncate(time.Second)
	kafkatest.Produce(t, src, topic, 0, stamped(100, first))
	src.Offload(t, topic)
	src.DelayReads(t, 2, lateRead)
	newService(t, linkBetween(src, dst, []string{topic}, "start: "+first.Add(60*time.Second).UTC().Format(time.RFC3339))).once(0)
	if end := kafkatest.End(t, dst, topic, 0); end != 40 {
		t.Errorf("%d records were copied, want the last 40", end)
	}
}
