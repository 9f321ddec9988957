package changetest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/test/kafkatest"
)

const trimmed = "t.trimmed"

var linksThatPreserve = strings.ReplaceAll(bothLinks, "acls:", "offsets: preserve, acls:")

// withTrimmed returns a world whose source has a topic that starts at offset 4. It has one partition, because a new term
// fences all partitions of a fake cluster, unlike in Kafka. So no other lane may write after one was padded or sealed.
func withTrimmed(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.src.create(trimmed, 1)
	w.src.use(trimmed)
	w.src.use(trimmed)
	w.src.deleteRecords(trimmed, 4)
	return w
}

// offsetsAre returns a check that status and the plan count the topics like this.
func (w *world) offsetsAre(want string) func() error {
	return func() error {
		s, err := w.status()
		if err != nil {
			return err
		}
		p, err := w.plan()
		if err == nil && (s.Offsets == nil || p.Offsets == nil || shifts.Summary(s.Offsets) != want || shifts.Summary(p.Offsets) != want) {
			return fmt.Errorf("status has %+v and the plan %+v, want %s", s.Offsets, p.Offsets, want)
		}
		return err
	}
}

// prints checks that a command succeeds with these words, however its lines are wrapped.
func (w *world) prints(line string, wants ...string) {
	w.t.Helper()
	w.says(w.must(strings.Fields(line)...), wants...)
}

func (w *world) transact(topic string, times int) {
	w.t.Helper()
	cl := kafkatest.NewClient(w.t, w.src.Target, kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for range times {
		w.src.check(cl.BeginTransaction(), cl.ProduceSync(w.t.Context(), kgo.StringRecord(kafkatest.Nonce(6))).FirstErr(), cl.EndTransaction(w.t.Context(), kgo.TryCommit))
	}
}

func TestShifts_TurningPreserveOn(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).withoutMarkers().start()
		w.await(w.shows("copying", "yes", ""))
		w.must("topics", "acknowledge", "dr", "--yes") // which is only about Connect's sinks
		if strings.Contains(w.must("status", "-o", "json"), `"offsets"`) {
			t.Error("a link that maps offsets shows shifts")
		}
		w.links = linksThatPreserve
		w.node.Reload(w.links)
		w.await(w.offsetsAre("1 topic equal, 1 topic shifted"), w.shows("copying", "no", "offsets_shifted"))
		steps := []string{"t.trimmed shifted by -4 in partition 0", "delete its mirror on cluster b", "lanes rebuild --link dr --all", "topics acknowledge dr:t.trimmed"}
		w.prints("status", steps...)
		var metrics strings.Builder
		w.src.check(w.node.Client.Fetch(t.Context(), &metrics, nil, "metrics"))
		for _, want := range []string{`lockstep_offsets_topics{link="dr",state="shifted"} 1`, `lockstep_offsets_shift{cause="mapped",link="dr",topic="t.trimmed"} -4`} {
			if !strings.Contains(metrics.String(), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
		w.prints("validate", append(steps, "1 of 2 topics can have equal offsets")...)
		w.prints("failover plan dr --topics "+steady, "offsets: 1 topic equal safe: yes")
		w.prints("topics acknowledge dr:t.trimmed --dry-run")
		w.await(w.shows("copying", "no", "offsets_shifted"))
		w.prints("topics acknowledge dr:t.trimmed --yes")
		w.await(w.shows("copying", "yes", ""))

		w.dst.remove(trimmed)
		w.await(w.offsetsAre("1 topic equal, 1 topic pending"), w.shows("degraded", "no", "target_lost"))
		w.prints("lanes rebuild --link dr --all --yes")
		w.await(w.offsetsAre("2 topics equal"), w.copied, w.shows("copying", "yes", ""))
		w.wantLogs("----rr", trimmed)
		w.wantLogs("rrr", steady)

		w.transact(trimmed, 3) // the old acknowledgement does not cover this
		w.await(w.copied, w.shows("copying", "no", "offsets_shifted"))
		w.src.remove(trimmed)
		w.await(w.offsetsAre("1 topic equal"))
	})
}

