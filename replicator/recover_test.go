package replicator

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// countRequests counts the requests of the given kinds that a cluster receives, except for long polls.
func countRequests(c *kafkatest.Fake, keys ...kmsg.Key) *atomic.Int64 {
	var n atomic.Int64
	for _, key := range keys {
		c.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if fetch, ok := req.(*kmsg.FetchRequest); !ok || fetch.MaxWaitMillis == 0 {
				n.Add(1)
			}
			return nil, nil, false
		})
	}
	return &n
}

// produceToAll writes one record to each of the first n source partitions.
func (f *fakes) produceToAll(n int32, value []byte) {
	f.t.Helper()
	cl := kafkatest.NewClient(f.t, f.src, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for p := range n {
		records = append(records, &kgo.Record{Topic: f.topic, Partition: p, Value: value})
	}
	if err := cl.ProduceSync(f.t.Context(), records...).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
}

// awaitAll waits until every lane copies and has reached a source offset.
func (f *fakes) awaitAll(partitions int32, offset int64) {
	f.t.Helper()
	for p := range partitions {
		f.await(p, func(s model.LaneStatus) bool { return s.State == model.StateCopying && s.Cursor.Src == offset })
	}
}

// killedAfter leaves the state that kill -9 leaves: no clean end, and stored cursors that are behind the target by the records
// that unstored writes.
func (f *fakes) killedAfter(partitions int32, unstored func()) {
	f.t.Helper()
	var stored []offsetsync.Progress
	f.m.recorder.flushing <- struct{}{} // no cursors are stored from here on
	for p := range partitions {
		s := f.status(p)
		stored = append(stored, offsetsync.Progress{Lane: s.Lane, Opening: s.Opening, Cursor: s.Cursor, Epochs: (&entry{lane: f.m.lane(s.Lane), state: offsetsync.LaneState{Opening: offsetsync.Opening{N: s.Opening, Term: model.Term{N: s.Term}}}}).known(s.Cursor).Epochs})
	}
	if err := f.m.store.Save(f.t.Context(), stored); err != nil {
		f.t.Fatal(err)
	}
	unstored()
	for _, p := range stored {
		f.m.store.Forget(p.Lane) // which makes the store reject the clean end
	}
	<-f.m.recorder.flushing
	f.stop()
}

// Recovery sends a number of requests that does not grow with the number of lanes, whether or not the target holds records past
// their stored cursors.
func TestRecover_NoRequestPerLane(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const partitions = 200
	for name, unstored := range map[string]int64{"idle": 0, "records past the cursor": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFakes(t, partitions, nil)
			f.produceToAll(partitions, []byte("stored"))
			f.awaitAll(partitions, 1)
			f.killedAfter(partitions, func() {
				for i := range unstored {
					f.produceToAll(partitions, bytes.Repeat([]byte("x"), int(i)))
					f.awaitAll(partitions, 2+i)
				}
			})
			keys := []kmsg.Key{kmsg.Fetch, kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch}
			src, dst := countRequests(f.src, keys...), countRequests(f.dst, keys...)
			f.start()
			f.offer()
			f.awaitAll(partitions, 1+unstored)
			if src.Load() >= partitions/2 || dst.Load() >= partitions/2 {
				t.Errorf("%d requests to the source and %d to the target for %d lanes", src.Load(), dst.Load(), partitions)
			}
			for p := range int32(partitions) {
				// The records once, then the marker.
				if s := f.status(p); s.Term != 2 || s.Cursor.Count != 0 || s.Cursor.Dst != 2+unstored {
					t.Fatalf("partition %d resumed in term %d at %+v", p, s.Term, s.Cursor)
				}
			}
		})
	}
}

func TestMissedFailback(t *testing.T) {
	t.Parallel()
	stops := []offsetsync.Stop{{ID: "whole", Lifted: true}, {ID: "wave", Topics: []string{"a"}, Lifted: true}}
	for name, c := range map[string]struct {
		owners string // of the terms from 1 on
		opened uint64
		want   bool
	}{
		"the reversal is lost":             {"me failover/whole failback/b me", 2, true},
		"the end and the reversal are":     {"me failover/whole failback/b me", 1, true},
		"the lane was reversed":            {"me failover/whole failback/b me", 3, false},
		"the failover was aborted":         {"me failover/whole me", 2, false},
		"another topic was restored":       {"me failover/wave failback/r", 1, false},
		"one was restored after a discard": {"me failover/whole discard/d me failback/r", 3, false},
		"the second reversal is lost":      {"me failover/whole failback/b failover/whole failback/c", 3, true},
	} {
		var terms []model.Term
		for i, owner := range strings.Fields(c.owners) {
			terms = append(terms, model.Term{N: uint64(i + 1), Owner: owner})
		}
		if got := missedFailback(terms[c.opened-1], terms, stops); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// The state topic has a failback's term, and has lost the opening in which that failback reversed the lane.
//
//lockstep:race
func TestRecover_StopsALaneWhoseReversalIsLost(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r := newRig(t, src, dst, nil)
		topic := r.topic(1, nil)
		r.produce(topic, 0, 5)
		r.offer(topic)
		r.copied(topic, 0)
		r.stop()
		r.start()
		ctx, store, last := t.Context(), offsetsync.NewStore(r.m.opt.Log, r.view, "runs"), r.view.Terms()[0]
		over, back := last, last
		over.N, over.Owner = last.N+1, EndOwner("f")
		back.N, back.Owner = last.N+2, FailbackOwner+"b"
		if err := errors.Join(store.PutStop(ctx, offsetsync.Stop{ID: "f", Lifted: true}), store.PutStop(ctx, offsetsync.Stop{ID: "f"}),
			store.PutTerm(ctx, over), store.PutTerm(ctx, back), r.view.Barrier(ctx)); err != nil {
			t.Fatal(err)
		}
		kafkatest.Produce(t, dst, topic, 0, kafkatest.Records(3, 7))
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(3, 7)) // the other direction's copies
		r.offer(topic)
		if s := r.stopsAs(topic, 0, model.ReasonDiverged); !strings.Contains(s.Detail, "failback") {
			t.Errorf("detail %q", s.Detail)
		}
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 8 {
			t.Errorf("the mirror has %d records, want 8", n)
		}
	})
}
