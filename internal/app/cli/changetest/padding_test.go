package changetest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// padded is a topic whose partition 0 starts at offset 2.
const padded = "t.padded"

func paddedWorld(t *testing.T, partitions int32) *world {
	t.Helper()
	w := newWorld(t)
	w.src.create(padded, partitions)
	w.src.use(padded)
	w.links = strings.ReplaceAll(bothLinks, "topics:", "offsets: preserve, topics:")
	w.src.deleteRecords(padded, 2)
	return w
}

// failDeletions has the target respond with an error to deleting records up to offset from or further, until allow is called.
func (w *world) failDeletions(from int64, with *kerr.Error) (allow func()) {
	var allowed atomic.Bool
	fake := w.dst.Target.(*kafkatest.Fake)
	fake.ControlKey(int16(kmsg.DeleteRecords), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		req := r.(*kmsg.DeleteRecordsRequest)
		if allowed.Load() || req.Topics[0].Partitions[0].Offset < from {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
		resp.Topics = []kmsg.DeleteRecordsResponseTopic{{Topic: padded, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{ErrorCode: with.Code}}}}
		return resp, nil, true
	})
	return func() { allowed.Store(true) }
}

func (w *world) statusHas(text string) func() error {
	return func() error {
		if out, _ := w.run("status"); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("status lacks %q:\n%s", text, out)
		}
		return nil
	}
}

// logsAlign checks that padded is copied, and that each of its records has the same offset on both clusters.
func (w *world) logsAlign() error {
	if err := w.copiedTopic(padded); err != nil {
		return err
	}
	for p := range w.src.topics()[padded] {
		copies := kafkatest.Read(w.t, w.dst.Target, padded, p, true)
		for i, r := range kafkatest.Read(w.t, w.src.Target, padded, p, true) {
			if copies[i].Offset != r.Offset {
				return fmt.Errorf("offset %d of partition %d was copied to %d", r.Offset, p, copies[i].Offset)
			}
		}
	}
	return nil
}

func TestPadding_IsInterrupted(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(w *world, allow func()){
		"by a restart": func(w *world, allow func()) {
			w.restart()
			allow()
		},
		"by a pause": func(w *world, allow func()) {
			w.must("links", "pause", "dr", "--yes")
			allow()
			w.must("links", "resume", "dr", "--yes")
		},
		"by deleting the mirror": func(w *world, allow func()) {
			w.dst.remove(padded)
			w.awaitPasses()
			allow()
			w.must("lanes", "rebuild", "dr", "--all", "--yes")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w, allow := heldInPadding(t)
				interrupt(w, allow)
				w.await(w.logsAlign, w.shows("copying", "yes", ""))
				w.must("verify", w.link)
			})
		})
	}
}

// heldInPadding returns a world whose mirror holds padding, which cannot be deleted until allow is called.
func heldInPadding(t *testing.T) (w *world, allow func()) {
	t.Helper()
	w = paddedWorld(t, 1) // unlike Kafka, kfake fences a term in all partitions once one of them starts the next
	allow = w.failDeletions(1, kerr.RequestTimedOut)
	w.node = servicetest.StartBetween(t, w.src.Target, w.dst.Target, w.links)
	w.await(w.statusHas("delete the padding"))
	return w, allow
}

func TestPadding_FailoverDeletesIt(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w, allow := heldInPadding(t)
		w.node.Stop()
		_, err := w.run("failover", "run", w.link, "--force", "--yes")
		w.says(fmt.Sprint(err), "exit code 5", "consumers may read empty records")
		allow()
		out := w.must("failover", "resume", w.link, "--yes")
		if left := kafkatest.Read(t, w.dst.Target, padded, 0, true); len(left) > 0 {
			t.Fatalf("the mirror holds %d records:\n%s", len(left), out)
		}
	})
}

