package apiview

import (
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// Groups converts one pass of group sync to the API's types.
type Groups struct {
	Link string
	Pass checkpoint.Pass
	Ages checkpoint.Ages
	// Alarms is nil if no service monitors the groups.
	Alarms *checkpoint.Alarms
	// Paused is set if the link is paused. The pause, not groups.sync, is then the reason why no offsets are committed.
	Paused bool
	Now    time.Time
	// Outcomes are the groups that would skip or repeat records, in the order of their names. Without Judged, that is not known.
	Outcomes []outcome.Group
	Judged   bool
}

// All returns every group.
func (v Groups) All() []api.Group {
	var out []api.Group
	for _, s := range v.Pass.Summaries(v.Ages) {
		out = append(out, v.group(s))
	}
	return out
}

// Counts counts the groups that an operator expects to see.
func (v Groups) Counts() api.Counts {
	c := api.Counts{ByState: map[string]int{}}
	for _, s := range v.Pass.Summaries(nil) {
		if s.Shown() {
			c.Total++
			c.ByState[string(s.State)]++
		}
	}
	return c
}

// One returns a group with its offsets.
func (v Groups) One(name string) (api.GroupDetail, error) {
	s, ok := v.Pass.Summary(name, v.Ages)
	if !ok {
		return api.GroupDetail{}, noGroup(v.Link, name)
	}
	d := api.GroupDetail{Group: v.group(s), Positions: []api.GroupPosition{}}
	for _, r := range s.Rows {
		if r.Key != (checkpoint.Key{}) {
			d.Positions = append(d.Positions, v.position(s, r))
		}
	}
	return d, nil
}

func noGroup(link, name string) error {
	return api.NotFound("lockstep groups list --all --link "+link+" shows the groups", "no group %q of link %q", name, link)
}

func (v Groups) group(s checkpoint.Summary) api.Group {
	g := api.Group{Link: v.Link, Group: s.Group, TargetGroup: s.DstGroup, Type: string(s.Type), State: string(s.State), Detail: s.Detail,
		SourceState: s.SrcState, TargetState: s.DstState, Partitions: api.Counts{ByState: map[string]int{}}}
	g.Remedy, g.Advice = v.remedy(s.State, s).Fields()
	for state, n := range s.Positions {
		g.Partitions.Total += n
		g.Partitions.ByState[string(state)] = n
	}
	for i := range s.Rows {
		if topic := s.Rows[i].Topic; topic != "" && (i == 0 || topic != s.Rows[i-1].Topic) {
			g.Topics = append(g.Topics, topic)
		}
	}
	g.LagRecords, g.LagSeconds, g.LagAtLeast = api.Known(s.LagRecords), api.Seconds(s.LagSeconds), s.LagAtLeast
	g.Pipeline, g.WaitsFor, g.Outcome = s.Rows[0].Pipeline, s.Waits(), v.groupOutcome(s)
	if v.Alarms != nil {
		g.Alarms = apiAlarms(v.Alarms.Of(s.Group))
	}
	if g.Partitions.Total > 0 {
		g.RecordsAgain = &s.Again
	}
	if !s.Read.IsZero() {
		g.AgeSeconds = api.Seconds(max(0, v.Now.Sub(s.Read).Seconds()))
	}
	return g
}

func (v Groups) remedy(state checkpoint.State, group checkpoint.Summary) model.Advice {
	if state == checkpoint.StateSyncOff && v.Paused {
		return model.Pause{}.Advice(v.Link)
	}
	return group.Advice(state, v.Link)
}

func (v Groups) position(group checkpoint.Summary, r checkpoint.Row) api.GroupPosition {
	p := api.GroupPosition{Topic: r.Topic, Partition: r.Partition, TargetTopic: r.DstTopic, SourceOffset: api.Known(r.Source),
		TranslatedOffset: api.Known(r.Translated), TargetOffset: api.Known(r.Target), Translation: api.OffsetUnknown,
		State: string(r.State), Detail: r.Detail, Remedy: v.remedy(r.State, group).String(), Metadata: r.Metadata, Outcome: v.partitionOutcome(r)}
	if r.Resume != nil {
		p.HeldOffset = api.Known(r.Resume.Offset)
	}
	if r.Translated >= 0 {
		p.Translation, p.RecordsAgain = r.Kind.String(), &r.Again
		switch r.Kind {
		case offsetsync.BeforeStart:
			if !r.Unmapped { // its detail explains it
				p.NeverCopied = r.Off
			}
		case offsetsync.Ahead:
			p.Ahead = r.Off
		case offsetsync.Exact, offsetsync.Hole:
		}
	}
	records, seconds, atLeast := v.Pass.Lag(r, v.Ages)
	p.LagRecords, p.LagSeconds, p.LagAtLeast = api.Known(records), api.Seconds(seconds), atLeast
	return p
}

// GroupHistory returns a group's past committed offsets. The history holds only offsets and states, so other fields stay empty.
func GroupHistory(h *checkpoint.History, link, group string) ([]api.GroupMoment, error) {
	var out []api.GroupMoment
	for _, m := range h.Of(group) {
		a := api.GroupMoment{Link: link, Group: group, At: m.At.UTC(), Positions: []api.GroupPosition{}}
		for _, r := range m.Positions {
			a.Positions = append(a.Positions, api.GroupPosition{Topic: r.Topic, Partition: r.Partition, SourceOffset: api.Known(r.Source),
				TranslatedOffset: api.Known(r.Translated), TargetOffset: api.Known(r.Target), State: string(r.State)})
		}
		out = append(out, a)
	}
	if len(out) == 0 {
		return nil, noGroup(link, group)
	}
	return out, nil
}

func apiAlarms(as []checkpoint.Alarm) (out []api.Alarm) {
	for _, a := range as {
		out = append(out, api.Alarm{Kind: string(a.Kind), Severity: string(a.Severity), Topic: a.Topic, Detail: a.Detail, Since: a.Since.UTC()})
	}
	return out
}
