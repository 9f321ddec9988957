package schemas

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/config"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
)

const (
	schemaCacheBytes = 32 << 20
	refCacheBytes    = 32 << 20 // about 100,000 pairs of subject and id
	// maxReferences bounds the versions that one schema refers to, directly or not.
	maxReferences = 1000
)

// OpenRules compiles a link's rules with its registries. It sends no request.
func OpenRules(cfg *config.Config, link config.Link) (*rules.Set, error) {
	var opt rules.Options
	src, dst := newClient(cfg.Clusters[link.Source]), newClient(cfg.Clusters[link.Target])
	var source *sourceSchemas
	if src != nil {
		source = newSourceSchemas(src)
		opt.Schemas = source
	}
	if link.Schemas.Rewrites() {
		if src == nil || dst == nil {
			return nil, errors.New("rewriting schema ids needs a schema_registry on source and target")
		}
		scope, err := newScope(link)
		if err != nil {
			return nil, err
		}
		opt.IDs = newTargetIDs(source, dst, scope)
	}
	return rules.New(link, opt)
}

// sourceSchemas holds each schema once, however many topics use it.
type sourceSchemas struct {
	src     *client
	digests *cache[format.Ref, digest]
	schemas *cache[digest, *format.Schema]

	lookedUp lookedUp
}

func newSourceSchemas(src *client) *sourceSchemas {
	s := &sourceSchemas{src: src, schemas: newCache[digest, *format.Schema](schemaCacheBytes, nil)}
	s.digests = newCache(refCacheBytes, s.load)
	return s
}

// Schema implements format.Schemas.
func (s *sourceSchemas) Schema(ctx context.Context, ref format.Ref) (*format.Schema, error) {
	for {
		d, err := s.digests.get(ctx, ref)
		if err != nil {
			return nil, err
		}
		if schema, ok := s.schemas.peek(d); ok {
			return schema, nil
		}
		s.digests.remove(ref) // its schema was evicted
	}
}

// load adds a record's schema to s.schemas, and returns its key there.
func (s *sourceSchemas) load(ctx context.Context, ref format.Ref) (d digest, weight int, _ error) {
	root, err := s.src.byRef(ctx, ref)
	if notFound(err) {
		return d, 0, format.ErrUnknownSchema
	}
	if err != nil {
		return d, 0, err
	}
	s.lookedUp.addRef(ref)
	d = root.digest()
	_, err = s.schemas.getWith(ctx, d, func(ctx context.Context, _ digest) (*format.Schema, int, error) { return s.src.resolve(ctx, root) })
	return d, len(ref.Subject), err
}

// resolve reads all that a schema refers to, and returns the bytes of their texts.
func (c *client) resolve(ctx context.Context, root content) (_ *format.Schema, size int, _ error) {
	build := func(v version, referenced []*format.Schema) (*format.Schema, error) {
		size += len(v.Schema) + len(v.Metadata)
		var metadata struct {
			Tags map[string][]string `json:"tags"`
		}
		if len(v.Metadata) > 0 && json.Unmarshal(v.Metadata, &metadata) != nil {
			return nil, fmt.Errorf("schema registry of %s: a schema's metadata.tags are not lists of tags", c.cluster)
		}
		s := &format.Schema{Type: v.schemaType(), Text: v.Schema, Tags: metadata.Tags}
		for i, r := range v.References {
			s.References = append(s.References, format.Reference{Name: r.Name, Schema: referenced[i]})
		}
		return s, nil
	}
	referenced, err := foldReferences(ctx, c, root, build)
	if err != nil {
		return nil, 0, err
	}
	s, err := build(version{content: root}, referenced)
	return s, size, err
}

// foldReferences reads each version that root refers to, directly or not, and calls f with it and with the results for its own
// references. It returns the results for root's.
func foldReferences[T any](ctx context.Context, c *client, root content, f func(version, []T) (T, error)) ([]T, error) {
	results := make(map[versionKey]*T) // nil while a version's references are read
	var visit func(content) ([]T, error)
	visit = func(of content) (out []T, _ error) {
		for _, r := range of.References {
			if result, seen := results[r.versionKey]; result != nil {
				out = append(out, *result)
				continue
			} else if seen || len(results) >= maxReferences {
				return nil, fmt.Errorf("schema registry of %s: the references at %s form a cycle or are more than %d", c.cluster, r.versionKey, maxReferences)
			}
			results[r.versionKey] = nil
			v, err := c.version(ctx, r.versionKey, true)
			if err != nil {
				return nil, err
			}
			referenced, err := visit(v.inContext(contextOf(r.Subject)))
			if err != nil {
				return nil, err
			}
			result, err := f(v, referenced)
			if err != nil {
				return nil, err
			}
			results[r.versionKey], out = &result, append(out, result)
		}
		return out, nil
	}
	return visit(root)
}
