package changetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const old = "t.old"

// hasLanes returns a check of the number of lanes in status.
func (w *world) hasLanes(n int) func() error {
	return func() error {
		s, err := w.status()
		if err == nil && s.Lanes.Total != n {
			return fmt.Errorf("lanes: %v, want %d", s.Lanes.ByState, n)
		}
		return err
	}
}

// deletions are the ways in which a topic ends on both clusters.
func deletions() map[string]func(w *world) {
	return map[string]func(w *world){
		"source first": func(w *world) {
			w.src.remove(old)
			w.await(w.shows("copying", "yes", "source_deleted"))
			w.dst.remove(old)
		},
		"target first": func(w *world) {
			w.dst.remove(old)
			w.await(w.shows("degraded", "no", "target_lost"))
			w.src.remove(old)
		},
		"while no node runs": func(w *world) {
			w.node.Stop()
			w.src.remove(old)
			w.dst.remove(old)
			if p, err := w.plan(); p.Safe != "yes" {
				w.t.Errorf("the plan without a node: %v, %v", p.Because, err)
			}
			w.node.Run(w.links)
		},
	}
}

// endsCleanly checks that nothing is left of the deleted topic, and that a later one of its name is copied.
func (w *world) endsCleanly() {
	w.t.Helper()
	w.await(w.hasLanes(2), w.shows("copying", "yes", ""), w.lagIsKnown)
	w.src.create(old, 1)
	w.await(w.hasLanes(3), w.shows("copying", "yes", "")) // the old topic's group has no offset in it
	w.src.use(old)
	w.await(w.copied, w.hasLanes(3), w.shows("copying", "yes", ""))
	w.must("verify", w.link)
}

func TestEnd_OnBothClusters(t *testing.T) {
	t.Parallel()
	for name, remove := range deletions() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := newWorld(t, old)
				w.src.use(old) // the later topic's committed offset is lower
				remove(w.start())
				w.endsCleanly()
			})
		})
	}
}

func TestEnd_BeforeTheSecondFailback(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	w := newWorld(t, old).start()
	w.switchSides(func() {})
	w.await(w.shows("copying", "yes", ""))
	w.switchSides(func() { w.src.remove(old) })
	w.await(w.shows("copying", "yes", "source_deleted"))
	w.src.create(old, 2)
	w.await(w.shows("degraded", "no", "recreated"))
}

func TestEnd_AfterItsWave(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	w := newWorld(t, old, "t.moved").start()
	w.failOver("--topics", old+",t.moved")
	w.src.remove(old)
	w.src.remove("t.moved")
	w.dst.remove(old)
	for range 2 {
		w.awaitPasses()
		w.await(w.shows("copying", "yes", "topics_failed_over"), func() error {
			s, err := w.status()
			if err == nil && !slices.ContainsFunc(s.Causes, func(c model.Cause) bool { return slices.Equal(c.Items, []string{"t.moved"}) }) {
				return fmt.Errorf("only t.moved lacks a standby: %+v", s.Causes)
			}
			return err
		})
		w.restart()
	}
	w.src.create(old, 1)
	w.src.use(old)
	w.await(w.copied, w.shows("copying", "yes", "topics_failed_over"))
	w.switchSides(func() {})
	w.await(w.copied, w.shows("copying", "yes", ""))
}

func TestEnd_OfAWholeWave(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	w := newWorld(t, old).start()
	w.failOver("--topics", old)
	w.src.remove(old)
	w.dst.remove(old)
	w.endsCleanly()
}

func TestEnd_OnThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
	w := worldBetween(t, a, b, old)
	w.node = servicetest.StartCluster(t, a, b, w.links, 3)[0]
	w.await(w.copied)
	deletions()["source first"](w)
	w.endsCleanly()
}

//lockstep:race
func TestEnd_OnTheSourceOnly(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, old).start()
		w.src.remove(old)
		w.await(w.shows("copying", "yes", "source_deleted"), w.lagIsKnown)
		if out := w.must("failover", "plan", w.link, "--planned"); !strings.Contains(out, "safe: yes") || !strings.Contains(out, "2 topics complete\n") {
			t.Errorf("a planned failover:\n%s", out)
		}
		w.node.Stop()
		w.must("run", "--once")
		if out := w.must("topics", "list", w.link); !strings.Contains(out, "source_deleted") {
			t.Errorf("without a node:\n%s", out)
		}
		w.node.Run(w.links)
		w.await(w.shows("copying", "yes", "source_deleted"), w.lagIsKnown)
		if n := strings.Count(w.node.Log(), "topics are gone"); n != 1 {
			t.Errorf("the deletion was logged %d times", n)
		}
		w.must("failback", "run", w.link, "--topics", old, "--yes")
		w.src.use(old)
		w.await(w.copied, w.shows("copying", "yes", ""))
	})
}

func TestEnd_RecreatedBetweenTwoSingleRuns(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, old).start()
		w.node.Stop()
		w.src.remove(old)
		w.dst.remove(old)
		w.src.create(old, 1)
		w.src.use(old)
		w.must("run", "--once")
		w.await(w.copied)
	})
}

func TestEnd_OfAPartition(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, old).start()
		w.discard(w.src, old)
		w.src.remove(old)
		w.src.create(old, 1)
		w.src.use(old)
		w.await(w.shows("degraded", "no", "more_partitions recreated"))
		w.must("topics", "accept", "dr:"+old, "--yes")
		w.await(w.copied, w.shows("copying", "yes", "more_partitions"), w.lagIsKnown)
		w.restart()
		w.await(w.shows("copying", "yes", "more_partitions"), w.lagIsKnown)
	})
}

func TestEnd_ExcludedAndThenDeleted(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t, old).start()
		w.node.Reload(strings.ReplaceAll(w.links, "topics: {", "topics: {exclude: ["+old+"], "))
		w.dst.remove(old)
		began := time.Now()
		w.await(w.hasLanes(2), w.shows("copying", "yes", ""))
		if waited := time.Since(began); waited > 15*time.Second { // simulated; a regular pass over the configs takes 30
			t.Errorf("status reported the topic for %s", waited)
		}
		w.node.Reload(w.links)
		w.await(w.copied, w.shows("copying", "yes", ""))
	})
}

//lockstep:race
func TestEnd_RenameGivesTheOldMirrorItsRetention(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := newWorld(t)
		w.src.configure(steady, "retention.ms", "86400000")
		retention := func(mirror, want string) func() error {
			return func() error {
				if got := w.dst.config(mirror, "retention.ms"); got != want {
					return fmt.Errorf("%s has retention.ms=%s, want %s", mirror, got, want)
				}
				return nil
			}
		}
		w.start().await(retention(steady, "-1"))
		w.node.Reload(strings.Replace(w.links, "topics: {", "topics: {rename: 'new.{topic}', ", 1))
		w.await(retention(steady, "86400000"), retention("new."+steady, "-1"))
		w.await(w.followRemedies, w.shows("copying", "yes", ""))
	})
}

// Topic sync no longer looks at an excluded topic, so it cannot tell the lane that its mirror is gone.
func TestEnd_ALaneLeavesAlthoughItsMirrorVanishedUnderABatch(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		refusal := w.node.Dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce, kmsg.ListOffsets}, Topic: old, Err: kerr.NotLeaderForPartition, Count: -1})
		w.src.use(old)
		w.await(w.hasCause("leader_unavailable", true))
		w.dst.remove(old)
		w.node.Reload(linksWithout(old))
		refusal.Remove()
		w.await(w.hasLanes(2), w.shows("copying", "yes", ""))
	}, old)
}
