package configs

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	keyDeleteRetention = "delete.retention.ms"
	keyMinCompaction   = "min.compaction.lag.ms"
	keyMaxCompaction   = "max.compaction.lag.ms"
	keyMaxMessage      = "max.message.bytes"
	// KeyMaxDecompressed limits each record of a compressed batch, from Kafka 4.4 on. The broker config has the same name.
	KeyMaxDecompressed = "max.decompressed.message.bytes"

	createTime    = "CreateTime"
	logAppendTime = "LogAppendTime"
)

// recordConfigs are the topic configs that decide which records a topic accepts and retains, and their timestamps. A mirror
// gets the source's effective value of each, even if that is a broker default. Each maps to the broker config that holds its default.
var recordConfigs = map[string]string{
	KeyCleanup:         "log.cleanup.policy",
	KeyRetention:       "log.retention.ms",
	KeyRetentionBytes:  "log.retention.bytes",
	keyDeleteRetention: "log.cleaner.delete.retention.ms",
	keyMinCompaction:   "log.cleaner.min.compaction.lag.ms",
	keyMaxCompaction:   "log.cleaner.max.compaction.lag.ms",
	KeyTimestampType:   "log.message.timestamp.type",
	KeyBeforeMax:       "log.message.timestamp.before.max.ms",
	KeyAfterMax:        "log.message.timestamp.after.max.ms",
	keyDifferenceMax:   "log.message.timestamp.difference.max.ms",
	keyMaxMessage:      "message.max.bytes",
	KeyMaxDecompressed: KeyMaxDecompressed,
}

func isSizeLimit(key string) bool { return key == keyMaxMessage || key == KeyMaxDecompressed }

// retentionKeys are the configs of which a lower value removes records sooner.
var retentionKeys = []string{KeyRetention, KeyRetentionBytes, keyDeleteRetention, keyMinCompaction}

// values are topic configs by key.
type values map[string]string

// merged returns the effective configs of a topic.
func merged(explicit, inherited map[string]string) values {
	all := make(values, len(explicit)+len(inherited))
	maps.Copy(all, inherited)
	maps.Copy(all, explicit)
	return all
}

// inherited returns the configs that a topic takes from its brokers.
func (s Settings) inherited() map[string]string {
	out := maps.Clone(s.Effective)
	maps.DeleteFunc(out, func(key, _ string) bool { return values(s.Explicit).has(key) })
	return out
}

func (v values) has(key string) bool {
	_, ok := v[key]
	return ok
}

func (v values) deletes() bool  { return slices.Contains(policies(v[KeyCleanup]), "delete") }
func (v values) compacts() bool { return slices.Contains(policies(v[KeyCleanup]), "compact") }

// expires reports whether the topic deletes records by age or size.
func (v values) expires() bool {
	return v.deletes() && (lowerLimit(v[KeyRetention], Forever) || lowerLimit(v[KeyRetentionBytes], Forever))
}

// applies reports whether the topic's cleanup policy makes use of one of the retentionKeys.
func (v values) applies(key string) bool {
	if key == KeyRetention || key == KeyRetentionBytes {
		return v.deletes()
	}
	return v.compacts()
}

// bound returns the effective value of KeyBeforeMax or KeyAfterMax, "" if it is not known. Kafka before 3.6 has only
// message.timestamp.difference.max.ms, and 3.6 to 3.9 apply that where the newer config is unbounded.
func (v values) bound(key string) string {
	if old, ok := v[keyDifferenceMax]; ok && (!v.has(key) || v[key] == unbounded) {
		return old
	}
	return v[key]
}

// TimestampBounds returns how far a record's timestamp may lie before and after the broker's clock, by a topic's effective
// configs of any Kafka version; "" where the broker has no such bound.
func TimestampBounds(effective map[string]string) (before, after string) {
	return values(effective).bound(KeyBeforeMax), values(effective).bound(KeyAfterMax)
}

// forTarget returns the configs with the timestamp bounds under the keys that the target's Kafka version has.
func (v values) forTarget(target values) values {
	before, after := TimestampBounds(v)
	out := maps.Clone(v)
	switch hasNew, hasOld := target.has(KeyBeforeMax), target.has(keyDifferenceMax); {
	case before == "" && after == "", !hasNew && !hasOld:
	case !hasNew:
		delete(out, KeyBeforeMax)
		delete(out, KeyAfterMax)
		out[keyDifferenceMax] = before
		if before == "" || lowerLimit(before, after) {
			out[keyDifferenceMax] = after
		}
	case !hasOld, !v.has(KeyBeforeMax):
		out = v.withoutOldBound()
		if hasOld {
			out[keyDifferenceMax] = v[keyDifferenceMax]
		}
	case !v.has(keyDifferenceMax):
		out[keyDifferenceMax] = unbounded
	}
	maps.DeleteFunc(out, func(key, value string) bool { return key == keyDifferenceMax && value == "" })
	return out
}

// withoutOldBound returns the configs with message.timestamp.difference.max.ms translated to the two keys that replace it.
func (v values) withoutOldBound() values {
	out := maps.Clone(v)
	delete(out, keyDifferenceMax)
	for _, key := range []string{KeyBeforeMax, KeyAfterMax} {
		if b := v.bound(key); b != "" {
			out[key] = b
		}
	}
	return out
}

// policies returns the parts of a cleanup.policy, sorted.
func policies(value string) []string {
	parts := strings.Split(strings.ReplaceAll(value, " ", ""), ",")
	slices.Sort(parts)
	return slices.Compact(parts)
}

// equivalent reports whether two values of a config have the same result; nil is equivalent only to nil.
func equivalent(key string, a, b *string) bool {
	switch {
	case a == nil || b == nil || *a == *b:
		return same(a, b)
	case key == KeyCleanup:
		return slices.Equal(policies(*a), policies(*b))
	case key == KeyRetention, key == KeyRetentionBytes:
		return strings.HasPrefix(*a, "-") && strings.HasPrefix(*b, "-")
	}
	return false
}

// lowerLimit reports whether limit a is lower than limit b. A negative value is unlimited. The result is false if either is
// not a number.
func lowerLimit(a, b string) bool {
	x, errA := parseLimit(a)
	y, errB := parseLimit(b)
	return errA == nil && errB == nil && x < y
}

func parseLimit(value string) (int64, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	if n < 0 {
		n = math.MaxInt64
	}
	return n, err
}
