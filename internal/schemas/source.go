package schemas

import (
	"context"
	"slices"

	"lockstep/config"
	"lockstep/internal/rules"
)

// Source reads a cluster's registry for commands that try rules. Without a registry it has no schemas.
type Source struct {
	client *client
	opt    rules.Options
}

// OpenSource sends no request.
func OpenSource(cluster config.Cluster) *Source {
	s := &Source{client: newClient(cluster)}
	if s.client != nil {
		s.opt.Schemas = newSourceSchemas(s.client)
	}
	return s
}

// Close closes the connections.
func (s *Source) Close() {
	if s.client != nil {
		s.client.http.CloseIdleConnections()
	}
}

// Rules compiles a link's rules, which leave schema ids as they are. All of them share one cache of schemas.
func (s *Source) Rules(link config.Link) (*rules.Set, error) { return rules.New(link, s.opt) }

// VersionID is a version of a subject with the id of its schema.
type VersionID struct {
	Version int32
	ID      int32
}

// Versions returns a subject's versions in order. Soft-deleted ones are included, since records may still use them.
func (s *Source) Versions(ctx context.Context, subject string) (out []VersionID, _ error) {
	if s.client == nil {
		return nil, nil
	}
	numbers, err := s.client.versions(ctx, subject, true)
	slices.Sort(numbers)
	for _, n := range numbers {
		switch v, err := s.client.version(ctx, versionKey{subject, n}, true); {
		case err == nil:
			out = append(out, VersionID{int32(n), v.ID})
		case !notFound(err):
			return nil, err
		}
	}
	return out, err
}
