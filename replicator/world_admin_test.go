package replicator

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
)

// The admin requests of the model's clusters.

func (w *world) metadata(p kafka.Part) kafka.Meta {
	return kafka.Meta{Topics: map[string]kafka.TopicMeta{p.Topic: {Name: p.Topic, ID: p.ID, Parts: make([]kafka.PartMeta, w.exist)}}}
}

func (s sourceSide) Metadata(context.Context, ...string) (kafka.Meta, error) {
	s.p.step("source metadata")
	return s.p.w.metadata(s.p.w.sources[0].part), nil
}

func (s targetSide) Metadata(context.Context, ...string) (kafka.Meta, error) {
	s.p.step("target metadata")
	return s.p.w.metadata(s.p.w.targets[0].part), nil
}

// Cleanups describes no topic as compacted: the model's records have no keys, so rules have no tombstones to write.
func (s sourceSide) Cleanups(context.Context, []string) map[string]kafka.Cleanup {
	s.p.step("source configs")
	return map[string]kafka.Cleanup{"orders": {}}
}

func (s targetSide) Cleanups(context.Context, []string) map[string]kafka.Cleanup {
	s.p.step("target configs")
	return map[string]kafka.Cleanup{"orders": {}}
}

func (s sourceSide) DeleteRecords(context.Context, map[kafka.Part]int64) map[kafka.Part]kafka.Offset {
	s.p.w.failf("%s deletes records of the source", s.p.name)
	return nil
}

func (s targetSide) DeleteRecords(_ context.Context, before map[kafka.Part]int64) map[kafka.Part]kafka.Offset {
	s.p.step("delete records")
	out := make(map[kafka.Part]kafka.Offset, len(before))
	for part, off := range before {
		switch t := s.p.w.targetOf(part); {
		case t.leaderless:
			out[part] = kafka.Offset{Offset: -1, Err: kerr.NotLeaderForPartition}
		case off > t.hw:
			out[part] = kafka.Offset{Offset: -1, Err: kerr.OffsetOutOfRange}
		case s.p.w.fault == faultRebuildKeepsRecords:
			out[part] = kafka.Offset{Offset: off}
		default:
			t.deleteTo(off)
			out[part] = kafka.Offset{Offset: t.start}
		}
	}
	return out
}
