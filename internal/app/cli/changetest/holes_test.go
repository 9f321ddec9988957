package changetest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/finding"
	"lockstep/internal/test/kafkatest"
)

// failMarkers has a cluster reject every marker with an error, until allow is called.
func failMarkers(c kafkatest.Target, with *kerr.Error) (allow func()) {
	var allowed atomic.Bool
	fake := c.(*kafkatest.Fake)
	fake.ControlKey(int16(kmsg.WriteTxnMarkers), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
		resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, 1)
		for _, m := range r.(*kmsg.WriteTxnMarkersRequest).Markers {
			for _, topic := range m.Topics {
				failed := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: topic.Topic}
				for _, p := range topic.Partitions {
					failed.Partitions = append(failed.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: with.Code})
				}
				resp.Markers[0].Topics = append(resp.Markers[0].Topics, failed)
			}
		}
		return resp, nil, !allowed.Load()
	})
	return func() { allowed.Store(true) }
}

// withoutMarkers takes ALTER on both clusters away.
func (w *world) withoutMarkers() *world {
	failMarkers(w.src.Target, kerr.ClusterAuthorizationFailed)
	failMarkers(w.dst.Target, kerr.ClusterAuthorizationFailed)
	return w
}

func preservingWorld(t *testing.T) *world {
	t.Helper()
	w := withTrimmed(t)
	w.links = linksThatPreserve
	return w.start()
}

func (w *world) wantMirrorEnd(want int64) {
	w.t.Helper()
	if got := kafkatest.End(w.t, w.dst.Target, trimmed, 0); got != want {
		w.t.Errorf("the mirror ends at offset %d, want %d", got, want)
	}
}

func TestHoles_StayEqualThereAndBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		for range 3 {
			w.transact(trimmed, 3)
			w.restart()
			last := w.appendOne()
			w.transact(trimmed, 2)
			w.await(w.copied, w.reportsTrueShift(last), w.offsetsAre("2 topics equal"), w.shows("copying", "yes", ""))
			w.must("verify", w.link)
			w.failOver()
			w.wantMirrorEnd(kafkatest.End(t, w.src.Target, trimmed, 0))
			if plan := w.failBackWith("keep"); strings.Contains(plan, "offsets will differ") {
				t.Errorf("a needless warning:\n%s", plan)
			}
		}
	})
}

//lockstep:race
func TestHoles_DeniedMarkersShiftUntilTheyAreAllowed(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		w.transact(trimmed, 2)
		w.await(w.copied)
		allow := failMarkers(w.dst.Target, kerr.ClusterAuthorizationFailed)
		w.transact(trimmed, 2)
		w.await(w.reportsTrueShift(w.appendOne()), w.shows("copying", "no", "offsets_shifted"))
		w.says(w.node.Log(), "a lane continues with shifted offsets")
		w.prints("failover plan dr", "shifted by -3", "ALTER on the cluster", "has no reserve")
		allow()
		w.restart()
		w.await(w.reportsTrueShift(w.appendOne()), w.offsetsAre("1 topic equal, 1 topic equal from an offset on"))
	})
}

// withLostTail returns a world whose node has stopped, with the mirror's end at offset 6 and the source's at 9.
func withLostTail(t *testing.T) *world {
	t.Helper()
	w := preservingWorld(t)
	w.node.Stop()
	for range 3 {
		w.appendOne()
	}
	return w
}

func TestReserve_TakesTheTailAtAFailback(t *testing.T) {
	t.Parallel()
	for later, want := range map[int]string{0: "2 topics equal", 10: "2 topics equal", 11: "1 topic equal, 1 topic shifted"} {
		t.Run(fmt.Sprint(later, " later records"), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withLostTail(t)
				w.prints("failover plan dr --reserve 10", "fills 33 offsets in 3 partitions")
				w.prints("failover run dr --reserve 10 --force --yes")
				w.wantMirrorEnd(19)
				for range later {
					w.appendOne()
				}
				if plan := w.failBackWith("keep"); strings.Contains(plan, "offsets will differ") != strings.Contains(want, "shifted") {
					t.Errorf("the plan does not predict %s:\n%s", want, plan)
				}
				w.node.Run(w.links)
				w.await(w.reportsTrueShift(w.appendOne()), w.offsetsAre(want))
			})
		})
	}
}

