package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/term"
)

// cutFacts says where an unplanned failover of a link with transactions: whole ends.
type cutFacts struct {
	cut      *pending.Cut // nil if none is stored
	progress pending.Progress
	// fault says why the failover does not end at the cut, and appends all pending records instead.
	fault string
	// doubt says why a transaction may be partial although the failover ends at the cut.
	doubt  string
	rest   pending.Remainder
	unread bool // rest is not known
}

// pendingTimeout bounds a plan's reading of the pending topic.
const pendingTimeout = 20 * time.Second

// storedCut returns nil for a link without the option. The state topic counts too, since the nodes may have another configuration.
func (s *Standby) storedCut() *cutFacts {
	c, progress := s.Cuts.Newest()
	if s.State().Stop != nil || c == nil && !s.Link.KeepsTransactions() {
		return nil
	}
	return &cutFacts{cut: c, progress: progress}
}

// usable reports whether the lane's state describes its mirror.
func (l *Lane) usable() bool {
	return l.Found && l.State.Fault == nil && l.Seen.Reason != model.ReasonTargetLost
}

// judgeCut sets the fault and the doubt that need no request. The lanes must have been read after the cut.
func (s *Standby) judgeCut(f *cutFacts, p *Picture, o model.FailoverOptions) {
	lanes := pending.StoredPositions(s.View)
	maps.DeleteFunc(lanes, func(name cut.Partition, _ pending.Position) bool { return slices.Contains(p.Hidden, name.Topic) })
	for i := range p.Lanes {
		if l := &p.Lanes[i]; l.usable() {
			lanes.Add(l.Lane, l.State.Opening.Identity.Src, l.State.Cursor.Src, l.State.Opening.HeldFrom)
		} else {
			delete(lanes, cut.Partition{Topic: l.Topic, Number: l.Partition})
		}
	}
	switch {
	case o.Transactions == config.TransactionsAll:
		f.fault = "--transactions all appends every pending record"
	case len(o.Topics) > 0:
		f.fault = "a cut is of the whole link, not of some topics"
	default:
		f.fault = f.cut.Fault(lanes)
	}
	if f.fault == "" {
		f.doubt = s.doubtAbout(f.cut, p)
	}
}

func (s *Standby) doubtAbout(c *pending.Cut, p *Picture) string {
	if p.Way == term.WayNone || slices.ContainsFunc(p.Lacks, kafka.Lack.NoSeal) || len(s.markerless(p.Lanes)) > 0 {
		return "the target offers no seal, so a late batch may be written twice"
	}
	transactional, waves := s.Seen.TransactionalTopics(), s.waveLosses()
	selects := selector(s.Link)
	for _, topic := range s.WaveTopics() {
		if waves[topic].lacking || transactional[topic] && !waves[topic].drained {
			return "an unplanned wave has ended the copy of " + topic
		}
	}
	covered := make(map[string]int32) // partitions by topic
	for _, part := range c.Partitions {
		covered[part.Topic]++
	}
	for i := range p.Lanes {
		switch l := &p.Lanes[i]; {
		case l.Moved || !selects(l.Topic):
		case slices.Contains(c.Ignored, l.Topic) && transactional[l.Topic] && covered[l.Topic] > 0 && l.Partition >= covered[l.Topic]:
			return "the cut does not cover " + l.name() + ", which the recreated topic lacks"
		case slices.Contains(c.Ignored, l.Topic) && covered[l.Topic] == 0 && (transactional[l.Topic] || !l.deleted()):
			return "the cut does not cover " + l.Topic + ", which the source no longer shows; if that is right, exclude the topic or delete its mirror"
		case !transactional[l.Topic]:
		case l.Err != nil && !replicator.Ended(l.State) || l.Seen.Reason == model.ReasonDiverged:
			return "it is not known what the mirror of " + l.name() + " holds"
		case slices.ContainsFunc(l.State.CurrentGaps(), l.splitsTransactions):
			return l.name() + " has a gap"
		}
	}
	if len(c.Uncovered) > 0 {
		return uncoveredText(c.Uncovered)
	}
	return p.keptTail()
}

func uncoveredText(byTopic map[string][]model.UncoveredProducer) string {
	return "cuts do not cover transaction version 1, used by " + cut.UncoveredText(byTopic)
}

// keptTail names the mirrors with transactions that the source never had, so that applications have computed them again.
func (p *Picture) keptTail() string {
	selects := selector(p.Link)
	lanes := xslices.Filter(p.Lanes, func(l Lane) bool { return l.State.Opening.KeptBelow > l.TargetStart && !l.Moved && selects(l.Topic) })
	if len(lanes) == 0 {
		return ""
	}
	return "a failback kept transactions that only the target has, in " + phrase.List(xslices.SortedKeys(lanes, func(l Lane) string { return l.Part.Topic }))
}

