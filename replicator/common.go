package replicator

import (
	"context"

	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/recovery"
)

// Common returns the source offset up to which a source still has what was copied of it: the lane's next one, or less when the
// source came back without its newest records, or with others in their place. end is where the source's log ends.
func Common(ctx context.Context, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	return CommonUnder(ctx, nil, src, dst, codecs, from, to, st, start, end)
}

// CommonUnder is Common for a link whose present rules are set.
func CommonUnder(ctx context.Context, set *rules.Set, src, dst *kafka.Cluster, codecs *batch.Codecs, from, to kafka.Part, st offsetsync.LaneState, start, end int64) (int64, error) {
	return recovery.Comparer{Src: src, Dst: dst, Codecs: codecs, From: from, To: to, Rules: recovery.RulesOf(set, from.Topic, st.Map)}.Common(ctx, st, start, end)
}
