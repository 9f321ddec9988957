package failover

import (
	"context"
	"maps"

	"lockstep/checkpoint"
)

// observeResumable reads the source's groups, with the offsets at which they may resume: a pipeline's stored ones while lanes are
// behind, and none beyond a truncation.
func (s *Standby) observeResumable(ctx context.Context, filter checkpoint.Filter, lanes map[checkpoint.Key]checkpoint.Lane, bases map[string]map[checkpoint.Key]checkpoint.Base) (sourceGroups, error) {
	now, err := s.observeGroups(ctx)
	if err != nil {
		return now, err
	}
	all := checkpoint.StoredLanes(s.View) // a pipeline may write to topics that are not failed over
	maps.Copy(all, lanes)
	now.Picture, err = checkpoint.Resumable(ctx, s.Src, now.Picture, checkpoint.ResumeOptions{Filter: filter, Lanes: all, Bases: bases,
		Selects: func(topic string) bool { ok, _ := s.Link.Selects(topic); return ok }})
	return now, err
}
