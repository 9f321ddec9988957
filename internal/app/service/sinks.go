package service

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/connect"
	"lockstep/topicsync"
)

// sinksEvery is how often the same groups are looked up again. That is only for a group that is older than its connector, and
// after an error.
const sinksEvery = 10 * time.Second

const sinksExcluded = "groups of Kafka Connect sinks may stay excluded"

// sinkSearch finds the groups of Kafka Connect's sinks, so that they are synced.
type sinkSearch struct {
	*linkEnv
	groups *checkpoint.Syncer
	keeper *topicsync.Keeper
}

// Run looks for sinks among the excluded groups until ctx ends.
func (s *sinkSearch) Run(ctx context.Context) {
	var (
		finder    connect.Finder
		failure   grace.Failure
		selection *config.Link
		searched  []string
		due       time.Time
	)
	for pause.For(ctx, time.Second) {
		cfg, pass := s.selection.Load(), s.groups.Last()
		if !cfg.Groups.ConnectSinks || pass.Err != nil {
			continue
		}
		groups := connect.Undecided(*cfg, excludedGroups(pass))
		if cfg == selection && slices.Equal(groups, searched) && time.Now().Before(due) {
			continue
		}
		search, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
		found, err := finder.Find(search, s.src, *cfg, groups, connect.FullSearch)
		cancel()
		err = cmp.Or(s.store(ctx, found), err)
		if report, _ := failure.Observe(time.Now(), err); report && ctx.Err() == nil {
			s.log.Warn(sinksExcluded, "error", err)
		}
		selection, searched, due = cfg, groups, time.Now().Add(sinksEvery)
	}
}

func excludedGroups(pass checkpoint.Pass) (groups []string) {
	for i := range pass.Rows {
		if pass.Rows[i].State == checkpoint.StateExcluded {
			groups = append(groups, pass.Rows[i].Group)
		}
	}
	return groups
}

// once is Run for run --once. Its error is that sinks were found and cannot be stored.
func (s *sinkSearch) once(ctx context.Context) error {
	found, left := connect.Search(ctx, s.src, *s.selection.Load())
	if left != nil {
		s.log.Warn(sinksExcluded, "groups", phrase.List(left.Groups), "error", left.Err)
	}
	return s.store(ctx, found)
}

// store stores new sinks, and has their offsets and ACLs synced at once.
func (s *sinkSearch) store(ctx context.Context, found connect.Found) error {
	if len(found) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := s.Sinks.Store(ctx, found); err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(found)) {
		s.log.Info("found the group of a Kafka Connect sink", "group", group, "topic", found[group])
	}
	s.groups.Wake()
	s.keeper.Wake()
	return nil
}
