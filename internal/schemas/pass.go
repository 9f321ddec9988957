package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// listedProblems bounds the missing versions that a status names.
const listedProblems = 100

// pass is one comparison of both registries, with the writes that follow from it.
type pass struct {
	*Syncer
	link   config.Link
	before model.SchemaStatus

	at         time.Time // zero until the source is listed
	items      []*item
	target     catalog
	globalMode string
	lookups    *lookups
	read       passConfigs

	scope      *scope
	restored   map[string]bool // the source's topics if it is an archive, or nil
	sourceIDs  byID
	holders    map[useKey]versionKey // the version that is copied for each use
	skipped    map[versionKey]string // why a version in another context is not copied
	lookupTime time.Duration         // for each of the two steps that ask for the schemas of records
	sampled    bool                  // the source's brokers have responded
	unresolved error                 // why identify has failed, which does not stop the copying
	unknown    string                // see model.SchemaStatus

	mu        sync.Mutex // guards the fields below
	noImport  error      // why the target allows no import in any subject
	importing map[string]string
	warnings  []string
	unchecked map[string]bool // topics
}

func (s *Syncer) newPass(link config.Link) *pass {
	p := &pass{Syncer: s, link: link, before: s.journal.Status(), lookups: newLookups(), read: newPassConfigs(s), importing: make(map[string]string)}
	p.holders, p.unchecked, p.lookupTime, p.unknown = make(map[useKey]versionKey), make(map[string]bool), lookupTime, p.before.Unknown
	p.skipped = make(map[versionKey]string)
	maps.Copy(p.importing, p.before.Importing)
	return p
}

func (p *pass) warn(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.warnings = append(p.warnings, text)
}

// sample looks for schema ids in the records of the topics that the link copies. If the source is down, what is known stays.
func (p *pass) sample(ctx context.Context, ended map[string]bool, limit time.Duration) {
	copied := func(topic string) bool {
		selected, _ := p.link.Selects(topic)
		return selected && !ended[topic] && !ended[""]
	}
	p.uses.restore(p.before.Problems)
	maps.DeleteFunc(p.uses, func(k useKey, _ *use) bool { return !copied(k.topic) })
	if p.sampler.source != nil && limit > 0 {
		p.sampled = p.sampler.sample(ctx, copied, p.link.Isolation != "read_uncommitted", limit, time.Duration(p.link.Schemas.Interval)) == nil
	}
	maps.Copy(p.unchecked, p.sampler.unread)
}

// idle reports whether the pass has nothing to ask the registries.
func (p *pass) idle() bool { return !p.link.Schemas.Sync && len(p.uses) == 0 }

// misunderstood reports whether a registry has responded, but not with what was asked for. Unlike an outage, that says nothing of
// whether its clients still register schemas.
func misunderstood(err error) bool {
	e, ok := errors.AsType[*responseError](err)
	return errors.Is(err, errNotUnderstood) || ok && e.status < 500 && e.status != http.StatusRequestTimeout && e.status != http.StatusTooManyRequests
}

// noteUnknown returns err, after noting whether it makes the last comparison worthless.
func (p *pass) noteUnknown(err error) error {
	if misunderstood(err) {
		p.unknown = err.Error()
	}
	return err
}

// checkRecords is the last step of a comparison.
func (p *pass) checkRecords(ctx context.Context) error {
	err := cmp.Or(p.unresolved, p.resolveUses(ctx))
	if err == nil {
		p.unknown = ""
	}
	return p.noteUnknown(err)
}

// list reads both registries, and chooses the versions to copy.
func (p *pass) list(ctx context.Context, ended map[string]bool) (err error) {
	defer func() { err = p.noteUnknown(err) }()
	p.scope, err = newScope(p.link)
	if err != nil {
		return err
	}
	if err := p.findRestored(ctx); err != nil {
		return err
	}
	targetCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	listed := make(chan error, 1)
	go func() { listed <- p.listTarget(targetCtx) }()
	at := time.Now().UTC().Truncate(time.Millisecond)
	source, err := p.src.list(ctx)
	if err != nil {
		cancel()
		return cmp.Or(err, <-listed) // waits for the target's listing
	}
	if copies := p.src.contextIn(p.dst); copies != "" {
		source = slices.DeleteFunc(source, func(v version) bool { return contextOf(v.Subject) == copies })
	}
	for _, v := range source {
		prefix := contextOf(v.Subject)
		p.lastIDs[prefix] = max(p.lastIDs[prefix], v.ID)
	}
	switch err = <-listed; {
	case err == nil:
		p.targetListed = at
	case p.copied == nil:
		return err
	case at.Sub(p.targetListed) > model.SchemasValidFor(time.Duration(p.link.Schemas.Interval)):
		p.unknown = err.Error()
	}
	p.unresolved = p.identify(ctx, source)
	p.at, source = at, p.withUsed(source, p.scope)
	if !p.link.Schemas.Sync {
		return err
	}
	var hidden []string
	p.items, hidden = choose(source, p.scope, ended)
	if len(hidden) > 0 {
		p.warn("the source's registry does not show these soft-deleted versions, so they cannot be copied: " + phrase.List(hidden))
	}
	if err != nil {
		return err
	}
	return p.refuseContexts(ctx, source)
}

