package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// trialKey is the mask key of a link that has none yet. Nothing that is hashed with it is shown or written.
const trialKey = "a key for trying rules"

// maxRepairs is for how many unreadable records of a topic the fields are tried one by one.
const maxRepairs = 20

// trial tries a suggested rule on its topic's records.
type trial struct {
	*sampler
	topic   *topicSuggestion
	cleanup kafka.Cleanup
}

// run changes the actions that make records unreadable, and returns an error if some still are. It never allows a field.
func (t trial) run(ctx context.Context) error {
	apply, err := t.compile(t.topic.rule())
	if err != nil {
		return err
	}
	var first error
	repairs, stops := 0, 0
	err = t.readRecent(ctx, t.topic.Topic, func(partition int32, record batch.Record) error {
		_, _, err := apply.Apply(ctx, record)
		if mask.IsUnreadable(err) && repairs < maxRepairs {
			repairs++
			t.repair(ctx, record)
			if apply, err = t.compile(t.topic.rule()); err == nil {
				_, _, err = apply.Apply(ctx, record)
			}
		}
		if !mask.IsUnreadable(err) {
			return err
		}
		if stops++; first == nil {
			why := strings.Replace(err.Error(), "rules[0]", "it", 1) // the rule has another position in the output
			first = fmt.Errorf("partition %d, offset %d: %s", partition, record.Offset, why)
		}
		return nil
	})
	if err == nil && stops > 0 {
		err = fmt.Errorf("this rule would stop the lane at %s, such as %w", phrase.GroupedCount(stops, "record"), first)
	}
	return err
}

// repair tries each masked field alone on a record. It removes one whose hash is invalid, and hashes one that cannot be removed
// or get its other mask.
func (t trial) repair(ctx context.Context, record batch.Record) {
	failsWith := func(m suggestedMask) bool {
		r := t.topic.emptyRule()
		r.Mask, r.Strict = []suggestedMask{m}, false
		apply, err := t.compile(r)
		if err == nil {
			_, _, err = apply.Apply(ctx, record)
		}
		return err != nil
	}
	fails := func(path, with string) bool { return failsWith(suggestedMask{Field: path, With: with, Optional: true}) }
	// If a mask fails that selects nothing, the fault is the record's.
	broken := map[string]bool{mask.RootKey: fails(`key[""]`, hashed), mask.RootValue: fails(`value[""]`, hashed)}
	for _, f := range t.topic.Fields {
		switch {
		case f.Action == allowed, broken[f.root()], !t.topic.nameable(f.found), !failsWith(f.mask()):
		case f.root() == mask.RootKey:
			t.topic.note(f.Path + " cannot be hashed: allow it in place of its mask if it may stay in clear, or leave the topic out")
		case f.Action == removed && f.found.Opaque() == "" && !fails(f.Path, hashed):
			f.set(hashed, "its schema needs a value")
		case f.replaced() && f.Action != hashed && !fails(f.Path, hashed):
			f.set(hashed, f.Action+" does not fit every record")
		case t.inMixedField(f):
		case f.replaced() && !fails(f.Path, removed):
			f.set(removed, "a hash does not fit every record")
		default:
			t.topic.note(f.Path + " needs a value that its schema accepts: mask it with a constant")
		}
	}
	t.topic.limit(hashed, t.topic.freeMasks())
}

// inMixedField reports whether some records have a single value in place of an object around f. A mask alone stops there; the rule does not.
func (t trial) inMixedField(f *suggestedField) bool {
	return slices.ContainsFunc(t.topic.found, func(o *fields.Field) bool { return o.Encloses && fields.Within(f.Path, o.Path) })
}

func (t trial) compile(r suggestedRule) (*rules.Topic, error) {
	link := config.Link{Name: t.link.Name, MaskKey: t.link.MaskKey, Rules: []config.Rule{r.config().Explicit()}}
	if !link.MaskKey.IsSet() {
		link.MaskKey = config.NewSecret(trialKey)
	}
	set, err := t.registry.Rules(link)
	if err != nil {
		return nil, err
	}
	return rulesOf(set, t.topic.Topic, t.cleanup)
}
