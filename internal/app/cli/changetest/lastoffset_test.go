package changetest

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/feature/filler"
	"lockstep/internal/test/kafkatest"
)

const schemaHistory, registry, plain = "t.ddl", "t.registry", "t.plain"

// withReaders returns a running link that also copies one record each of a schema history, a registry and another topic.
func withReaders(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	for topic, r := range map[string]*kgo.Record{
		schemaHistory: kgo.StringRecord(`{"source":{"server":"shop"},"position":{"pos":4},"ddl":"DROP TABLE a"}`),
		registry:      kgo.KeyStringRecord(`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"FULL"}`),
		plain:         kgo.StringRecord(`{"position":{"pos":4}}`),
	} {
		w.src.create(topic, 1)
		kafkatest.Produce(t, w.src.Target, topic, 0, []*kgo.Record{r})
	}
	return w.start()
}

// wantLogs compares the target's offsets with a pattern: r is a record, f a filler record, and - a marker.
func (w *world) wantLogs(want string, topics ...string) {
	w.t.Helper()
	for _, topic := range topics {
		got := []byte(strings.Repeat("-", int(kafkatest.End(w.t, w.dst.Target, topic, 0))))
		for _, r := range kafkatest.Read(w.t, w.dst.Target, topic, 0, true) {
			if got[r.Offset] = 'r'; slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == filler.Header }) {
				got[r.Offset] = 'f'
			}
		}
		if string(got) != want {
			w.t.Errorf("%s holds %s, want %s", topic, got, want)
		}
	}
}

// needSeal appends a marker to mirrors, after which a clean stop no longer describes their end.
func (w *world) needSeal(topics ...string) {
	w.t.Helper()
	m := kmsg.WriteTxnMarkersRequestMarker{ProducerID: 1 << 40}
	for _, topic := range topics {
		m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: []int32{0}})
	}
	_, err := (&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{m}}).RequestWith(w.t.Context(), w.dst.Admin())
	w.dst.check(err)
}

func TestLastOffset_NoSealAfterACleanStop(t *testing.T) {
	t.Parallel()
	for name, failOver := range map[string]func(w *world){
		"of a running node":   func(w *world) { w.failOver() },
		"of a wave":           func(w *world) { w.failOver("--topics", schemaHistory+","+registry+","+plain) },
		"before the failover": func(w *world) { w.node.Stop(); w.must("failover", "run", w.link, "--yes") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withReaders(t)
				failOver(w)
				w.wantLogs("r", schemaHistory, registry, plain)
				w.must("verify", w.link)
			})
		})
	}
}

func TestLastOffset_ThereAndBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.needSeal(schemaHistory, plain)
		w.switchSides(func() {
			w.src, w.dst = w.dst, w.src
			w.wantLogs("r--f", schemaHistory)
			w.wantLogs("r--", plain)
			w.src, w.dst = w.dst, w.src
			w.must("verify", w.link)
		})
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.must("verify", w.link)
		w.failOver()
		w.wantLogs("r-f", schemaHistory, registry) // the reverse link's seal; the history's filler record is a copy
		w.wantLogs("r-", plain)
		w.must("verify", w.link)
	})
}

func TestLastOffset_ResumeAppendsWhatWasRejected(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.node.Stop()
		w.needSeal(schemaHistory)
		var allowed atomic.Bool
		id := w.node.Dst.TopicInfo(schemaHistory).TopicID
		w.node.Dst.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Dst.KeepControl()
			resp := r.ResponseKind().(*kmsg.ProduceResponse)
			resp.Topics = []kmsg.ProduceResponseTopic{{Topic: schemaHistory, TopicID: id, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}}}
			return resp, nil, r.(*kmsg.ProduceRequest).Topics[0].TopicID == id && !allowed.Load()
		})
		_, err := w.run("failover", "run", w.link, "--yes")
		if err == nil || !strings.Contains(err.Error(), "exit code 5") || !strings.Contains(err.Error(), schemaHistory+" may end in a seal") {
			t.Fatalf("with a rejected write: %v", err)
		}
		if !strings.Contains(err.Error(), "next: fix what is named above") {
			t.Errorf("the next steps lack the resume: %v", err)
		}
		allowed.Store(true)
		w.must("failover", "resume", w.link, "--yes")
		w.wantLogs("r--f", schemaHistory)
	})
}

func TestLastOffset_ResumeAppendsAfterALateSeal(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.switchSides(func() {}) // the reverse link seals directly from now on
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.node.Stop()
		w.needSeal(schemaHistory)
		var allowed atomic.Bool
		w.node.Src.ControlKey(kmsg.WriteTxnMarkers.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Src.KeepControl()
			denied := []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{{ErrorCode: kerr.ClusterAuthorizationFailed.Code}}
			resp := r.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
			resp.Markers = []kmsg.WriteTxnMarkersResponseMarker{{ProducerID: r.(*kmsg.WriteTxnMarkersRequest).Markers[0].ProducerID,
				Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{{Topic: schemaHistory, Partitions: denied}}}}
			return resp, nil, !allowed.Load()
		})
		if _, err := w.run("failover", "run", w.link, "--yes"); err == nil || !strings.Contains(err.Error(), "exit code 5") {
			t.Fatalf("with a rejected seal: %v", err)
		}
		w.wantLogs("r--", schemaHistory) // a lane that may still be copied to gets no filler record
		allowed.Store(true)
		w.must("failover", "resume", w.link, "--yes")
		w.wantLogs("r---f", schemaHistory)
		w.wantLogs("r-f", registry)
	})
}
