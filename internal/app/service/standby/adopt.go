package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/feature/takeover"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/topicsync"
	"lockstep/topicsync/claims"
)

// adoptionPlan collects what run --adopt would do with each partition of one link.
type adoptionPlan struct {
	link  config.Link
	src   *kafka.Cluster
	state *State
	links []config.Link // all configured links

	steps   []model.OrderStep
	matches []replicator.MatchRequest
	stepOf  []int // the index in steps of each of matches
}

// PlanAdoption returns what run --adopt would do with every partition of a link. It writes nothing. A partition whose producer
// is still active is refused, and matched all the same. progress is called after each match, from several goroutines.
func (o *Offline) PlanAdoption(ctx context.Context, name string, progress func(matched, all int)) ([]model.OrderStep, error) {
	p := &adoptionPlan{link: o.LinkConfig(name), links: o.cfg.Links}
	src, srcErr := o.clusters.Source(p.link)
	dst, dstErr := o.clusters.Target(p.link)
	err := errors.Join(srcErr, dstErr)
	if err != nil {
		return nil, err
	}
	p.src = src
	p.state, err = o.Open(ctx, name)
	if _, missing := errors.AsType[noStateError](err); missing {
		p.state = new(NewState(dst, name, o.log)) // stays empty
		defer p.state.StateLog.Close()
	} else if err != nil {
		return nil, err
	}
	if p.state.LinkState(p.link).Stop != nil {
		return []model.OrderStep{{Subject: name, State: string(model.ReasonFailedOver), Does: "copies nothing"}}, nil
	}
	if err := p.addTopics(ctx); err != nil {
		return nil, err
	}
	p.match(ctx, progress)
	return p.steps, context.Cause(ctx)
}

func (p *adoptionPlan) addTopics(ctx context.Context) error {
	dst := p.state.Dst
	claimer := claims.New(p.state.Claims, p.src, dst, nil)
	defer claimer.Close()
	requestCtx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	srcMeta, srcErr := p.src.Metadata(requestCtx)
	dstMeta, dstErr := dst.Metadata(requestCtx)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	if srcMeta.ClusterID == dstMeta.ClusterID {
		return model.Refused(kafka.ExplainSameID(p.link.Source, p.link.Target, srcMeta, dstMeta))
	}
	wanted, skipped := topicsync.Select(p.link, srcMeta.Topics, dstMeta.Topics, topicsync.Colliding(p.link, p.links, srcMeta.Topics, p.state.Claims))
	for _, s := range skipped {
		if s.Fault {
			p.steps = append(p.steps, model.OrderStep{Subject: p.link.Name + ":" + s.Topic, State: string(topicsync.TopicFailed), Refused: s.Why})
		}
	}
	var parts []kafka.Part
	for _, w := range wanted {
		parts = append(parts, logscan.PartsOf(w.Dst)...)
	}
	ends := dst.ListOffsets(requestCtx, parts, kafka.AtEnd, false)
	starts := dst.ListOffsets(requestCtx, parts, kafka.AtStart, false)
	refusals, _ := claimer.Preview(ctx, claims.Request{Link: p.link, Src: srcMeta, Dst: dstMeta, Topics: topicsync.ClaimsOf(wanted)}, RequestTimeout)
	for _, w := range wanted {
		if r, refused := refusals[w.Src.Name]; refused {
			p.steps = append(p.steps, model.OrderStep{Subject: p.link.Name + ":" + w.Src.Name, State: string(r.Reason), Refused: r.Detail + "; " + r.Remedy})
		} else if p.link.Repartitions(w.Src.Name) {
			p.steps = append(p.steps, model.OrderStep{Subject: p.link.Name + ":" + w.Src.Name, State: "repartitioned", Does: "is not adopted"})
		} else if err := cmp.Or(w.Src.Err, w.Dst.Err); err != nil {
			p.steps = append(p.steps, model.OrderStep{Subject: p.link.Name + ":" + w.Src.Name, State: "unknown", Refused: "describe the topic: " + err.Error()})
		} else {
			p.addLanes(w, starts, ends)
		}
	}
	return nil
}