func TestReserve_ResumedBehindAProducer(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withLostTail(t)
		allow := failMarkers(w.dst.Target, kerr.NotEnoughReplicas)
		_, err := w.run("failover", "run", "dr", "--reserve", "10", "--force", "--yes")
		w.says(fmt.Sprint(err), "exit code 5", "is incomplete")
		early := kafkatest.Nonce(8)
		kafkatest.Produce(t, w.dst.Target, trimmed, 0, []*kgo.Record{kgo.StringRecord(early)})
		w.appendOne()
		allow()
		w.prints("failover resume dr --yes", "a producer wrote before the reserve was complete: t.trimmed/0 from offset 6")
		w.wantMirrorEnd(19)
		w.failBackWith("keep")
		w.node.Run(w.links)
		w.appendOne()
		w.await(w.reportsTrueShift(w.appendOne()), w.reportsTrueShift(early))
	})
}

//lockstep:race
func TestReserve_DeniedFailsNothing(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withLostTail(t).withoutMarkers()
		w.prints("failover run dr --force --yes", "may skip records where b gets no markers: t.trimmed/0")
		w.wantMirrorEnd(6)
	})
}

func TestReserve_NoneInAnExercise(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withLostTail(t)
		w.must("failover", "run", "dr", "--reserve", "0", "--force", "--yes")
		w.must("failover", "discard", "dr", "--yes")
		w.node.Run(w.links)
		w.await(w.reportsTrueShift(w.appendOne()), w.offsetsAre("2 topics equal"))
	})
}

func TestReserve_TooShortIsReportedOnceTheLossIsKnown(t *testing.T) {
	t.Parallel()
	for reserve, short := range map[string]bool{"0": true, "1": false} {
		kafkatest.Simulate(t, func(t *testing.T) {
			w := withLostTail(t)
			w.prints("failover plan dr --reserve "+reserve, "failover run dr --reserve "+reserve)
			w.must("failover", "run", "dr", "--reserve", reserve, "--force", "--yes")
			if out := strings.Join(strings.Fields(w.must("failover", "status", "dr")), " "); strings.Contains(out, "beyond the reserve in t.trimmed/0") != short {
				t.Errorf("with --reserve %s:\n%s", reserve, out)
			}
			w.prints("failback plan dr --tail forward", "forwarded records get new offsets")
		})
	}
}

func TestGap_UpToTheSourcesEndDoesNotHoldAPlannedFailover(t *testing.T) {
	t.Parallel()
	for links, end := range map[string]int64{bothLinks: 2, linksThatPreserve: 9} {
		kafkatest.Simulate(t, func(t *testing.T) {
			w := withTrimmed(t)
			w.links = links
			w.start().node.Stop()
			w.src.use(trimmed)
			w.src.deleteRecords(trimmed, 9)
			w.node.Run(w.links)
			w.must("failover", "run", "dr", "--planned", "--force", "--yes", "--timeout", "30s")
			w.prints("gaps dr", trimmed)
			w.wantMirrorEnd(end)
		})
	}
}

// withAbsorbableShift returns a world whose transactional topic is shifted by +1, and safe to fail over.
func withAbsorbableShift(t *testing.T) *world {
	t.Helper()
	w := preservingWorld(t)
	w.transact(trimmed, 2)
	w.await(w.reportsTrueShift(w.appendOne()), func() error {
		if plan, _ := w.run("failover", "plan", "dr", "-o", "json"); !strings.Contains(plan, finding.TransactionalTopics.Name) {
			return fmt.Errorf("the plan knows of no transactions: %s", plan)
		}
		return nil
	})
	w.node.Stop()
	w.needSeal(trimmed)
	w.node.Run(w.links)
	w.await(w.reportsTrueShift(w.appendOne()), w.offsetsAre("1 topic equal, 1 topic shifted"), w.shows("copying", "yes", "offsets_shifted"))
	return w
}

func TestHoles_SealBetweenTransactionsOnlyWarns(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withAbsorbableShift(t)
		w.prints("failover plan dr", "until later transactions absorb the shift")
		w.transact(trimmed, 3)
		w.await(w.reportsTrueShift(w.appendOne()), w.offsetsAre("1 topic equal, 1 topic equal from an offset on"))
	})
}

func TestHoles_DiscardWarnsIfASmallShiftGrows(t *testing.T) {
	t.Parallel()
	for reserve, grows := range map[string]bool{"0": false, "10": true} {
		kafkatest.Simulate(t, func(t *testing.T) {
			w := withAbsorbableShift(t)
			w.must("failover", "run", "dr", "--topics", trimmed, "--reserve", reserve, "--yes")
			if plan := w.must("failover", "discard", "dr", "--dry-run"); strings.Contains(plan, "will have shifted offsets") != grows {
				t.Errorf("after --reserve %s:\n%s", reserve, plan)
			}
		})
	}
}
