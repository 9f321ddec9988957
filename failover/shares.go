package failover

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/replicator"
)

// Share groups are not synced. Kafka's own tool sets their start on the target, but only to a time or to either end of the log.

// shareMargin is by how much the timestamp of a record that is not copied yet may precede the last sight of the source. It is
// a producer's default delivery.timeout.ms.
const shareMargin = 2 * time.Minute

// shareBacklog is what a share group has not acknowledged in one mirror partition.
type shareBacklog struct {
	lane          *Lane
	from, records int64
}

func (p *Picture) shareBacklogs(group string, lanes map[checkpoint.Key]*Lane) (out []shareBacklog) {
	for _, part := range p.reads[group].Partitions {
		if l := lanes[part.Key()]; l != nil && !l.Moved && !l.deleted() {
			b := shareBacklog{lane: l, from: l.TargetStart}
			if l.State.Map != nil {
				o := outcome.Partition{Map: l.State.Map, TargetStart: l.TargetStart}.AtLatest(part.Offset)
				b.from, b.records = o.Best, o.Unset
			}
			out = append(out, b)
		}
	}
	return out
}

// findShareTimes returns for each share group a time from which it skips no record on the target. It reads the first record of
// each backlog from the mirror, and leaves a group out if that fails.
func (s *Standby) findShareTimes(ctx context.Context, p *Picture) map[string]time.Time {
	var names []string
	for name, g := range p.reads {
		if g.Share {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	ctx, done := waiting.Optional(ctx, sourceTimeout)
	defer done()
	times, lanes := make(map[string]time.Time), p.lanesByKey()
	for _, name := range names {
		backlogs := p.shareBacklogs(name, lanes)
		each := make([]time.Time, len(backlogs))
		parallel.For(len(backlogs), 16, func(i int) { each[i] = s.backlogTime(ctx, backlogs[i], p.At) })
		since := p.At
		for _, at := range each {
			if at.Before(since) {
				since = at
			}
		}
		if !since.IsZero() {
			times[name] = since
		}
	}
	return times
}

// backlogTime returns a time that is not after the timestamp of the backlog's first record, or the zero time.
func (s *Standby) backlogTime(ctx context.Context, b shareBacklog, now time.Time) time.Time {
	if b.records == 0 {
		if !b.lane.AsOf.IsZero() {
			now = b.lane.AsOf
		}
		return now.Add(-shareMargin - time.Duration(max(0, b.lane.Lag)*float64(time.Second)))
	}
	first := b.lane.State.Map.SpanFromTarget(b.from).Dst
	for h, err := range replicator.Headers(ctx, s.Dst, b.lane.Part, first, first+1) {
		if at := min(h.BaseTimestamp, h.MaxTimestamp); err == nil && at > 0 {
			return time.UnixMilli(at)
		}
		break
	}
	return time.Time{}
}

// addShareGroup adds the finding of a share group, with its backlog. It reports false if the group reads none of the failover's topics.
func (v *verdict) addShareGroup(name, onTarget string) bool {
	backlogs := xslices.Filter(v.shareBacklogs(name, v.lanesByKey()), func(b shareBacklog) bool { return v.covers(b.lane.Topic) })
	if len(backlogs) == 0 {
		return false
	}
	subject := model.OfGroup(name)
	for _, b := range backlogs {
		subject.Records += b.records
	}
	to, effect := "--to-earliest", "delivers all records again; the plan of a failover names a later start"
	if since, known := v.shareSince[name]; known {
		to, effect = "--to-datetime "+since.UTC().Format("2006-01-02T15:04:05.000Z"), "skips no record, and may deliver some again"
	}
	topics := xslices.SortedKeys(backlogs, func(b shareBacklog) string { return b.lane.Part.Topic })
	v.Add(finding.Draft{Kind: finding.GroupUnsupported.For(string(checkpoint.TypeShare)), Key: name,
		Text: "of type share, without committed offsets that could be synced: if it starts at the latest offset on the target, it skips its backlog of up to " +
			phrase.Count(int(subject.Records), "copied record") + ", and whatever is written before it starts",
		Remedy: model.Say(fmt.Sprintf("before it starts there, run kafka-share-groups.sh --bootstrap-server TARGET_BROKER --group %s --topic %s --reset-offsets %s --execute, which %s",
			checkpoint.ShellWord(onTarget), strings.Join(topics, " --topic "), to, effect))}, subject)
	return true
}
