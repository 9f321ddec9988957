package failover

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// Aftermath reports which records a failover lost, and whether producers still write to the old source. Risks has the loss by topic.
//
// A lane's loss reaches from its cursor (State.Cursor.Src, the next source offset to copy) to Lane.Readable, the source's end
// offset at the link's isolation level. A Readable of -1 means unknown. Only records from before the stop count, which is when
// the failover stopped the link.
type Aftermath struct {
	Source error        // why the old source cannot be read; nil if it can
	Lost   []model.Lost // source offset ranges that were never copied, sorted by lane; To is nil if unknown
	Risks  []model.TopicRisk
	// Intruder is a record that was produced to the old source after the failover; nil if none was found.
	Intruder *Intruder
	Records  int64 // the sum of Risks; a topic without a count adds the failover's estimate (Plan.RPO), unless it is Unreadable
	Known    bool  // false if the source may have held more than Records
	// Tally is Records with the time that they span. It says whether they are a bound.
	Tally model.Tally
	// Unreadable names the topics without a count because their mirror was lost before the failover, or cannot be read.
	Unreadable []string
	lost       difference.List
	uncertain  map[string]uncertainty // by topic
	unreserved []string               // the partitions whose loss reaches beyond their reserve
	unfinished bool                   // see mayStillCopy
}

// uncertainty is why a topic's loss is not known although the old source responds. A topic has the highest value of its partitions.
type uncertainty int

const (
	certain uncertainty = iota
	openTransaction
	tailExpired
	logDiffers
	mirrorUnreadable
)

var uncertaintyTexts = map[uncertainty]string{
	openTransaction:  " until a transaction on the old source ends",
	tailExpired:      " exactly: the old source has deleted offsets that were never copied",
	logDiffers:       ": there the old source cannot be read, or differs from what was copied, as after a deletion",
	mirrorUnreadable: ": the mirror was deleted or cannot be read, so keep the topic on the old source",
}

// After determines the loss of a failover. An exact count needs a reachable old source, or a planned failover that completed;
// uncertaintyTexts lists what can still prevent it.
func (s *Standby) After(ctx context.Context, run model.FailoverRun) (Aftermath, error) {
	if err := s.View.Barrier(ctx); err != nil { // read the state topic to its end
		return Aftermath{}, err
	}
	p := Picture{At: run.Stopped(), waves: s.waveLosses(), scope: linkstate.ScopeOf(run.Plan), state: s.State()} // lag is measured up to the stop, not up to now
	parts, meta, err := s.mirrorPartitions(ctx, p.scope)
	if err != nil {
		return Aftermath{}, err
	}
	p.Lanes = s.buildLanes(parts, meta)
	s.advanceOpenLanes(ctx, p.Lanes)
	s.listSourceEnds(ctx, &p, nil) // only sets p.Source: nil if the old source is reachable
	stop := offsetsync.Stop{ID: run.ID, At: run.Stopped(), Topics: run.Plan.Options.Topics}
	a := Aftermath{Source: p.Source}
	var uncertain map[model.Lane]uncertainty
	if p.Source == nil {
		uncertain, a.Source = s.readEndsAtStop(ctx, &p, stop)
	}
	counted := a.Source == nil
	if counted {
		a.Intruder, a.Source = s.newWatch().Look(ctx, stop)
	}
	a.addLanes(p.Lanes, run, s.Journal.Frozen(s.Link.Name, run.ID), uncertain)
	if !counted {
		p.Source = a.Source
	}
	losses := s.countedLosses(ctx, &p, watchTimeout)
	a.Risks, a.lost = sumRisks(p, losses), difference.Join(losses)
	if !counted {
		a.raiseTo(run.Plan.RPO)
	}
	if (!counted || len(a.unknown()) > 0) && run.Plan.Options.Planned && run.State == model.RunDone {
		a.takePlannedCounts(run.Plan.RPO, counted)
		allFinal := true
		for _, r := range a.Risks {
			// The run did not wait for the topics of earlier waves, and has only an estimate where producers may have kept writing.
			final := !p.waves[r.Topic].lacking && (!r.Lacks() || r.Count != model.CountEstimate)
			allFinal = allFinal && final
			if r.Records != nil && !r.AtLeast && final {
				delete(a.uncertain, r.Topic)
			}
		}
		counted = counted || allFinal
	}
	a.Unreadable = a.unknownFor(mirrorUnreadable)
	a.unfinished = mayStillCopy(run, p.Lanes)
	a.Known = counted && len(a.unknown()) == 0 && !a.unfinished
	if stored, ok := s.Differences.Loss(run.ID); ok && !a.Known {
		a.Risks, a.lost, a.Known = stored.Risks, stored.List, true
		a.takeRanges(stored.List.Where(func(d model.Difference) bool { return d.Reason != model.DiffersByHole })) // as addLanes omits those
	}
	a.sumRecords(run.Plan.RPO)
	return a, ctx.Err()
}

