package replicator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const (
	// isrEvery is how often the ISRs are checked of lanes that wait for the target. Other lanes cost no request.
	isrEvery = 2 * time.Second
	// isrTimeout bounds one such check.
	isrTimeout = 5 * time.Second

	keyMinISR = "min.insync.replicas"
)

// watchISRs finds out whether lanes wait for a partition that is below min.insync.replicas. Produce responses do not say which
// replicas are missing, and a leader that cannot shrink its ISR sends none at all.
func (ss *senders) watchISRs(ctx context.Context) {
	waits, topics := make(map[*lane][]kafka.Part), make(map[string]bool)
	now := ss.now()
	for _, l := range ss.all() {
		for _, p := range l.awaitedParts(now) {
			waits[l] = append(waits[l], p)
			topics[p.Topic] = true
		}
	}
	if len(waits) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, isrTimeout)
	defer cancel()
	// After an error meta lists no partitions, which clears the findings: an earlier one must not hide that the cluster is gone.
	meta, _ := ss.opt.Target.Metadata(ctx, slices.Collect(maps.Keys(topics))...)
	minISR := ss.minISRs(ctx, meta)
	for l, parts := range waits {
		text := ""
		for _, p := range parts {
			if part, ok := meta.Topics[p.Topic].Part(p.Partition); ok && text == "" {
				text = belowMinISR(p.Topic, part, minISR[p.Topic])
			}
		}
		l.target.noteISR(text)
	}
}

// awaitedParts returns the target partitions that the lane cannot write: its mirror's, and its partition of the state topic.
func (l *lane) awaitedParts(now time.Time) (parts []kafka.Part) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fails := l.fault.activeLocked() && !l.fault.atSource && l.phase.active()
	if fails || l.awaitsResponseLocked() && now.Sub(l.send.sentAt) >= hungAfter {
		parts = append(parts, l.dstPart())
	}
	planOverdue := l.plan.writes > 0 && l.waitsForPlanLocked() && l.source.waitedLocked(l.landing.cursor.Src, now) >= hungAfter
	if planOverdue || fails && l.fault.cause.reason == model.ReasonStateTopic {
		parts = append(parts, kafka.Part{Topic: statelog.Topic(l.id.Link), Partition: statelog.PartitionOf(l.id.Topic, l.id.Partition)})
	}
	if len(parts) == 0 {
		l.target.belowMinISR = ""
	}
	return parts
}

// minISRs returns min.insync.replicas of the topics that have a replica out of sync, as far as it can be read.
func (ss *senders) minISRs(ctx context.Context, meta kafka.Meta) map[string]int {
	var topics []string
	broker := kafka.AnyBroker
	for name, t := range meta.Topics {
		if i := slices.IndexFunc(t.Parts, func(p kafka.PartMeta) bool { return p.Leader >= 0 && len(p.ISR) < len(p.Replicas) }); i >= 0 {
			topics = append(topics, name)
			broker = t.Parts[i].Leader // this broker is known to be up
		}
	}
	described, _ := ss.opt.Target.DescribeTopics(ctx, broker, topics, keyMinISR) // if that fails, the lane keeps showing the produce error
	out := make(map[string]int, len(described))
	for _, d := range described {
		value, _ := d.Value(keyMinISR)
		out[d.Name], _ = strconv.Atoi(value)
	}
	return out
}

// belowMinISR says how a partition with a leader falls short of minISR, or "" if it does not.
func belowMinISR(topic string, p kafka.PartMeta, minISR int) string {
	missing := slices.DeleteFunc(slices.Sorted(slices.Values(p.Replicas)), func(id int32) bool { return slices.Contains(p.ISR, id) })
	if p.Leader < 0 || len(p.ISR) >= minISR || len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("target %s/%d has %d of %d replicas in sync, below %s=%d: %s",
		topic, p.Partition, len(p.ISR), len(p.Replicas), keyMinISR, minISR, kafka.BrokersAre(missing, "out of sync"))
}
