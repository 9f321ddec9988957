package replicator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/orders"
)

// subjects returns the lanes that a command applies to.
func (cs *commands) subjects(o model.Order) ([]*lane, error) {
	switch o.Kind {
	case model.OrderAccept:
		return cs.ofTopics(o)
	case model.OrderRefresh:
		return cs.refreshSubjects(o), nil
	case model.OrderAdopt:
		if o.Match && cs.opt.Adopting.Prepare == nil {
			return nil, errors.New("this process does not match records")
		}
		if !o.Match || len(o.Lanes) == 0 {
			return cs.ofTopics(o)
		}
	case model.OrderSkip:
		if len(o.Lanes) != 1 || o.All {
			return nil, errors.New("skip is for one lane at a time")
		}
	case model.OrderRetry, model.OrderRebuild:
	default:
		return nil, fmt.Errorf("unknown operation %q", o.Kind)
	}
	if o.Kind == model.OrderRebuild {
		cs.showLostPartitions(o)
	}
	if o.All {
		return cs.stoppedLanes(o.Kind), nil
	}
	if len(o.Lanes) == 0 {
		return nil, errors.New("the operation names no lane")
	}
	var lanes []*lane
	for _, ref := range o.Lanes {
		id := model.Lane{Link: cs.opt.Link, Topic: ref.Topic, Partition: ref.Partition}
		l := cs.lane(id)
		if l == nil {
			return nil, fmt.Errorf("no lane %s", id)
		}
		if !slices.Contains(lanes, l) {
			lanes = append(lanes, l)
		}
	}
	return lanes, nil
}

// stoppedLanes returns the lanes that --all selects.
func (cs *commands) stoppedLanes(kind model.OrderKind) []*lane {
	return cs.lanesWhere(func(p orders.Snapshot) bool {
		return p.State == model.StateStopped && (kind != model.OrderRebuild || orders.RebuildHelps(p.Reason))
	})
}

func (lk *link) lanesWhere(want func(orders.Snapshot) bool) []*lane {
	return slices.DeleteFunc(lk.all(), func(l *lane) bool { return !want(l.snapshot()) })
}

// showLostPartitions shows the lanes that are not offered because their recreated target topic has too few partitions. A rebuild adds those.
func (cs *commands) showLostPartitions(o model.Order) {
	lost := make(map[string]bool)
	for _, l := range cs.all() {
		if p := l.snapshot(); p.State == model.StateStopped && p.Reason == model.ReasonTargetLost {
			lost[l.id.Topic] = true
		}
	}
	named := func(id model.Lane) bool {
		return o.All || slices.Contains(o.Lanes, model.LaneRef{Topic: id.Topic, Partition: id.Partition})
	}
	var missing []model.Lane
	for _, id := range cs.earlierLanes() {
		if lost[id.Topic] && named(id) && cs.lane(id) == nil {
			missing = append(missing, id)
		}
	}
	cs.showGone(missing, model.ReasonTargetLost, (*lane).stop)
}

// ofTopics returns those lanes of a command's topics that stopped for the reason which the command fixes. If a topic has none,
// it returns all its lanes, so that the plan says why each is refused.
func (cs *commands) ofTopics(o model.Order) ([]*lane, error) {
	if len(o.Topics) == 0 {
		return nil, errors.New("the operation names no topic")
	}
	if o.From != "" && o.From != "earliest" && o.From != "latest" {
		return nil, fmt.Errorf("from %q: want earliest or latest", o.From)
	}
	remedied := model.ReasonNotEmpty
	if o.Kind == model.OrderAccept {
		remedied = model.ReasonRecreated
	}
	var lanes []*lane
	for _, topic := range o.Topics {
		all := cs.lanesWhere(func(p orders.Snapshot) bool { return p.Lane.Topic == topic })
		if len(all) == 0 {
			return nil, fmt.Errorf("link %s has no lane of topic %s", cs.opt.Link, topic)
		}
		meant := slices.DeleteFunc(slices.Clone(all), func(l *lane) bool { return l.snapshot().Reason != remedied })
		if len(meant) == 0 {
			meant = all
		}
		lanes = append(lanes, meant...)
	}
	return lanes, nil
}

// snapshots collects the state of lanes from this process and both clusters.
func (cs *commands) snapshots(ctx context.Context, lanes []*lane, o model.Order) ([]orders.Snapshot, error) {
	cs.recorder.save(ctx, lanes, false) // stores the clean ends that are not stored yet
	if err := cs.view.Barrier(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	pauses := cs.pauses()
	ps := make([]orders.Snapshot, len(lanes))
	for i, l := range lanes {
		ps[i] = l.snapshot()
		ps[i].Stored, ps[i].Found = cs.view.Lane(l.id)
		ps[i].Differs = cs.opt.Differs != nil && cs.opt.Differs(l.id)
		if p, ok := pauses.Of(l.id.Topic); ok {
			ps[i].Held = orders.PauseText(p)
			if p.Final {
				ps[i].Ended = p.Remedy(l.id.Link)
			}
		}
	}
	if err := orders.Describe(ctx, cs.src, cs.dst, o.Kind, ps); err != nil || o.Kind != model.OrderAdopt {
		return ps, err
	}
	var parts []kafka.Part
	var at []int64
	for _, p := range ps {
		if p.Src.Err == nil {
			parts = append(parts, p.SrcPart())
			at = append(at, cs.adoptFrom(o, p))
		}
	}
	starts := cs.slicer.listOffsets(ctx, parts, at)
	for i := range ps {
		ps[i].From = starts[ps[i].SrcPart()].Offset
	}
	return ps, nil
}

func (l *lane) snapshot() orders.Snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return orders.Snapshot{Lane: l.id, State: l.state, Reason: l.reason, Cursor: l.landing.cursor, Now: l.control.offered, Born: l.newTopic}
}

// adoptFrom returns the special offset or timestamp at which an adopted topic starts.
func (cs *commands) adoptFrom(o model.Order, p orders.Snapshot) int64 {
	switch o.From {
	case "earliest":
		return kafka.AtStart
	case "latest":
		return kafka.AtEnd
	}
	return cs.slicer.startOffset(p.Lane.Topic, p.Born)
}
