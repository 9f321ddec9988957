package changetest

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

// forgetDeletions makes the target acknowledge DeleteRecords and keep the records, as a broker does that crashes soon afterwards.
func (w *world) forgetDeletions() (stop func()) { return w.skipDeletions(0) }

// skipDeletions makes the target answer DeleteRecords with an error code, or 0, and keep the records.
func (w *world) skipDeletions(code int16) (stop func()) {
	var stopped atomic.Bool
	fake := w.dst.Target.(*kafkatest.Fake)
	fake.ControlKey(int16(kmsg.DeleteRecords), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		req := r.(*kmsg.DeleteRecordsRequest)
		resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
		for _, topic := range req.Topics {
			deleted := kmsg.DeleteRecordsResponseTopic{Topic: topic.Topic}
			for _, p := range topic.Partitions {
				deleted.Partitions = append(deleted.Partitions, kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: p.Offset, ErrorCode: code})
			}
			resp.Topics = append(resp.Topics, deleted)
		}
		return resp, nil, !stopped.Load()
	})
	return func() { stopped.Store(true) }
}

// discardInVain fails over, writes a record to partition 0 of a mirror, and discards the failover while the target forgets deletions.
func (w *world) discardInVain(topic string, r *kgo.Record) (stop func()) {
	w.t.Helper()
	w.must("failover", "run", w.link, "--yes")
	kafkatest.Produce(w.t, w.dst.Target, topic, 0, []*kgo.Record{r})
	stop = w.forgetDeletions()
	w.must(w.discardFailover()...)
	w.await(w.statusHas("copying"), w.lagIsKnown)
	return stop
}

func TestUndeleted_IsReportedAcrossAFailover(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.says(w.refused("failover", "run", w.link, "--yes"), "t.orders/0", "a rebuild or a discard had deleted")

		w.must("failover", "run", w.link, "--yes", "--force")
		if out, err := w.run("verify", w.link); err == nil || !strings.Contains(out, "extra") {
			w.t.Errorf("verify after the failover: %v\n%s", err, out)
		}

		stop()
		w.must("failover", "discard", w.link, "--quiet", "3", "--yes", "--export", filepath.Join(w.t.TempDir(), "export"))
		w.await(w.copied)
		if out := w.must("verify", w.link); strings.Contains(out, "differing") {
			w.t.Errorf("verify after the lane has deleted them:\n%s", out)
		}
		w.await(w.shows("copying", "yes", ""))
		w.must("failover", "run", w.link, "--yes")
	}, orders)
}

// A rebuild would also delete what only the mirror has, and is refused once the source topic is gone.
func TestUndeleted_NeedsNoRebuild(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.discardInVain(orders, kgo.StringRecord("test-order"))
		for _, args := range [][]string{{"verify", w.link}, {"failover", "plan", w.link}, {"status"}} {
			w.awaitPasses()
			out, err := w.run(args...)
			if err != nil {
				out = err.Error() // with standard error
			}
			if !strings.Contains(out, "below target offset 4 with kafka-delete-records.sh") || strings.Contains(out, "lanes rebuild") {
				w.t.Errorf("%s:\n%s", args, out)
			}
		}
	}, orders)
}

func TestUndeleted_IsLoggedWhenALaneDeletesIt(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.node.Stop()
		stop()
		const message = "deleted records that a rebuild or a discard had left"
		before := strings.Count(w.node.Log(), message)
		w.node.Run(w.links)
		w.await(w.copied)
		if n := strings.Count(w.node.Log(), message) - before; n != 1 {
			w.t.Errorf("%d log lines about the deletion, want 1", n)
		}
	}, orders)
}

// The lane still shows diverged when the rebuild starts.
func TestUndeleted_CompactedMirrorIsRebuiltRightAfterItsDeletion(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.create(orders, 1)
		w.src.use(orders)
		w.synced()
		w.discardInVain(orders, kgo.StringRecord("test-order"))()
		stop := w.skipDeletions(kerr.PolicyViolation.Code)
		w.restart()
		w.await(w.statusHas("diverged"))
		w.dst.remove(orders)
		stop()
		w.says(w.must("lanes", "rebuild", "--link", w.link, "--all", "--yes", "-o", "json"), "stopped: diverged")
		w.await(w.copied, w.statusHas("copying"))
		w.must("verify", w.link)
	})
}

func TestUndeleted_IsFoundBehindMarkers(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.create(orders, 1)
		w.synced()
		for range 1100 {
			w.needSeal(orders)
		}
		w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.says(w.refused("failover", "run", w.link, "--yes"), "t.orders/0", "a rebuild or a discard had deleted")
	})
}

func TestUndeleted_DoesNotCountARegistrysNoop(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.create(orders, 1)
		w.synced()
		w.discardInVain(orders, &kgo.Record{Key: []byte(logscan.NoopKey)})
		w.must("verify", w.link)
		w.must("failover", "run", w.link, "--yes")
	})
}

