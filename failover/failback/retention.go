package failback

import (
	"context"
	"fmt"

	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

// keptConfigs is the name under which a restore stores its list of [savedConfigs].
const keptConfigs = "retained"

// keepAllConfigs returns the topic configs under which a topic keeps every record and its timestamp. They also lift any limit
// on a record's age in own, the topic's own configs. Restored records have old timestamps, and neither log may lose a record
// to retention or compaction before the offsets are mapped.
func keepAllConfigs(own map[string]string) map[string]string {
	out := map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "message.timestamp.type": "CreateTime"}
	for _, key := range []string{"message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"} { // the key depends on the Kafka version
		if _, ok := own[key]; ok {
			out[key] = "9223372036854775807"
		}
	}
	return out
}

// savedConfigs holds, in Had, a topic's own values for the keys of keepAllConfigs before the restore.
type savedConfigs struct {
	Topic string            `json:"topic"`
	Copy  bool              `json:"copy,omitempty"` // Topic is a mirror
	Had   map[string]string `json:"had"`
}

// suspendRetention applies keepAllConfigs to the mirrors. A run's first call saves the previous values of the mirrors and of
// recreated source topics beforehand.
func (r *restorer) suspendRetention(ctx context.Context, run *model.FailoverRun) error {
	saved, err := failover.KeptOf[savedConfigs](r.Forth.Journal, run.ID, keptConfigs)
	if err != nil {
		return err
	}
	if saved == nil {
		mirrors, recreated := r.existingTopics()
		for _, side := range []struct {
			c      *kafka.Cluster
			topics []string
		}{{r.Forth.Dst, mirrors}, {r.Forth.Src, recreated}} {
			for name, s := range configs.Read(ctx, side.c, side.topics, nil, false) {
				if s.Err != nil {
					return fmt.Errorf("read the configs of topic %s on cluster %s: %w", name, side.c.Name(), s.Err)
				}
				own := make(map[string]string)
				for key := range keepAllConfigs(s.Explicit) {
					if value, ok := s.Explicit[key]; ok {
						own[key] = value
					}
				}
				saved = append(saved, savedConfigs{Topic: name, Copy: side.c == r.Forth.Dst, Had: own})
			}
		}
		if err := failover.KeepAll(ctx, r.hold, keptConfigs, saved); err != nil {
			return err
		}
	}
	for _, t := range r.topics {
		if err := alterTopics(ctx, r.Forth.Dst, setConfigs(keepAllConfigs(nil)), t.mirror.Name); err != nil {
			return fmt.Errorf("lift the retention limits of topic %s of cluster %s: %w", t.mirror.Name, r.Forth.Dst.Name(), err)
		}
	}
	return nil
}

// restoreRetention undoes keepAllConfigs on both clusters.
func (r *restorer) restoreRetention(ctx context.Context, run *model.FailoverRun) error {
	saved, err := failover.KeptOf[savedConfigs](r.Forth.Journal, run.ID, keptConfigs)
	if err != nil {
		return err
	}
	mirrors, recreated := make(map[string]map[string]string), make(map[string]map[string]string)
	for _, h := range saved {
		if h.Copy {
			mirrors[h.Topic] = h.Had
		} else {
			recreated[h.Topic] = h.Had
		}
	}
	for _, t := range r.topics {
		known := r.Forth.Settings(t.name)
		if len(known) == 0 { // the link has stored no configs, so use those of the recreated topic
			known = recreated[t.name]
		}
		if err := restoreConfigs(ctx, r.Forth.Src, t.name, known); err != nil {
			return err
		}
		if err := restoreConfigs(ctx, r.Forth.Dst, t.mirror.Name, mirrors[t.mirror.Name]); err != nil {
			return err
		}
	}
	return nil
}

// restoreConfigs sets each key of keepAllConfigs to its saved value, and deletes the keys that have none.
func restoreConfigs(ctx context.Context, c *kafka.Cluster, topic string, saved map[string]string) error {
	change := make(map[string]*string)
	for key := range keepAllConfigs(saved) {
		change[key] = nil
		if value, ok := saved[key]; ok {
			change[key] = &value
		}
	}
	if err := alterTopics(ctx, c, change, topic); err != nil {
		return fmt.Errorf("set the retention of topic %s of cluster %s: %w", topic, c.Name(), err)
	}
	return nil
}
