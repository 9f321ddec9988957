package service

import (
	"context"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// describeTimeout bounds the delay of a report on the lanes.
	describeTimeout = time.Second
	describeAtOnce  = 500
	// describeRetryMax ends the doubling of the pause after a failure.
	describeRetryMax = 5 * time.Minute
)

// sourceNotes stores the source's offsets, which show the loss if the source and this node fail together. It is for one goroutine.
type sourceNotes struct {
	*linkEnv
	earlier map[model.Lane]earlierProducer
}

// earlierProducer holds the source's producers whose batches a lane has not fetched, as after an upgrade or an adoption.
type earlierProducer struct {
	found    model.SourceProducers
	failedAt time.Time
	pause    time.Duration
}

func newSourceNotes(e *linkEnv) *sourceNotes {
	return &sourceNotes{e, make(map[model.Lane]earlierProducer)}
}

// Run stores the offsets periodically until ctx ends.
func (n *sourceNotes) Run(ctx context.Context) {
	for wait := time.Second; n.cfg.Allows().Failover && pause.For(ctx, wait); {
		wait = n.note(ctx)
	}
}

// note stores the source's offsets and the state of this node's lanes, and returns when to do so again.
func (n *sourceNotes) note(ctx context.Context) time.Duration {
	count, own := n.manager.Lanes()
	lanes := slices.AppendSeq(make([]model.LaneStatus, 0, count), own)
	lanes = slices.DeleteFunc(lanes, func(s model.LaneStatus) bool { return s.State == model.StateClosed }) // other nodes may have them now
	// Lanes are slow to notice a network that drops every packet, so probe the source.
	reachable := n.sourceWithin(ctx, time.Second) == nil
	now := time.Now().UTC()
	if reachable {
		n.addProducers(ctx, lanes)
	}
	if err := n.Seen.Note(ctx, n.node, lanes, reachable, now); err != nil && ctx.Err() == nil {
		n.log.Debug("cannot store the last known source offsets", "error", err)
	}
	return failover.NoteEvery(lanes)
}

// addProducers adds the earlier producers to the lanes' own. It asks until the source has listed each partition's producers once.
func (n *sourceNotes) addProducers(ctx context.Context, lanes []model.LaneStatus) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	for due := range slices.Chunk(n.due(lanes), describeAtOnce) {
		if ctx.Err() == nil {
			n.describe(ctx, due)
		}
	}
	for i := range lanes {
		lanes[i].Producers = lanes[i].Producers.Union(n.earlier[lanes[i].Lane].found)
	}
}

// due returns the lanes to ask for now.
func (n *sourceNotes) due(lanes []model.LaneStatus) (due []model.Lane) {
	var stored map[model.Lane]failover.Sighting
	for i := range lanes {
		id := lanes[i].Lane
		if _, known := n.earlier[id]; !known {
			if stored == nil {
				stored = n.Seen.All(id.Link)
			}
			n.earlier[id] = earlierProducer{found: stored[id].Producers}
		}
		if p := n.earlier[id]; !p.found.Listed && time.Since(p.failedAt) >= p.pause {
			due = append(due, id)
		}
	}
	return due
}

func (n *sourceNotes) describe(ctx context.Context, lanes []model.Lane) {
	parts := xslices.Map(lanes, func(id model.Lane) kafka.Part { return kafka.Part{Topic: id.Topic, Partition: id.Partition} })
	described := n.src.DescribeProducers(ctx, parts)
	for i, id := range lanes {
		producers, ok := described[parts[i]]
		st, opened := n.View.Lane(id)
		// A lane has no producer id to compare with until it has opened.
		if !ok || producers.Err != nil || !opened && len(producers.Active) > 0 {
			n.earlier[id] = earlierProducer{failedAt: time.Now(), pause: min(max(2*n.earlier[id].pause, time.Second), describeRetryMax)}
			continue
		}
		own := int64(-1)
		// After a failback the source also lists the other direction's producer, which has stopped.
		if st.Turned == (model.Cursor{}) {
			own = st.Opening.Term.PID
		}
		found := model.SourceProducers{Listed: true}
		for _, p := range producers.Active {
			found.Note(p.PID, p.LastTimestamp, own)
		}
		n.earlier[id] = earlierProducer{found: found}
	}
}
