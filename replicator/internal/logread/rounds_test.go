package logread

import (
	"context"
	"testing"

	"lockstep/internal/kafka"
)

// smallResponses is a cluster whose responses hold a fixed number of partitions. It returns the requested offset as the high
// watermark.
type smallResponses struct {
	Cluster
	fit            int
	fetches, named int
}

func (c *smallResponses) ReadMany(_ context.Context, reads map[kafka.Part]kafka.Read, _ bool) map[kafka.Part]kafka.Fetched {
	c.fetches, c.named = c.fetches+1, c.named+len(reads)
	out := make(map[kafka.Part]kafka.Fetched)
	for p, r := range reads {
		if len(out) < c.fit {
			var f kafka.Fetched
			f.Partition.HighWatermark = r.Offset
			out[p] = f
		}
	}
	return out
}

//lockstep:race
func TestInRounds(t *testing.T) {
	t.Parallel()
	const tasks, readsEach = 300, 3
	for name, c := range map[string]struct{ limit, fit, partitions, fetches, named int }{
		"all fit":                     {tasks, tasks, tasks, readsEach, tasks * readsEach},
		"more tasks than the limit":   {100, tasks, tasks, 3 * readsEach, tasks * readsEach},
		"full responses":              {tasks, 10, tasks, tasks*readsEach/10 + readsEach, 5 * tasks * readsEach},
		"two tasks on each partition": {tasks, tasks, tasks / 2, 2 * readsEach, tasks * readsEach},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target, done := &smallResponses{fit: c.fit}, make([]int, tasks)
			InRounds(t.Context(), nil, target, c.limit, tasks, func(i int, _, dst Cluster) {
				for n := range readsEach {
					off := int64(i*readsEach + n)
					if got, err := dst.ReadAt(t.Context(), kafka.Part{Partition: int32(i % c.partitions)}, off, 1, false); err == nil && got.HighWatermark == off {
						done[i]++
					}
				}
			})
			for i, n := range done {
				if n != readsEach {
					t.Fatalf("task %d got %d of its own responses, want %d", i, n, readsEach)
				}
			}
			if target.fetches > c.fetches || target.named > c.named {
				t.Errorf("%d fetches named %d partitions, want at most %d and %d", target.fetches, target.named, c.fetches, c.named)
			}
		})
	}
}
