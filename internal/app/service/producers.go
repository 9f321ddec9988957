package service

import (
	"context"
	"slices"
	"time"

	"lockstep/failover"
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

// earlierProducers finds the source's producers whose batches a lane has not fetched, as after an upgrade or an adoption. It asks
// until the source has listed each partition's producers once. It is for one goroutine.
type earlierProducers map[model.Lane]earlierProducer

type earlierProducer struct {
	found    model.SourceProducers
	failedAt time.Time
	pause    time.Duration
}

// addTo adds those producers to the lanes' own.
func (e earlierProducers) addTo(ctx context.Context, l *link, lanes []model.LaneStatus) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	for due := range slices.Chunk(e.due(l, lanes), describeAtOnce) {
		if ctx.Err() == nil {
			e.describe(ctx, l, due)
		}
	}
	for i := range lanes {
		lanes[i].Producers = lanes[i].Producers.Union(e[lanes[i].Lane].found)
	}
}

// due returns the lanes to ask for now.
func (e earlierProducers) due(l *link, lanes []model.LaneStatus) (due []model.Lane) {
	var stored map[model.Lane]failover.Sighting
	for i := range lanes {
		id := lanes[i].Lane
		if _, known := e[id]; !known {
			if stored == nil {
				stored = l.Seen.All(id.Link)
			}
			e[id] = earlierProducer{found: stored[id].Producers}
		}
		if p := e[id]; !p.found.Listed && time.Since(p.failedAt) >= p.pause {
			due = append(due, id)
		}
	}
	return due
}

func (e earlierProducers) describe(ctx context.Context, l *link, lanes []model.Lane) {
	parts := xslices.Map(lanes, func(id model.Lane) kafka.Part { return kafka.Part{Topic: id.Topic, Partition: id.Partition} })
	described := l.src.DescribeProducers(ctx, parts)
	for i, id := range lanes {
		producers, ok := described[parts[i]]
		st, opened := l.View.Lane(id)
		// A lane has no producer id to compare with until it has opened.
		if !ok || producers.Err != nil || !opened && len(producers.Active) > 0 {
			e[id] = earlierProducer{failedAt: time.Now(), pause: min(max(2*e[id].pause, time.Second), describeRetryMax)}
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
		e[id] = earlierProducer{found: found}
	}
}
