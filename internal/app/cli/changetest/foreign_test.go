package changetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// bothSay returns a check that status and the plan have a verdict, and give the same reason for it.
func (w *world) bothSay(safe, because string) func() error {
	return func() error {
		s, statusErr := w.status()
		p, planErr := w.plan()
		shown, planned := strings.Join(s.SafeToFailOver.Because, "; "), strings.Join(p.Because, "; ")
		if s.SafeToFailOver.Answer != safe || p.Safe != safe || !strings.Contains(shown, because) || !strings.Contains(planned, because) {
			return errors.Join(statusErr, planErr, fmt.Errorf("status says %s (%s), and the plan %s (%s)", s.SafeToFailOver.Answer, shown, p.Safe, planned))
		}
		return nil
	}
}

func (w *world) writeToMirror() {
	kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("early")})
}

func TestForeign_InTheMirrorOfALaneThatDoesNotCopy(t *testing.T) {
	t.Parallel()
	for name, stopCopying := range map[string]func(*world){
		"paused topic": func(w *world) { w.must("topics", "pause", w.link+":"+orders, "--yes") },
		"paused link":  func(w *world) { w.must("links", "pause", w.link, "--yes") },
		"deleted on the source": func(w *world) {
			w.src.remove(orders)
			w.await(w.statusHas("deleted"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				stopCopying(w)
				w.await(w.bothSay("yes", ""))
				w.writeToMirror()
				w.await(w.bothSay("no", "1 extra record"))

				w.restart()
				w.await(func() error {
					if strings.Count(w.node.Log(), "another producer wrote to a mirror topic") < 2 {
						return errors.New("the restarted node has not checked the mirror")
					}
					return nil
				})
				w.writeToMirror()
				w.await(w.bothSay("no", "2 extra records"))
				var metrics strings.Builder
				w.src.check(w.node.Client.Fetch(w.t.Context(), &metrics, nil, "metrics"))
				w.says(metrics.String(), `lockstep_foreign_writer_total{link="dr",topic="`+orders+`"} 1 `) // only the new record

				w.must("verify", w.link, "--acknowledge", "--reason", "moved early", "--yes")
				w.await(w.bothSay("yes", ""))
			}, orders)
		})
	}
}

// The lane is paused before it can recover, so its own last batch lies beyond its stored cursor.
func TestForeign_InTheMirrorOfALaneThatIsPausedAfterACrash(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		var exited atomic.Bool
		mirror := w.node.Dst.TopicInfo(orders).TopicID
		w.node.Dst.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Dst.KeepControl()
			topic := r.(*kmsg.ProduceRequest).Topics[0]
			return nil, errors.New("no cursor is stored"), !exited.Load() && topic.Topic != orders && topic.TopicID != mirror
		})
		kafkatest.Produce(w.t, w.src.Target, orders, 0, []*kgo.Record{kgo.StringRecord("last")})
		kafkatest.Eventually(w.t, time.Minute, func() (bool, string) {
			return slices.Contains(w.dst.values(orders, 0, 0), "last"), "the last record is not copied"
		})
		w.node.Kill()
		w.node.Stop() // waits for the exit
		exited.Store(true)
		w.node.Dst.ControlKey(int16(kmsg.WriteTxnMarkers), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Dst.KeepControl()
			return nil, errors.New("no seal"), true
		})
		w.node.Run(w.links)
		w.await(w.statusHas("unsealed"))
		w.must("links", "pause", w.link, "--yes")
		w.writeToMirror()
		w.await(w.bothSay("no", "1 extra record"))
	}, orders)
}
