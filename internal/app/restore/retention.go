package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/feature/archive"
	"lockstep/topicsync/configs"
)

// minRecordLifetime is how long restored records must be retained, unless half the topic's retention is shorter.
const minRecordLifetime = 24 * time.Hour

func (r *Restore) readOldestTimestamps(ctx context.Context, reader *archive.Reader, topics []string) error {
	starts, topicOf := make(map[archive.RunID]int64), make(map[archive.RunID]string)
	for _, name := range topics {
		for _, id := range r.state.Topics[name].Runs {
			starts[id] = r.startOffset(r.state.Runs[id])
			topicOf[id] = name
		}
	}
	times, err := reader.FirstTimes(ctx, starts)
	r.oldestTimestamp = make(map[string]int64)
	for id, at := range times {
		if oldest, ok := r.oldestTimestamp[topicOf[id]]; !ok || at < oldest {
			r.oldestTimestamp[topicOf[id]] = at
		}
	}
	return err
}

// expiresSoon reports whether a retention, in milliseconds, would delete restored records of a topic too early.
func (r *Restore) expiresSoon(topic string, retention int64) bool {
	oldest, hasRecords := r.oldestTimestamp[topic]
	return hasRecords && expiresTooEarly(oldest, retention, time.Now().UnixMilli())
}

// expiresTooEarly reports whether a record has less time left than minRecordLifetime requires. All values are in milliseconds.
// A record without a timestamp counts as one from 1970.
func expiresTooEarly(timestamp, retention, now int64) bool {
	age := now - max(timestamp, 0)
	return age > retention-min(retention/2, minRecordLifetime.Milliseconds())
}

// retentionLimits returns the retention configs by which a topic deletes records: the archived ones, or those of --topic-config.
func (r *Restore) retentionLimits(topic string) map[string]string {
	out := make(map[string]string)
	config := func(key string) string {
		return cmp.Or(r.flagConfigs[topic][key], r.state.Settings.Config(r.state.Topics[topic], key))
	}
	for _, key := range []string{configs.KeyRetention, configs.KeyRetentionBytes} {
		if value := config(key); value != "" && value[0] != '-' && strings.Contains(cmp.Or(config(configs.KeyCleanup), "delete"), "delete") {
			out[key] = value
		}
	}
	return out
}

// harmfulRetention returns those of a topic's retentionLimits that would delete restored records.
func (r *Restore) harmfulRetention(topic string) map[string]string {
	out := r.retentionLimits(topic)
	maps.DeleteFunc(out, func(key, value string) bool {
		limit, _ := strconv.ParseInt(value, 10, 64) // a value that is no number counts as 0, and so as harmful
		if key == configs.KeyRetention {
			return !r.expiresSoon(topic, limit)
		}
		return !slices.ContainsFunc(r.state.Topics[topic].Runs, func(id archive.RunID) bool { return r.state.Runs[id].Bytes > limit })
	})
	return out
}

// checkRetention returns a problem for each topic whose final retention on the target deletes restored records: a policy may
// have rejected unlimited retention. It also updates Topic.Unlimited in the plan.
func (r *Restore) checkRetention(ctx context.Context) (problems []string) {
	got := r.dst.Cleanups(ctx, r.Plan.targetTopics())
	for i, t := range r.Plan.Topics {
		c := got[t.As]
		archived := r.retentionLimits(t.Name)
		switch {
		case r.Plan.gone(t):
			r.Plan.Topics[i].Unlimited = nil
			continue
		case c.Err != nil:
			problems = append(problems, c.Err.Error())
			continue
		case c.TimeLimited && r.expiresSoon(t.Name, c.Retention.Milliseconds()), c.SizeLimited && r.harmfulRetention(t.Name)[configs.KeyRetentionBytes] != "":
			problems = append(problems, fmt.Sprintf("%s: its retention on %s deletes restored records; raise it now", t.As, r.Plan.Target))
		}
		limited := map[string]bool{configs.KeyRetention: c.TimeLimited, configs.KeyRetentionBytes: c.SizeLimited}
		maps.DeleteFunc(archived, func(key, _ string) bool { return limited[key] })
		r.Plan.Topics[i].Unlimited = archived
	}
	return problems
}
