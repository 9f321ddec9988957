package service

import (
	"log/slog"
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
)

// openUsable returns a configuration without the parts that cannot be constructed, and the rules of its links. It sends no request.
func openUsable(loaded *config.Config, log *slog.Logger) (cfg *config.Config, sets ruleSets, err error) {
	cfg, sets = loaded, make(ruleSets)
	drop := func(p config.Part, cause error, local bool) {
		if err == nil && cause != nil && cfg.Invalid.Of(p) == nil {
			cfg, err = cfg.Without(p, cause, local)
		}
	}
	used := make(map[string]bool)
	for _, l := range loaded.Links {
		set, cause := schemas.OpenRules(loaded, l)
		sets[l.Name] = set
		drop(config.LinkPart(l.Name), cause, false)
		used[l.Source], used[l.Target] = true, true
	}
	for _, name := range slices.Sorted(maps.Keys(used)) {
		drop(config.ClusterPart(name), checkCluster(loaded.Clusters[name]), true)
	}
	for _, a := range loaded.Archives {
		drop(config.ArchivePart(a.Name), checkArchive(loaded, a, log), true)
	}
	return cfg, sets, err
}

// checkCluster returns why a cluster's clients cannot be created, as with a damaged certificate.
func checkCluster(c config.Cluster) error {
	clients, err := kafka.Dial(c, kafka.Options{})
	if err != nil {
		return err
	}
	clients.Close()
	return nil
}

// invalid returns a stopped link in place of one that the configuration's errors concern.
func (s *links) invalid(cfg config.Link) *running {
	r := &running{cfg: cfg, all: s, noted: true, done: make(chan struct{})}
	r.close(model.ErrInvalidConfig)
	return r
}

func invalidArchive(a config.Archive) model.ArchiveStatus {
	status := startingArchive(a)
	status.State, status.Error = model.ArchiveFailing, model.ErrInvalidConfig.Error()
	return status
}
