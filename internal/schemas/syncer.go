package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules/format"
)

const (
	// probeTimeout bounds the wait for a registry that may be gone with its cluster.
	probeTimeout = 2 * time.Second
	// failoverTimeout bounds a comparison or a last sync that a failover waits for.
	failoverTimeout = 20 * time.Second
	// A pass has sampleTime to read records, and lookupTime to ask each registry for their schemas. In a failover it has
	// probeTimeout for each.
	sampleTime = 10 * time.Second
	lookupTime = 30 * time.Second
)

// Syncer copies a link's schemas, or without schemas.sync only checks that the target has those of the records. Its methods are for one goroutine at a time. They take the link as it is configured now, and the
// source topics that a failover has ended, whose subjects belong to the target's applications.
type Syncer struct {
	src, dst *client
	journal  *Journal

	lastIDs      map[string]int32  // the highest that each context of the source is known to have
	polls        int               // of HasNew
	copied       map[copyKey]int32 // the target's ids as of the last pass; nil before the first
	oldLookups   *lookups
	targetListed time.Time

	uses       uses
	sampler    *sampler
	formats    map[string]format.Format // by the type of schema
	resolved   int                      // counts the passes that have resolved uses
	learnsFrom *sourceSchemas
	learned    int // of its lookups

	configs *configs
}

// NewSyncer returns nil for a link that does not have two registries. It sends no request. Preview needs no journal.
func NewSyncer(cfg *config.Config, link config.Link, journal *Journal) *Syncer {
	src, dst := newClient(cfg.Clusters[link.Source]), newClient(cfg.Clusters[link.Target])
	if src == nil || dst == nil || strings.TrimRight(src.cfg.URL, "/") == strings.TrimRight(dst.cfg.URL, "/") {
		return nil
	}
	used, schemas := make(uses), newSourceSchemas(src)
	return &Syncer{src: src, dst: dst, journal: journal, uses: used, sampler: &sampler{uses: used, maxBytes: sampleBytes, passed: make(map[kafka.Part]sampled)},
		formats: map[string]format.Format{format.TypeAvro: format.NewAvro(schemas), format.TypeProtobuf: format.NewProtobuf(schemas), format.TypeJSON: format.NewJSON(schemas)},
		lastIDs: map[string]int32{"": 0}, oldLookups: newLookups(), configs: newConfigs()}
}

// Sampling makes each pass read some records of the source, and returns s, which may be nil.
func (s *Syncer) Sampling(source *kafka.Cluster) *Syncer {
	if s != nil {
		s.sampler.source = source
	}
	return s
}

// Close closes idle connections. s may be nil.
func (s *Syncer) Close() {
	if s != nil {
		s.src.http.CloseIdleConnections()
		s.dst.http.CloseIdleConnections()
	}
}

// Stored returns the status in the state topic. It may be called from any goroutine.
func (s *Syncer) Stored() model.SchemaStatus { return s.journal.Status() }

// Preview returns what the target lacks, whatever earlier syncs found. It writes nothing.
func (s *Syncer) Preview(ctx context.Context, link config.Link, ended map[string]bool) model.SchemaStatus {
	p := s.newPass(link)
	p.before, p.unknown = model.SchemaStatus{}, ""
	p.sample(ctx, ended, sampleTime)
	return p.preview(ctx, ended)
}

func (p *pass) preview(ctx context.Context, ended map[string]bool) model.SchemaStatus {
	if p.idle() {
		if p.sampled {
			p.at, p.unknown = time.Now().UTC().Truncate(time.Millisecond), ""
		}
		return p.finish(nil)
	}
	err := p.list(ctx, ended)
	if err == nil {
		err = p.noteUnknown(p.compare(ctx))
	}
	if err == nil {
		err = p.checkRecords(ctx)
	}
	if err != nil {
		p.at = time.Time{} // the stored status says more than a part of a comparison
	}
	return p.withLackedIDs(ctx, p.finish(err))
}

// Sync copies what the target lacks, and stores the status.
func (s *Syncer) Sync(ctx context.Context, link config.Link, ended map[string]bool) model.SchemaStatus {
	return s.sync(ctx, link, ended, true)
}

func (s *Syncer) sync(ctx context.Context, link config.Link, ended map[string]bool, allConfigs bool) model.SchemaStatus {
	p := s.newPass(link)
	released := p.release(ctx)
	if allConfigs {
		p.sample(ctx, ended, sampleTime)
	} else {
		p.lookupTime = probeTimeout
		p.sample(ctx, ended, 0)
	}
	if !link.Schemas.Sync {
		return s.store(ctx, p.preview(ctx, ended))
	}
	err := p.list(ctx, ended)
	if err == nil {
		err = released // a subject's mode from before would be lost otherwise
	}
	if err == nil {
		err = p.copyAll(ctx)
	}
	var unresolved error // does not hold up the rest
	if err == nil {
		unresolved = p.checkRecords(ctx)
	}
	if now := p.status(); err == nil && unresolved == nil && (p.before.At.IsZero() || now.Missing != s.journal.Status().Missing) {
		err = s.journal.store(ctx, now) // the configs of many subjects take a while
	}
	if err == nil {
		err = p.softDelete(ctx)
	}
	if err == nil {
		err = p.syncConfigs(ctx, allConfigs)
	}
	return s.store(ctx, p.withLackedIDs(ctx, p.finish(cmp.Or(err, unresolved))))
}

