package configs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// effect describes how a differing config affects applications, and reports whether the target removes records that the source
// retains. source and target are effective configs.
func effect(key string, source, target values) (text string, destroys bool) {
	dstValue, srcValue := target[key], source[key]
	lower := lowerLimit(dstValue, srcValue)
	switch {
	case !target.has(key):
		return fmt.Sprintf("the target does not apply %s=%s", key, srcValue), false
	case key == KeyCleanup:
		return cleanupEffect(source, target)
	case slices.Contains(retentionKeys, key) && source.applies(key) && target.applies(key):
		return retentionEffect(key, lower) + fmt.Sprintf(" (%s, on the source %s)", dstValue, srcValue), lower
	case key == KeyTimestampType && dstValue == logAppendTime:
		return "the target replaces the timestamps of records with its own time", false
	case key == KeyTimestampType:
		return "new records keep their producer's timestamp instead of getting the broker's time", false
	case isBound(key) && lower:
		return "the target rejects timestamps that the source accepts", false
	case isBound(key):
		return "the target accepts timestamps that the source rejects", false
	case key == keyMaxMessage && lower:
		return fmt.Sprintf("the target rejects batches over %s bytes, which the source accepts up to %s", dstValue, srcValue), false
	case key == KeyMaxDecompressed && lower:
		return fmt.Sprintf("the target rejects compressed records of over %s bytes, which the source accepts up to %s", dstValue, srcValue), false
	case key == KeyMinISR && lower:
		return fmt.Sprintf("writes with acks=all are acknowledged by %s replicas instead of %s", dstValue, srcValue), false
	case key == KeyMinISR:
		return fmt.Sprintf("writes with acks=all fail with fewer than %s in-sync replicas instead of %s", dstValue, srcValue), false
	}
	return fmt.Sprintf("the topic has %s=%s instead of %s", key, cmp.Or(dstValue, `""`), cmp.Or(srcValue, `""`)), false
}

func cleanupEffect(source, target values) (text string, destroys bool) {
	switch {
	case target.compacts() && !source.compacts():
		return "the target compacts away records that the source keeps, and rejects records without a key", true
	case target.expires() && !source.deletes():
		return "the target deletes records by age or size that the source keeps", true
	case source.compacts() && !target.compacts():
		return "the target does not compact, so old values of a key stay", false
	}
	return fmt.Sprintf("the target cleans up by %q instead of %q", target[KeyCleanup], source[KeyCleanup]), false
}

func retentionEffect(key string, lower bool) string {
	what := "deletes records"
	switch key {
	case keyDeleteRetention:
		what = "removes tombstones"
	case keyMinCompaction:
		what = "compacts records"
	}
	if lower {
		return "the target " + what + " that the source keeps"
	}
	return "the target " + what + " later than the source, or never"
}

// setCommand returns the kafka-configs.sh command that sets a config on the target topic.
func (s topicState) setCommand(key, value string) model.Advice {
	pair := key + "=" + value
	if strings.Contains(value, ",") {
		pair = key + "=[" + value + "]"
	}
	if strings.ContainsAny(pair, "[]{}*\"' $&;|<>()") {
		pair = "'" + strings.ReplaceAll(pair, "'", `'\''`) + "'"
	}
	return s.alterCommand("--add-config " + pair)
}

func (s topicState) alterCommand(change string) model.Advice {
	return model.Command{Line: fmt.Sprintf("kafka-configs.sh --bootstrap-server %s --alter --entity-type topics --entity-name %s %s", s.bootstrapServer, s.Dst, change)}.In("", "")
}

func (s topicState) item(key string) drift.Item {
	return drift.Item{Kind: drift.Config, Topic: s.Src, DstTopic: s.Dst, Name: key}
}
