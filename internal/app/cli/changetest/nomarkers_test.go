package changetest

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// markersOff sets markers: none in the first link only.
func markersOff(links string) string {
	return strings.Replace(links, "acls:", "markers: none, acls:", 1)
}

// countMarkerRequests counts the requests to either cluster that would write a marker.
func (w *world) countMarkerRequests() *atomic.Int64 {
	var n atomic.Int64
	for _, c := range []*cluster{w.src, w.dst} {
		fake := c.Target.(*kafkatest.Fake)
		for _, key := range []kmsg.Key{kmsg.WriteTxnMarkers, kmsg.EndTxn} {
			fake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				n.Add(1)
				return nil, nil, false
			})
		}
	}
	return &n
}

// crash stops the node so that its next start needs a seal.
func (w *world) crash() {
	w.t.Helper()
	w.appendOne()
	w.await(w.copied)
	w.killUncleanly(w.dst.Target.(*kafkatest.Fake))
}

// killUncleanly keeps the node from storing its lanes' ends on the target, fake, while it exits.
func (w *world) killUncleanly(fake *kafkatest.Fake) {
	var exited atomic.Bool
	fake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return nil, errors.New("no cursor is stored"), !exited.Load()
	})
	w.node.Kill()
	w.node.Stop()
	exited.Store(true)
}

func TestNoMarkers_ThroughACrashAndBothFailovers(t *testing.T) {
	t.Parallel()
	for name, links := range map[string]string{"map": bothLinks, "preserve": linksThatPreserve} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withTrimmed(t)
				w.links = markersOff(links)
				requests := w.countMarkerRequests()
				w.start().crash()
				w.node.Run(w.links)
				w.appendOne()
				w.await(w.copied)
				w.prints("validate", "the link has markers: none", "can be written twice")
				w.prints("failover plan dr -o json", `"no_seal"`, "the link has markers: none", "can be written twice")
				w.switchSides(func() {})
				w.crash()
				w.must("failover", "run", "back", "--force", "--yes")
				w.prints("failover status back", "the link has markers: none")
				w.node.Run(w.links)
				w.failBackWith("rebuild")
				w.appendOne()
				w.await(w.copied)
				if n := requests.Load(); n > 0 {
					t.Errorf("%d requests for markers", n)
				}
			})
		})
	}
}

func TestNoMarkers_TurnedOnAndOffAgain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		w.crash()
		requests := w.countMarkerRequests()
		w.node.Run(markersOff(w.links))
		w.appendOne()
		w.await(w.copied, w.shows("copying", "yes", "no_seal"))
		w.node.Reload(w.links)
		w.appendOne()
		w.await(w.copied, w.shows("copying", "yes", ""))
		if n := requests.Load(); n > 0 {
			t.Errorf("%d requests for markers before the second crash", n)
		}
		w.crash()
		w.node.Run(w.links)
		w.appendOne()
		w.await(w.copied, w.shows("copying", "yes", ""))
		if requests.Load() == 0 {
			t.Error("no seal after the second crash")
		}
	})
}

func TestNoMarkers_ValidateRefusesHolesThatPreserveWouldFill(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t)
		w.node = servicetest.Configure(t, w.src.Target, w.dst.Target, markersOff(linksThatPreserve))
		w.prints("validate", "the link writes no markers, so an unplanned failover has no reserve")
		cl := kafkatest.NewClient(t, w.src.Target, kgo.TransactionalID(trimmed), kgo.DefaultProduceTopic(trimmed))
		w.src.check(cl.BeginTransaction(), cl.ProduceSync(t.Context(), kgo.StringRecord("open")).FirstErr())
		compacted := kafkatest.CompactedTopic(t, w.src.Target, kafkatest.TopicOptions{Name: "t.compacted", Partitions: 1})
		for range 3 {
			kafkatest.Produce(t, w.src.Target, compacted, 0, []*kgo.Record{kgo.KeyStringRecord(kafkatest.Nonce(6), "stays"), kgo.KeyStringRecord("same", "goes")})
		}
		w.src.Target.(*kafkatest.Fake).Compact()
		out, err := w.run("validate")
		if err == nil {
			t.Error("validate accepts topics with holes")
		}
		w.says(out, "t.compacted, t.trimmed: offsets: preserve needs markers")
		w.node.WriteConfig(markersOff(bothLinks))
		w.must("validate")
	})
}

func TestNoMarkers_ValidateRefusesTransactionsThatTheLinkHasCopied(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		w.transact(trimmed, 2)
		w.await(w.copied)
		<-time.After(10 * time.Second) // until the node has reported them
		w.node.WriteConfig(markersOff(linksThatPreserve))
		w.lockstep().Line(1, "validate", "t.trimmed: offsets: preserve needs markers")
	})
}
