package schemas

import (
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/format"
)

const (
	idCacheBytes = 16 << 20
	// listingLifetime is the least time between two listings of the source for ids that the target lacks.
	listingLifetime = 10 * time.Second
)

// targetIDs finds the target's id of a source's schema by asking both registries, so every node and command gets the same result.
// It writes nothing: a schema that the sync has not copied yet is a temporary error.
type targetIDs struct {
	*scope
	src, dst *client
	cache    *cache[topicID, int32]
	listings *cache[time.Time, byID] // holds the latest only
	lookedUp *lookedUp
}

type topicID struct {
	topic string
	id    int32
}

func newTargetIDs(source *sourceSchemas, dst *client, scope *scope) *targetIDs {
	t := &targetIDs{scope: scope, src: source.src, dst: dst, lookedUp: &source.lookedUp}
	t.listings = newCache(0, func(ctx context.Context, _ time.Time) (byID, int, error) {
		versions, err := t.src.list(ctx)
		return indexByID(versions), 0, err
	})
	t.cache = newCache(idCacheBytes, func(ctx context.Context, k topicID) (int32, int, error) {
		id, err := t.find(ctx, k)
		return id, len(k.topic), err
	})
	return t
}

// Target implements rules.IDs.
func (t *targetIDs) Target(ctx context.Context, topic string, id int32) (int32, error) {
	return t.cache.get(ctx, topicID{topic, id})
}

func (t *targetIDs) find(ctx context.Context, k topicID) (int32, error) {
	schema, err := t.inDefaultContext(ctx, k)
	if err != nil {
		return 0, err
	}
	keys, err := t.src.versionsOfID(ctx, k.id, "")
	if err != nil {
		return 0, err
	}
	part := partValue
	if !t.Rewrites(k.topic).Value {
		part = partKey
	}
	t.lookedUp.add(useKey{topic: k.topic, part: part, id: k.id})
	versions := xslices.Map(keys, func(key versionKey) version { return version{versionKey: key, ID: k.id, content: schema} })
	id, err := t.findCopy(ctx, k, versions)
	if v, _ := t.holder(versions, k.topic); err == nil || t.roleOf(v).topic == k.topic {
		return id, err
	}
	// Redpanda leaves soft-deleted versions out of an id's versions.
	listing, err := t.listings.get(ctx, time.Now().Truncate(listingLifetime))
	if err != nil {
		return 0, err
	}
	return t.findCopy(ctx, k, append(versions, listing.versions(contextID{id: k.id})...))
}

// findCopy returns the target's id of the one among an id's versions that the sync copies.
func (t *targetIDs) findCopy(ctx context.Context, k topicID, versions []version) (int32, error) {
	v, ok := t.holder(versions, k.topic)
	switch {
	case len(versions) == 0:
		return 0, fmt.Errorf("schema %d is in no subject that the source's registry shows to this user", k.id)
	case !ok:
		return 0, fmt.Errorf("schema %d is in subject %q, which schemas.exclude matches", k.id, versions[0].Subject)
	}
	references, err := foldReferences(ctx, t.src, v.content, func(v version, references []versionKey) (versionKey, error) {
		found, err := t.onTarget(ctx, v, references)
		return found.versionKey, err
	})
	if err != nil {
		return 0, err
	}
	found, err := t.onTarget(ctx, v, references)
	if err != nil && !t.roleOf(v).wanted {
		err = fmt.Errorf("%w; if the sync does not find it in the records, add its subject to schemas.include", err)
	}
	return found.ID, err
}

// inDefaultContext returns the schema of an id, unless the topic's consumers find another one under that id in another context.
func (t *targetIDs) inDefaultContext(ctx context.Context, k topicID) (content, error) {
	schema, err := t.src.byID(ctx, "", k.id)
	unknown := notFound(err)
	if err != nil && !unknown {
		return schema, err
	}
	parts := t.Rewrites(k.topic)
	for subject, rewritten := range map[string]bool{k.topic + "-key": parts.Key, k.topic + "-value": parts.Value} {
		if !rewritten {
			continue
		}
		switch own, err := t.src.byRef(ctx, format.Ref{ID: k.id, Subject: subject}); {
		case notFound(err):
		case err != nil:
			return schema, err
		case own.digest() != schema.digest():
			return schema, fmt.Errorf("schema %d of subject %q is not in the default context, whose ids alone are rewritten", k.id, subject)
		}
	}
	if unknown {
		return schema, format.ErrUnknownSchema
	}
	return schema, nil
}

// onTarget returns the copy of a version. As in the sync, one with the same number and id comes before others of equal content.
func (t *targetIDs) onTarget(ctx context.Context, v version, references []versionKey) (version, error) {
	subject, schema := t.roleOf(v).target, v.withReferences(references)
	same, err := t.dst.version(ctx, versionKey{subject, v.Version}, true)
	if err == nil && same.Subject == subject && same.ID == v.ID && same.digest() == schema.digest() || err != nil && !notFound(err) {
		return same, err
	}
	found, ok, err := t.dst.lookUp(ctx, subject, schema)
	if err == nil && !ok {
		err = fmt.Errorf("schema %d (%s) is not on the target yet: lockstep status shows the schema sync", v.ID, v.versionKey)
	}
	return found, err
}