func TestShifts_AcknowledgementOutlastsTransactionsAndRestarts(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, trimmed).withoutMarkers()
		w.links = linksThatPreserve
		w.start().transact(trimmed, 3)
		w.await(w.offsetsAre("1 topic equal, 1 topic shifted"), w.copied, w.shows("copying", "no", "offsets_shifted"))
		if _, err := w.run("topics", "acknowledge", "dr:"+steady, "--yes"); err == nil {
			t.Error("an equal topic was acknowledged")
		}
		w.prints("topics acknowledge dr --yes", "1 step done")
		w.prints("topics acknowledge dr --yes", "nothing to do")
		w.node.Stop()
		w.prints("topics list dr", "offsets equal", "(holes), acknowledged")
		w.node.Run(w.links)
		w.transact(trimmed, 3)
		w.await(w.copied, w.offsetsAre("1 topic equal, 1 topic shifted and acknowledged"), w.shows("copying", "yes", ""))
		w.failOver()
		w.prints("topics list dr", "offsets equal", "(holes), acknowledged")
		w.prints("status", "1 topic equal, 1 topic shifted and acknowledged")
	})
}

//lockstep:race
func TestShifts_OnEveryNodeOfACluster(t *testing.T) { //nolint:paralleltest // Raft runs on the real clock, and tests on simulated time would starve it
	w := newWorld(t).withoutMarkers()
	w.transact(steady, 9) // more holes than the seals of a starting cluster can fill
	nodes := servicetest.StartCluster(t, w.src.Target.(*kafkatest.Fake), w.dst.Target.(*kafkatest.Fake), linksThatPreserve, 3)
	w.node = nodes[0]
	w.await(w.copied, w.offsetsAre("1 topic shifted"))
	w.mustBetweenElections("topics", "acknowledge", "dr", "--yes")
	for _, w.node = range nodes {
		w.await(w.offsetsAre("1 topic shifted and acknowledged"), w.shows("copying", "yes", ""))
	}
}

func TestShifts_BeforeAndDuringPadding(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t).withoutMarkers()
		w.links = linksThatPreserve
		w.start().node.Stop()
		for _, topic := range []string{trimmed, "t.compacted", "t.transactional"} {
			w.src.create(topic, 1)
		}
		w.src.use(trimmed)
		w.src.deleteRecords(trimmed, 2)
		w.src.configure("t.compacted", "cleanup.policy", "compact")
		open := kafkatest.NewClient(t, w.src.Target, kgo.TransactionalID("open"), kgo.DefaultProduceTopic("t.transactional")) // the fake describes no others
		w.src.check(open.BeginTransaction(), open.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
		w.prints("validate", "2 of 4 topics can have equal offsets", "padding up to 2 offsets in 1 partition", "t.compacted: compacted", "t.transactional: will be shifted")
		w.src.check(open.EndTransaction(t.Context(), kgo.TryAbort))
		w.src.remove("t.transactional")

		var deletes atomic.Bool // until it is set, the padding stays in the mirror
		w.node.Dst.ControlKey(kmsg.DeleteRecords.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Dst.KeepControl()
			resp := r.ResponseKind().(*kmsg.DeleteRecordsResponse)
			resp.Topics = []kmsg.DeleteRecordsResponseTopic{{Topic: trimmed, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{ErrorCode: kerr.RequestTimedOut.Code}}}}
			asked := r.(*kmsg.DeleteRecordsRequest).Topics[0]
			return resp, nil, asked.Topic == trimmed && asked.Partitions[0].Offset != 0 && !deletes.Load()
		})
		w.node.Run(w.links)
		w.await(w.offsetsAre("2 topics equal, 1 topic pending"), func() error {
			if s, _ := w.status(); !strings.Contains(fmt.Sprint(s.SafeToFailOver.Because), "being padded") || kafkatest.End(t, w.dst.Target, trimmed, 0) == 0 {
				return fmt.Errorf("no padding yet: %+v", s.SafeToFailOver)
			}
			return nil
		})
		w.prints("status", "safe to fail over: no")
		w.prints("validate", "safe: no: lane t.trimmed/0 being padded") // not_empty would fail it
		deletes.Store(true)
		w.await(w.offsetsAre("3 topics equal"), w.copied, w.shows("copying", "yes", ""))
	})
}
