package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// recognizeOwnCommits corrects rows that mistake a commit of the running link for another client's: the link stored a newer
// base, and committed it, between the reads of the bases and of the target.
func (s *Standby) recognizeOwnCommits(ctx context.Context, rows []checkpoint.Row) error {
	foreign := func(r checkpoint.Row) bool {
		return r.State == checkpoint.StateMovedOnTarget || r.State == checkpoint.StateExistsOnTarget
	}
	if !slices.ContainsFunc(rows, foreign) {
		return nil
	}
	if err := s.View.Barrier(ctx); err != nil {
		return err
	}
	bases := s.Bases.All()
	for i := range rows {
		r := &rows[i]
		if b, ok := bases[r.Group][r.Key]; ok && foreign(*r) && !b.At.Equal(r.Base.At) {
			r.Source = b.Source
			r.Translated = b.Next
			r.Target = b.Next
			r.Base = b
			r.State = checkpoint.StateSynced
			r.Detail = ""
			r.Again = 0
		}
	}
	return nil
}

// coordinatorRetry is the pause before a request to a group coordinator is repeated.
const coordinatorRetry = 500 * time.Millisecond

// readTargetGroups reads groups from the target, and retries for the grace period while their coordinators move.
func (s *Standby) readTargetGroups(ctx context.Context, names []string) checkpoint.Picture {
	for until := time.Now().Add(grace.Period); ; {
		p := checkpoint.Reread(ctx, s.Dst, names)
		moving := slices.ContainsFunc(names, func(name string) bool {
			_, read := p.Groups[name]
			return !read && kafka.Transient(cmp.Or(p.Failed[name], p.Partial))
		})
		if !moving || time.Now().After(until) || !pause.For(ctx, coordinatorRetry) {
			return p
		}
	}
}

// readUnplannedGroups reads from the target the groups that have an unsynced offset in the inventory without a row in
// p.Groups, so that the verdict can say where they would resume. The result is keyed by the groups' names on the source.
func (s *Standby) readUnplannedGroups(ctx context.Context, p *Picture) checkpoint.Picture {
	filter, err := s.Link.Groups.Filter()
	if err != nil || !s.Link.Groups.Sync {
		return checkpoint.Picture{}
	}
	type offset struct {
		group string
		key   checkpoint.Key
	}
	planned := xslices.Set(p.Groups, func(r checkpoint.Row) offset { return offset{r.Group, r.Key} })
	sources := make(map[string]string) // by the name on the target
	for name, g := range p.Inventory.Groups {
		if slices.ContainsFunc(g.Unsynced, func(o SourceOffset) bool { return !planned[offset{name, o.key()}] }) {
			sources[filter.Target(name)] = name
		}
	}
	if len(sources) == 0 {
		return checkpoint.Picture{}
	}
	read := s.readTargetGroups(ctx, slices.Collect(maps.Keys(sources)))
	out := checkpoint.Picture{Groups: make(map[string]checkpoint.Group), Failed: make(map[string]error)}
	for name, g := range read.Groups {
		out.Groups[sources[name]] = g
	}
	for name, err := range read.Failed {
		out.Failed[sources[name]] = err
	}
	return out
}
