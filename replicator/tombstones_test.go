package replicator

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestTombstones_OneGapPerEpisode(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		var skew atomic.Int64
		src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
		f := &fakes{t: t, src: src, dst: dst, topic: "orders", change: func(o *Options) {
			o.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		}}
		for _, c := range []kafkatest.Target{src, dst} {
			kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: f.topic, Configs: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "7200000"}})
		}
		for _, step := range []struct {
			name  string
			away  time.Duration
			holes bool
			gaps  int
		}{
			{"a first copy", 0, true, 0},
			{"an outage shorter than the retention", 90 * time.Minute, true, 0},
			{"another one", 90 * time.Minute, true, 0},
			{"a longer one without holes", 3 * time.Hour, false, 0},
			{"a longer one", 3 * time.Hour, true, 1},
			{"a short one after it", time.Minute, true, 1},
			{"the next long one", 3 * time.Hour, true, 2},
		} {
			skew.Add(int64(step.away))
			for _, key := range []string{"a", "b", "a", "c", "b", "a", "b", "last"} {
				kafkatest.Produce(t, src, f.topic, 0, []*kgo.Record{{Key: []byte(step.name + key), Value: []byte("v"), Timestamp: time.Now().Add(-100 * time.Hour)}})
			}
			if step.holes {
				src.Compact()
			}
			f.start()
			f.offer()
			f.copied(0)
			l, now := f.m.lane(f.lane(0)), f.m.now()
			kafkatest.Eventually(t, fakePatience, func() (bool, string) {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.source.caughtUp.asOf(l.landing.cursor.Src).After(now), "the lane does not know that it has caught up"
			})
			if err := f.m.view.Barrier(t.Context()); err != nil {
				t.Fatal(err)
			}
			gaps := f.m.view.CurrentGaps()
			if len(gaps) != step.gaps || slices.ContainsFunc(gaps, func(g model.Gap) bool { return g.Reason != model.GapTombstones }) {
				t.Fatalf("after %s the gaps are %+v, want %d", step.name, gaps, step.gaps)
			}
			f.stop()
		}
	})
}

//lockstep:race
func TestTombstones_HowFarALaneIsBehind(t *testing.T) {
	t.Parallel()
	const retention = 10 * time.Minute
	for name, c := range map[string]struct {
		perMinute, lag int64 // offsets that the source gets, and that the cursor is behind
		silent         time.Duration
		firstEnd       int64
		passes         bool
	}{
		"idle":                                     {passes: true},
		"steady lag below the retention":           {perMinute: 10, lag: 30, passes: true},
		"steady lag above it":                      {perMinute: 10, lag: 150},
		"no response for longer":                   {silent: 11 * time.Minute},
		"old holes in a first copy":                {silent: 11 * time.Minute, firstEnd: 1000, passes: true},
		"old holes in a first copy that is slower": {silent: 2 * time.Hour, firstEnd: 1000},
	} {
		m, l, _ := newOpenLane(t)
		now := m.now()
		m.preparers.cleanups.newest.Store(&describedCleanups{now, map[string]kafka.Cleanup{"orders": {Compacted: true, DeleteRetention: retention}}})
		l.source.caughtUp = catchUp{at: now, hasRecords: true, firstEnd: c.firstEnd}
		for end, minute := l.landing.cursor.Src+c.lag, 0; minute < 100; end, minute = end+c.perMinute, minute+1 {
			now, l.landing.cursor.Src = now.Add(time.Minute), end-c.lag
			l.noteFetchResponse(0, end, end, now)
			l.notePoll(l.gen, now)
		}
		next := chunk{at: now.Add(c.silent)}
		next.holes.add(l.landing.cursor.Src, l.landing.cursor.Src+1)
		if got := l.m.preparers.holesHarmlessLocked(l, &next); got != c.passes {
			t.Errorf("%s: the lane passes the hole: %v, after %s", name, got, next.at.Sub(l.source.caughtUp.asOf(l.landing.cursor.Src)))
		}
	}
}
