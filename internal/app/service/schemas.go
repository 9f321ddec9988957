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

// keepSchemas syncs schemas when the source or a record has a new one, and at least as often as schemas.interval says, until ctx
// ends. Without schemas.sync it only checks them.
func (l *link) keepSchemas(ctx context.Context) {
	if l.registry == nil {
		return
	}
	defer l.registry.Close()
	var due time.Time
	var synced *config.Link
	var before model.SchemaStatus
	for wait := time.Duration(0); pause.For(ctx, wait); {
		cfg, began := l.selection.Load(), time.Now()
		interval := time.Duration(cfg.Schemas.Interval)
		wait = min(schemasPoll, interval)
		if l.holdsSettings() != "" {
			continue
		}
		learned := l.registry.Learn(l.manager.Rules())
		if cfg == synced && began.Before(due) && (!cfg.Schemas.Sync || !learned && !l.registry.HasNew(ctx)) {
			continue
		}
		status := l.registry.Sync(ctx, *cfg, l.EndedTopics())
		if ctx.Err() != nil {
			return
		}
		if status.Error != "" {
			interval = min(interval, schemasRetry)
		}
		l.logSchemas(before, status)
		before, synced, due = status, cfg, time.Now().Add(interval)
	}
}

// logSchemas logs what has changed between two syncs.
func (l *link) logSchemas(before, now model.SchemaStatus) {
	switch err := schemas.Err(now); {
	case err == nil && (schemas.Err(before) != nil || before.Versions != now.Versions):
		l.log.Info("schemas are in sync", "versions", now.Versions, "other_ids", now.OtherIDs)
	case now.Error != "" && before.Error == "":
		l.log.Warn("cannot sync schemas", "error", err)
	case now.Error == "" && err != nil && (before.Error != "" || fmt.Sprint(schemas.Err(before)) != err.Error()):
		l.log.Error("schemas are not copied", "error", err)
	}
	for _, text := range now.Warnings {
		if !slices.Contains(before.Warnings, text) {
			l.log.Warn("the schema registries differ", "detail", text)
		}
	}
}

// startSchemasOnce syncs schemas for run --once before the first record. It writes nothing if a comparison shows a conflict.
func (l *link) startSchemasOnce(ctx context.Context) error {
	if !l.cfg.Schemas.Sync || l.holdsSettings() != "" {
		return nil
	}
	if status := l.registry.Preview(ctx, l.cfg, l.EndedTopics()); status.Refused > 0 || status.Error != "" {
		return schemas.Err(status)
	}
	return l.syncSchemasOnce(ctx)
}

// syncSchemasOnce only logs what a link without schemas.sync lacks.
func (l *link) syncSchemasOnce(ctx context.Context) error {
	if l.registry == nil || l.holdsSettings() != "" {
		return nil
	}
	defer l.registry.Close()
	before := l.Schemas.Status()
	status := l.registry.Sync(ctx, l.cfg, l.EndedTopics())
	if err := schemas.Err(status); err != nil && l.cfg.Schemas.Sync {
		return err
	}
	l.logSchemas(before, status)
	return nil
}

// syncLearnedSchemas syncs for run --once if the rules have met schemas that the sample did not have.
func (l *link) syncLearnedSchemas(ctx context.Context) error {
	if !l.cfg.Schemas.Sync || !l.registry.Learn(l.manager.Rules()) {
		return nil
	}
	return l.syncSchemasOnce(ctx)
}

// schemaStatus returns nil for a link that does not sync schemas, unless its check has found something.
func (l *link) schemaStatus() *model.SchemaStatus {
	status := l.Schemas.Status()
	if l.registry == nil || !l.cfg.Schemas.Sync && status.Missing == 0 && status.Unknown == "" {
		return nil
	}
	status.CheckOnly = status.CheckOnly || !l.cfg.Schemas.Sync // also before the first comparison
	return &status
}

// schemaStatuses returns the statuses of the links whose schemas this node syncs.
func (s *links) schemaStatuses() map[string]model.SchemaStatus {
	out := make(map[string]model.SchemaStatus)
	for _, r := range s.now() {
		if r.syncs() && r.cfg.Schemas.Sync {
			out[r.cfg.Name] = r.link.Schemas.Status()
		}
	}
	return out
}
