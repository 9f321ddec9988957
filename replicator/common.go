package replicator

import (
	"context"

	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/recovery"
)

// Common returns the source offset below which a source partition and its mirror agree. That is the lane's cursor, or less if
// the source lost its newest records or has others in their place. start and end bound the source's log.
func Common(ctx context.Context, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	return CommonUnder(ctx, nil, src, dst, codecs, from, to, st, start, end)
}

// CommonUnder is [Common] for a link with rules.
func CommonUnder(ctx context.Context, set *rules.Set, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	return recovery.Comparer{Src: src, Dst: dst, Codecs: codecs, From: from, To: to, Rules: recovery.RulesOf(set, from.Topic, st.Map)}.Common(ctx, st, start, end)
}
