package restore

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/archive"
	"lockstep/topicsync/configs"
)

// keptAtLeast is how long restored records must stay, unless half the topic's retention is shorter.
const keptAtLeast = 24 * time.Hour

func (r *Restore) findOldest(ctx context.Context, reader *archive.Reader, topics []string) error {
	starts, topicOf := make(map[archive.RunID]int64), make(map[archive.RunID]string)
	for _, name := range topics {
		for _, id := range r.state.Topics[name].Runs {
			starts[id], topicOf[id] = r.start(r.state.Runs[id]), name
		}
	}
	times, err := reader.FirstTimes(ctx, starts)
	r.oldest = make(map[string]int64)
	for id, at := range times {
		if oldest, ok := r.oldest[topicOf[id]]; !ok || at < oldest {
			r.oldest[topicOf[id]] = at
		}
	}
	return err
}

// expiresSoon reports whether a retention, in milliseconds, would delete restored records of a topic too early.
func (r *Restore) expiresSoon(topic string, retention int64) bool {
	oldest, hasRecords := r.oldest[topic]
	return hasRecords && retention >= 0 && time.Now().UnixMilli()-max(oldest, 0) > retention-min(retention/2, keptAtLeast.Milliseconds())
}

// harmfulRetention returns the archived configs of a topic that would delete restored records.
func (r *Restore) harmfulRetention(topic string) map[string]string {
	t, out := r.state.Topics[topic], make(map[string]string)
	if _, hasRecords := r.oldest[topic]; !hasRecords || !strings.Contains(r.state.Settings.Config(t, configs.KeyCleanup), "delete") {
		return nil
	}
	for key, harms := range map[string]func(int64) bool{
		configs.KeyRetention: func(millis int64) bool { return r.expiresSoon(topic, millis) },
		configs.KeyRetentionBytes: func(bytes int64) bool {
			return bytes >= 0 && slices.ContainsFunc(t.Runs, func(id archive.RunID) bool { return r.state.Runs[id].Bytes > bytes })
		},
	} {
		value := r.state.Settings.Config(t, key)
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && harms(n) {
			out[key] = value
		}
	}
	return out
}

// overrides shows the link such a config as unlimited, so that promotion keeps it so. It is decided at each request: a restore may
// take longer than the records have left.
func (r *Restore) overrides(topic string) map[string]string {
	if r.state.Topics[topic].Configs == nil {
		return map[string]string{configs.KeyRetention: configs.Forever, configs.KeyRetentionBytes: configs.Forever}
	}
	out := r.harmfulRetention(topic)
	for key := range out {
		out[key] = configs.Forever
	}
	return out
}

// checkRetention reads what the target applies in the end: a policy may have rejected unlimited retention.
func (r *Restore) checkRetention(ctx context.Context) (problems []string) {
	got := r.dst.Cleanups(ctx, r.targetTopics())
	for i, t := range r.Plan.Topics {
		c, harmful := got[t.As], r.harmfulRetention(t.Name)
		switch {
		case c.Err != nil:
			problems = append(problems, c.Err.Error())
		case c.TimeLimited && r.expiresSoon(t.Name, c.Retention.Milliseconds()), c.SizeLimited && harmful[configs.KeyRetentionBytes] != "":
			problems = append(problems, fmt.Sprintf("%s: its retention on %s deletes restored records; raise it now", t.As, r.Plan.Target))
			harmful = nil
		case c.TimeLimited:
			delete(harmful, configs.KeyRetention)
		}
		r.Plan.Topics[i].Unlimited = harmful
	}
	return problems
}