func (p *adoptionPlan) addLanes(w topicsync.Wanted, starts, ends map[kafka.Part]kafka.Offset) {
	ident, _ := w.Identity()
	ident.DstTopic = w.Dst.Name // also of a mirror that does not exist yet
	for n := range int32(len(w.Src.Parts)) {
		id := model.Lane{Link: p.link.Name, Topic: w.Src.Name, Partition: n}
		part := kafka.Part{Topic: w.Dst.Name, ID: w.Dst.ID, Partition: n}
		s := model.OrderStep{Subject: id.String()}
		st, found := p.state.View.Lane(id)
		switch err := cmp.Or(starts[part].Err, ends[part].Err); {
		case found:
			s.State, s.Does = "known", fmt.Sprintf("has stored state up to source offset %d, and needs no adoption", st.Cursor.Src)
		case err != nil:
			s.State, s.Refused = "unknown", fmt.Sprintf("list the offsets of target %s: %v", part, err)
		default:
			req := replicator.MatchRequest{Lane: id, Identity: ident, Empty: starts[part].Offset == ends[part].Offset}
			s.State = string(model.ReasonNotEmpty)
			if req.Empty {
				s.State, s.Does = "empty", p.emptyText(part, ends[part].Offset)
			}
			p.matches = append(p.matches, req)
			p.stepOf = append(p.stepOf, len(p.steps))
		}
		p.steps = append(p.steps, s)
	}
}

// emptyText describes the start of a lane with an empty target, for which MirrorMaker 2 has stored no offset.
func (p *adoptionPlan) emptyText(part kafka.Part, end int64) string {
	text := fmt.Sprintf("copies into %s from the link's start, %s", part, cmp.Or(p.link.Start, "earliest"))
	switch {
	case p.link.Start == "latest":
		text += "; no stored offset of MirrorMaker 2 was found, so what the source got since it stopped is skipped"
	case end > 0:
		text += "; no stored offset of MirrorMaker 2 was found, so records that the target has deleted may be copied again"
	}
	return text
}

// Started reports whether a lane has stored state.
func (s *State) Started(id model.Lane) bool {
	_, found := s.View.Lane(id)
	return found
}

func (p *adoptionPlan) match(ctx context.Context, progress func(matched, all int)) {
	if len(p.matches) == 0 {
		return
	}
	var matched atomic.Int64
	matcher := takeover.New(p.src, p.state.Dst, func() config.Link { return p.link }, takeover.Options{Started: p.state.Started, Adopting: true})
	prepared := matcher.Prepare(ctx, p.matches)
	parallel.For(len(prepared), replicator.MatchesAtOnce, func(i int) {
		describeMatch(ctx, &p.steps[p.stepOf[i]], p.matches[i].Lane, prepared[i])
		progress(int(matched.Add(1)), len(p.matches))
	})
}

func describeMatch(ctx context.Context, s *model.OrderStep, id model.Lane, prepared replicator.PreparedMatch) {
	s.Unchecked = prepared.Unchecked
	if prepared.Err != nil {
		s.Refused = prepared.Err.Error()
		s.Does = ""
	} else if prepared.ResumeAt > 0 {
		s.Does = fmt.Sprintf("the target holds no record; resumes at source offset %d, after MirrorMaker 2's stored offset", prepared.ResumeAt)
	}
	if prepared.Run == nil {
		return
	}
	switch match, err := prepared.Run(ctx); {
	case errors.Is(err, replicator.ErrUnmatched):
		s.Refused = err.Error() + "; " + model.UnmatchedAdvice(id).String()
	case err != nil:
		s.Refused = err.Error()
	default:
		s.Match = &match.Match
		s.Does = replicator.MatchText(match.Match)
	}
}
