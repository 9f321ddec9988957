package changetest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// rewindInAPause syncs the group of orders at offset 5, pauses the link, and rewinds the group to 1 on the source.
func rewindInAPause(w *world) {
	w.synced()
	w.src.use(orders)
	w.await(w.copied, w.resumesAt(5))
	w.must("links", "pause", "dr", "--yes")
	w.src.commit(orders, 1)
	<-time.After(10 * time.Second) // of simulated time: the node stores its inventory again
}

// fatesOfAPause are what may happen between a rewind and the failover.
var fatesOfAPause = map[string]func(w *world){
	"nothing": func(w *world) { w.await(w.safeInStatus) },
	"the node restarts": func(w *world) {
		w.restart()
		<-time.After(time.Minute)
	},
	"the source is lost": func(w *world) {
		w.src.Target.(*kafkatest.Fake).Close()
		<-time.After(2 * time.Minute)
		w.await(w.safeInStatus)
	},
	"the node and the source are lost": func(w *world) {
		w.node.Stop()
		w.src.Target.(*kafkatest.Fake).Close()
	},
}

func TestPaused_AnUnplannedFailoverCommitsARewind(t *testing.T) {
	t.Parallel()
	for name, fate := range fatesOfAPause {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				rewindInAPause(w)
				fate(w)
				w.must("failover", "run", "dr", "--yes")
				w.await(w.resumesAt(1))
			}, orders)
		})
	}
}

func TestPaused_ARunResumedWithoutItsSourceCommitsARewind(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"freeze: records", "settle: reads"} {
		t.Run(step, func(t *testing.T) {
			simulate(t, func(w *world) {
				rewindInAPause(w)
				w.interruptPlanned(step, "")
				<-time.After(10 * time.Second)
				w.src.Target.(*kafkatest.Fake).Close()
				w.must("failover", "resume", "dr", "--yes")
				w.await(w.resumesAt(1))
			}, orders)
		})
	}
}

func TestPaused_AnUndoneRewindIsForgotten(t *testing.T) {
	simulate(t, func(w *world) {
		rewindInAPause(w)
		w.src.commit(orders, 5)
		<-time.After(10 * time.Second)
		w.must("failover", "run", "dr", "--yes")
		w.await(w.resumesAt(5))
	}, orders)
}

func TestPaused_ThePlanWarnsOfASuspectRewind(t *testing.T) {
	t.Parallel()
	for name, fate := range fatesOfAPause {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.links = strings.ReplaceAll(w.links, "interval: 500ms,", "interval: 500ms, max_rewind: 2,")
				rewindInAPause(w)
				fate(w)
				remedy := "offsets reset --link dr --group=reads-t.orders --topic t.orders:0 --to-offset 1"
				w.says(w.lockstep().Want(0, "failover", "run", "dr", "--yes").Text(), "skips 4 records", remedy)
				w.await(w.resumesAt(5))
				w.must(strings.Fields(remedy + " --yes")...)
				w.await(w.resumesAt(1))
			}, orders)
		})
	}
}

func (w *world) safeInStatus() error {
	s, err := w.status()
	if err == nil && s.SafeToFailOver.Answer != "yes" {
		return fmt.Errorf("status says %+v", s.SafeToFailOver)
	}
	return err
}

// expireOffset has the group of orders expire on the source while the node is stopped.
func expireOffset(w *world) {
	w.node.Stop()
	_, err := w.src.admin.AlterBrokerConfigs(w.t.Context(), []kadm.AlterConfig{{Name: "offsets.retention.minutes", Value: new("60")}})
	w.src.check(err)
	<-time.After(2 * time.Hour)
	w.src.use(steady) // or all groups would vanish at once, which is suspect
	w.restart()
	w.await(func() error {
		if !strings.Contains(w.node.Log(), "committed offsets expired on the source") {
			return errors.New("the offset does not count as expired")
		}
		return nil
	}, w.safeInStatus)
}

func TestPaused_AnUnplannedFailoverCommitsAnOffsetThatFollowsAnExpiredOne(t *testing.T) {
	t.Parallel()
	for name, fate := range fatesOfAPause {
		for _, c := range []struct {
			next     int64
			onTarget bool // the target still has the offset that expired on the source, 5
		}{{1, true}, {6, true}, {5, false}, {6, false}} {
			t.Run(fmt.Sprintf("%s, %+v", name, c), func(t *testing.T) {
				simulate(t, func(w *world) {
					w.synced()
					w.src.use(orders)
					w.await(w.copied, w.resumesAt(5))
					expireOffset(w)
					if !c.onTarget {
						w.dst.deleteGroup(orders)
					}
					w.must("links", "pause", "dr", "--yes")
					w.src.commit(orders, c.next)
					<-time.After(10 * time.Second)
					fate(w)
					w.must("failover", "run", "dr", "--yes")
					w.await(w.resumesAt(c.next))
				}, orders)
			})
		}
	}
}

func TestPaused_TheLagCountsATopicWhoseWaveWasDiscarded(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.failOver("--topics", orders)
		written := w.src.use(orders)
		w.must("links", "pause", "dr", "--yes")
		w.must("failover", "discard", "dr", "--yes")
		w.await(func() error {
			s, err := w.status()
			if err == nil && (s.RPO.Records == nil || *s.RPO.Records != int64(len(written))) {
				return fmt.Errorf("the lag is %s, want %d records", asJSON(s.RPO), len(written))
			}
			return err
		})
	}, orders)
}
