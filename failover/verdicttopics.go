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
		v.Add(finding.Draft{Kind: finding.MirrorMissing, NeedsSource: true,
			Text:   "not shown by the target: the mirror was deleted, or this user may not DESCRIBE it, and it cannot be sealed",
			Remedy: model.CmdRebuildAll.On(model.Lane{Link: v.link}).In("grant DESCRIBE, or copy it again with ", "")}, model.OfTopic(name))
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
			v.Add(finding.Draft{Kind: finding.TopicExcluded, Key: "stale", Text: staleMirror + ", and a failover leaves it as it is"}, model.OfTopic(name))
		case !v.covers(name), slices.Contains(v.Hidden, name), slices.Contains(v.FailedOver, name):
		case !v.selects(name) && t.Problem == "":
			v.addExcludedTopic(name, have > 0)
		case have < max(t.Partitions, 1):
			v.addAbsentTopic(name, t, have, recent(name) && !v.waitsForResume(name))
		case have > t.Partitions && t.Partitions > 0:
			v.Add(finding.Draft{Kind: finding.MorePartitions,
				Text: "with more partitions on the target than on the source: after a failover, producers send keys to other partitions"},
				model.OfTopic(name).Saying(fmt.Sprintf("(%d, not %d)", have, t.Partitions)))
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
	e := finding.Draft{Kind: finding.TopicExcluded, Key: why, Text: "not copied: " + why}
	switch {
	case hasMirror && len(v.options.Topics) > 0:
		e = finding.Draft{Kind: finding.TopicExcluded.At(model.LevelWarning), Text: staleMirror, Remedy: model.Say("select it again, and let the link copy it first")}
		if v.options.Planned && slices.ContainsFunc(v.Lanes, func(l Lane) bool { return l.Topic == name && l.Missing() > 0 }) {
			e.Kind.Level = model.LevelUnsafe // the run would call it drained
		}
	case hasMirror:
		e.Key = "claimed"
		e.Text = "no longer selected by this configuration, which no node has applied yet: a failover includes the mirror"
		if v.options.Planned {
			e.Kind.Level = model.LevelWarning
			e.Text += ", and does not wait for its records"
			e.Remedy = model.Say("select it again; or, to leave it on the source, first run the link with this configuration")
		}
	}
	v.Add(e, model.OfTopic(name))
}

// addAbsentTopic names a selected topic of which the target has fewer partitions than the source.
func (v *verdict) addAbsentTopic(name string, t SourceTopic, have int, recent bool) {
	item := model.OfTopic(name)
	if have > 0 {
		item = item.Saying(fmt.Sprintf("(partitions %d to %d)", have, t.Partitions-1))
	}
	if recent {
		v.Add(finding.Draft{Kind: finding.TopicNew, Text: "created on the source seconds ago and not on the target yet"}, item)
		return
	}
	e := finding.Draft{Kind: finding.TopicMissing, Text: "missing on the target, with all its records", NeedsSource: true, Remedy: v.copyAdvice()}
	if t.Problem != "" {
		e.Key = model.ProblemKey(t.Problem, name)
		e.Text += ": " + t.Problem
		e.Remedy = model.TopicAdvice(t.Remedy, v.link, name).Or(model.CmdListTopics.With(v.link).In("", " shows the cause")).And(model.Say("or exclude it with topics.exclude"))
	}
	v.Add(e, item)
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

// waitsForResume reports whether the run would wait for the copy of a topic that is paused.
func (v *verdict) waitsForResume(topic string) bool {
	_, paused := v.PauseOf(topic)
	return paused && v.options.Planned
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
