package service

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// describeTimeout bounds the delay of a report on the lanes.
	describeTimeout  = time.Second
	describeAtOnce   = 500
	describeAttempts = 3
)

// earlierProducers finds the source's producers whose batches a lane has not fetched, as after an upgrade or an adoption. It asks
// once for each partition without a stored producer id. It is for one goroutine.
type earlierProducers map[model.Lane]earlierProducer

type earlierProducer struct {
	attemptsLeft int
	found        model.SourceProducers
}

// addTo adds those producers to the lanes' own.
func (e earlierProducers) addTo(ctx context.Context, l *link, lanes []model.LaneStatus) {
	var stored map[model.Lane]failover.Sighting
	due := make(map[kafka.Part]model.Lane)
	for i := range lanes {
		id := lanes[i].Lane
		if _, known := e[id]; !known {
			if stored == nil {
				stored = l.Seen.All(id.Link)
			}
			e[id] = earlierProducer{attemptsLeft: describeAttempts}
			if stored[id].Producers.NextID > 0 {
				e[id] = earlierProducer{}
			}
		}
		if e[id].attemptsLeft > 0 && lanes[i].Cursor.Src > 0 && len(due) < describeAtOnce {
			due[kafka.Part{Topic: id.Topic, Partition: id.Partition}] = id
		}
	}
	if len(due) > 0 {
		e.describe(ctx, l.src, due)
	}
	for i := range lanes {
		lanes[i].Producers = lanes[i].Producers.Union(e[lanes[i].Lane].found)
	}
}

func (e earlierProducers) describe(ctx context.Context, src *kafka.Cluster, due map[kafka.Part]model.Lane) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	for part, producers := range src.DescribeProducers(ctx, slices.Collect(maps.Keys(due))) {
		var next earlierProducer
		if producers.Err != nil {
			next.attemptsLeft = e[due[part]].attemptsLeft - 1
		}
		for _, p := range producers.Active {
			next.found.NoteID(p.PID)
		}
		e[due[part]] = next
	}
}
