package pending

import (
	"context"
	"fmt"
	"iter"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// Batch is a committed batch of the source, as the pending topic has it.
type Batch struct {
	batch.Header
	Raw     []byte
	Lane    model.Lane
	TopicID model.TopicID // on the source
}

// Batches yields all batches of a link's pending topic, each once. It needs only the target. An error is
// yielded last.
func Batches(ctx context.Context, target *kafka.Cluster, link string) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		log, span, err := Completion{Target: target, Link: link, Cut: new(Cut), All: true}.locate(ctx)
		if err != nil {
			yield(Batch{}, fmt.Errorf("read topic %s: %w", Topic(link), err))
			return
		}
		type partition struct {
			lane model.Lane
			id   model.TopicID
		}
		yielded := make(map[partition]map[int64]bool) // a new leader writes batches again
		for e, err := range extents(ctx, log, span.From, span.To) {
			p := partition{model.Lane{Link: link, Topic: e.Topic, Partition: e.Number}, e.ID}
			for h, raw := range batch.SplitErr(e.batches, &err) {
				if !yielded[p][h.BaseOffset] && !yield(Batch{h, raw, p.lane, p.id}, nil) {
					return
				}
				xslices.PutIn(yielded, p, h.BaseOffset, true)
			}
			if err != nil {
				yield(Batch{}, fmt.Errorf("read topic %s: %w", Topic(link), err))
				return
			}
		}
	}
}