// mayStillCopy reports whether a run has yet to end its lanes, or to append their pending records. A count before that would include
// those records, and the ones written after the stop. A lane that cannot be ended does not keep the others' loss unknown.
func mayStillCopy(run model.FailoverRun, lanes []Lane) bool {
	if complete := run.Step(StepComplete); complete != nil {
		return complete.State != model.RunDone
	}
	settle := run.Step(StepSettle)
	return settle != nil && settle.State != model.RunDone && settle.State != model.RunPartly &&
		slices.ContainsFunc(lanes, func(l Lane) bool { return l.Found && !replicator.Ended(l.State) })
}

// takeRanges replaces the lost offsets of the lanes in a stored list, which was made while the source could be read.
func (a *Aftermath) takeRanges(list difference.List) {
	stored := xslices.Map(list, func(d model.Difference) model.Lost {
		return model.Lost{Topic: d.Topic, Partition: d.Partition, From: d.From, To: &d.To}
	})
	laneOf := func(l model.Lost) model.Lane { return model.Lane{Topic: l.Topic, Partition: l.Partition} }
	listed := xslices.Set(stored, laneOf)
	a.Lost = append(xslices.Filter(a.Lost, func(l model.Lost) bool { return !listed[laneOf(l)] }), stored...)
	slices.SortStableFunc(a.Lost, func(x, y model.Lost) int { return laneOf(x).Compare(laneOf(y)) })
}

// takePlannedCounts uses the counts of a planned run, which read the end offsets after the producers had stopped. If the source was
// counted since, they only replace the counts that it can no longer give. An open transaction may still add records.
func (a *Aftermath) takePlannedCounts(ofRun []model.TopicRisk, counted bool) {
	fresh, unknown := risksByTopic(a.Risks), a.unknown()
	a.lost = nil
	a.Risks = xslices.Map(ofRun, func(planned model.TopicRisk) model.TopicRisk {
		if r, ok := fresh[planned.Topic]; ok && counted && (!slices.Contains(unknown, r.Topic) || a.uncertain[r.Topic] == openTransaction) {
			return r
		}
		return planned
	})
}

// StoreLoss stores a known loss that has changed, so that it stays known if the source fails again.
func (s *Standby) StoreLoss(ctx context.Context, run string, a Aftermath) error {
	stored, ok := s.Differences.Loss(run)
	was := model.SumRisks(stored.Risks)
	worse := a.Tally.Count != model.CountExact && was.Count == model.CountExact
	if !a.Known || ok && (was.Records == a.Records && was.Count == a.Tally.Count || worse) {
		return nil
	}
	return s.Differences.PutLoss(ctx, run, difference.Loss{Risks: xslices.Filter(a.Risks, model.TopicRisk.Lacks), List: a.lost}, s.State().InEffect)
}

// raiseTo takes the run's own count of a topic where that is higher. The run has seen end offsets and pending records that no
// node has reported.
func (a *Aftermath) raiseTo(ofRun []model.TopicRisk) {
	own := risksByTopic(ofRun)
	for i, r := range a.Risks {
		if r.Records != nil && own[r.Topic].Tally().Records > *r.Records {
			a.Risks[i] = own[r.Topic]
		}
	}
}

// addLanes sets Lost and each topic's uncertainty. It sets Readable to -1 in the lanes whose loss cannot be counted. frozen has
// the lanes as the failover saw them.
func (a *Aftermath) addLanes(lanes []Lane, run model.FailoverRun, frozen map[model.Lane]Frozen, uncertain map[model.Lane]uncertainty) {
	estimates := risksByTopic(run.Plan.RPO)
	a.uncertain = make(map[string]uncertainty)
	for i := range lanes {
		l := &lanes[i]
		l.Moved = l.Moved && len(run.Plan.Options.Topics) == 0 // a finished wave's own topics are marked Moved too, but their loss counts here
		if l.Seen.Reason == model.ReasonTargetLost && replicator.Ended(l.State) && estimates[l.Topic].Records != nil {
			l.Seen.Reason = model.ReasonNone // the mirror was recreated after the failover
		}
		l.Extra = l.Extra && (l.Found || frozen[l.Lane].Readable <= 0) // otherwise the source did have the partition
		for _, d := range (difference.Lane{State: l.State}).LeftOut() {
			a.Lost = append(a.Lost, model.Lost{Topic: l.Topic, Partition: l.Partition, From: d.From, To: &d.To})
		}
		if lost := l.lostRange(frozen[l.Lane].Readable); lost.To == nil || *lost.To > lost.From {
			a.Lost = append(a.Lost, lost)
			if run.Step(StepReserve) != nil && lost.To != nil && *lost.To > l.State.Cursor.Dst {
				a.unreserved = append(a.unreserved, l.name())
			}
		}
		why := uncertain[l.Lane]
		if l.deletedUncopied() && frozen[l.Lane].Readable != 0 {
			why = tailExpired
		}
		if l.Err != nil || l.Seen.Reason == model.ReasonTargetLost {
			why = mirrorUnreadable
		}
		a.uncertain[l.Topic] = max(a.uncertain[l.Topic], why)
		if why != certain && why != tailExpired { // offsets that the source has deleted can still be counted
			l.Readable = -1
		}
	}
}

