package checkpoint

import (
	"context"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/replicator"
)

// holdRecreatedByID cancels rewinds in topics with ids, unless the source topic still has the id that the lane copied. A
// recreated topic starts at offset 0, so its commits look like rewinds until topic sync notices it. Rewinds are rare enough to
// afford the request.
func (run *passRun) holdRecreatedByID(ctx context.Context, rows []Row) {
	var rewinds []*Row
	var topics []string
	for i := range rows {
		if r := &rows[i]; r.Write && r.Backwards && !run.lanes[r.Key].SrcID.IsZero() {
			rewinds = append(rewinds, r)
			topics = append(topics, r.Topic)
		}
	}
	if len(rewinds) == 0 {
		return
	}
	slices.Sort(topics)
	ids := run.syncer.opt.Sides.SourceIDs(ctx, slices.Compact(topics))
	for _, r := range rewinds {
		switch id, ok := ids[r.Topic]; {
		case !ok || id.IsZero():
			r.cancelCommit(StatePending, "the committed offset was moved back on the source, and it is not known whether the topic was recreated")
		case id != run.lanes[r.Key].SrcID:
			r.cancelCommit(StateLaneHeld, "the source topic was deleted and recreated")
		}
	}
}

// holdRecreatedByRecords cancels commits in topics without ids, unless the source still has the records that were copied. It
// compares them after the committed offsets were read, so those cannot belong to a newer topic.
func (run *passRun) holdRecreatedByRecords(ctx context.Context, rows []Row) {
	sides, ok := run.syncer.opt.Sides.(clusters)
	if !ok {
		return
	}
	var set *rules.Set
	if run.syncer.opt.RuleSet != nil {
		set = run.syncer.opt.RuleSet()
	}
	var copies []replicator.Copy
	index := make(map[Key]int)
	for i := range rows {
		r := &rows[i]
		if !r.Write && !r.Save {
			continue
		}
		l := run.lanes[r.Key]
		if _, listed := index[r.Key]; l.ByName && l.Held == "" && !listed {
			index[r.Key] = len(copies)
			copies = append(copies, replicator.Copy{Src: kafka.Part{Topic: r.Topic, Partition: r.Partition}, Dst: kafka.Part{Topic: l.DstTopic, Partition: r.Partition}, Map: l.Map, Rules: set})
		}
	}
	if len(copies) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	compared := replicator.CompareSources(ctx, sides.src, sides.dst, copies)
	for i := range rows {
		r := &rows[i]
		switch at, ok := index[r.Key]; {
		case !ok || !r.Write && !r.Save:
		case compared[at].Err != nil:
			r.cancelCommit(StatePending, "it is not known whether the source topic was recreated: "+compared[at].Err.Error())
		case compared[at].Recreated != "":
			r.cancelCommit(StateLaneHeld, "the source topic was deleted and recreated")
		}
	}
}

// cancelCommit keeps the row from being committed, and its base from being stored.
func (r *Row) cancelCommit(state State, detail string) {
	r.Write = false
	r.Save = false
	r.State = state
	r.Detail = detail
}