func TestUndeleted_IsDeletedByHandWhileTheSourceIsDown(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.node.Stop()
		stop()
		w.src.Target.(*kafkatest.Fake).Close()
		w.says(w.refused("failover", "run", w.link, "--yes"), "t.orders/0 (below target offset 4)", "delete them with kafka-delete-records.sh")
		w.dst.deleteRecords(orders, 4)
		if out, _ := w.run("failover", "plan", w.link); !strings.Contains(out, "safe:") || strings.Contains(out, "had deleted") {
			w.t.Errorf("after they are deleted:\n%s", out)
		}
	}, orders)
}

func TestUndeleted_IsNamedByAFailback(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.must("failover", "run", w.link, "--yes", "--force")
		stop()
		for tail, fate := range map[string]string{"keep": "they stay only there", "rebuild": "this run copies them to a"} {
			w.says(w.must("failback", "plan", w.link, "--tail", tail), fate, "a rebuild or a discard had deleted", "t.orders/0 (below offset 4)")
		}
		w.dst.deleteRecords(orders, 4)
		if out := w.must("failback", "plan", w.link, "--tail", "rebuild"); strings.Contains(out, "had deleted") {
			w.t.Errorf("after they are deleted:\n%s", out)
		}
	}, orders)
}

func TestUndeleted_DoesNotBlockAFailbackOnceVerified(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.must("failover", "run", w.link, "--yes", "--force")
		stop()
		if out, err := w.run("verify", w.link); err == nil {
			w.t.Errorf("verify after the failover:\n%s", out)
		}
		w.says(w.must("failback", "plan", w.link), "safe: yes", "t.orders/0 (below offset 4)")
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes")
	}, orders)
}

func TestUndeleted_IsNamedByARestoreOfTopics(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		want := w.src.values(orders, 0, 0)
		stop := w.discardInVain(orders, kgo.StringRecord("test-order"))
		w.node.Stop()
		stop()
		w.src.remove(orders)
		w.says(w.must("failback", "plan", w.link, "--topics", orders), "WARNING", "this run copies them to a", "a rebuild or a discard had deleted", "t.orders/0 (below offset 4)")
		w.dst.deleteRecords(orders, 4)
		out := w.must("failback", "run", w.link, "--topics", orders, "--yes")
		if got := w.src.values(orders, 0, 0); !slices.Equal(got, want) {
			w.t.Errorf("restored %q, want %q:\n%s", got, want, out)
		}
	}, orders)
}

// emptiedBelow returns the offset below which the lane of partition 0 would delete records that are back.
func (w *world) emptiedBelow(topic string) int64 {
	w.t.Helper()
	log := statelog.New(linktest.Dial(w.t, "dst", w.dst.Target), w.link, statelog.Options{})
	defer log.Close()
	view := offsetsync.NewView(log)
	ctx, cancel := context.WithCancel(w.t.Context())
	followed := view.Start(ctx)
	defer func() { _ = followed() }() // Barrier returns its error
	defer cancel()
	w.dst.check(view.Barrier(ctx))
	st, _ := view.Lane(model.Lane{Link: w.link, Topic: topic})
	return st.Opening.Emptied()
}

// kfake cannot bring deleted records back, so this checks the offset with which the other tests find them.
func TestUndeleted_IsStillLookedFor(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world){
		"after a round trip": (*world).roundTrip,
		"after a restore of the topic": func(w *world) {
			w.src.remove(orders)
			w.must("failback", "run", w.link, "--topics", orders, "--yes")
		},
		"after a recreated topic is accepted": func(w *world) {
			w.src.remove(orders)
			w.src.create(orders, 2)
			w.await(w.hasCause("recreated", true))
			w.awaitPasses()
			w.must("topics", "accept", w.link+":"+orders, "--yes")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.discardInVain(orders, kgo.StringRecord("test-order"))()
				w.dst.deleteRecords(orders, 4)
				change(w)
				w.await(w.statusHas("copying"), w.hasCause("recreated", false))
				if got := w.emptiedBelow(orders); got != 4 {
					w.t.Errorf("emptied below offset %d, want 4", got)
				}
			}, orders)
		})
	}
}

func (w *world) roundTrip() {
	for range 2 {
		w.await(w.statusHas("copying"), w.lagIsKnown)
		w.must("failover", "run", w.link, "--yes", "--force")
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes")
		w.src, w.dst = w.dst, w.src
		w.link, w.reverse = w.reverse, w.link
	}
}

func TestUndeleted_StaysIfAFailbackLeftIt(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.discardInVain(orders, kgo.StringRecord("test-order"))()
		w.roundTrip()
		w.await(w.statusHas("copying"), w.lagIsKnown)
		if got := w.dst.values(orders, 0, 0); !slices.Contains(got, "test-order") {
			w.t.Errorf("the lane deleted records that applications may have read: %q", got)
		}
	}, orders)
}
