package failover

import (
	"cmp"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// Known is the state of a link that a running node has in memory.
type Known struct {
	Source error // why the source is not reachable; nil when it is
	Target TargetHealth
	Lanes  []model.LaneStatus
	Topics []topicsync.TopicStatus
	// TargetStarts are the mirrors' log start offsets, as they were read last.
	TargetStarts map[model.Lane]int64
	Groups       checkpoint.Pass
	Outcomes     map[drift.Kind]drift.Outcome // of the last pass over topic configs, ACLs and quotas
	Lacks        []kafka.Lack                 // requests that the clusters do not offer
}

// FromNode builds the input of [Judge] from a running node's memory, without I/O. Unlike [Standby.Look], it leaves out the
// parts that need requests, such as Hidden, Meta and TargetGroups.
func (s *Standby) FromNode(k Known) Picture {
	p := s.storedState(s.newScope(nil))
	p.Running = true
	p.Source = k.Source
	p.Target = k.Target
	p.Groups = k.Groups.Lasting().Rows
	p.Lacks = k.Lacks
	p.Promotes = make(map[drift.Kind]drift.Outcome, len(k.Outcomes))
	for kind, out := range k.Outcomes {
		if k.Source != nil && (out.Condition == drift.Unreachable || out.Condition == drift.Partly) {
			out.Condition = drift.OK // the pass needs the source, and a promotion does not
		}
		if out.Reason == finding.NotTrimmed {
			out.Lasting = true // only a warning, since a promotion deletes no records
		}
		p.Promotes[kind] = out
	}
	seen, moved := s.Seen.All(s.Link.Name), s.HandedOver()
	p.Lanes = make([]Lane, 0, len(k.Lanes))
	for _, st := range k.Lanes {
		if !p.scope.Has(st.Topic) || st.State == model.StateClosed && st.Reason != model.ReasonSourceDeleted {
			continue // the topic is no longer selected, or was failed over
		}
		x := sightingOf(&st, seen[st.Lane], k.Source == nil, p.At)
		x.At = cmp.Or(x.Told, p.At)
		l := s.storedLane(st.Lane, kafka.Part{Topic: st.DstTopic, Partition: st.Partition}, moved)
		l.see(x)
		l.Led = true
		l.TargetStart = k.TargetStarts[st.Lane]
		if l.Found {
			l.State.Cursor.Src = max(l.State.Cursor.Src, st.Cursor.Src) // the stored cursor is up to a second old
			l.Err = l.State.Fault
		}
		p.Lanes = append(p.Lanes, l)
	}
	p.markDropped()
	p.addExtra(k.Topics)
	p.offsets = s.observeOffsets(&p)
	p.markerless = s.markerless(p.Lanes)
	if p.cut != nil {
		s.judgeCut(p.cut, &p, model.FailoverOptions{})
		p.cut.doubt = cmp.Or(p.cut.progress.Unreadable, p.cut.doubt) // a plan reads the topic itself
	}
	return p
}

// addExtra adds the partitions that only the target has. A node has no lanes for them.
func (p *Picture) addExtra(topics []topicsync.TopicStatus) {
	extra := make(map[model.Lane]string) // the mirror's name
	for _, t := range topics {
		if t.State != topicsync.TopicCopied || t.DstPartitions <= t.Partitions || slices.Contains(p.FailedOver, t.Topic) {
			continue
		}
		for n := int32(t.Partitions); int(n) < t.DstPartitions; n++ {
			extra[model.Lane{Link: p.Link.Name, Topic: t.Topic, Partition: n}] = t.DstTopic
		}
	}
	for i := range p.Lanes {
		delete(extra, p.Lanes[i].Lane)
	}
	for id, mirror := range extra {
		p.Lanes = append(p.Lanes, Lane{Lane: id, Part: kafka.Part{Topic: mirror, Partition: id.Partition}, Led: true, Extra: true, Readable: -1, Lag: -1})
	}
	if len(extra) > 0 {
		slices.SortFunc(p.Lanes, func(a, b Lane) int { return a.Lane.Compare(b.Lane) })
	}
}
