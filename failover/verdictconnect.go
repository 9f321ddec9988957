package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// A source connector stores an offset after its records are acknowledged. Partitions are copied independently, so the target can
// have the offset and lack the records, which the connector then never produces again.

const (
	// clockMargin is by how much the clocks of Connect's workers and of Lockstep may differ.
	clockMargin = 5 * time.Minute
	// longestTransaction is the default of transaction.max.timeout.ms. An open transaction hides acknowledged records for that long.
	longestTransaction = 15 * time.Minute
)

// connectOffsets is the result of searching the mirrors for Kafka Connect's offsets topics. Topics have their names on the source.
type connectOffsets struct {
	topics map[string][]kafka.Part // Connect's offsets topics, with their partitions on the target
	others []string                // the link's other topics
	err    error                   // why there may be more offsets topics
}

// findConnectOffsets searches all mirrors, also those outside a wave. A planned failover of the whole link needs no search.
func (s *Standby) findConnectOffsets(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope) connectOffsets {
	if o.Planned && len(o.Topics) == 0 {
		return connectOffsets{}
	}
	ctx, done := waiting.Optional(ctx, listTimeout)
	defer done()
	lanes, meta, listErr := s.mirrorPartitions(ctx, linkstate.Scope{Excluded: scope.Excluded})
	mirrors, err := connect.OffsetsTopics(ctx, s.Dst, ledPartitions(lanes, meta))
	c := connectOffsets{topics: make(map[string][]kafka.Part), err: cmp.Or(listErr, err)}
	selects := selector(s.Link)
	for id, part := range lanes {
		if slices.Contains(mirrors, part.Topic) {
			c.topics[id.Topic] = append(c.topics[id.Topic], part)
		} else if id.Partition == 0 && selects(id.Topic) {
			c.others = append(c.others, id.Topic)
		}
	}
	return c
}

func ledPartitions(lanes map[model.Lane]kafka.Part, meta kafka.Meta) []kafka.Part {
	return slices.DeleteFunc(slices.Collect(maps.Values(lanes)), func(p kafka.Part) bool {
		m, _ := meta.Topics[p.Topic].Part(p.Partition)
		return m.Leader < 0 // a leaderless partition has a finding of its own
	})
}

// writtenSince reports whether one of the target's partitions has a record of that time or later, or may have.
func (s *Standby) writtenSince(ctx context.Context, parts []kafka.Part, since time.Time) bool {
	ctx, done := waiting.Optional(ctx, listTimeout)
	defer done()
	firsts, unfinished := logscan.FirstAt(ctx, s.Dst, parts, since.UnixMilli(), false)
	for _, o := range firsts {
		if o.Err != nil || o.Offset >= 0 {
			return true
		}
	}
	return len(unfinished) > 0
}

// findings names the offsets topics that may be ahead of the link's other topics after a failover.
func (c connectOffsets) findings(p *Picture, o model.FailoverOptions, writtenSince func([]kafka.Part, time.Time) bool) (out []model.Finding) {
	if c.err != nil {
		out = append(out, finding.ConnectUnchecked.New("not all mirrors were searched for Kafka Connect's source offsets: "+c.err.Error(),
			model.Say("if you run source connectors, see lockstep runbook connect")))
	}
	if len(c.topics) == 0 {
		return out
	}
	var separated, ahead []string
	complete := c.completeUpTo(p)
	for _, topic := range slices.Sorted(maps.Keys(c.topics)) {
		switch {
		case c.separates(p, o.Topics, topic):
			separated = append(separated, topic)
		case o.Planned:
		case complete.Equal(p.At) && !p.linkRunning(): // no record is missing, and no later offset will arrive
		case !complete.IsZero() && p.Source != nil && !writtenSince(c.topics[topic], complete.Add(-clockMargin)):
			// The source is down, and all copied connector offsets are from before the time up to which the records are complete.
		default:
			ahead = append(ahead, topic)
		}
	}
	known, rewind := "", "rewind the source connectors after the failover"
	if !complete.IsZero() {
		known = "; the other topics are complete up to about " + timeText(complete)
		rewind += " to offsets from before that time"
	}
	if p.Source == nil {
		rewind = "use --planned, or " + rewind
	}
	return slices.Concat(out, offsetsAhead(ahead, known, rewind),
		offsetsAhead(separated, ", because --topics separates them", "fail over a Connect cluster's topics and those that its source connectors write in one wave"))
}

func offsetsAhead(topics []string, more, remedy string) []model.Finding {
	if len(topics) == 0 {
		return nil
	}
	noun := "topic "
	if len(topics) > 1 {
		noun = "topics "
	}
	return []model.Finding{finding.ConnectOffsetsAhead.New("Kafka Connect's source offsets in "+noun+phrase.ListUpTo(namedItems, topics)+" may be ahead of the connectors' records on the target"+more,
		model.Say(remedy), topics...)}
}

// separates reports whether a wave takes an offsets topic without another topic, or the reverse.
func (c connectOffsets) separates(p *Picture, wave []string, offsets string) bool {
	inWave := slices.Contains(wave, offsets)
	return !slices.Contains(p.FailedOver, offsets) && slices.ContainsFunc(c.others, func(other string) bool {
		return slices.Contains(wave, other) != inWave && !slices.Contains(p.FailedOver, other)
	})
}

// completeUpTo returns the time up to which the target has all records of c.others, or zero if any record is or may be
// missing. A lane's lag cannot supply the time then, because it omits the age of a backlog that a node found when it started.
func (c connectOffsets) completeUpTo(p *Picture) time.Time {
	at := p.At
	for _, r := range lagRisks(*p) {
		switch _, offsets := c.topics[r.Topic]; {
		case offsets, slices.Contains(p.FailedOver, r.Topic):
		case r.Records == nil || *r.Records > 0 || r.AsOf.IsZero():
			return time.Time{}
		case r.AsOf.Before(at):
			at = r.AsOf
		}
	}
	if slices.ContainsFunc(p.Lanes, func(l Lane) bool { return l.Seen.Transactional }) {
		return at.Add(-longestTransaction)
	}
	return at
}

// excludedSinks returns a predicate for the groups that groups.connect_sinks excludes. A failover ignores their stored
// offsets, since the target may have its own sinks of those names.
func excludedSinks(link config.Link) func(group string) bool {
	filter, err := link.Groups.Filter()
	if err != nil {
		return func(string) bool { return false } // a loaded configuration has valid patterns
	}
	return xslices.Cached(filter.NeedsConnectSinks) // it is called for each partition
}

// addOfGroup adds a finding about a group's offsets on the target. If the group may be the target's own, the remedy also names
// the configuration key that stops syncing it.
func (v *verdict) addOfGroup(e finding.Draft, s model.Subject) {
	if filter, err := v.Link.Groups.Filter(); err == nil && filter.SyncsAsSink(s.Group) {
		e.Key += " sink"
		e.Remedy = e.Remedy.And(model.Say("if the target has its own Connect cluster with such a sink, set groups.connect_sinks: false instead"))
	} else if e.Remedy.String() == stopMembers {
		e.Remedy = e.Remedy.And(model.Say("if they are the target's own application, add the group to groups.exclude instead"))
	}
	v.Add(e, s)
}
