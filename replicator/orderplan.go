package replicator

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// laneSnapshot is the input for planning an operator's command: one lane, as this process and both clusters show it.
type laneSnapshot struct {
	lane     model.Lane
	state    model.State
	reason   model.Reason
	cursor   model.Cursor
	now      model.Identity       // its topics, as they were offered last
	born     bool                 // see Assignment
	stored   offsetsync.LaneState // if found
	found    bool
	differs  bool   // a verification found a mismatch
	held     string // the pause that holds its topic, in words
	ended    string // the remedy, if that pause cannot be resumed
	src, dst logread.Bounds
	// dstID is the id of the target topic as it is now; zero when there is none.
	dstID    model.TopicID
	dstGone  bool  // there is no such topic on the target
	dstParts int   // partitions of the target topic
	denied   error // why the target's records cannot be deleted
	from     int64 // adopt: where it would begin
}

// planLane says what an order would do to one lane. It is pure: a dry run shows what the real run does.
func planLane(o model.Order, p laneSnapshot) model.OrderStep {
	s := model.OrderStep{Subject: p.lane.String(), State: string(p.state)}
	if p.reason != model.ReasonNone {
		s.State += ": " + string(p.reason)
	}
	if p.ended != "" {
		s.Refused = "a failover has stopped its replication; " + p.ended
		return s
	}
	if p.held != "" {
		s.Refused = "the lane is " + p.held + "; resume it first"
		return s
	}
	switch o.Kind {
	case model.OrderRetry:
		planRetry(&s, p)
	case model.OrderSkip:
		planSkip(&s, o, p)
	case model.OrderRebuild:
		planRebuild(&s, p)
	case model.OrderRefresh:
		planRefresh(&s, o, p)
	case model.OrderAccept:
		planAccept(&s, p)
	case model.OrderAdopt:
		planAdopt(&s, o, p)
	case model.OrderPause, model.OrderResume:
	}
	return s
}

// neverByOrder says why no order about a lane helps that stopped for a reason.
func neverByOrder(p laneSnapshot) string {
	switch p.reason {
	case model.ReasonSourceDeleted:
		return "the source topic is gone, and the target keeps its copy"
	case model.ReasonSuperseded:
		return "another instance owns the link: run the command against that instance"
	case model.ReasonSourceReplaced:
		return "the link's source was replaced: lockstep links accept " + p.lane.Link
	}
	return ""
}

func planRetry(s *model.OrderStep, p laneSnapshot) {
	at := p.certainNow().Src
	switch {
	case p.state != model.StateStopped:
		s.Refused = "the lane is not stopped"
	case neverByOrder(p) != "":
		s.Refused = neverByOrder(p)
	case p.reason == model.ReasonTargetLost && (p.dstGone || int(p.lane.Partition) >= p.dstParts):
		s.Refused = "the target partition does not exist: lockstep lanes rebuild " + p.lane.String()
	case p.reason == model.ReasonGap && p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.reason == model.ReasonGap && p.src.Start > at:
		s.Does = fmt.Sprintf("resumes at source offset %d; offsets %d to %d were deleted before they were read", p.src.Start, at, p.src.Start-1)
		s.Leaves = p.src.Start - at
	default:
		s.Does, s.CanUndo = "checks again whether the lane can resume at its current offset", true
		if p.found {
			s.Does = fmt.Sprintf("checks again whether the lane can resume at source offset %d", at)
		}
	}
}

func unknownEnds(side string, err error) string {
	return fmt.Sprintf("the start and end offsets of the %s's log are not known: %v", side, err)
}