// sumRecords sets Records and Tally. ofRun are the failover's own counts.
func (a *Aftermath) sumRecords(ofRun []model.TopicRisk) {
	own := risksByTopic(ofRun)
	for _, r := range a.Risks {
		if r.Records == nil && a.uncertain[r.Topic] != mirrorUnreadable {
			r = own[r.Topic]
		}
		a.Tally = a.Tally.Plus(r.Tally())
	}
	if a.Known && (a.Tally.Records == 0 || a.Tally.Count == "") {
		a.Tally.Count = model.CountExact
	}
	a.Records = a.Tally.Records
}

// lostRange returns the source offsets that were never copied. For a lane without stored state (not Found) they begin at the
// source's log start offset. endAtFailover is the source's end offset as the failover saw it. lostRange also corrects
// l.Readable: to endAtFailover if the source partition was deleted, and to -1 if the loss cannot be counted in the source's
// present log.
func (l *Lane) lostRange(endAtFailover int64) model.Lost {
	lost := model.Lost{Topic: l.Topic, Partition: l.Partition, From: l.State.Cursor.Src}
	if !l.Found && l.Err == nil && l.Seen.StartKnown {
		lost.From = l.Seen.Start
	}
	if l.Seen.Reason == model.ReasonSourceReplaced {
		l.Readable = -1 // the offsets belong to another cluster's records
	}
	if l.Readable >= 0 {
		lost.To = new(max(l.Readable, endAtFailover, lost.From))
	}
	switch {
	case endAtFailover <= max(l.Readable, lost.From): // the failover saw no uncopied offset beyond the present end
	case l.deleted():
		l.Readable = endAtFailover
	default:
		l.Readable = -1 // the source has lost records since
	}
	return lost
}

func risksByTopic(risks []model.TopicRisk) map[string]model.TopicRisk {
	out := make(map[string]model.TopicRisk, len(risks))
	for _, r := range risks {
		out[r.Topic] = r
	}
	return out
}

// unknown returns the topics without an exact count.
func (a Aftermath) unknown() []string {
	risks := xslices.Filter(a.Risks, func(r model.TopicRisk) bool {
		return r.Records == nil || r.AtLeast || a.uncertain[r.Topic] == tailExpired
	})
	return xslices.Map(risks, func(r model.TopicRisk) string { return r.Topic })
}

func (a Aftermath) unknownFor(d uncertainty) []string {
	return xslices.Filter(a.unknown(), func(topic string) bool { return cmp.Or(a.uncertain[topic], logDiffers) == d })
}

// readEndsAtStop sets the end offsets of p's lanes to those that the old source had at the stop. It returns the lanes whose
// loss cannot be counted exactly.
func (s *Standby) readEndsAtStop(ctx context.Context, p *Picture, stop offsetsync.Stop) (map[model.Lane]uncertainty, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*watchTimeout)
	defer cancel()
	if err := s.addUnmirrored(ctx, p); err != nil {
		return nil, err
	}
	recreated, err := s.recreatedKeys(ctx, p.Lanes)
	if err != nil {
		return nil, err
	}
	parts := sourceParts(p.Lanes)
	cursors, starts := make(map[kafka.Part]int64), s.Src.ListOffsets(ctx, parts, kafka.AtStart, false)
	for i, part := range parts { // also those of a topic that has been excluded since, which the watch ignores
		switch l := &p.Lanes[i]; {
		case l.Found && replicator.Ended(l.State):
			cursors[part] = l.State.Cursor.Src
		case !l.Found && l.Err == nil:
			l.Seen.Start, l.Seen.StartKnown = starts[part].Offset, starts[part].Err == nil
			cursors[part] = 0 // never copied, so any offset may be the first after the stop
		}
	}
	since := s.newWatch().firstOffsetsAfter(ctx, stop, cursors)
	ends := capEnds(s.Src.ListOffsets(ctx, parts, kafka.AtEnd, false), since)
	readable := s.listSourceEnds(ctx, p, parts)
	s.applySourceEnds(ctx, p, capEnds(readable, since))
	uncertain, rewritten := make(map[model.Lane]uncertainty), s.rewrittenLogs(ctx, p, starts, ends)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		key, end := checkpoint.Key{Topic: l.Topic, Partition: l.Partition}, ends[parts[i]]
		l.Seen.OpenTransaction = false                             // only one from before the stop counts
		l.Extra = errors.Is(end.Err, kerr.UnknownTopicOrPartition) // without a stored lane, the partition was added on the target
		wave, moved := p.waves[l.Topic]
		gone := l.Extra || recreated[key] && end.Err == nil && end.Offset == 0 // an idle client can have created it again
		if gone && l.Found && (wave.drained || wave.lacking) {
			l.Seen.Reason = model.ReasonSourceDeleted
			l.Readable = max(l.Readable, l.State.Cursor.Src)
		}
		switch {
		case l.deleted() && moved && (wave.lacking || l.Missing() > 0):
			uncertain[l.Lane] = tailExpired
		case l.deleted():
		case recreated[key] || end.Err != nil || end.Offset < l.State.Cursor.Src || rewritten[l.Lane]:
			uncertain[l.Lane] = logDiffers
		case end.Offset > l.Readable: // the high watermark is above the last stable offset
			uncertain[l.Lane] = openTransaction
		case l.Found && l.Missing() > 0 && starts[parts[i]].Offset > l.State.Cursor.Src:
			uncertain[l.Lane] = tailExpired
		}
	}
	return uncertain, p.Source
}

