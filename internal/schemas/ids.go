package schemas

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/rules/format"
)

const idCacheBytes = 16 << 20

// targetIDs finds the target's id of a source's schema by asking both registries, so every node and command gets the same result.
// It writes nothing: a schema that the sync has not copied yet is a temporary error.
type targetIDs struct {
	*scope
	src, dst *client
	cache    *cache[topicID, int32]
}

type topicID struct {
	topic string
	id    int32
}

func newTargetIDs(src, dst *client, scope *scope) *targetIDs {
	t := &targetIDs{scope: scope, src: src, dst: dst}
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
	v, err := t.copiedVersion(ctx, k)
	if err != nil {
		return 0, err
	}
	references, err := foldReferences(ctx, t.src, v.content, func(v version, references []versionKey) (versionKey, error) {
		found, err := t.onTarget(ctx, v, references)
		return found.versionKey, err
	})
	if err != nil {
		return 0, err
	}
	found, err := t.onTarget(ctx, v, references)
	return found.ID, err
}

// copiedVersion returns a version that has the id and that the link copies: one of the topic's own subjects, or else the first.
func (t *targetIDs) copiedVersion(ctx context.Context, k topicID) (chosen version, _ error) {
	schema, err := t.inDefaultContext(ctx, k)
	if err != nil {
		return chosen, err
	}
	keys, err := t.src.versionsOfID(ctx, k.id, "")
	if err != nil {
		return chosen, err
	}
	if len(keys) == 0 {
		return chosen, fmt.Errorf("schema %d is in no subject that the source's registry shows to this user", k.id)
	}
	slices.SortFunc(keys, versionKey.compare)
	for _, key := range keys {
		v := version{versionKey: key, ID: k.id, content: schema}
		if r := t.roleOf(v); r.wanted && r.topic == k.topic {
			return v, nil
		} else if r.wanted && chosen.ID == 0 {
			chosen = v
		}
	}
	if chosen.ID == 0 {
		return chosen, fmt.Errorf("schema %d is in subject %q, which the link does not copy: add it to schemas.include, and check schemas.exclude", k.id, keys[0].Subject)
	}
	return chosen, nil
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
