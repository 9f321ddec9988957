package configs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/topicsync/drift"
)

// whyCannotCompact is why a mirror has unlimited retention, also after a promotion.
const whyCannotCompact = "the source topic is only compacted and the target topic is not, so retention would delete the newest record of a key"

// Why a topic that Lockstep did not create does not get the source's value. It is not removed either.
const (
	whyNotShortened = "Lockstep does not shorten retention on a topic that it did not create"
	whyNotCompacted = "Lockstep does not start compaction on a topic that holds records which it did not copy"
)

// existing is what a Mirror knows of a target topic that exists, and of the source's broker defaults. It is empty for a topic
// that is about to be created.
type existing struct {
	inherited values // what the source topic takes from its brokers; nil: not known
	target    values // the target topic's effective configs
	// fallback is what the target topic has of the recordConfigs when Lockstep sets nothing. A key is missing where that is not
	// known, or where another client has set it.
	fallback          values
	foreign           bool // Lockstep did not create the target topic
	hasForeignRecords bool // it holds records, and this link has never copied to it
	syncDisabled      bool // configs.sync is false: a promotion only takes back standby values

	srcReplicas int  // the source topic's replication factor; 0: not known
	setsMinISR  bool // the target topic does not take min.insync.replicas from its brokers

	rejections *rejectionCache // what the target is known to reject; may be nil
	topic      string          // on the target
}

// rejection says why the target does not accept a value, "" if it is not known not to.
func (e existing) rejection(key, value string) string {
	if e.rejections == nil {
		return ""
	}
	return e.rejections.reason(e.topic, key, &value)
}

// withDefaults returns the source's explicit configs, and those of its broker defaults that the target topic has to set.
func (m Mirror) withDefaults(explicit map[string]string) map[string]string {
	if m.target == nil {
		return explicit
	}
	all := merged(explicit, m.inherited).forTarget(m.target)
	out := maps.Clone(all)
	maps.DeleteFunc(out, func(key, value string) bool {
		_, isRecordConfig := recordConfigs[key]
		switch {
		case m.syncDisabled && (key == KeyMinISR || isBound(key)):
			return true
		case values(explicit).has(key):
			return false
		}
		return !isRecordConfig || !m.target.has(key) || !m.mustSetDefault(key, value, all)
	})
	// Where the source's retention was never stored, the target's default could delete what the source keeps.
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		if m.Promoted && !all.has(key) && m.target[key] == Forever && m.fallback[key] != Forever {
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
		fallback, _ = strconv.Atoi(m.target[KeyMinISR]) // 0 is not known
	}
	n, why := min(source, m.Replicas), ""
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

// mustSetDefault reports whether the target topic has to set a value that the source topic takes from its brokers. A standby sets all
// that remove records, also where both defaults are equal: the target's default can change between two passes, and what it
// removes is gone.
func (m Mirror) mustSetDefault(key, value string, source values) bool {
	switch {
	case m.Promoted && key == KeyTimestampType && value == logAppendTime: // see restamped
		return true
	case m.Promoted:
	case key == KeyCleanup, slices.Contains(retentionKeys, key) && source.applies(key):
		return true
	case isSizeLimit(key) && lowerLimit(value, m.fallback[key]): // the source may hold batches from before its limit was lowered
		return false
	}
	return !equivalent(key, &value, valueOf(m.fallback, key))
}

// keepTimestamps has a standby keep the timestamps of copied records, whatever the target's defaults are or become.
func (m Mirror) keepTimestamps(want map[string]Want, source values) {
	if m.target.has(KeyTimestampType) && !m.Exclude(KeyTimestampType) {
		w := Want{Value: createTime, State: drift.Pending}
		if source[KeyTimestampType] == logAppendTime {
			w.State, w.Why = drift.Staged, m.whyNotSynced(KeyTimestampType)
		}
		want[KeyTimestampType] = w
	}
	if m.target.has(keyDifferenceMax) && m.fallback[keyDifferenceMax] != unbounded && !m.Exclude(keyDifferenceMax) {
		want[keyDifferenceMax] = Want{Value: unbounded, State: drift.Opened, Why: whyUnbounded}
	}
}

// retainIfNotCompacted gives unlimited retention to the mirror of a compacted topic if the target does not let it be compacted.
func (m Mirror) retainIfNotCompacted(want map[string]Want, source values) {
	if !source.compacts() || source.deletes() || !m.target.deletes() || m.Exclude(KeyCleanup) {
		return
	}
	rejected := m.rejection(KeyCleanup, source[KeyCleanup]) != ""
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		// A promotion runs in a process that has seen no rejection: it keeps what the standby has.
		if !m.Exclude(key) && (rejected && m.rejection(key, Forever) == "" || m.Promoted && m.target[key] == Forever) {
			want[key] = Want{Value: Forever, State: drift.Pending, Why: whyCannotCompact}
		}
	}
}

// protectExistingRecords takes out of want what would have a topic that Lockstep did not create remove records sooner than it does.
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
			return m.target[key]
		}
		return m.fallback[key]
	}
	next := values{KeyCleanup: nextValue(KeyCleanup)}
	startsDeleting := next.deletes() && m.target.has(KeyCleanup) && !m.target.deletes()
	switch {
	case m.hasForeignRecords && next.compacts() && !m.target.compacts():
		skip(KeyCleanup, next[KeyCleanup], whyNotCompacted)
	case startsDeleting && (m.Exclude(KeyRetention) || m.Exclude(KeyRetentionBytes)):
		skip(KeyCleanup, next[KeyCleanup], whyNotShortened)
	case startsDeleting: // so far its retention had no effect
		for _, key := range []string{KeyRetention, KeyRetentionBytes} {
			want[key] = Want{Value: Forever, State: drift.Pending, Why: whyNotShortened}
		}
	}
	for _, key := range retentionKeys {
		if value := nextValue(key); lowerLimit(value, m.target[key]) {
			skip(key, value, whyNotShortened)
		}
	}
}

func isBound(key string) bool {
	return key == KeyBeforeMax || key == KeyAfterMax || key == keyDifferenceMax
}
