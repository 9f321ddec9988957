package pending

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// rig is a link's state, with a lane of the topic "orders" that never moves.
type rig struct {
	*Keeper
	t   *testing.T
	src *kafkatest.Fake
}

func newRig(t *testing.T) *rig {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	r := &rig{t: t, src: src}
	dial := func(c kafkatest.Target) *kafka.Cluster {
		cluster, err := kafka.Dial(config.Cluster{Name: "c", Brokers: c.Brokers()}, kafka.Options{})
		r.must(err)
		t.Cleanup(cluster.Close)
		return cluster
	}
	r.Keeper = &Keeper{Source: dial(kafkatest.WithVersion2Markers(t, src)), Target: dial(dst), Logger: slog.New(slog.DiscardHandler), Scope: func() Scope {
		return Scope{Link: config.Link{Name: "dr", Topics: config.Topics{Include: []string{"orders"}}}, Transactional: map[string]bool{"orders": true}, Syncs: func(string) bool { return true }}
	}}
	state := statelog.New(r.Target, "dr", statelog.Options{})
	t.Cleanup(state.Close)
	r.must(state.Ensure(t.Context()))
	r.View = offsetsync.NewView(state)
	r.Log = NewLog(r.View, state)
	r.Bases = checkpoint.NewBases(r.View, state)
	followed := r.View.Start(t.Context())
	t.Cleanup(func() { _ = followed() })
	_, err := offsetsync.NewStore(state, r.View, "n").Open(t.Context(), []offsetsync.Opening{{Lane: orders, N: 1, HeldFrom: new(int64)}})
	r.must(err)
	return r
}

var orders = model.Lane{Link: "dr", Topic: "orders"}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) awaitCut(ok func(*Cut) bool) (c *Cut) {
	r.t.Helper()
	kafkatest.Eventually(r.t, 15*time.Second, func() (bool, string) {
		c, _ = r.Log.Newest()
		return c != nil && ok(c), fmt.Sprintf("%+v", c)
	})
	return c
}

//lockstep:race
func TestKeeper_KeepsRecordsForAStoppedLaneUpToTheBound(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.MaxBytes = 1 << 20
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { r.Run(t.Context()) })
	r.awaitCut((*Cut).Promised)
	value := make([]byte, 700_000) // two pieces
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	commit := func() {
		kafkatest.Produce(t, r.src, "orders", 0, []*kgo.Record{{Value: value}}, kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	}

	commit()
	c := r.awaitCut(func(c *Cut) bool { return c.Partitions[0].Limit == 2 })
	st, _ := r.View.Lane(orders)
	rest, err := Completion{Target: r.Target, Link: "dr", Cut: c, Lanes: map[model.Lane]offsetsync.LaneState{orders: st}}.Read(t.Context(), func(portion map[model.Lane]Rest) error {
		if got := portion[orders]; len(got.Batches) != 1 || !bytes.Contains(got.Batches[0], value) || got.Next != 2 {
			t.Errorf("got %d batches, up to offset %d", len(got.Batches), got.Next)
		}
		return nil
	})
	if err != nil || rest.Records != 1 || rest.Fault != "" {
		t.Errorf("got %+v, %v", rest, err)
	}

	commit()
	c = r.awaitCut(func(c *Cut) bool { return strings.Contains(c.NoPromise, "became full") })
	if c.Partitions[0].Limit != 4 || c.Pending.From != 4 {
		t.Errorf("the lane still waits, or the pending records are still needed: %+v", c)
	}
}

//lockstep:race
func TestLog_AFormerLeaderReplacesNoCut(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	upTo := func(limit int64) []byte {
		encoded, err := (&Cut{Partitions: []Partition{{Topic: "orders", Limit: limit}}}).Encode()
		r.must(err)
		return encoded
	}
	r.must(r.Log.claim(t.Context(), "former"))
	late := entry(cutKey(r.Log.generation), upTo(1))
	r.must(r.Log.claim(t.Context(), "new"))
	if err := r.Log.store(t.Context(), "former", upTo(9), Progress{}); !errors.Is(err, errDisplaced) {
		t.Errorf("got %v", err)
	}
	r.must(r.Log.store(t.Context(), "new", upTo(5), Progress{}))
	r.must(statelog.Commit(t.Context(), r.Log.writer, r.View, "", late))
	if got := r.Log.Limit(kafka.Part{Topic: "orders"}); got != 5 {
		t.Errorf("the limit is %d, want 5", got)
	}
}
