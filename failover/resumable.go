package failover

import (
	"context"

	"lockstep/checkpoint"
)

// observeResumable reads the source's groups, with the offsets at which they may resume: a pipeline's stored ones while lanes are
// behind, and none beyond a truncation.
func (s *Standby) observeResumable(ctx context.Context, filter checkpoint.Filter, in checkpoint.Input) (checkpoint.Picture, error) {
	now, err := checkpoint.Observe(ctx, s.Src, func(g string) bool { return filter.Excludes(g) == "" })
	if err != nil {
		return now, err
	}
	return checkpoint.Resumable(ctx, s.Src, now, checkpoint.ResumeOptions{Filter: filter, Lanes: in.Lanes, Bases: in.Bases,
		Selects: func(topic string) bool { ok, _ := s.Link.Selects(topic); return ok }})
}