// addUnmirrored adds a lane for each selected partition of the source that the target lacks, such as one created while
// Lockstep was down.
func (s *Standby) addUnmirrored(ctx context.Context, p *Picture) error {
	meta, err := s.Src.Metadata(ctx, p.scope.Topics...)
	mirrored, selects := xslices.SetOf(sourceParts(p.Lanes)), selector(s.Link)
	for name, t := range meta.Topics {
		for n := range int32(len(t.Parts)) {
			if !mirrored[kafka.Part{Topic: name, Partition: n}] && !t.Internal && selects(name) && p.scope.Has(name) {
				l := Lane{Lane: model.Lane{Link: s.Link.Name, Topic: name, Partition: n}, Readable: -1}
				l.State, l.Found = s.View.Lane(l.Lane)
				if l.Found && !replicator.Ended(l.State) { // the failover did not find its mirror either
					l.Found = false
					l.markStopped(model.ReasonTargetLost)
				}
				p.Lanes = append(p.Lanes, l)
			}
		}
	}
	slices.SortFunc(p.Lanes, func(a, b Lane) int { return a.Compare(b.Lane) })
	return err
}

// advanceOpenLanes advances stored cursors, which may lag, to the last copied record on the target. It skips lanes whose final
// cursor a failover has stored (Ended). A lane that cannot be read is marked as not found.
func (s *Standby) advanceOpenLanes(ctx context.Context, lanes []Lane) {
	var open []Lane
	var indexes []int
	for i, l := range lanes {
		if !replicator.Ended(l.State) {
			open = append(open, l)
			indexes = append(indexes, i)
		}
	}
	s.advanceFromTarget(ctx, open)
	for i, l := range open {
		if l.Err != nil {
			l.Found = false
		}
		lanes[indexes[i]] = l
	}
}

// capEnds lowers each end offset to the first offset written after the stop. The failover did not lose those later records.
func capEnds(ends map[kafka.Part]kafka.Offset, since map[kafka.Part]int64) map[kafka.Part]kafka.Offset {
	for p, e := range ends {
		if at, ok := since[p]; ok && at < e.Offset {
			e.Offset = at
			ends[p] = e
		}
	}
	return ends
}

// Text says in one line what was lost, or why that is not known.
func (a Aftermath) Text() string {
	if len(a.unreserved) == 0 {
		return a.lossText()
	}
	return a.lossText() + "; the old source went beyond the reserve in " + phrase.List(a.unreserved) + ", so offsets that are stored outside Kafka may have skipped new records"
}

func (a Aftermath) lossText() string {
	switch {
	case a.Known && a.Records == 0:
		return "nothing was lost: the copy had reached the end of the old source's partitions"
	case a.Known:
		return "the failover lost " + difference.TextWithSpan(a.Tally)
	case a.unfinished:
		return "the loss is not known until the failover has finished"
	case a.Source == nil:
		var clauses []string
		for d := mirrorUnreadable; d > certain; d-- {
			if topics := a.unknownFor(d); len(topics) > 0 {
				clauses = append(clauses, "the loss in "+phrase.List(topics)+" is not known"+uncertaintyTexts[d])
			}
		}
		return strings.Join(clauses, "; ")
	}
	return "the loss is not known yet, since the old source cannot be read: " + a.Source.Error()
}
