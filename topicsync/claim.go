package topicsync

import (
	"context"
	"errors"
	"slices"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/topicsync/claims"
)

// UseClaims makes the Syncer claim each mirror before it creates, changes or offers it. A claim is a record in the state topic
// that keeps other links from writing the same mirror. Call UseClaims before the first pass, and Close after the last.
func (s *Syncer) UseClaims(j *claims.Journal) {
	s.claims = j
	s.claimer = claims.New(j, s.o.Src, s.o.Dst, s.log)
}

// Close stops following the state topics of other links. No pass may be under way; a later one starts following again.
func (s *Syncer) Close() {
	s.deletedLoaded = false
	if s.claimer != nil {
		s.claimer.Close()
	}
}

// ClaimsOf returns the mirrors that a link has to claim for the wanted topics.
func ClaimsOf(wanted []Wanted) []claims.Topic {
	topics := make([]claims.Topic, 0, len(wanted))
	for _, w := range wanted {
		if w.Src.Err == nil {
			topics = append(topics, claims.Topic{Name: w.Src.Name, Mirror: w.Dst.Name, Exists: w.Exists})
		}
	}
	return topics
}

// claimMirrors claims the wanted mirrors. The rest of the pass skips topics without a claim. If a claim is refused, the
// topic's lanes are stopped.
func (s *Syncer) claimMirrors(ctx context.Context, pass *passState) {
	if s.claimer == nil {
		return
	}
	pass.unclaimed = s.claimer.Claim(ctx, claims.Request{Link: pass.link, Src: pass.src, Dst: pass.dst, Topics: ClaimsOf(pass.wanted),
		Selected: func(topic string) bool {
			_, hasSource := pass.src.Topics[topic]
			_, hasMirror := pass.dst.Topics[pass.link.TargetTopic(topic)]
			return stillSelects(pass.link, pass.nextLink, topic) && (hasSource || hasMirror || s.hasState(topic))
		}})
	stop := make(map[model.Reason][]model.Lane)
	for _, w := range pass.wanted {
		err := pass.unclaimed[w.Src.Name]
		if err != nil {
			pass.errs[w.Src.Name] = err
		}
		refusal, refused := errors.AsType[*claims.Refusal](err)
		s.withTopic(w.Src.Name, func(t *trackedTopic) {
			if err == nil {
				t.refused = refusedLanes{}
			}
			if !refused || t.refused == (refusedLanes{len(w.Src.Parts), refusal.Detail}) {
				return
			}
			t.refused = refusedLanes{len(w.Src.Parts), refusal.Detail}
			clear(t.offered)
			for _, p := range w.Src.Parts {
				stop[refusal.Reason] = append(stop[refusal.Reason], s.lane(w, p.Partition))
			}
		})
	}
	for reason, lanes := range stop {
		slices.SortFunc(lanes, model.Lane.Compare)
		s.o.Lanes.Gone(ctx, lanes, reason)
	}
}

// refusedLanes records how many lanes of a topic were stopped for which refused claim, so that they are stopped only once.
type refusedLanes struct {
	count  int
	detail string
}

// applyStoredRefusals fails the topics whose claims the state topic shows as refused. It replaces claimMirrors in a read-only pass.
func (s *Syncer) applyStoredRefusals(pass *passState) {
	if s.claims == nil {
		return
	}
	for _, w := range pass.wanted {
		if r, mirror := s.claims.Refused(w.Src.Name); r != nil && mirror == w.Dst.Name {
			pass.errs[w.Src.Name] = r
		}
	}
}

// isClaimRefusal reports whether an error says that this link may not write the target topic.
func isClaimRefusal(err error) bool {
	_, ok := errors.AsType[*claims.Refusal](err)
	return ok
}

// stillSelects reports whether a link selects a topic, and will after the change to next, if one is under way.
func stillSelects(link config.Link, next *config.Link, topic string) bool {
	return selects(link, topic) && (next == nil || selects(*next, topic))
}

// hasState reports whether the link has copied a topic and not retired it. Without Options.Known it assumes so.
func (s *Syncer) hasState(topic string) bool {
	if s.o.Known == nil {
		return true
	}
	_, ok := s.o.Known(model.Lane{Link: s.o.Link.Name, Topic: topic})
	return ok
}
