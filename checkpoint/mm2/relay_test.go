package mm2

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// startLink runs the writer of a link from A to B with the default policy.
func startLink(t *testing.T, src, dst kafkatest.Target, m config.MirrorMaker) *Writer {
	t.Helper()
	m.Topics, m.Policy = true, config.PolicyDefault
	l := config.Link{Source: "A", Target: "B", Topics: config.Topics{Include: []string{".*heartbeats"}, Exclude: []string{`orders\..*`}, Rename: "A" + m.Separator + "{topic}"}, MirrorMaker: m}
	w, _ := start(t, Options{Names: NamesOf(l), Src: linktest.Dial(t, "A", src), Dst: linktest.Dial(t, "B", dst), Writes: m.Writes, Beat: 50 * time.Millisecond,
		Copies: func(topic string) (string, bool) { return l.TargetTopic(topic), l.CopiesHeartbeats(topic) }})
	return w
}

func produceHeartbeat(t *testing.T, c kafkatest.Target, topic, source, target string, ms int64) {
	t.Helper()
	key, value, err := Heartbeat{Source: source, Target: target, Milliseconds: ms}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Key: key, Value: value, Timestamp: time.UnixMilli(ms)}})
}

// awaitHeartbeats waits until a topic starts with heartbeats such as "A,B" or, with their time, "A,B,7".
func awaitHeartbeats(t *testing.T, c kafkatest.Target, topic string, want ...string) {
	t.Helper()
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		var got []string
		for _, r := range records(t, c, topic) {
			h, err := DecodeHeartbeat(r.Key, r.Value)
			if err != nil || h.Milliseconds != r.Timestamp.UnixMilli() {
				t.Fatalf("%s holds %+v at %s: %v", topic, h, r.Timestamp, err)
			}
			got = append(got, fmt.Sprintf("%s,%s,%d", h.Source, h.Target, h.Milliseconds))
		}
		return len(got) >= len(want) && slices.EqualFunc(got[:len(want)], want, strings.HasPrefix), fmt.Sprintf("%s holds %q", topic, got)
	})
}

//lockstep:race
func TestRelay_CopiesHeartbeatsOfAChain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		for _, name := range []string{"heartbeats", "B.heartbeats", "orders.heartbeats", "orders.X.heartbeats"} {
			kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: name})
		}
		produceHeartbeat(t, src, "B.heartbeats", "A", "B", 1)
		kafkatest.Produce(t, src, "orders.heartbeats", 0, kafkatest.Records(3, 1))
		produceHeartbeat(t, src, "orders.X.heartbeats", "orders", "X", 1)
		produceHeartbeat(t, src, "orders.X.heartbeats", "orders", "X", 2)
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "A.heartbeats"})
		produceHeartbeat(t, dst, "A.heartbeats", "B", "A", 7) // as MirrorMaker 2 left it

		w := startLink(t, src, dst, config.MirrorMaker{Separator: "."})
		awaitHeartbeats(t, dst, "heartbeats", "A,B", "A,B")
		awaitHeartbeats(t, src, "heartbeats", "B,A", "B,A")
		awaitHeartbeats(t, dst, "A.heartbeats", "B,A,7", "B,A", "B,A")
		awaitHeartbeats(t, dst, "A.orders.X.heartbeats", "orders,X,2")
		produceHeartbeat(t, src, "orders.X.heartbeats", "orders", "X", 3)
		awaitHeartbeats(t, dst, "A.orders.X.heartbeats", "orders,X,2", "orders,X,3")
		awaitInSync(t, w)
		want := []string{"heartbeats", "A.heartbeats", "A.orders.X.heartbeats", "A.checkpoints.internal", "mm2-offset-syncs.A.internal"}
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			diff := cmp.Diff(want, topicsOf(t, dst), cmpopts.SortSlices(strings.Compare))
			return diff == "", diff
		})
	})
}

// Readers on the target still find the source upstream, and the source gets its heartbeats once it accepts them.
func TestWriter_NeedsNoWriteAccessToTheSource(t *testing.T) {
	t.Parallel()
	refuseCreation := func(req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "heartbeats", ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp
	}
	for key, refuse := range map[kmsg.Key]func(kmsg.Request) kmsg.Response{
		kmsg.CreateTopics: refuseCreation,
		kmsg.Produce:      func(req kmsg.Request) kmsg.Response { return refuseProduce(req.(*kmsg.ProduceRequest)) },
	} {
		t.Run(key.Name(), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				var allowed atomic.Bool
				var refused atomic.Int64
				src.ControlKey(key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
					src.KeepControl()
					if allowed.Load() {
						return nil, nil, false
					}
					refused.Add(1)
					return refuse(req), nil, true
				})
				w := startLink(t, src, dst, config.MirrorMaker{Separator: "."})
				awaitInSync(t, w)
				awaitHeartbeats(t, dst, "A.heartbeats", slices.Repeat([]string{"B,A"}, 20)...)
				if n := refused.Load(); n == 0 || n > 3 {
					t.Errorf("the source has refused %d requests", n)
				}
				allowed.Store(true)
				<-time.After(time.Minute)
				awaitHeartbeats(t, src, "heartbeats", "B,A", "B,A")
			})
		})
	}
}

//lockstep:race
func TestWriter_WritesOnlyWhatIsNotSkipped(t *testing.T) {
	t.Parallel()
	parts := []string{config.Checkpoints, config.OffsetSyncs, config.Heartbeats, config.SourceHeartbeats, config.HeartbeatCopies}
	all := []string{"B Acheckpointsinternal", "B mm2-offset-syncs.A.internal", "B heartbeats", "A heartbeats", "B Aheartbeats"}
	src, dst := kafkatest.FakePair(t)
	for i, part := range parts {
		m := config.MirrorMaker{Topics: true, Policy: config.PolicyDefault, Skip: &[]string{part}, OffsetSyncsTopic: "mm2-offset-syncs.A.internal"}
		w := New(Options{Names: NamesOf(config.Link{Source: "A", Target: "B", MirrorMaker: m}), Src: linktest.Dial(t, "A", src), Dst: linktest.Dial(t, "B", dst), Writes: m.Writes})
		var got []string
		for _, b := range w.topics {
			got = append(got, b.cluster.Name()+" "+b.topic)
		}
		if diff := cmp.Diff(slices.Delete(slices.Clone(all), i, i+1), got); diff != "" {
			t.Errorf("without %s: %s", part, diff)
		}
	}
}
