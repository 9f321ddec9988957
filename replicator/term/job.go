package term

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// partition is a partition by name, for requests that know no topic ids.
type partition struct {
	topic string
	index int32
}

// byTopic groups partitions by topic, in the order in which topics appear first.
func byTopic(parts []partition) iter.Seq2[string, []int32] {
	var names []string
	indexes := make(map[string][]int32)
	for _, p := range parts {
		if _, ok := indexes[p.topic]; !ok {
			names = append(names, p.topic)
		}
		indexes[p.topic] = append(indexes[p.topic], p.index)
	}
	return func(yield func(string, []int32) bool) {
		for _, name := range names {
			if !yield(name, indexes[name]) {
				return
			}
		}
	}
}

// job is one partition on its way through a Seal.
type job struct {
	Target
	pid               int64 // what the marker carries
	epoch             int16
	coordinatorEpoch  int32 // the coordinator epoch for a direct marker
	leader            int32
	isr               int
	replicas          int
	readOffset        int64 // where reading back begins
	way               Way
	written           bool  // the marker is said to stand, or may: worth reading back
	directDenied      error // why the leader allows no direct marker
	markerOffset      int64
	markerLeaderEpoch int32 // leader epoch of the marker's batch
	endOffsetErr      error // why the leader did not tell the log's end
	producerState     *kafka.Producer
	err               error
}

// part is the job's partition by name.
func (j *job) part() partition { return partition{j.Topic, j.Partition} }

// makeJobs works out which producer id and epoch each marker carries.
func makeJobs(t model.Term, targets []Target) []*job {
	jobs := make([]*job, len(targets))
	for i, target := range targets {
		jobs[i] = &job{Target: target, pid: t.PID, epoch: t.Epoch, leader: -1, markerOffset: -1, markerLeaderEpoch: -1, way: WayNone}
		if target.Ends.N > 0 && target.Ends.PID != t.PID {
			jobs[i].pid, jobs[i].epoch = target.Ends.PID, lastEpoch
		}
	}
	return jobs
}

// splitJobs separates the partitions that end a term of the present producer id from those of an older id.
func splitJobs(jobs []*job, pid int64) (own, old []*job) {
	for _, j := range jobs {
		if j.pid == pid {
			own = append(own, j)
		} else {
			old = append(old, j)
		}
	}
	return own, old
}

// markOldID says of partitions of an old producer id that were refused why no other way is open to them.
func markOldID(jobs []*job) {
	for _, j := range jobs {
		if j.directDenied != nil {
			j.err = fmt.Errorf("%w %d: %w", ErrOldID, j.pid, j.directDenied)
		}
	}
}

// resetDenied takes back the refusal of the direct way before the other way is gone, and returns the jobs that go it.
func resetDenied(jobs []*job) []*job {
	var rest []*job
	for _, j := range jobs {
		if j.directDenied != nil {
			j.err = nil
			rest = append(rest, j)
		}
	}
	return rest
}

// failBothWays names both permissions of which one is enough.
func failBothWays(jobs []*job) {
	for _, j := range jobs {
		if j.directDenied != nil && txnIDUnusable(j.err) {
			j.way, j.err = WayNone, fmt.Errorf("%w; or, to seal directly: %w", j.err, j.directDenied)
		}
	}
}

// outcomes turns finished jobs into the caller's map.
func outcomes(jobs []*job) map[kafka.Part]Outcome {
	out := make(map[kafka.Part]Outcome, len(jobs))
	for _, j := range jobs {
		if j.err == nil && j.markerOffset < 0 {
			j.err = ErrNoMarker // no path leads here; a partition without a marker is never sealed
		}
		out[j.Part] = Outcome{Marker: j.markerOffset, PID: j.pid, Epoch: j.epoch, Way: j.way, LeaderEpoch: j.markerLeaderEpoch, Was: j.producerState, Err: j.err}
	}
	return out
}

// withoutError returns the jobs that nothing has stopped so far.
func withoutError(jobs []*job) []*job {
	return slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.err != nil })
}

// atLeaders calls send with each leader's jobs, at most perRequest in a call, for all leaders at the same time.
func atLeaders(ctx context.Context, jobs []*job, perRequest int, send func(ctx context.Context, leader int32, jobs []*job)) {
	var wg sync.WaitGroup
	for leader, led := range xslices.Group(jobs, func(j *job) int32 { return j.leader }) {
		wg.Go(func() {
			for chunk := range slices.Chunk(led, perRequest) {
				send(ctx, leader, chunk)
			}
		})
	}
	wg.Wait()
}

// fail gives every job that has no error yet this one.
func fail(jobs []*job, err error) {
	for _, j := range jobs {
		if j.err == nil {
			j.err = err
		}
	}
}

// parts returns the partitions of jobs as internal/kafka names them.
func parts(jobs []*job) []kafka.Part {
	return xslices.Map(jobs, func(j *job) kafka.Part { return j.Part })
}

// partitions returns the partitions of jobs by name.
func partitions(jobs []*job) []partition {
	return xslices.Map(jobs, (*job).part)
}

// topics returns the names of the jobs' topics, each once, sorted.
func topics(jobs []*job) []string {
	return xslices.SortedKeys(jobs, func(j *job) string { return j.Topic })
}
