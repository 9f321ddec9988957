package checkpoint

import (
	"context"
	"maps"
	"time"
)

// fakeLogs is a source in memory that also implements sourceLogs.
type fakeLogs struct {
	*fakeSides
	topics    map[string]sourceTopic
	epochs    map[keyEpoch]int64 // ends of past epochs
	leaderOff bool
	young     map[Key]int64 // first offsets younger than the retention time
	expiry    time.Duration
}

func (f *fakeLogs) sourceTopics(context.Context) (map[string]sourceTopic, error) {
	return maps.Clone(f.topics), nil
}

func (f *fakeLogs) epochEnds(_ context.Context, epochs map[Key]int32) map[Key]int64 {
	out := make(map[Key]int64)
	for k, epoch := range epochs {
		if end, past := f.epochs[keyEpoch{k, epoch}]; past && !f.leaderOff {
			out[k] = end
		} else if !f.leaderOff {
			out[k] = f.ends[k]
		}
	}
	return out
}

func (f *fakeLogs) firstSince(_ context.Context, keys []Key, _ time.Time) map[Key]int64 {
	out := make(map[Key]int64)
	for _, k := range keys {
		out[k] = -1
	}
	maps.Copy(out, f.young)
	return out
}

func (f *fakeLogs) sourceRetention(context.Context) (time.Duration, error) { return f.expiry, nil }

// logRig is a rig whose source implements sourceLogs, and whose link copies every topic.
type logRig struct {
	*rig
	logs *fakeLogs
}

func withLogs(r *rig) logRig {
	l := logRig{r, &fakeLogs{fakeSides: r.sides, topics: map[string]sourceTopic{"orders": {partitions: 1}}, epochs: map[keyEpoch]int64{}, expiry: defaultRetention}}
	r.sides.ends[orders] = mapEnd(r.lanes[orders])
	l.restart()
	return l
}

func (l logRig) restart() {
	l.rig.restart()
	l.opt.Sides, l.opt.Selects = l.logs, func(topic string) (string, bool) { return topic, topic != "excluded" }
}

// after makes a pass some time later.
func (l logRig) after(d time.Duration) Pass {
	l.sides.now = l.sides.now.Add(d)
	return l.pass()
}
