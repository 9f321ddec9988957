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

// withOpenRetention returns, of the topics that parts belong to, those that delete at all and whose unlimited retention Lockstep wrote, by
// their names on the target. A topic whose configs cannot be read is left alone.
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
