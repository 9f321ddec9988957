package archive

import (
	"context"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/schemas"
	"lockstep/snapshot"
)

// PartSchemas is the part of an Unread that is about the source's schema registry.
const PartSchemas snapshot.Part = "schemas"

const (
	// A commit waits for the registry for half an interval, within these bounds. Once waits for longer.
	minRegistryWait  = time.Second
	maxRegistryWait  = 5 * time.Second
	onceRegistryWait = 30 * time.Minute
)

// registry is the source's schema registry.
type registry struct {
	watcher *schemas.Watcher // nil if it has none
	once    bool
}

// AddRegistry makes the writer store the schemas of the source's registry, if it has one. It is called before Run or Once.
func (w *Writer) AddRegistry(source config.Cluster) { w.registry.watcher = schemas.NewWatcher(source) }

// read adds the changed schemas to a commit. A producer registers a schema before it writes with it, so a registry that is read
// after the end offsets has those of all the commit's records.
func (g *registry) read(ctx context.Context, r *round) {
	if g.watcher == nil {
		if r.state.Schemas != nil {
			r.commit.Unread = append(r.commit.Unread, Unread{PartSchemas, "the source has no schema_registry any more", true})
		}
		return
	}
	wait := min(max(r.source.every/2, minRegistryWait), maxRegistryWait)
	if g.once {
		wait = onceRegistryWait
	}
	changes, notes, err := g.watcher.Changes(ctx, r.state.Schemas, wait)
	r.commit.Schemas = changes
	if err != nil {
		r.unread(PartSchemas, err)
	}
	for _, note := range notes {
		r.commit.Unread = append(r.commit.Unread, Unread{PartSchemas, note, true})
	}
}

// Schemas returns the schemas for the records of a state, or nil if there are none. If the registry was not listed for its commit,
// they include those that the next listing found. listed says that there is such a listing.
func (a *Archive) Schemas(ctx context.Context, s *State) (b *schemas.Backup, listed bool, _ error) {
	covers := func() bool { return b != nil && !b.Listed.Before(s.Time.Add(-time.Millisecond)) } // a commit's time is rounded up
	if b = s.Schemas; covers() || b == nil && !slices.ContainsFunc(s.Unread, func(u Unread) bool { return u.Part == PartSchemas }) {
		return b, covers(), nil
	}
	for c, err := range a.commits(ctx, s.Number, s.Number+commitsPerState) {
		switch {
		case Permanent(err): // as after the newest commit
			return b, false, nil
		case err != nil:
			return nil, false, err
		case c.Schemas == nil:
			continue
		}
		if b = b.WithMissing(c.Schemas); covers() {
			break
		}
	}
	return b, covers(), nil
}
