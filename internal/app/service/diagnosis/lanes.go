package diagnosis

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

func laneName(l *api.Lane) string { return l.Topic + "/" + strconv.Itoa(int(l.Partition)) }

// lanes adds one cause for all lanes with the same state and reason, unless another cause explains them.
func (d *diagnosis) lanes() {
	outage, link := d.outage(), d.find(d.Link.Reason)
	deleted := make(map[string]bool)
	for i := range d.Lanes {
		if l := &d.Lanes[i]; l.Partition == 0 && l.SourceDeleted() {
			deleted[l.Topic] = true
		}
	}
	for _, same := range groupBy(d.Lanes, func(l *api.Lane) string {
		switch {
		case l.Reason == "", l.Reason == string(model.ReasonFailedOver), d.ofLane[laneName(l)] != nil:
		case l.SourceDeleted() && !deleted[l.Topic]: // the topic was recreated with fewer partitions, which the verdict reports
		case l.Reason == d.Link.Reason:
			d.ofLane[laneName(l)] = link
		case outage != nil && waitsForBroker(l):
			d.ofLane[laneName(l)] = outage
		default:
			return l.State + " " + l.Reason
		}
		return ""
	}) {
		d.addLanes(same)
	}
}

// waitsForBroker reports whether a broker that does not respond would explain the lane's state.
func waitsForBroker(l *api.Lane) bool {
	reasons := []model.Reason{model.ReasonNetwork, model.ReasonLeaderUnavailable, model.ReasonMinISR, model.ReasonStateTopic, model.ReasonUnsealed}
	return l.State != string(model.StateStopped) && slices.Contains(reasons, model.Reason(l.Reason))
}

func (d *diagnosis) addLanes(same []*api.Lane) {
	first := same[0]
	kind := finding.LaneBlocked.At(model.LevelWarning)
	if first.State == string(model.StateStopped) && !first.SourceDeleted() {
		kind = finding.LaneStopped
	}
	c := d.add(kind, model.Cause{Kind: first.Reason, Since: first.Since, Detail: first.Detail, Cost: uncopiedText(same)})
	var topics []string
	for _, l := range same {
		name := laneName(l)
		c.Items, topics, d.ofLane[name] = append(c.Items, name), append(topics, l.Topic), c
		if !l.Since.IsZero() && l.Since.Before(c.Since) {
			c.Since = l.Since
		}
	}
	topics = slices.Compact(topics)
	c.Summary = summary("lane", c.Items, " "+first.State+": "+first.Reason)
	switch first.Reason {
	case string(model.ReasonPaused):
		c.Summary = summary("topic", topics, " paused")
		d.describePause(c, first.Topic)
	case string(model.ReasonPadding):
		c.Summary = summary("lane", c.Items, " being padded up to the source's start offset")
		c.Cost = "no record is copied until that is done"
	case string(model.ReasonSourceDeleted):
		c.Summary = summary("topic", topics, " deleted on the source")
		c.Detail = ""
		c.Cost = "only the target has those records"
	}
	config := d.rejectingConfig(first)
	d.ofConfig[config] = cmp.Or(d.ofConfig[config], c)
	c.Next = steps(c.Kind, d.laneAdvice(same, config))
}

func (d *diagnosis) adviceOf(l *api.Lane) model.Advice {
	return model.LaneAdviceOf(l.Remedy, l.Advice, model.Reason(l.Reason), model.Lane{Link: d.Link.Name, Topic: l.Topic, Partition: l.Partition})
}

// laneAdvice extends the first lane's remedy to the others, or says how to list theirs. config is nil unless one has stopped them.
func (d *diagnosis) laneAdvice(same []*api.Lane, config *model.Finding) model.Advice {
	first, link := same[0], model.Lane{Link: d.Link.Name}
	advice, last := slices.Clone(d.adviceOf(first)), d.adviceOf(same[len(same)-1])
	othersStopped := slices.ContainsFunc(d.Lanes, func(l api.Lane) bool { return l.State == string(model.StateStopped) && l.Reason != first.Reason })
	all := len(same) > 1 && !othersStopped && !d.plan // a plan may be about some topics only
	covered := true
	for i, c := range advice {
		switch {
		case all && c.Orders(model.OrderRetry):
			advice[i].Command = model.CmdRetryAll.On(link)
		case all && c.Orders(model.OrderRebuild):
			advice[i].Command = model.CmdRebuildAll.On(link)
			advice[i].After = " copies the partitions again from the source"
		case c.Line != "" && (i >= len(last) || last[i].Line != c.Line):
			covered = false
		}
	}
	if config != nil && len(advice) > 0 && advice[0].Orders(model.OrderRetry) {
		fix := model.AdviceOf(config.Remedy, config.Advice)
		if config.Reason == string(drift.Kept) { // a plan names the command that needs no service, but the retry needs one anyway
			fix = model.CmdSyncTopic.On(model.Lane{Link: link.Link, Topic: first.Topic}).In("", "")
		}
		advice[0].Before = "then "
		advice = fix.Prefixed("the mirror's " + config.Subjects[0].Config + " differs from the source's: ").And(advice)
	}
	if first.Reason == string(model.ReasonNotEmpty) {
		advice = model.Say("if applications use that topic on " + d.Link.Target + ", neither adopt nor delete it: add it to topics.exclude of link " + link.Link).And(advice)
	}
	if !covered {
		return advice.And(model.CmdLanesInState.With(link.Link, first.Shown()).In("for the other lanes, see ", ""))
	}
	return advice
}

// rejectingConfigs are the starts of the names of topic configs under which a mirror rejects a record.
var rejectingConfigs = map[model.Reason]string{
	model.ReasonTooLarge: "max.message.bytes", model.ReasonTimestampRefused: "message.timestamp.", model.ReasonMissingKey: "cleanup.policy",
	model.ReasonRefused: "max.decompressed.message.bytes",
}

// rejectingConfig returns the finding about a changed config of the mirror that has stopped the lane, or nil.
func (d *diagnosis) rejectingConfig(l *api.Lane) *model.Finding {
	config, ok := rejectingConfigs[model.Reason(l.Reason)]
	for i, f := range d.Findings {
		if ok && f.Kind == finding.ConfigsDiffer.Name && f.Remedy != "" && f.Subjects[0].Topic == l.Topic && strings.HasPrefix(f.Subjects[0].Config, config) {
			return &d.Findings[i]
		}
	}
	return nil
}

func uncopiedText(lanes []*api.Lane) string {
	var records int64
	for _, l := range lanes {
		if l.LagRecords == nil {
			return "how many records the target lacks is not known"
		}
		records += *l.LagRecords
	}
	if records == 0 {
		return "new records do not reach the target"
	}
	return "the target lacks up to " + phrase.GroupedCount(records, "record") + " so far"
}

func (d *diagnosis) bottlenecks() {
	if d.outage() != nil {
		return
	}
	for _, b := range d.Link.Bottlenecks {
		lane := b.Topic + "/" + strconv.Itoa(int(b.Partition))
		if c := d.ofLane[lane]; c != nil && c.Kind == string(model.ReasonThrottled) {
			c.Next = model.Say(b.Remedy).Steps()
			continue
		}
		if b.Lanes > 1 {
			lane = "furthest behind: " + lane
		}
		d.add(finding.Bottleneck, model.Cause{Detail: b.Detail, Next: model.Say(b.Remedy).Steps(),
			Summary: phrase.GroupedCount(b.Lanes, "lane") + " behind, bottleneck: " + b.Limit + " (" + lane + ")"})
	}
}