func planSkip(s *model.OrderStep, o model.Order, p laneSnapshot) {
	at := p.certainNow()
	lost := p.found && p.dst.Err == nil && recovery.LostEnd(p.stored, p.dst.End)
	unsure := lost || p.reason == model.ReasonDiverged || p.reason == model.ReasonPlanLost
	back := p.reason == model.ReasonSourceTruncated && o.To < at.Src
	switch {
	case p.state != model.StateStopped && p.state != model.StateRetrying:
		s.Refused = "the lane is not stopped"
	case neverByOrder(p) != "":
		s.Refused = neverByOrder(p)
	case otherTopics(p.reason):
		s.Refused = "skipping to another offset does not fix this: " + model.Remedy(p.reason, p.lane)
	case !p.found:
		s.Refused = "no record of the lane was ever copied"
	case p.stored.Fault != nil:
		s.Refused = fmt.Sprintf("the lane's stored state is inconsistent (%v): lockstep lanes rebuild %s", p.stored.Fault, p.lane)
	case p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.dst.Err != nil:
		s.Refused = unknownEnds("target", p.dst.Err)
	case o.To < p.src.Start:
		s.Refused = fmt.Sprintf("the source's log starts at offset %d", p.src.Start)
	case o.To > p.src.End:
		s.Refused = fmt.Sprintf("the source's log ends at offset %d", p.src.End)
	case o.To < at.Src && !back:
		s.Refused = twice(o.To, at)
		if lost {
			s.Refused += fmt.Sprintf("; the target lost the end of its log, so the lane may go back to source offset %d, no further", at.Src)
		}
	case o.To == at.Src && !unsure:
		s.Refused = fmt.Sprintf("the lane is already at source offset %d: lockstep lanes retry %s", at.Src, p.lane)
	default:
		skipDoes(s, o.To, at, back, lost)
	}
}

func skipDoes(s *model.OrderStep, to int64, at model.Cursor, back, lost bool) {
	s.Leaves = to - at.Src
	switch {
	case back:
		s.Does = fmt.Sprintf("goes back to source offset %d from %d, which the source does not have any more", to, at.Src)
		s.Leaves = at.Src - to
	case s.Leaves == 0:
		s.Does = fmt.Sprintf("resumes at source offset %d, and skips nothing", to)
	case s.Leaves == 1:
		s.Does = fmt.Sprintf("skips source offset %d, and resumes at %d", at.Src, to)
	default:
		s.Does = fmt.Sprintf("skips source offsets %d to %d, and resumes at %d", at.Src, to-1, to)
	}
	if lost && !back {
		s.Does += fmt.Sprintf("; the target lost the end of its log after target offset %d", at.Dst)
	}
}

// certainNow is how far the lane's copy certainly reaches: as it is stored or, while this process has the lane open, as it
// knows.
func (p laneSnapshot) certainNow() model.Cursor {
	at := p.stored.Cursor
	if p.dst.Err == nil {
		at = recovery.Certain(p.stored, p.dst.End)
	}
	if p.dst.Err == nil && recovery.LostEnd(p.stored, p.dst.End) || p.cursor.Src < at.Src {
		return at
	}
	if p.reason == model.ReasonDiverged || p.reason == model.ReasonPlanLost {
		return at // what only this process believes is what is in doubt
	}
	return p.cursor
}

// otherTopics reports whether a lane stopped because a topic is not the one it copied from or to, or is not its own.
func otherTopics(r model.Reason) bool {
	switch r {
	case model.ReasonRecreated, model.ReasonTargetLost, model.ReasonNotEmpty, model.ReasonOtherLink, model.ReasonCycle:
		return true
	}
	return false
}

// rebuildHelps reports whether rebuilding is the remedy of a reason: lanes that stopped for it are meant by "all".
func rebuildHelps(r model.Reason) bool {
	switch r {
	case model.ReasonTargetLost, model.ReasonPlanLost, model.ReasonDiverged, model.ReasonSourceTruncated:
		return true
	}
	return false
}

// damaged reports whether the mirror of a lane that copies differs from the source, or has deleted records that the source still has.
func (p laneSnapshot) damaged() bool {
	return p.found && (p.state == model.StateCopying || p.state == model.StateFinished) && p.src.Err == nil && p.dst.Err == nil &&
		(p.differs || p.dst.Start > 0 && recovery.FirstHeld(p.stored, p.dstNow(), p.dst.Start) > p.src.Start)
}

func planRebuild(s *model.OrderStep, p laneSnapshot) {
	switch {
	case p.state != model.StateStopped && !p.damaged():
		s.Refused = "the lane is not stopped"
	case neverByOrder(p) != "":
		s.Refused = neverByOrder(p)
	case otherTopics(p.reason) && p.reason != model.ReasonTargetLost:
		s.Refused = "a rebuild does not fix this: " + model.Remedy(p.reason, p.lane)
	case !p.found:
		s.Refused = "no record of the lane was ever copied"
	case p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.mustRemake():
		s.Does = fmt.Sprintf("recreates the target topic %s or adds partitions to it, and copies again from source offset %d", p.now.DstTopic, p.src.Start)
	case p.dst.Err != nil:
		s.Refused = unknownEnds("target", p.dst.Err)
	case p.dst.End == p.dst.Start:
		s.Does = fmt.Sprintf("copies again from source offset %d, into the empty target partition", p.src.Start)
	default:
		s.Deletes = p.dst.End - p.dst.Start
		s.Does = fmt.Sprintf("deletes target offsets %d to %d, and copies again from source offset %d", p.dst.Start, p.dst.End-1, p.src.Start)
		s.Refused = undeletable(p)
	}
	if s.Refused == "" {
		s.Leaves = max(0, p.src.Start-recovery.FirstHeld(p.stored, p.dstNow(), p.dst.Start))
	}
}

