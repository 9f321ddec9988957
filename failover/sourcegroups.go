package failover

import (
	"context"
	"sync"

	"lockstep/checkpoint"
	"lockstep/internal/feature/connect"
)

// sourceGroups are the source's groups as they are now.
type sourceGroups struct {
	checkpoint.Picture
	excluded []string                                 // groups that the link does not sync
	sinks    connect.Found                            // Kafka Connect's sinks that no node has stored yet
	held     map[string]map[checkpoint.Key]heldOffset // by group; only observeResumable sets it
}

// observeGroups reads from the source the groups that the link syncs. It searches the excluded groups for Kafka Connect sinks
// that no node has found yet, and reads again if there are any, to include them.
func (s *Standby) observeGroups(ctx context.Context) (sourceGroups, error) {
	g, err := s.observeWith(ctx, nil)
	if err != nil {
		return g, err
	}
	search, cancel := context.WithTimeout(ctx, sourceLimit(ctx, sourceTimeout))
	defer cancel()
	// An error must not hold up a failover. The plan names the groups that stay excluded.
	sinks, _ := new(connect.Finder).Find(search, s.Src, s.Link, g.excluded, connect.QuickSearch)
	if len(sinks) == 0 {
		return g, nil
	}
	return s.observeWith(ctx, sinks)
}

func (s *Standby) observeWith(ctx context.Context, sinks connect.Found) (sourceGroups, error) {
	g := sourceGroups{sinks: sinks}
	filter, err := sinks.Apply(s.Link).Groups.Filter()
	if err != nil {
		return g, err
	}
	var mu sync.Mutex // guards g.excluded: brokers are listed concurrently
	g.Picture, err = checkpoint.Observe(ctx, s.Src, func(name string) bool {
		if filter.Excludes(name) == "" {
			return true
		}
		mu.Lock()
		defer mu.Unlock()
		g.excluded = append(g.excluded, name)
		return false
	})
	return g, err
}
