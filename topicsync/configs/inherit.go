package configs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/topicsync/drift"
)

// whyCannotCompact is the reason for unlimited retention that outlasts a promotion.
const whyCannotCompact = "the source topic is only compacted and the target topic is not, so retention would delete the newest record of a key"

// The reasons why a topic that Lockstep did not create does not get the source's value. Its current value is not deleted either.
const (
	whyNotShortened = "Lockstep does not shorten retention on a topic that it did not create"
	whyNotCompacted = "Lockstep does not start compaction on a topic that holds records which it did not copy"
)

// existing holds a Mirror's inputs from an existing target topic and from the source's broker defaults. It is zero for a topic
// that is about to be created.
type existing struct {
	inherited    values // the source topic's inherited configs; nil: unknown
	dstEffective values // the target topic's effective configs
	// fallback holds the values that the target topic's recordConfigs have if Lockstep does not set them. A key is missing if its
	// value is unknown, or if another client has set it.
	fallback          values
	foreign           bool // Lockstep did not create the target topic and may not shorten its retention
	hasForeignRecords bool // the target topic is not empty, and this link has never copied to it
	syncDisabled      bool // configs.sync is false: a promotion only replaces standby values

	srcReplicas int  // the source topic's replication factor; 0: not known
	setsMinISR  bool // the target topic does not take min.insync.replicas from its brokers

	rejections *rejectionCache // may be nil
	topic      string          // on the target
}

// rejection returns the target's reason for rejecting a value, or "" if no rejection is cached.
func (e existing) rejection(key, value string) string {
	if e.rejections == nil {
		return ""
	}
	return e.rejections.reason(e.topic, key, &value)
}

// withDefaults returns the source's explicit configs, and those of its broker defaults that the target topic has to set.
func (m Mirror) withDefaults(explicit map[string]string) map[string]string {
	if m.dstEffective == nil {
		return explicit
	}
	all := merged(explicit, m.inherited).forTarget(m.dstEffective)
	out := maps.Clone(all)
	maps.DeleteFunc(out, func(key, value string) bool {
		_, isRecordConfig := recordConfigs[key]
		switch {
		case m.syncDisabled && (key == KeyMinISR || isBound(key)):
			return true
		case values(explicit).has(key):
			return false
		}
		return !isRecordConfig || !m.dstEffective.has(key) || !m.mustSetDefault(key, value, all)
	})
	// If the source's retention was never stored, the target's default could delete records that the source retains.
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		if m.Promoted && !all.has(key) && m.dstEffective[key] == Forever && m.fallback[key] != Forever {
			out[key] = Forever
		}
	}
	return out
}

// inheritMinISR adds the source brokers' default of min.insync.replicas where the target's is lower. A mirror with fewer replicas
// than its source keeps one to spare, or any broker's restart would block its writes.
func (m Mirror) inheritMinISR(want map[string]Want) {
	source, err := strconv.Atoi(m.inherited[KeyMinISR])
	if _, explicit := want[KeyMinISR]; explicit || err != nil || m.syncDisabled || m.Exclude(KeyMinISR) {
		return
	}
	fallback := m.MinISR
	if !m.setsMinISR {
		fallback, _ = strconv.Atoi(m.dstEffective[KeyMinISR]) // 0 means unknown
	}
	n := min(source, m.Replicas)
	why := ""
	if m.srcReplicas == 0 || m.Replicas < m.srcReplicas {
		n = min(source, m.Replicas-1)
	}
	if n < source {
		why = fmt.Sprintf("the source requires %d, and the mirror has no more than %d replicas", source, m.Replicas)
	}
	if n > max(fallback, 1) {
		want[KeyMinISR] = Want{Value: strconv.Itoa(n), State: drift.Pending, Why: why}
	}
}