// mustRemake reports whether the target partition does not exist.
func (p laneSnapshot) mustRemake() bool { return p.dstGone || int(p.lane.Partition) >= p.dstParts }

// dstNow is the lane's identity with the target topic that stands there now.
func (p laneSnapshot) dstNow() model.Identity {
	id := p.now
	id.Dst = p.dstID
	return id
}

func undeletable(p laneSnapshot) string {
	switch {
	case p.denied == nil:
		return ""
	case errors.Is(p.denied, kerr.PolicyViolation):
		return fmt.Sprintf("target topic %s is compacted only, and Kafka deletes no records of such a topic on demand: delete the topic, then order this again", p.now.DstTopic)
	case kafka.Unsupported(p.denied):
		return fmt.Sprintf("the target's records cannot be deleted: %v; delete topic %s on the target, then run this command again", p.denied, p.now.DstTopic)
	}
	return fmt.Sprintf("the target's records cannot be deleted: %v", p.denied)
}

func planAccept(s *model.OrderStep, p laneSnapshot) {
	switch {
	case p.state != model.StateStopped || p.reason != model.ReasonRecreated:
		s.Refused = "the lane is not stopped as recreated"
	case errors.Is(p.src.Err, errNoPartition):
		s.Does = "stops the lane: the new source topic has no such partition; the target keeps its copy"
	case p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.dst.Err != nil:
		s.Refused = unknownEnds("target", p.dst.Err)
	case p.stored.Opening.Identity.Dst.Differs(p.dstID):
		s.Refused = "the target topic was recreated too: delete it there, then lockstep lanes rebuild " + p.lane.String()
	default:
		s.Does = fmt.Sprintf("copies the new source topic from its offset %d, after target offset %d; the old topic's records stay, and what it held after offset %d is unknown",
			p.src.Start, p.dst.End, p.stored.Cursor.Src)
	}
}

func planAdopt(s *model.OrderStep, o model.Order, p laneSnapshot) {
	switch {
	case p.state == model.StateStopped && (p.reason == model.ReasonOtherLink || p.reason == model.ReasonCycle):
		s.Refused = "another link writes to the target topic: " + model.Remedy(p.reason, p.lane)
	case p.state != model.StateStopped || p.reason != model.ReasonNotEmpty:
		s.Refused = "the lane is not stopped as not_empty"
	case p.found:
		s.Refused = "the lane has copied before: lockstep lanes retry " + p.lane.String()
	case p.src.Err != nil:
		s.Refused = unknownEnds("source", p.src.Err)
	case p.dst.Err != nil:
		s.Refused = unknownEnds("target", p.dst.Err)
	case o.Match: // the match says what it does
	default:
		s.Does = fmt.Sprintf("copies from source offset %d, after target offset %d; the target's existing records stay", p.from, p.dst.End)
		if s.Leaves = max(0, p.from-p.src.Start); s.Leaves > 0 {
			s.Does += fmt.Sprintf("; source offsets %d to %d are not copied, and a group whose committed offset is below %d skips them on the target", p.src.Start, p.from-1, p.from)
		}
		if p.from < p.src.End {
			s.Does += fmt.Sprintf("; any of source offsets %d to %d that the target holds already will be there twice", p.from, p.src.End-1)
		}
	}
}

// errNoPartition says that a topic has fewer partitions than a lane needs.
var errNoPartition = errors.New("the topic has no such partition")

