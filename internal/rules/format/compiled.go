package format

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"weak"

	"github.com/google/uuid"

	"lockstep/internal/rules/mask"
)

// A format holds maxCompiled schemas, which maxRefs ids and subjects share.
const (
	maxCompiled = 2000
	maxRefs     = 20_000
)

// cache is a map that evicts entries at random.
type cache[K comparable, V any] struct {
	mu      sync.RWMutex
	entries map[K]V
}

func (c *cache[K, V]) get(key K) (V, bool) {
	c.mu.RLock()
	v, ok := c.entries[key]
	c.mu.RUnlock()
	return v, ok
}

func (c *cache[K, V]) put(key K, v V, limit int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[K]V{}
	}
	for other := range c.entries {
		if len(c.entries) < limit {
			break
		}
		delete(c.entries, other)
	}
	c.entries[key] = v
}

// compiler compiles the registry's schemas of one type, each once.
type compiler[T any] struct {
	schemas    Schemas
	schemaType string
	compile    func(*Schema) (T, error)

	compiling sync.Mutex
	bySchema  cache[*Schema, *compiled[T]]
	byRef     cache[Ref, weak.Pointer[compiled[T]]] // weak, so that bySchema alone bounds the memory
}

type compiled[T any] struct {
	schema T
	err    error
}

// schemaOf returns the schema of a key or value. An unknown id is not shown: it may be four bytes of something else.
func (c *compiler[T]) schemaOf(ctx context.Context, in *Input) (none T, _ framing, _ error) {
	f, framed := in.framing()
	switch {
	case !framed && in.Header != nil:
		return none, f, mask.Unreadablef("its schema id header holds neither a GUID nor an id")
	case !framed:
		return none, f, mask.Unreadablef("it does not start with a zero byte and a schema id")
	}
	held, _ := c.byRef.get(f.ref)
	done := held.Value()
	if done == nil {
		s, err := LookUp(ctx, c.schemas, f.ref)
		if err != nil {
			return none, f, err
		}
		done = c.add(s)
		c.byRef.put(f.ref, weak.Make(done), maxRefs)
	}
	switch {
	case done.err == nil:
		return done.schema, f, nil
	case f.ref.ID == 0:
		return none, f, mask.Unreadablef("its schema %s %v", uuid.UUID(f.ref.GUID), done.err)
	}
	return none, f, mask.Unreadablef("its schema %d %v", f.ref.ID, done.err)
}

// LookUp returns the schema of a record, which is unreadable if the registry does not have it.
func LookUp(ctx context.Context, schemas Schemas, ref Ref) (*Schema, error) {
	s, err := schemas.Schema(ctx, ref)
	if errors.Is(err, ErrUnknownSchema) {
		return nil, mask.Unreadablef("the source's registry does not have its schema id")
	}
	return s, err
}

func (c *compiler[T]) add(s *Schema) *compiled[T] {
	c.compiling.Lock()
	defer c.compiling.Unlock()
	done, ok := c.bySchema.get(s)
	if ok {
		return done
	}
	done = new(compiled[T])
	if s.Type != c.schemaType {
		done.err = fmt.Errorf("has type %s, not %s", s.Type, c.schemaType)
	} else {
		done.schema, done.err = c.compile(s)
		if done.err != nil {
			done.err = fmt.Errorf("does not compile: %w", done.err)
		}
	}
	c.bySchema.put(s, done, maxCompiled)
	return done
}

// withReferences lists a schema after all that it refers to, directly or not. The schema itself has no name.
func withReferences(s *Schema) (all []Reference) {
	seen := map[*Schema]bool{}
	var visit func(Reference)
	visit = func(r Reference) {
		if r.Schema == nil || seen[r.Schema] {
			return
		}
		seen[r.Schema] = true
		for _, inner := range r.Schema.References {
			visit(inner)
		}
		all = append(all, r)
	}
	visit(Reference{Schema: s})
	return all
}

// maxDecoded is how many values Decode builds for one record. An Avro record of one byte becomes a map of several hundred.
const maxDecoded = 250_000

// limits bounds the work for one record. Its size alone does not, because values can take no bytes.
type limits struct{ values, decoded int }

func limitsFor(data []byte) limits { return limits{values: 100_000 + 8*len(data), decoded: maxDecoded} }

var errTooDeep = mask.Unreadablef("it is nested more than %d levels deep", mask.MaxDepth)

// visit counts a value that is inside depth others.
func (l *limits) visit(depth int) error {
	if depth > mask.MaxDepth {
		return errTooDeep
	}
	l.values--
	if l.values < 0 {
		return mask.Unreadablef("it has too many values for its size")
	}
	return nil
}

// build counts a value that Decode returns.
func (l *limits) build(depth int) error {
	l.decoded--
	if l.decoded < 0 {
		return mask.Unreadablef("it has more than %d values to decode", maxDecoded)
	}
	return l.visit(depth)
}
