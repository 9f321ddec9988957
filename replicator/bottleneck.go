package replicator

import (
	"fmt"
	"runtime"
	"time"

	"lockstep/internal/model"
	"lockstep/replicator/internal/flow"
)

// behindAfter is the lag at which a lane's status starts to name its bottleneck.
const behindAfter = 2 * time.Second

// behindCutAfter replaces it where transactions wait for cuts, which takes seconds on a healthy link.
const behindCutAfter = 30 * time.Second

// behindAfter returns the lag at which a lane with or without transactions names its bottleneck.
func (s *cutState) behindAfter(transactional bool) time.Duration {
	if s.cuts != nil && transactional {
		return behindCutAfter
	}
	return behindAfter
}

// bottleneckLocked names the limit that a lane meets. Limits of the whole link or process come first, since they also make
// connections look slow or lanes look starved.
func (m *Manager) bottleneckLocked(l *lane, now time.Time) model.Bottleneck {
	if len(l.send.queue) == 0 && l.send.cut.waitsLocked(l.fetch.next) {
		return model.Bottleneck{Limit: model.LimitCut, Detail: "the lane waits for a cut of whole transactions", Remedy: "end what the next cut waits for"}
	}
	if detail := l.throttledLocked(now); detail != "" {
		return model.Bottleneck{Limit: model.LimitQuota, Detail: detail,
			Remedy: "raise the quota of Lockstep's user or client id (consumer_byte_rate on the source, producer_byte_rate on the target)"}
	}
	if m.fetchers.limit.Reached(now) {
		return model.Bottleneck{Limit: model.LimitLinkRate, Detail: fmt.Sprintf("the link is limited to %s", flow.PerSecond(m.tuning().BytesPerSecond)),
			Remedy: "raise the link's limits.bytes_per_second"}
	}
	if cores := runtime.GOMAXPROCS(0); m.cpu.Cores() >= 0.85*float64(cores) {
		return model.Bottleneck{Limit: model.LimitCPU, Detail: fmt.Sprintf("Lockstep uses all of its %d cores", cores),
			Remedy: "give it more cores or add nodes; larger producer batches (linger.ms) need no merging"}
	}
	if n := len(l.send.queue); n > 0 && l.holes.dueLocked(l.send.queue[n-1], l.landing.cursor) > 0 && !l.waitsForPlanLocked() {
		return model.Bottleneck{Limit: model.LimitTarget, Remedy: "run Lockstep near the target, or commit transactions less often",
			Detail: fmt.Sprintf("the lane fills holes to keep its offsets: %d markers are due, and each hole takes two round trips of %s",
				l.holes.dueLocked(l.send.queue[n-1], l.landing.cursor), flow.ShortTime(m.load.Target.RoundTrip()))}
	}
	// A lane with queued batches is limited on the target's side, any other on the source's.
	if len(l.send.queue) > 0 && l.send.via != nil {
		return m.sendBottleneckLocked(l, now)
	}
	if f := l.fetch.via; f != nil {
		if rate, slow := f.usage.SlowRate(now); slow {
			return m.load.Source.Bottleneck(sideSource, f.broker, rate)
		}
	}
	if m.fetchers.outOfMemory.Within(now, flow.SlowShown) || m.load.ShortOfMemory() {
		return model.Bottleneck{Limit: model.LimitBuffer, Detail: "the memory for records in flight is too small for the round trips, or other lanes hold it",
			Remedy: "raise limits.buffer_bytes"}
	}
	return model.Bottleneck{Limit: model.LimitSource,
		Detail: fmt.Sprintf("the lane waits for fetch responses; the round trip to the source is %s", flow.ShortTime(m.load.Source.RoundTrip())),
		Remedy: "check the source broker's load and disks"}
}

func (m *Manager) sendBottleneckLocked(l *lane, now time.Time) model.Bottleneck {
	s := l.send.via
	if len(l.send.inflight) == 0 && l.waitsForPlanLocked() {
		return model.Bottleneck{Limit: model.LimitTarget, Detail: "the lane waits for a write to the state topic", Remedy: checkTarget}
	}
	if rate, slow := s.usage.SlowRate(now); slow {
		return m.load.Target.Bottleneck(sideTarget, s.broker, rate)
	}
	if l.send.queue[0].parts != nil && len(l.send.inflight) < l.send.windowLocked(m.senders) {
		return model.Bottleneck{Limit: model.LimitCPU, Detail: "batches wait to be merged",
			Remedy: "give Lockstep more cores or add nodes; larger producer batches (linger.ms) need no merging"}
	}
	roundTrip := m.load.Target.RoundTrip()
	b := model.Bottleneck{Limit: model.LimitTarget, Remedy: checkTarget,
		Detail: fmt.Sprintf("the lane waits for produce responses of target broker %d; the round trip is %s", s.broker, flow.ShortTime(roundTrip))}
	// Larger batches help only if the round trip explains the wait, so that responses keep coming.
	if roundTrip >= flow.RequestEvery && len(l.send.inflight) > 0 && now.Sub(l.send.sentAt) < 2*roundTrip+flow.QueueTime {
		b.Remedy += "; over a distance, raise the topic's max.message.bytes and the link's merge, or run Lockstep near the target"
	}
	if limit := m.mergers.mergeLimit(l.id.Topic); limit.Cause != "" {
		extent := "off"
		if limit.Bytes > 0 {
			extent = fmt.Sprintf("limited to %d bytes", limit.Bytes)
		}
		b.Detail += fmt.Sprintf("; merging is %s because of %s", extent, limit.Cause)
		b.Remedy = checkTarget + "; for larger batches, " + limit.Remedy
	}
	return b
}

const checkTarget = "check the target broker's load and replication"