func (p *pass) listTarget(ctx context.Context) error {
	versions, err := p.dst.list(ctx)
	if err != nil {
		return err
	}
	p.target = newCatalog(versions)
	if !p.link.Schemas.Sync {
		return nil
	}
	p.globalMode, err = p.dst.mode(ctx, "")
	switch {
	case hasStatus(err, http.StatusForbidden): // the user may still change the modes of subjects
	case notFound(err) && p.dst.urlNamesContext(): // the context has no mode of its own
	case rejected(err):
		p.noImport = err
	case err != nil:
		return err
	case p.globalMode != modeReadWrite && p.globalMode != "":
		p.warn(fmt.Sprintf("the registry of %s is in %s mode, in which producers cannot register schemas: set it to READWRITE when they move there", p.dst.cluster, p.globalMode))
	}
	return nil
}

// compare finds what the target lacks, and writes nothing.
func (p *pass) compare(ctx context.Context) error {
	for progress := true; progress; {
		if err := p.locateAll(ctx); err != nil {
			return err
		}
		progress = false
		for _, it := range p.items {
			switch {
			case it.state != absent:
			case p.noImport != nil && !it.rewritable:
				it.refuseImport(p.noImport)
				progress = true
			default:
				it.state, it.copy, progress = assumed, targetItem{versionKey: versionKey{it.target, it.Version}}, true
			}
		}
	}
	return nil
}

// copyAll writes what the target lacks, each version after those that it refers to.
func (p *pass) copyAll(ctx context.Context) error {
	for {
		if err := p.locateAll(ctx); err != nil {
			return err
		}
		writes := p.nextWrites()
		if len(writes) == 0 {
			return p.locateAll(ctx) // for the reasons of those that refer to a failed one
		}
		if err := p.writeAll(ctx, writes); err != nil {
			return err
		}
	}
}

// copyKey identifies a version of the source from one pass to the next.
type copyKey struct {
	versionKey
	id     int32
	target string
}

func (it *item) key() copyKey { return copyKey{it.versionKey, it.ID, it.target} }

// targetID returns the id of the item's copy. For an item that this pass could not look for, the last pass's result holds.
func (p *pass) targetID(it *item) (int32, bool) {
	if it.state == unknown && !slices.ContainsFunc(it.references, func(r *item) bool { return r.state != unknown && r.state != present }) {
		id, ok := p.copied[it.key()]
		return id, ok
	}
	return it.copy.id, it.state == present
}

// status returns what is known so far.
func (p *pass) status() model.SchemaStatus {
	s := p.before
	if !p.at.IsZero() {
		s = model.SchemaStatus{At: p.at, Versions: len(p.items), Warnings: slices.Clone(p.warnings)}
	}
	s.Error, s.Unknown, s.Importing = "", p.unknown, nil
	if len(p.importing) > 0 {
		s.Importing = maps.Clone(p.importing)
	}
	if p.at.IsZero() {
		return s
	}
	subjects := make(map[string]bool)
	var refused, others []model.SchemaProblem
	for _, it := range p.items {
		if id, ok := p.targetID(it); ok {
			if subjects[it.target] = true; id != it.ID {
				s.OtherIDs++
			}
		} else if problem := p.problem(it); problem.Refused {
			refused = append(refused, problem)
		} else {
			others = append(others, problem)
		}
	}
	for _, u := range p.uses.sorted() {
		if u.confirmed {
			s.InRecords++
		}
		if listed, ok := p.target.ids[u.schema]; ok && u.confirmed && !p.link.Schemas.Sync {
			subjects[listed.Subject] = true
		}
		switch {
		case u.problem == nil:
			continue
		case u.problem.Refused:
			refused = append(refused, *u.problem)
		default:
			others = append(others, *u.problem)
		}
		s.Versions++
	}
	s.CheckOnly, s.Unchecked = !p.link.Schemas.Sync, len(p.unchecked)
	if !p.sampled {
		s.InRecords, s.Unchecked = max(s.InRecords, p.before.InRecords), max(s.Unchecked, p.before.Unchecked)
	}
	s.Subjects, s.Refused, s.Missing = len(subjects), len(refused), len(refused)+len(others)
	s.Problems = slices.Clone(slices.Concat(refused, others)[:min(s.Missing, listedProblems)])
	return s
}

func (p *pass) problem(it *item) model.SchemaProblem {
	out := model.SchemaProblem{Subject: it.Subject, Version: it.Version, ID: it.ID, Refused: it.refused, Detail: it.detail, Remedy: it.remedy}
	if !it.referenced {
		out.Topic = it.topic
	}
	if it.state == failed {
		return out
	}
	for _, known := range p.before.Problems { // only a write shows some causes
		if known.Record.Part == "" && known.Subject == it.Subject && known.Version == it.Version && known.ID == it.ID {
			return known
		}
	}
	out.Detail = "not copied yet"
	return out
}

// finish remembers what the next pass needs, and returns the status.
func (p *pass) finish(err error) model.SchemaStatus {
	s := p.status()
	if err != nil {
		s.Error = err.Error()
	}
	if p.at.IsZero() {
		return s
	}
	copied := make(map[copyKey]int32, len(p.items))
	for _, it := range p.items {
		if id, ok := p.targetID(it); ok {
			copied[it.key()] = id
		}
	}
	p.copied = copied
	if err == nil {
		p.oldLookups = p.lookups
	}
	return s
}
