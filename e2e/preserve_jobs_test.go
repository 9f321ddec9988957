package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// countingJob resumes on a cluster at the offsets that it has stored itself, and returns its counts of all runs.
type countingJob func(c *kafkatest.Cluster, y *tally) map[string]int

func TestPreserve_OffsetsInAFileThereAndHome(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	countsThereAndHome(t, fileJob)
}

func TestPreserve_FlinkSavepointThereAndHome(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	countsThereAndHome(t, flinkJob)
}

func countsThereAndHome(t *testing.T, newJob func(*testing.T) countingJob) {
	t.Run("never killed", func(t *testing.T) { movesUntranslated(t, newJob(t), false) })
	t.Run("killed once", func(t *testing.T) { movesUntranslated(t, newJob(t), true) })
}

// movesUntranslated moves a job to the target and back. Each time it leaves records unread, so that a shift in either direction
// changes its counts.
func movesUntranslated(t *testing.T, job countingJob, kill bool) {
	src, dst := pair(t)
	y := newTally(t, src)
	r := newPreservingRound(t, src, dst, y.topic)
	forth, back := r.s.link(), r.back().link()
	y.write(src, 100)
	r.s.start().copied(src, y.topic)
	if kill {
		r.s.kill()
		r.s.start()
	}
	y.write(src, 50)
	y.is(job(src, y), "source")

	y.write(src, 20)
	r.s.sameOffsets(src, dst, y.topic)
	r.turns("failover", "run", forth, "--planned", "--quiet", "0.5")
	y.write(dst, 60)
	y.is(job(dst, y), "target")

	r.turns("failback", "run", forth, "--quiet", "0.5")
	y.write(dst, 20)
	r.back().sameOffsets(dst, src, y.topic)
	r.turns("failover", "run", back, "--planned", "--quiet", "0.5")
	y.write(src, 30)
	y.is(job(src, y), "source again")

	r.turns("failback", "run", back, "--quiet", "0.5")
	y.write(src, 10)
	r.s.sameOffsets(src, dst, y.topic)
	r.s.stop()
}

// flinkJob keeps the uid of its source, so Flink takes the offsets from the savepoint.
func flinkJob(t *testing.T) countingJob {
	job := kafkatest.FlinkJob{Group: groupName("flink"), UID: "records", Values: 14}
	return func(c *kafkatest.Cluster, y *tally) (counts map[string]int) {
		job.Topic, job.Records = y.topic, 0
		for _, n := range y.kinds {
			job.Records += n
		}
		counts, job.Savepoint = kafkatest.RunFlink(t, c, job)
		return counts
	}
}

// fileJob is a consumer without a group, which fails if an offset from its file is out of range.
func fileJob(t *testing.T) countingJob {
	file, counts := filepath.Join(t.TempDir(), "offsets.json"), map[string]int{}
	return func(c *kafkatest.Cluster, y *tally) map[string]int {
		next := []int64{kafkatest.LogStart(t, c, y.topic, 0), kafkatest.LogStart(t, c, y.topic, 1)}
		if len(counts) > 0 {
			if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &next) != nil {
				t.Fatalf("read the offsets %q: %v", text, err)
			}
		}
		from := map[int32]kgo.Offset{0: kgo.NewOffset().At(next[0]), 1: kgo.NewOffset().At(next[1])}
		cl := ownClient(t, c, kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{y.topic: from}))
		defer cl.Close()
		ctx, cancel := context.WithTimeout(t.Context(), copyPatience)
		defer cancel()
		for end := logEnds(t, c, y.topic)[y.topic]; next[0] < end[0] || next[1] < end[1]; {
			fetches := cl.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("consume from %v: %v", next, err)
			}
			for r := range fetches.RecordsAll() {
				counts[string(r.Value)]++
				next[r.Partition] = r.Offset + 1
			}
		}
		text, _ := json.Marshal(next) // numbers always encode
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return counts
	}
}
