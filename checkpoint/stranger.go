package checkpoint

import (
	"context"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/replicator"
)

// holdStrangers takes back writes that would move groups back in topics which are not those that were copied from: one
// that was deleted and made again begins at 0, and is noticed a moment later by whoever watches topics. Moves back are
// rare enough to ask.
func (a *attempt) holdStrangers(ctx context.Context, rows []Row) {
	var back []*Row
	var topics []string
	for i := range rows {
		if r := &rows[i]; r.Write && r.Backwards && !a.lanes[r.Key].SrcID.IsZero() {
			back, topics = append(back, r), append(topics, r.Topic)
		}
	}
	if len(back) == 0 {
		return
	}
	slices.Sort(topics)
	ids := a.s.opt.Sides.SourceIDs(ctx, slices.Compact(topics))
	for _, r := range back {
		switch id, ok := ids[r.Topic]; {
		case !ok || id.IsZero():
			r.hold(StatePending, "the committed offset was moved back on the source, and it is not known whether the topic was recreated")
		case id != a.lanes[r.Key].SrcID:
			r.hold(StateLaneHeld, "the source topic was deleted and recreated")
		}
	}
}

// holdRecreated takes back writes in topics without ids whose records are no longer those that were copied. It compares them after
// the committed offsets were read, so those cannot be of a newer topic.
func (a *attempt) holdRecreated(ctx context.Context, rows []Row) {
	sides, ok := a.s.opt.Sides.(clusters)
	if !ok {
		return
	}
	var set *rules.Set
	if a.s.opt.RuleSet != nil {
		set = a.s.opt.RuleSet()
	}
	var copies []replicator.Copy
	index := make(map[Key]int)
	for i := range rows {
		r := &rows[i]
		if !r.Write && !r.Save {
			continue
		}
		l := a.lanes[r.Key]
		if _, listed := index[r.Key]; l.ByName && l.Held == "" && !listed {
			index[r.Key] = len(copies)
			copies = append(copies, replicator.Copy{Src: kafka.Part{Topic: r.Topic, Partition: r.Partition}, Dst: kafka.Part{Topic: l.DstTopic, Partition: r.Partition}, Map: l.Map, Rules: set})
		}
	}
	if len(copies) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()
	compared := replicator.CompareSources(ctx, sides.src, sides.dst, copies)
	for i := range rows {
		r := &rows[i]
		switch at, ok := index[r.Key]; {
		case !ok || !r.Write && !r.Save:
		case compared[at].Err != nil:
			r.hold(StatePending, "it is not known whether the source topic was recreated: "+compared[at].Err.Error())
		case compared[at].Recreated != "":
			r.hold(StateLaneHeld, "the source topic was deleted and recreated")
		}
	}
}

// hold leaves a row's write out.
func (r *Row) hold(state State, detail string) {
	r.Write = false
	r.Save = false
	r.State = state
	r.Detail = detail
}