// mustSetDefault reports whether the target topic has to set a value that the source topic inherits. A standby sets every
// config that removes records, even if both defaults are equal: the target's default can change between two passes, and a
// deletion cannot be undone.
func (m Mirror) mustSetDefault(key, value string, source values) bool {
	switch {
	case m.Promoted && key == KeyTimestampType && value == logAppendTime: // logAppendTimeItem recognises a promoted topic by this write
		return true
	case m.Promoted:
	case key == KeyCleanup, slices.Contains(retentionKeys, key) && source.applies(key):
		return true
	case isSizeLimit(key) && lowerLimit(value, m.fallback[key]): // the source may hold batches from before its limit was lowered
		return false
	}
	return !equivalent(key, &value, valueOf(m.fallback, key))
}

// keepTimestamps adds the configs by which a standby keeps the timestamps of copied records, whatever the target's defaults
// are or become.
func (m Mirror) keepTimestamps(want map[string]Want, source values) {
	if m.dstEffective.has(KeyTimestampType) && !m.Exclude(KeyTimestampType) {
		w := Want{Value: createTime, State: drift.Pending}
		if source[KeyTimestampType] == logAppendTime {
			w.State, w.Why = drift.Staged, m.whyNotSynced(KeyTimestampType)
		}
		want[KeyTimestampType] = w
	}
	if m.dstEffective.has(keyDifferenceMax) && m.fallback[keyDifferenceMax] != unbounded && !m.Exclude(keyDifferenceMax) {
		want[keyDifferenceMax] = Want{Value: unbounded, State: drift.Opened, Why: whyUnbounded}
	}
}

// retainIfNotCompacted gives unlimited retention to the mirror of a compacted topic if the target rejects compaction.
func (m Mirror) retainIfNotCompacted(want map[string]Want, source values) {
	if !source.compacts() || source.deletes() || !m.dstEffective.deletes() || m.Exclude(KeyCleanup) {
		return
	}
	rejected := m.rejection(KeyCleanup, source[KeyCleanup]) != ""
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		// A promotion runs in a process that has cached no rejection, so it keeps the standby's unlimited retention.
		if !m.Exclude(key) && (rejected && m.rejection(key, Forever) == "" || m.Promoted && m.dstEffective[key] == Forever) {
			want[key] = Want{Value: Forever, State: drift.Pending, Why: whyCannotCompact}
		}
	}
}

// protectExistingRecords adjusts want so that a topic that Lockstep did not create removes records no sooner than it does now.
// Skipped configs are added to left.
func (m Mirror) protectExistingRecords(want map[string]Want, left map[string]Left) {
	skip := func(key, value, why string) {
		delete(want, key)
		left[key] = Left{key, value, why}
	}
	nextValue := func(key string) string {
		if w, ok := want[key]; ok {
			return w.Value
		}
		if m.Exclude(key) {
			return m.dstEffective[key]
		}
		return m.fallback[key]
	}
	next := values{KeyCleanup: nextValue(KeyCleanup)}
	startsDeleting := next.deletes() && m.dstEffective.has(KeyCleanup) && !m.dstEffective.deletes()
	switch {
	case m.hasForeignRecords && next.compacts() && !m.dstEffective.compacts():
		skip(KeyCleanup, next[KeyCleanup], whyNotCompacted)
	case startsDeleting && (m.Exclude(KeyRetention) || m.Exclude(KeyRetentionBytes)):
		skip(KeyCleanup, next[KeyCleanup], whyNotShortened)
	case startsDeleting: // the topic's retention had no effect so far
		for _, key := range []string{KeyRetention, KeyRetentionBytes} {
			want[key] = Want{Value: Forever, State: drift.Pending, Why: whyNotShortened}
		}
	}
	for _, key := range retentionKeys {
		if value := nextValue(key); lowerLimit(value, m.dstEffective[key]) {
			skip(key, value, whyNotShortened)
		}
	}
}

// isBound reports whether a config limits how far a record's timestamp may be from the broker's clock.
func isBound(key string) bool {
	return key == KeyBeforeMax || key == KeyAfterMax || key == keyDifferenceMax
}