func (s *Syncer) store(ctx context.Context, status model.SchemaStatus) model.SchemaStatus {
	if ctx.Err() != nil {
		return status
	}
	if err := s.journal.store(ctx, status); err != nil && status.Error == "" {
		status.Error = err.Error()
	}
	return status
}

// HasNew reports whether the source has a schema with the next id, which costs it a small request for the default context and
// one for each other context in turn.
func (s *Syncer) HasNew(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	contexts := slices.Sorted(maps.Keys(s.lastIDs))
	s.polls++
	if len(contexts) > 1 {
		contexts = []string{"", contexts[1+s.polls%(len(contexts)-1)]}
	}
	for _, prefix := range contexts {
		if _, err := s.src.byID(ctx, prefix, s.lastIDs[prefix]+1); err == nil {
			s.lastIDs[prefix]++ // also if no listing shows it to this user
			return true
		}
	}
	return false
}

// Check returns the status for a failover plan: a comparison if both registries respond quickly, or else the stored status with
// an Error.
func (s *Syncer) Check(ctx context.Context, link config.Link, ended map[string]bool) model.SchemaStatus {
	ctx, cancel := context.WithTimeoutCause(ctx, failoverTimeout, fmt.Errorf("the comparison took more than %s", failoverTimeout))
	defer cancel()
	p := s.newPass(link)
	p.lookupTime = probeTimeout
	var wg sync.WaitGroup
	var sourceErr, targetErr error
	var subjects int
	wg.Go(func() { _, sourceErr = s.src.probe(ctx) })
	wg.Go(func() { subjects, targetErr = s.dst.probe(ctx) })
	p.sample(ctx, ended, probeTimeout)
	wg.Wait()
	stored := s.Stored()
	for _, err := range []error{sourceErr, targetErr} {
		if misunderstood(err) {
			stored.Unknown = err.Error()
		}
	}
	switch {
	case p.idle(), sourceErr == nil && targetErr == nil:
		return p.preview(ctx, ended)
	case targetErr != nil:
		stored.Error = targetErr.Error()
	default:
		stored.Error = sourceErr.Error()
		stored = p.withLackedIDs(ctx, stored)
		if subjects < stored.Subjects {
			stored.Missing += stored.Subjects - subjects // at least
			stored.Problems = append(slices.Clip(stored.Problems), model.SchemaProblem{Detail: fmt.Sprintf("the target's registry has %s, but had %d after the last sync",
				phrase.Count(subjects, "subject"), stored.Subjects)})
		}
	}
	return stored
}

// Promote prepares the target's registry for applications: it copies the newest schemas if copyNew is set, and leaves no subject
// in IMPORT mode. The error is about the modes only. It returns how many versions are missing.
func (s *Syncer) Promote(ctx context.Context, link config.Link, ended map[string]bool, copyNew bool) (missing int, _ error) {
	missing = s.Stored().Missing
	if copyNew && link.Schemas.Sync {
		ctx, cancel := context.WithTimeout(ctx, failoverTimeout)
		defer cancel()
		missing = s.sync(ctx, link, ended, false).Missing
	}
	p := s.newPass(link)
	if len(p.importing) == 0 {
		return missing, nil
	}
	ctx, cancel := context.WithTimeout(ctx, failoverTimeout)
	defer cancel()
	if err := p.release(ctx); err != nil {
		return missing, err
	}
	return missing, s.journal.store(ctx, p.status())
}

// probe waits only briefly for a response. A registry that says that its rate limit is reached is up, and gets until ctx ends.
func (c *client) probe(ctx context.Context) (subjects int, _ error) {
	began := time.Now()
	brief, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("no response within %s", probeTimeout))
	defer cancel()
	names, err := c.subjects(brief)
	if err != nil && c.reads.pausedSince(began) {
		names, err = c.subjects(ctx)
	}
	return len(names), err
}

// CountSubjects checks that a cluster's registry is reachable and accepts the login.
func CountSubjects(ctx context.Context, cluster config.Cluster) (int, error) {
	c := newClient(cluster)
	defer c.http.CloseIdleConnections()
	names, err := c.subjects(ctx)
	return len(names), err
}

// RewriteError says that the target cannot take a schema under its id, and that rewriting the ids would help.
type RewriteError struct{ error }

// Err returns nil if the target has all schemas, and a refusal if an operator has to act.
func Err(s model.SchemaStatus) error {
	switch {
	case s.Error != "":
		return errors.New(s.Error)
	case s.Missing == 0:
		return nil
	}
	first := s.Problems[0]
	text := fmt.Sprintf("the target lacks %s; %s: %s", phrase.Count(s.Missing, "schema version"), first.Name(), first.Detail)
	if first.Remedy != "" {
		text += "; " + first.Remedy
	}
	err := errors.New(text)
	if model.AsksForRewrite(first) {
		err = RewriteError{err}
	}
	if s.Refused > 0 {
		return model.Refused(err)
	}
	return err
}