// snapshots collects the state of lanes from this process and both clusters.
func (m *Manager) snapshots(ctx context.Context, lanes []*lane, o model.Order) ([]laneSnapshot, error) {
	m.save(ctx, lanes, false) // ends that are clean and not stored yet
	if err := m.view.Barrier(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	held := m.holds()
	ps := make([]laneSnapshot, len(lanes))
	for i, l := range lanes {
		ps[i] = l.snapshot()
		ps[i].stored, ps[i].found = m.view.Lane(l.id)
		ps[i].differs = m.opt.Differs != nil && m.opt.Differs(l.id)
		if p, ok := held.of(l.id.Topic); ok {
			if ps[i].held = pauseText(p); p.Final {
				ps[i].ended = p.Remedy(l.id.Link)
			}
		}
	}
	if err := m.describeTopics(ctx, ps); err != nil {
		return nil, err
	}
	m.listLogs(ctx, ps, o)
	return ps, nil
}

func (l *lane) snapshot() laneSnapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return laneSnapshot{lane: l.id, state: l.state, reason: l.reason, cursor: l.landing.cursor, now: l.control.offered, born: l.born}
}

func (p *laneSnapshot) srcPart() kafka.Part {
	return kafka.Part{Topic: p.lane.Topic, ID: p.now.Src, Partition: p.lane.Partition}
}

func (p *laneSnapshot) dstPart() kafka.Part {
	return kafka.Part{Topic: p.now.DstTopic, ID: p.dstID, Partition: p.lane.Partition}
}

// describeTopics adds the current metadata of the source and target topics.
func (m *Manager) describeTopics(ctx context.Context, ps []laneSnapshot) error {
	src, dst := make(map[string]bool), make(map[string]bool)
	for _, p := range ps {
		src[p.lane.Topic], dst[p.now.DstTopic] = true, true
	}
	srcMeta, err := m.src.Metadata(ctx, keys(src)...)
	if err != nil {
		return err
	}
	dstMeta, err := m.dst.Metadata(ctx, keys(dst)...)
	if err != nil {
		return err
	}
	for i := range ps {
		p := &ps[i]
		at := dstMeta.Topics[p.now.DstTopic]
		p.dstID, p.dstParts, p.dst.Err = at.ID, len(at.Parts), at.Err
		p.dstGone = errors.Is(at.Err, kerr.UnknownTopicOrPartition)
		if t := srcMeta.Topics[p.lane.Topic]; t.Err == nil && int(p.lane.Partition) >= len(t.Parts) {
			p.src.Err = errNoPartition
		}
		if p.dst.Err == nil && p.mustRemake() {
			p.dst.Err = errNoPartition
		}
	}
	return nil
}

func keys(set map[string]bool) (names []string) {
	for name := range set {
		names = append(names, name)
	}
	return names
}

// listLogs adds the bounds of both logs, and whether the target's records may be deleted.
func (m *Manager) listLogs(ctx context.Context, ps []laneSnapshot, o model.Order) {
	var src, dst []kafka.Part
	var begins []int64 // adopt: what is asked for, of src
	for i := range ps {
		if ps[i].src.Err == nil {
			src, begins = append(src, ps[i].srcPart()), append(begins, m.adoptFrom(o, ps[i]))
		}
		if ps[i].dst.Err == nil {
			dst = append(dst, ps[i].dstPart())
		}
	}
	srcEnds, dstEnds := logread.ListBounds(ctx, m.src, src), logread.ListBounds(ctx, m.dst, dst)
	var from map[kafka.Part]kafka.Offset
	if o.Kind == model.OrderAdopt {
		from = m.positions(ctx, src, begins)
	}
	probe := make(map[kafka.Part]int64)
	for i := range ps {
		p := &ps[i]
		if p.src.Err == nil {
			p.src, p.from = srcEnds[p.srcPart()], from[p.srcPart()].Offset
		}
		if p.dst.Err == nil {
			p.dst = dstEnds[p.dstPart()]
		}
		if (o.Kind == model.OrderRebuild || o.Kind == model.OrderRefresh) && p.dst.Err == nil && p.dst.End > p.dst.Start {
			probe[p.dstPart()] = p.dst.Start // deletes nothing
		}
	}
	if len(probe) == 0 {
		return
	}
	allowed := m.dst.DeleteRecords(ctx, probe)
	for i := range ps {
		ps[i].denied = allowed[ps[i].dstPart()].Err
	}
}

// adoptFrom returns the special offset or timestamp at which an adopted topic starts.
func (m *Manager) adoptFrom(o model.Order, p laneSnapshot) int64 {
	switch o.From {
	case "earliest":
		return kafka.AtStart
	case "latest":
		return kafka.AtEnd
	}
	return m.startOffset(p.lane.Topic, p.born)
}
