package failover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/filler"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// appendFillers helps readers such as Debezium and Karapace, which load a topic until they have seen its last offset. They
// would wait for ever if that offset is a seal, so a filler record, which they ignore, is appended. The outcome is added to
// res. Fillers follow their lanes' final cursors, so verification and a failback treat them like any record written after the
// failover.
func (j *job) appendFillers(ctx context.Context, run *model.FailoverRun, res Result) (Result, error) {
	candidates := j.singlePartitions()
	if len(candidates) == 0 {
		return res, ctx.Err()
	}
	defer waiting.Begin(ctx, "the last records of topics on cluster "+j.Dst.Name(), nil).End(ctx)
	var filled, failed []string
	var cause error
	ends := make(map[kafka.Part]int64)
	for p, end := range j.Dst.ListOffsets(ctx, slices.Collect(maps.Keys(candidates)), kafka.AtEnd, false) {
		if end.Err != nil {
			failed = append(failed, p.Topic)
			cause = end.Err
		} else if _, copied := candidates[p].Original(end.Offset - 1); !copied {
			ends[p] = end.Offset
		}
	}
	results, err := filler.Append(ctx, j.Dst, ends, run.ID)
	for p, err := range results {
		if err != nil {
			failed = append(failed, p.Topic)
			cause = err
		} else {
			filled = append(filled, p.Topic)
		}
	}
	slices.Sort(filled)
	slices.Sort(failed)
	if len(failed) > 0 {
		res.Left = phrase.Clauses(res.Left, fmt.Sprintf("%s may end in a seal, on which Debezium and Karapace stall: %v", phrase.List(failed), cause))
	}
	if len(filled) > 0 {
		text := "appended a filler record to " + phrase.List(filled)
		res.Detail = phrase.Clauses(res.Detail, text)
		if res.Left != "" {
			res.Left = phrase.Clauses(res.Left, text)
		}
	}
	return res, cmp.Or(err, ctx.Err())
}

// singlePartitions returns the offset maps of the ended lanes whose topic has copied records in partition 0 at most. The
// readers that need a filler use no other partition.
func (j *job) singlePartitions() map[kafka.Part]*offsetsync.Map {
	out, spread := make(map[kafka.Part]*offsetsync.Map), make(map[string]bool)
	for _, l := range j.observed.Lanes {
		switch st, found := j.View.Lane(l.Lane); {
		case !found, l.Moved && len(j.opts.Topics) == 0:
		case l.Partition == 0 && replicator.Ended(st):
			out[l.Part] = st.Map
		case l.Partition > 0 && !spread[l.Part.Topic]:
			_, spread[l.Part.Topic] = st.Map.Newest(st.Cursor.Src)
		}
	}
	maps.DeleteFunc(out, func(p kafka.Part, _ *offsetsync.Map) bool { return spread[p.Topic] })
	return out
}
