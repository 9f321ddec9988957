package diagnosis

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"lockstep/api"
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
	c := d.add(model.Cause{Kind: first.Reason, Severity: model.SeverityWarning, Since: first.Since, Detail: first.Detail, Cost: uncopiedText(same),
		Runbook: "lanes#temporary-conditions"})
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
	switch {
	case first.Reason == string(model.ReasonPaused):
		c.Summary, c.Detail = summary("topic", topics, " paused"), cmp.Or(d.pausedBy(first.Topic), c.Detail)
	case first.Reason == string(model.ReasonSourceDeleted):
		c.Summary, c.Detail, c.Cost = summary("topic", topics, " deleted on the source"), "", "only the target has those records"
	case first.State == string(model.StateStopped):
		c.Severity, c.Runbook = model.SeverityCritical, "lanes#stopped-lanes"
	}
	c.Next = d.remedy(c.Kind, d.laneRemedy(same, topics))
}

// laneRemedy extends the first lane's remedy to the others, or says how to list theirs.
func (d *diagnosis) laneRemedy(same []*api.Lane, topics []string) string {
	first, link := same[0], d.Link.Name
	lane, topic, remedy := link+":"+laneName(first), link+":"+first.Topic, first.Remedy
	if f := d.rejectingConfig(first.Reason, laneName(first)); f != nil {
		if _, rest, ok := strings.Cut(remedy, ", then "); ok {
			fix := f.Remedy
			if strings.Contains(f.Detail, "("+string(drift.Kept)) { // a plan names the command that needs no service, but the retry needs one anyway
				fix = "lockstep topics sync " + topic
			}
			remedy = "the mirror's " + strings.TrimPrefix(f.Items[0], first.Topic+" ") + " differs from the source's: " + fix + ", then " + rest
		}
	}
	if len(same) == 1 {
		return remedy
	}
	othersStopped := slices.ContainsFunc(d.Lanes, func(l api.Lane) bool { return l.State == string(model.StateStopped) && l.Reason != first.Reason })
	if !othersStopped && !d.plan { // a plan may be about some topics only
		all := "--link " + link + " --all"
		remedy = strings.NewReplacer("lanes retry "+lane, "lanes retry "+all, "lanes rebuild "+lane+" copies the partition", "lanes rebuild "+all+" copies the partitions").Replace(remedy)
	}
	if strings.Contains(remedy, lane) || len(topics) > 1 && (strings.Contains(remedy, topic) || strings.Contains(remedy, "--topics ")) {
		remedy += "; for the other lanes, see lockstep lanes list --link " + link + " --state " + first.Shown()
	}
	return remedy
}

// rejectingConfigs are the starts of the names of topic configs under which a mirror rejects a record.
var rejectingConfigs = map[model.Reason]string{
	model.ReasonTooLarge: "max.message.bytes", model.ReasonTimestampRefused: "message.timestamp.", model.ReasonMissingKey: "cleanup.policy",
	model.ReasonRefused: "max.decompressed.message.bytes",
}

// rejectingConfig returns the finding about a changed config of the mirror that has stopped the lane, or nil.
func (d *diagnosis) rejectingConfig(reason, lane string) *model.Finding {
	config, ok := rejectingConfigs[model.Reason(reason)]
	topic, _, _ := strings.Cut(lane, "/")
	for i, f := range d.Findings {
		if ok && f.Kind == "configs_differ" && f.Remedy != "" && strings.HasPrefix(f.Items[0], topic+" "+config) {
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
	return "the target lacks " + phrase.GroupedCount(records, "record") + " so far"
}

func (d *diagnosis) bottlenecks() {
	if d.outage() != nil {
		return
	}
	for _, b := range d.Link.Bottlenecks {
		lane := b.Topic + "/" + strconv.Itoa(int(b.Partition))
		if c := d.ofLane[lane]; c != nil && c.Kind == string(model.ReasonThrottled) {
			c.Next = d.steps(b.Remedy)
			continue
		}
		if b.Lanes > 1 {
			lane = "furthest behind: " + lane
		}
		d.add(model.Cause{Kind: "bottleneck", Severity: model.SeverityWarning, Detail: b.Detail, Next: d.steps(b.Remedy), Runbook: "lag#why-a-lane-is-behind",
			Summary: phrase.GroupedCount(b.Lanes, "lane") + " behind, bottleneck: " + b.Limit + " (" + lane + ")"})
	}
}
