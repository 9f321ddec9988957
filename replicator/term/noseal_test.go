package term

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func dialOptedIn(t *testing.T, c kafkatest.Target) *kafka.Cluster {
	t.Helper()
	return linktest.DialWith(t, config.Cluster{Name: "dst", Brokers: c.Brokers(), SealByTransaction: true}, kafka.Options{})
}

func mustNext(t *testing.T, dst *kafka.Cluster, last model.Term, way Way) model.Term {
	t.Helper()
	next, err := Next(within(t), dst, "dr", last, "me", Options{Way: way})
	if err != nil {
		t.Fatalf("Next: %v", err)
	}
	return next
}

func TestSeal_WithoutMarkersUsesNoTransaction(t *testing.T) {
	t.Parallel()
	relay := kafkatest.NewRelay(t, kafkatest.NewFake(t, kfake.SeedTopics(1, "t")), kmsg.WriteTxnMarkers)
	dst, ts := dial(t, relay), targets("t", 1)
	if _, err := Take(within(t), dst, "dr", model.Term{}, "me"); !errors.Is(err, ErrNoTransactions) {
		t.Errorf("Take: %v", err)
	}
	old := mustNext(t, dst, model.Term{}, WayUnknown)
	now := mustNext(t, dst, old, WayUnknown)
	if now.PID != old.PID || now.Epoch != old.Epoch+1 {
		t.Errorf("term %+v follows %+v", now, old)
	}
	got, way := NewSealer(dst, "dr", Options{Way: WayTransaction}).Seal(within(t), now, ts)
	if o := got[ts[0].Part]; way != WayNone || o.Sealed() || !errors.Is(o.Err, ErrNoSeal) || relay.Transactional() > 0 {
		t.Errorf("way %q, outcome %+v, %d transactional requests", way, o, relay.Transactional())
	}
}

//lockstep:race
func TestSeal_WithoutMarkersByTransactionOnRequest(t *testing.T) {
	t.Parallel()
	relay := kafkatest.NewRelay(t, kafkatest.NewFake(t, kfake.SeedTopics(2, "t")), kmsg.WriteTxnMarkers)
	before, dst, ts := dial(t, relay), dialOptedIn(t, relay), targets("t", 2)
	ts[1].Ends = mustNext(t, before, model.Term{}, WayUnknown) // of another producer id, which no transaction can end
	now := mustNext(t, dst, ts[1].Ends, WayNone)
	got, way := NewSealer(dst, "dr", Options{Way: WayNone}).Seal(within(t), now, ts)
	if way != WayTransaction || !got[ts[0].Part].Sealed() || !errors.Is(got[ts[1].Part].Err, ErrNoSeal) {
		t.Errorf("way %q, outcomes %+v", way, got)
	}
	if after := mustNext(t, before, now, way); after.PID == now.PID || after.N != now.N+1 {
		t.Errorf("without the key, term %+v continues the producer id of %+v, which had a transaction", after, now)
	}
}

// A transaction that cannot be ended would block every later term.
//
//lockstep:race
func TestSeal_NoTransactionWithoutEndTxn(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t, kfake.SeedTopics(1, "t"))
	refuseMarkers(fake)
	relay := kafkatest.NewRelay(t, fake, kmsg.EndTxn)
	dst, ts := dial(t, relay), targets("t", 1)
	got, way := NewSealer(dst, "dr", Options{}).Seal(within(t), mustNext(t, dst, model.Term{}, WayUnknown), ts)
	if o := got[ts[0].Part]; way != WayNone || !errors.Is(o.Err, ErrDenied) || relay.Sent()[kmsg.AddPartitionsToTxn] > 0 {
		t.Errorf("way %q, outcome %+v, sent %v", way, o, relay.Sent())
	}
}

func TestNext_TargetWithoutTransactionalIDs(t *testing.T) {
	t.Parallel()
	for _, code := range []*kerr.Error{kerr.TransactionalIDAuthorizationFailed, kerr.UnsupportedVersion, kerr.UnsupportedForMessageFormat, kerr.InvalidRequest} {
		fake := kafkatest.NewFake(t)
		fake.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
			resp.ErrorCode = code.Code
			return resp, nil, req.(*kmsg.InitProducerIDRequest).TransactionalID != nil
		})
		if got, err := Next(within(t), dial(t, fake), "dr", model.Term{}, "me", Options{}); err != nil || got.N != 1 || got.PID < 0 {
			t.Errorf("%s: term %+v, %v", code.Message, got, err)
		}
	}
}

// Without a seal, only a higher epoch of the same producer id fences the older term.
func TestNext_MarkersOffKeepsTheProducerID(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t)
	last := mustNext(t, linktest.DialWith(t, config.Cluster{Name: "dst", Brokers: fake.Brokers()}, kafka.Options{}), model.Term{}, WayUnknown)
	off := linktest.DialWith(t, config.Cluster{Name: "dst", Brokers: fake.Brokers(), NoMarkers: true, SealByTransaction: true}, kafka.Options{})
	if next := mustNext(t, off, last, WayTransaction); next.PID != last.PID || next.Epoch != last.Epoch+1 {
		t.Errorf("%+v follows %+v", next, last)
	}
	if caps, err := off.Capabilities(within(t)); err != nil || caps.Seals().Any() {
		t.Errorf("seals: %+v, %v", caps.Seals(), err)
	}
}

// Inkless rejects a direct marker for a diskless topic with either of two errors, by its version, and keeps such a topic out of
// transactions.
func TestSeal_MirrorThatRejectsMarkers(t *testing.T) {
	t.Parallel()
	directly := func(code *kerr.Error) func(kmsg.Request) kmsg.Response {
		return func(req kmsg.Request) kmsg.Response { return markerAnswer(req, code.Code) }
	}
	inTransaction := func(req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
		resp.Topics = []kmsg.AddPartitionsToTxnResponseTopic{{Topic: "diskless",
			Partitions: []kmsg.AddPartitionsToTxnResponseTopicPartition{{ErrorCode: kerr.InvalidTopicException.Code}}}}
		return resp
	}
	for name, c := range map[string]struct {
		way    Way
		key    kmsg.Key
		reject func(kmsg.Request) kmsg.Response
	}{
		"message format": {WayDirect, kmsg.WriteTxnMarkers, directly(kerr.UnsupportedForMessageFormat)},
		"invalid topic":  {WayDirect, kmsg.WriteTxnMarkers, directly(kerr.InvalidTopicException)},
		"transaction":    {WayTransaction, kmsg.AddPartitionsToTxn, inTransaction},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := kafkatest.NewFake(t, kfake.SeedTopics(1, "diskless"))
				fake.ControlKey(c.key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					return c.reject(req), nil, true
				})
				dst, ts := dial(t, fake), targets("diskless", 1)
				now := mustNext(t, dst, model.Term{}, c.way)
				began := time.Now()
				got, way := NewSealer(dst, "dr", Options{Way: c.way}).Seal(within(t), now, ts)
				if o := got[ts[0].Part]; way != c.way || o.Sealed() || !errors.Is(o.Err, ErrNoSeal) {
					t.Errorf("way %q, outcome %+v", way, o)
				}
				if waited := time.Since(began); waited < quietTime {
					t.Errorf("it waited %s for late batches", waited)
				}
			})
		})
	}
}
