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

// partition identifies a partition by topic name, for requests without topic ids.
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

// job is the state of one partition during a Seal, which prepares it, writes its marker and reads the marker back. A job that
// has an err is skipped by the later stages. leader, markerOffset and markerLeaderEpoch are -1 while unknown.
type job struct {
	Target
	pid               int64 // the marker's producer id and epoch
	epoch             int16
	coordinatorEpoch  int32 // for a direct marker
	leader            int32
	isr               int // the number of in-sync replicas
	replicas          int
	readOffset        int64 // the next offset to search for the marker
	way               Way
	written           bool  // the leader or the coordinator acknowledged the write, so the marker is read back
	directDenied      error // the authorization error for a direct marker
	markerOffset      int64
	markerLeaderEpoch int32
	endOffsetErr      error           // why ListOffsets failed
	producerState     *kafka.Producer // of pid, before the marker; nil if the leader did not list it
	err               error
}

func (j *job) part() partition { return partition{j.Topic, j.Partition} }

// makeJobs creates one job per target. A marker carries t's producer id and epoch, unless it must fence another producer id:
// then it carries that id and lastEpoch.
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

// splitJobs separates the jobs of the current producer id from those of older ids.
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

// markOldID takes jobs of an old producer id, and gives ErrOldID to those whose direct marker was denied.
func markOldID(jobs []*job) {
	for _, j := range jobs {
		if j.directDenied != nil {
			j.err = fmt.Errorf("%w %d: %w", ErrOldID, j.pid, j.directDenied)
		}
	}
}

// resetDenied clears the error of the jobs whose direct marker was denied, and returns them for a seal by transaction.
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

// failBothWays combines both errors in the jobs that can use neither seal method, because fixing either one is enough.
func failBothWays(jobs []*job) {
	for _, j := range jobs {
		if j.directDenied != nil && txnIDUnusable(j.err) {
			j.way = WayNone
			j.err = fmt.Errorf("%w; or, to seal directly: %w", j.err, j.directDenied)
		}
	}
}

func outcomes(jobs []*job) map[kafka.Part]Outcome {
	out := make(map[kafka.Part]Outcome, len(jobs))
	for _, j := range jobs {
		if j.err == nil && j.markerOffset < 0 {
			j.err = ErrNoMarker // should be unreachable; a partition without a marker must never count as sealed
		}
		out[j.Part] = Outcome{Marker: j.markerOffset, PID: j.pid, Epoch: j.epoch, Way: j.way, LeaderEpoch: j.markerLeaderEpoch, Was: j.producerState, Err: j.err}
	}
	return out
}

// withoutError returns the jobs that have not failed, in a new slice.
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

// fail sets err on every job that has no error yet.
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
