package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
)

const (
	// schemasPoll is the time between two requests for the source's next schema id.
	schemasPoll = 2 * time.Second
	// schemasRetry is the wait after a sync that failed, unless schemas.interval is shorter.
	schemasRetry = 10 * time.Second
)

// schemaSync copies or checks the schemas of a link's records.
type schemaSync struct {
	*linkEnv
	registry *schemas.Syncer // nil without two registries
}

// Run syncs schemas when the source or a record has a new one, and at least as often as schemas.interval says, until ctx
// ends. Without schemas.sync it only checks them.
func (s *schemaSync) Run(ctx context.Context) {
	if s.registry == nil {
		return
	}
	defer s.registry.Close()
	var due time.Time
	var synced *config.Link
	var before model.SchemaStatus
	for wait := time.Duration(0); pause.For(ctx, wait); {
		cfg, began := s.selection.Load(), time.Now()
		interval := time.Duration(cfg.Schemas.Interval)
		wait = min(schemasPoll, interval)
		if s.holdsSettings() != "" {
			continue
		}
		learned := s.registry.Learn(s.manager.Rules())
		if cfg == synced && began.Before(due) && (!cfg.Schemas.Sync || !learned && !s.registry.HasNew(ctx)) {
			continue
		}
		status := s.registry.Sync(ctx, *cfg, s.state().Stopped())
		if ctx.Err() != nil {
			return
		}
		if status.Error != "" {
			interval = min(interval, schemasRetry)
		}
		s.logChanges(before, status)
		before, synced, due = status, cfg, time.Now().Add(interval)
	}
}

// logChanges logs what has changed between two syncs.
func (s *schemaSync) logChanges(before, now model.SchemaStatus) {
	switch err := schemas.Err(now); {
	case err == nil && (schemas.Err(before) != nil || before.Versions != now.Versions):
		s.log.Info("schemas are in sync", "versions", now.Versions, "other_ids", now.OtherIDs)
	case now.Error != "" && before.Error == "":
		s.log.Warn("cannot sync schemas", "error", err)
	case now.Error == "" && err != nil && (before.Error != "" || fmt.Sprint(schemas.Err(before)) != err.Error()):
		s.log.Error("schemas are not copied", "error", err)
	}
	for _, text := range now.Warnings {
		if !slices.Contains(before.Warnings, text) {
			s.log.Warn("the schema registries differ", "detail", text)
		}
	}
}

// startOnce syncs schemas for run --once before the first record. It writes nothing if a comparison shows a conflict.
func (s *schemaSync) startOnce(ctx context.Context) error {
	if !s.cfg.Schemas.Sync || s.holdsSettings() != "" {
		return nil
	}
	if status := s.registry.Preview(ctx, s.cfg, s.state().Stopped()); status.Refused > 0 || status.Error != "" {
		return schemas.Err(status)
	}
	return s.syncOnce(ctx)
}

// syncOnce only logs what a link without schemas.sync lacks.
func (s *schemaSync) syncOnce(ctx context.Context) error {
	if s.registry == nil || s.holdsSettings() != "" {
		return nil
	}
	defer s.registry.Close()
	before := s.Schemas.Status()
	status := s.registry.Sync(ctx, s.cfg, s.state().Stopped())
	if err := schemas.Err(status); err != nil && s.cfg.Schemas.Sync {
		return err
	}
	s.logChanges(before, status)
	return nil
}

// syncLearned syncs for run --once if the rules have met schemas that the sample did not have.
func (s *schemaSync) syncLearned(ctx context.Context) error {
	if !s.cfg.Schemas.Sync || !s.registry.Learn(s.manager.Rules()) {
		return nil
	}
	return s.syncOnce(ctx)
}

// status returns nil for a link that does not sync schemas, unless its check has found something.
func (s *schemaSync) status() *model.SchemaStatus {
	status := s.Schemas.Status()
	if s.registry == nil || !s.cfg.Schemas.Sync && status.Missing == 0 && status.Unknown == "" {
		return nil
	}
	status.CheckOnly = status.CheckOnly || !s.cfg.Schemas.Sync // also before the first comparison
	return &status
}

// schemaStatuses returns the statuses of the links whose schemas this node syncs.
func (s *links) schemaStatuses() map[string]model.SchemaStatus {
	out := make(map[string]model.SchemaStatus)
	for _, l := range s.synced() {
		if l.cfg.Schemas.Sync {
			out[l.cfg.Name] = l.Schemas.Status()
		}
	}
	return out
}