// splitsTransactions reports whether a gap may hold part of a transaction that is still needed. Kafka Streams deletes only the
// records of a repartition topic that it has processed, and a later cut includes that.
func (l *Lane) splitsTransactions(g model.Gap) bool {
	processed := g.Word() == model.GapRetention && strings.HasSuffix(l.Topic, "-repartition")
	return g.Reason != model.GapLeftOut && !processed && gapMatters(l, g)
}

func (s *Standby) completion(f *cutFacts, lanes []Lane) pending.Completion {
	c := pending.Completion{Target: s.Dst, Link: s.Link.Name, Cut: cmp.Or(f.cut, new(pending.Cut)), All: f.fault != "", Lanes: make(map[model.Lane]offsetsync.LaneState)}
	for _, l := range lanes {
		if l.usable() && !l.Moved && l.State.Opening.Rules == 0 { // pending records are not masked
			c.Lanes[l.Lane] = l.State
		}
	}
	return c
}

// readRest finds what the failover appends, and sets the fault that only the pending records show.
func (s *Standby) readRest(ctx context.Context, f *cutFacts, lanes []Lane) (err error) {
	f.rest, err = s.completion(f, lanes).Read(ctx, nil)
	if err == nil && f.fault == "" && f.rest.Fault != "" {
		f.fault = f.rest.Fault
		return s.readRest(ctx, f, lanes)
	}
	return err
}

// observeCut is the plan's check of the cut.
func (s *Standby) observeCut(ctx context.Context, p *Picture, o model.FailoverOptions) {
	if p.cut == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pendingTimeout)
	defer cancel()
	s.judgeCut(p.cut, p, o)
	if err := s.readRest(ctx, p.cut, p.Lanes); err != nil {
		p.cut.doubt = err.Error()
		p.cut.unread = true
	}
}

// completed returns the picture with the lag that the lanes have once the pending records are appended.
func (p Picture) completed() Picture {
	if p.cut == nil {
		return p
	}
	p.Lanes = xslices.Map(p.Lanes, func(l Lane) Lane {
		l.State.Cursor.Src += p.cut.rest.Lanes[l.Lane]
		return l
	})
	return p
}

// countLeftOut raises the topics' losses to what the cut leaves out, which the nodes' last reports may not show yet. f may be nil.
func (f *cutFacts) countLeftOut(risks []model.TopicRisk) []model.TopicRisk {
	for i, r := range risks {
		if f != nil && f.fault == "" && r.Records != nil && *r.Records < f.progress.LeftOut[r.Topic] {
			risks[i].Records = new(f.progress.LeftOut[r.Topic])
			risks[i].Bytes = nil
			risks[i].Count = model.CountEstimate
		}
	}
	return risks
}

// offsets returns the committed offsets of the cut, if the failover ends there. f may be nil.
func (f *cutFacts) offsets() []pending.Offset {
	if f == nil || f.fault != "" {
		return nil
	}
	return f.cut.Offsets
}

// resumeAtCut replaces the offsets of group sync by those of a cut. In a plan, the offset maps do not reach them yet.
func resumeAtCut(in *checkpoint.Input, offsets []pending.Offset, filter checkpoint.Filter, followSuspects bool) {
	for _, o := range offsets {
		k := checkpoint.Key{Topic: o.Topic, Partition: o.Partition}
		m, g := in.Lanes[k].Map, in.Source.Groups[o.Group]
		synced, known := g.Offsets[k]
		if m == nil || filter.Excludes(o.Group) != "" || in.Bases[o.Group][k].Suspect != nil && !followSuspects || o.AtLeast && known && synced.Offset >= o.Offset {
			continue
		}
		if g.Offsets == nil {
			g = checkpoint.Group{Name: o.Group, Type: checkpoint.TypeClassic, Offsets: make(map[checkpoint.Key]checkpoint.Committed)}
			in.Source.Groups[o.Group] = g
		}
		copied, _ := m.End()
		g.Offsets[k] = checkpoint.Committed{Offset: min(o.Offset, copied), LeaderEpoch: -1, Metadata: o.Metadata}
	}
}

// groupOffCut says which group does not resume at the offsets of its transactions; "" if all do.
func groupOffCut(offsets []pending.Offset, rows []checkpoint.Row) string {
	transactional := xslices.Set(xslices.Filter(offsets, func(o pending.Offset) bool { return !o.AtLeast }), func(o pending.Offset) string { return o.Group })
	for _, r := range rows {
		switch r.State {
		case checkpoint.StateSuspectSource, checkpoint.StateMovedOnTarget, checkpoint.StateExistsOnTarget, checkpoint.StateActiveOnTarget, checkpoint.StateNotAuthorized:
			if transactional[r.Group] {
				return "group " + r.Group + " does not get the offsets of the cut (" + string(r.State) + ")"
			}
		default:
		}
	}
	return ""
}
