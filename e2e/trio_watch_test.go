package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// watch tells for how long lanes stand still, from outside: a reader of the target notes when records get there. Time in
// which the source had nothing new does not count.
type watch struct {
	topic string
	lanes int32

	mu    sync.Mutex // guards the fields below
	begun time.Time
	last  map[int32]time.Time     // when records arrived last
	wrote map[int32]time.Time     // when the newest of them was written
	worst map[int32]time.Duration // the longest standstill since begun
}

// watchLanes begins to read the copy of a topic, from its present end on, until the test is over.
func watchLanes(t testing.TB, dst kafkatest.Target, topic string, lanes int32) *watch {
	t.Helper()
	w := &watch{topic: topic, lanes: lanes, last: make(map[int32]time.Time), wrote: make(map[int32]time.Time)}
	w.begin()
	from := make(map[int32]kgo.Offset)
	for p := range lanes {
		from[p] = kgo.NewOffset().AtEnd()
	}
	cl := ownClient(t, dst, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.FetchMaxWait(100*time.Millisecond))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			now := time.Now()
			fetches.EachPartition(func(f kgo.FetchTopicPartition) { w.note(f.Partition, f.Records, now) })
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return w
}

// begin forgets the standstills so far.
func (w *watch) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begun, w.worst = time.Now(), make(map[int32]time.Duration)
}

// note takes what arrived at the target. The lane stood still from the arrival before, or from when the first of these
// records was written if that was later.
func (w *watch) note(lane int32, records []*kgo.Record, now time.Time) {
	if len(records) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	since := w.since(lane)
	if wrote := records[0].Timestamp; wrote.After(since) {
		since = wrote
	}
	w.last[lane], w.wrote[lane] = now, records[len(records)-1].Timestamp
	w.worst[lane] = max(w.worst[lane], now.Sub(since))
}

// since is when records arrived last in a lane, or when the watch began. mu is held.
func (w *watch) since(lane int32) time.Time {
	if last, known := w.last[lane]; known {
		return last
	}
	return w.begun
}

// awaitMoving waits until records have arrived in each lane that were written after this call.
func (w *watch) awaitMoving(t testing.TB, within time.Duration) {
	t.Helper()
	began := time.Now()
	kafkatest.Eventually(t, within, func() (bool, string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		var still []string
		for p := range w.lanes {
			if !w.wrote[p].After(began) {
				still = append(still, fmt.Sprintf("%d (last at %s)", p, w.last[p].Format(time.TimeOnly)))
			}
		}
		return len(still) == 0, "lanes that stand still: " + strings.Join(still, ", ")
	})
}

// longest is the longest standstill of each lane since begin, by laneKey, the present one included: there is traffic.
func (w *watch) longest() map[string]time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make(map[string]time.Duration)
	for p := range w.lanes {
		out[laneKey(w.topic, p)] = max(w.worst[p], time.Since(w.since(p)))
	}
	return out
}

// Figures that report measures.
const (
	takeoverStall  = "takeover_stall_seconds"  // lanes of a node that was lost
	bystanderStall = "bystander_stall_seconds" // lanes of the other nodes
	restartStall   = "restart_stall_seconds"   // all lanes, during a rolling restart
)

// hungAfter is the stall at which a lane counts as hung. No outage in these scenarios is shorter, so a lane that waits
// for the outage to end fails the test.
const hungAfter = 20 * time.Second

// report measures the longest stall of each of the lanes since begin, and fails the test if one of them hung.
func (w *watch) report(t testing.TB, what, figure string, lanes []string) {
	t.Helper()
	longest := w.longest()
	var texts []string
	var worst time.Duration
	for _, k := range lanes {
		_, partition, _ := strings.Cut(k, w.topic+"/")
		texts = append(texts, fmt.Sprintf("%s: %s", partition, longest[k].Round(time.Millisecond)))
		worst = max(worst, longest[k])
	}
	t.Logf("%s: longest stall by lane: %s", what, strings.Join(texts, ", "))
	kafkatest.Measure(t, figure, worst.Seconds())
	if worst >= hungAfter {
		t.Errorf("%s: a lane stalled for %s", what, worst.Round(time.Millisecond))
	}
}

// outage lets an outage last for d. With -short, which `make bench` passes, it lasts just long enough to show a stall
// above the limits.
func outage(t testing.TB, d time.Duration) {
	if testing.Short() {
		d = takeOverWithin + time.Second
	}
	rest(t.Context(), d)
}

// every names all lanes.
func (w *watch) every() (keys []string) {
	for p := range w.lanes {
		keys = append(keys, laneKey(w.topic, p))
	}
	return keys
}

func TestWatch_TimeWithoutAnythingToCopyIsNoStandstill(t *testing.T) {
	t.Parallel()
	w := &watch{topic: "t", lanes: 2, last: make(map[int32]time.Time), wrote: make(map[int32]time.Time)}
	w.begin()
	at := func(ms int) time.Time { return w.begun.Add(time.Duration(ms) * time.Millisecond) }
	wrote := func(ms int) []*kgo.Record { return []*kgo.Record{{Timestamp: at(ms)}} }
	w.note(0, wrote(10), at(15))
	w.note(0, wrote(900), at(920)) // nothing was written for long
	w.note(1, wrote(-500), at(30)) // waited from before the watch began
	w.note(1, wrote(40), at(430))  // stood still
	w.note(1, wrote(100), at(440)) // was written while it stood still
	if got := []time.Duration{w.worst[0], w.worst[1]}; got[0] != 20*time.Millisecond || got[1] != 390*time.Millisecond {
		t.Errorf("the longest standstills are %s, want 20ms and 390ms", got)
	}
	w.last[1] = time.Now().Add(-time.Minute)
	if got := w.longest()["t/1"]; got < time.Minute {
		t.Errorf("a lane that has not moved for a minute stands still for %s", got)
	}
}
