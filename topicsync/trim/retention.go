package trim

import (
	"context"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// withOpenRetention reports, for each target topic in parts, whether its cleanup.policy includes delete and Lockstep set its
// unlimited retention. It is false for a topic whose configs cannot be read.
func (t *Trimmer) withOpenRetention(ctx context.Context, topics []drift.Topic, parts map[kafka.Part]int64) map[string]bool {
	out := make(map[string]bool)
	for p := range parts {
		out[p.Topic] = false
	}
	read := configs.Read(ctx, t.o.Target, slices.Sorted(maps.Keys(out)), []string{configs.KeyRetention, configs.KeyCleanup}, true)
	for _, topic := range topics {
		if s := read[topic.Dst]; isUnlimited(s) {
			out[topic.Dst] = t.o.Opened == nil || t.o.Opened(topic.Src, s.Explicit)
		}
	}
	return out
}

func isUnlimited(s configs.Settings) bool {
	policies := strings.Split(strings.ReplaceAll(s.Effective[configs.KeyCleanup], " ", ""), ",")
	return s.Explicit[configs.KeyRetention] == configs.Forever && slices.Contains(policies, "delete")
}
