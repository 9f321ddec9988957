package service

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/kafka"
	"lockstep/snapshot"
)

// snapshots takes the scheduled snapshots. In a cluster, only the leader runs it.
type snapshots struct {
	n   *Node
	cfg *taskConfig

	keeper atomic.Pointer[snapshot.Keeper] // nil while this node takes no snapshots
}

// retune applies a configuration whose clusters or snapshot settings have changed.
func (s *snapshots) retune(next *config.Config, what []config.Change) {
	if slices.ContainsFunc(what, func(c config.Change) bool { return c.Cluster != "" || strings.HasPrefix(c.Key, "snapshots.") }) {
		s.cfg.set(next)
	}
}

// run takes snapshots until ctx ends.
func (s *snapshots) run(ctx context.Context) { s.cfg.run(ctx, s.work) }

func (s *snapshots) work(ctx context.Context, cfg *config.Config) {
	if cfg.Snapshots.Every == 0 {
		return
	}
	k := snapshot.NewKeeper(snapshot.KeeperOptions{
		Place: cfg.SnapshotStore(), Clusters: cfg.SnapshotClusters(), Every: time.Duration(cfg.Snapshots.Every), By: standby.Operator(), Logger: s.n.log,
		Keep: snapshot.Keep{Last: cfg.Snapshots.KeepLast, For: time.Duration(cfg.Snapshots.KeepFor)},
		Dial: func(name string) (*kafka.Cluster, func(), error) {
			c, err := s.n.clients.Take(cfg.Clusters[name])
			return c, func() { s.n.clients.Give(c) }, err
		},
	})
	s.keeper.Store(k)
	defer s.keeper.Store(nil)
	k.Run(ctx)
}

// status returns the snapshot status of each Kafka cluster; nil while this node takes no snapshots.
func (s *snapshots) status() []snapshot.Status {
	k := s.keeper.Load()
	if k == nil {
		return nil
	}
	return k.Status()
}
