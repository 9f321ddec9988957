package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// newTopicGrace is how long a new topic or partition may take to reach the target and still count as lag.
const newTopicGrace = 10 * time.Second

const staleMirror = "no longer selected by the configuration: the mirror lacks everything written since"

// checkTopics accounts for every topic and partition of the source.
func (v *verdict) checkTopics() {
	for _, name := range v.Hidden {
		v.add(draft{kind: finding.MirrorMissing, noun: "topic", needsSource: true,
			text:   "not shown by the target: the mirror was deleted, or this user may not DESCRIBE it, and it cannot be sealed",
			remedy: model.CmdRebuildAll.On(model.Lane{Link: v.link}).In("grant DESCRIBE, or copy it again with ", "")}, name)
	}
	onTarget := make(map[string]int)
	for _, lanes := range byTopic(v.Lanes) {
		onTarget[lanes[0].Topic] = len(lanes)
	}
	recent := v.recent()
	for _, name := range slices.Sorted(maps.Keys(v.Inventory.Topics)) {
		t, have := v.Inventory.Topics[name], onTarget[name]
		switch {
		case slices.Contains(v.scope.Excluded, name):
			v.add(draft{kind: finding.TopicExcluded, key: "stale", noun: "topic", text: staleMirror + ", and a failover leaves it as it is"}, name)
		case !v.covers(name), slices.Contains(v.Hidden, name), slices.Contains(v.FailedOver, name):
		case !v.selects(name) && t.Problem == "":
			v.addExcludedTopic(name, have > 0)
		case have < max(t.Partitions, 1):
			v.addAbsentTopic(name, t, have, recent(name))
		case have > t.Partitions && t.Partitions > 0:
			v.add(draft{kind: finding.MorePartitions, noun: "topic",
				text: "with more partitions on the target than on the source: after a failover, producers send keys to other partitions"},
				fmt.Sprintf("%s (%d, not %d)", name, have, t.Partitions))
		}
	}
}

// addExcludedTopic reports a topic that the link does not select. One with a mirror is in the scope all the same: a wave names
// it, or no node has released it yet.
func (v *verdict) addExcludedTopic(name string, hasMirror bool) {
	by, why := v.Link.Excludes(name)
	if !hasMirror && (by == config.ExcludedInternal || strings.HasPrefix(name, "lockstep.")) {
		return
	}
	e := draft{kind: finding.TopicExcluded, key: why, noun: "topic", text: "not copied: " + why}
	switch {
	case hasMirror && len(v.options.Topics) > 0:
		e = draft{kind: finding.TopicExcluded.At(model.LevelWarning), noun: "topic", text: staleMirror, remedy: model.Say("select it again, and let the link copy it first")}
		if v.options.Planned && slices.ContainsFunc(v.Lanes, func(l Lane) bool { return l.Topic == name && l.Missing() > 0 }) {
			e.kind.Level = model.LevelUnsafe // the run would call it drained
		}
	case hasMirror:
		e.key = "claimed"
		e.text = "no longer selected by this configuration, which no node has applied yet: a failover includes the mirror"
		if v.options.Planned {
			e.kind.Level = model.LevelWarning
			e.text += ", and does not wait for its records"
			e.remedy = model.Say("select it again; or, to leave it on the source, first run the link with this configuration")
		}
	}
	v.add(e, name)
}

// addAbsentTopic names a selected topic of which the target has fewer partitions than the source.
func (v *verdict) addAbsentTopic(name string, t SourceTopic, have int, recent bool) {
	item := name
	if have > 0 {
		item = fmt.Sprintf("%s (partitions %d to %d)", name, have, t.Partitions-1)
	}
	if recent {
		v.add(draft{kind: finding.TopicNew, noun: "topic", text: "created on the source seconds ago and not on the target yet"}, item)
		return
	}
	e := draft{kind: finding.TopicMissing, noun: "topic", text: "missing on the target, with all its records", needsSource: true, remedy: v.copyAdvice()}
	if t.Problem != "" {
		e.key = strings.ReplaceAll(t.Problem, name, "")
		e.text += ": " + t.Problem
		e.remedy = model.TopicAdvice(t.Remedy, v.link, name).Or(model.CmdListTopics.With(v.link).In("", " shows the cause")).And(model.Say("or exclude it with topics.exclude"))
	}
	v.add(e, item)
}

// copyAdvice is the remedy for missing data that a running link would copy automatically.
func (v *verdict) copyAdvice() model.Advice {
	if v.Running {
		return model.CmdValidate.With().In("wait for the link to copy it; if it does not, ", " checks the clusters")
	}
	if v.linkRunning() {
		return model.CmdStatus.With().In("", " shows what the link waits for")
	}
	return model.CmdRun.With().In("", " copies it")
}

// recent returns a function that reports whether a topic, or some of its partitions, had only just appeared when the source was
// last seen.
func (v *verdict) recent() func(topic string) bool {
	seen := v.At
	if v.Source != nil {
		_, seen = v.asOf()
	}
	return func(topic string) bool {
		t := v.Inventory.Topics[topic]
		return t.Problem == "" && !t.Grown.IsZero() && !seen.IsZero() && seen.Sub(t.Grown) < newTopicGrace
	}
}