func TestPadding_IsListedAndLogged(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 1)
		held, release := context.WithCancel(t.Context())
		defer release()
		fake := w.dst.Target.(*kafkatest.Fake)
		fake.ControlKey(int16(kmsg.DeleteRecords), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if r.(*kmsg.DeleteRecordsRequest).Topics[0].Partitions[0].Offset > 0 {
				fake.SleepControl(func() { <-held.Done() })
			}
			return nil, nil, false
		})
		w.node = servicetest.StartBetween(t, w.src.Target, w.dst.Target, w.links)
		w.await(w.statusHas("being padded"))
		w.prints("lanes list dr --state padding", "dr:t.padded/0 padding")
		w.prints("lanes list dr --state opening", "dr:t.padded/0 padding")
		w.says(w.node.Log(), "lane pads its mirror")
		release()
		w.await(w.logsAlign)
	})
}

func TestPadding_WaitsForItsACL(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 2)
		allow := w.failDeletions(0, kerr.TopicAuthorizationFailed)
		w.node = servicetest.StartBetween(t, w.src.Target, w.dst.Target, w.links)
		w.await(w.statusHas("DELETE on topic " + padded))
		w.wantLogs("", padded)
		allow()
		w.await(w.logsAlign)
	})
}

// A mirror that cannot be trimmed has the source's retention, which a failover would give it anyway.
func TestTrimming_DeniedDoesNotBlockAFailover(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 1)
		w.links = bothLinks
		w.failDeletions(0, kerr.TopicAuthorizationFailed)
		w.start().await(w.statusHas("--operation Delete --topic "+padded), w.statusHas("safe to fail over: yes"))
		w.failOver()
	})
}

//lockstep:race
func TestPadding_IsNoLostHeadWithALateStart(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		verdicts := map[string]string{}
		for _, offsets := range []string{"map", "preserve"} {
			w := newWorld(t)
			w.links = "  - {name: dr, source: a, target: b, start: last 1, offsets: " + offsets + ", topics: {include: [t.steady]}}\n"
			w.deleted = append(w.src.values(steady, 0, 0)[:2], w.src.values(steady, 1, 0)[:2]...)
			w.start().restart()
			w.await(w.lagIsKnown)
			plan, err := w.plan()
			w.src.check(err)
			verdicts[offsets] = plan.Safe + ": " + kinds(plan.Causes, notable)
		}
		if verdicts["map"] != verdicts["preserve"] {
			t.Errorf("the verdicts differ: %q", verdicts)
		}
	})
}

// A failback writes as many markers to the old source as the failover left on the target.
func TestPadding_OffsetsStayEqualThereAndBack(t *testing.T) {
	t.Parallel()
	for _, markers := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(markers, " further markers"), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := paddedWorld(t, 2).start()
				for range 3 {
					for range markers {
						w.needSeal(padded)
					}
					w.switchSides(func() { w.src.use(padded) })
					w.await(w.logsAlign, w.shows("copying", "yes", ""))
				}
				w.must("verify", w.link)
			})
		})
	}
}

func TestPadding_OffsetsStayEqualAfterADiscard(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 2).start()
		w.failOver()
		w.must("failover", "discard", w.link, "--yes")
		w.src.use(padded)
		w.await(w.logsAlign, w.shows("copying", "yes", ""))
	})
}

//lockstep:race
func TestPadding_DiscardWarnsOfAShift(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 2).start()
		w.needSeal(padded)
		w.failOver()
		w.says(strings.Join(strings.Fields(w.must("failover", "discard", w.link, "--dry-run")), " "), "1 partition will have shifted offsets")
		w.dst.remove(padded)
		w.must("failover", "discard", w.link, "--yes")
		w.await(w.logsAlign, w.shows("copying", "yes", ""))
	})
}

func TestPadding_FailbackKeepsTheCauseOfAShift(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := paddedWorld(t, 2).withoutMarkers()
		w.failDeletions(0, kerr.PolicyViolation)
		w.start().await(w.statusHas("gets no padding"))
		w.must("topics", "acknowledge", w.link, "--yes")
		w.switchSides(func() { w.src.use(padded) })
		w.await(w.copied, w.statusHas("gets no padding"))
	})
}

func TestPadding_OfATopicThatAFailbackCreates(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t)
		w.links = strings.ReplaceAll(bothLinks, "topics:", "offsets: preserve, topics:")
		w.start().switchSides(func() {
			w.src.create(padded, 2)
			w.src.use(padded)
			w.src.deleteRecords(padded, 2)
		})
		w.await(w.logsAlign, w.shows("copying", "yes", ""))
	})
}
