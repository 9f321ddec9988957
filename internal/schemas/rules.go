package schemas

import (
	"context"
	"errors"
	"fmt"

	"lockstep/config"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
)

const (
	schemaCacheBytes = 32 << 20
	// maxReferences bounds the versions that one schema refers to, directly or not.
	maxReferences = 1000
)

// OpenRules compiles a link's rules with its registries. It sends no request.
func OpenRules(cfg *config.Config, link config.Link) (*rules.Set, error) {
	var opt rules.Options
	src, dst := newClient(cfg.Clusters[link.Source]), newClient(cfg.Clusters[link.Target])
	if src != nil {
		opt.Schemas = sourceSchemas{newCache(schemaCacheBytes, src.resolve)}
	}
	if link.Schemas.Rewrites() {
		if src == nil || dst == nil {
			return nil, errors.New("rewriting schema ids needs a schema_registry on source and target")
		}
		scope, err := newScope(link)
		if err != nil {
			return nil, err
		}
		opt.IDs = newTargetIDs(src, dst, scope)
	}
	return rules.New(link, opt)
}

type sourceSchemas struct{ cache *cache[int32, *format.Schema] }

// Schema implements format.Schemas.
func (s sourceSchemas) Schema(ctx context.Context, ref format.Ref) (*format.Schema, error) {
	return s.cache.get(ctx, ref.ID)
}

// resolve reads a schema with all that it refers to, and returns the bytes of their texts.
func (c *client) resolve(ctx context.Context, id int32) (_ *format.Schema, size int, _ error) {
	root, err := c.byID(ctx, id)
	if notFound(err) {
		return nil, 0, format.ErrUnknownSchema
	}
	if err != nil {
		return nil, 0, err
	}
	build := func(c content, referenced []*format.Schema) *format.Schema {
		size += len(c.Schema)
		s := &format.Schema{Type: c.schemaType(), Text: c.Schema}
		for i, r := range c.References {
			s.References = append(s.References, format.Reference{Name: r.Name, Schema: referenced[i]})
		}
		return s
	}
	referenced, err := foldReferences(ctx, c, root, func(v version, referenced []*format.Schema) (*format.Schema, error) {
		return build(v.content, referenced), nil
	})
	if err != nil {
		return nil, 0, err
	}
	s := build(root, referenced)
	return s, size, nil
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
			referenced, err := visit(v.content)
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
