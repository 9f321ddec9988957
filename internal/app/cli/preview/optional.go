package preview

import (
	"context"
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

const optionalRemedy = "correct its path, or set optional: true if the field may be absent; mask a renamed field under both names"

// checkedRecords is how many records of a topic CheckMasks reads.
const checkedRecords = 20

// CheckMasks is the part of rules test that validate runs: it names the masks that need optional: true. It sends requests only for
// topics with masks that need their field or search for it, and returns their number.
func CheckMasks(ctx context.Context, cfg *config.Config, link config.Link, source *kafka.Cluster, meta kafka.Meta) (n int, stops, warnings []string) {
	topics := options{}.classify(link, command.SortedKeys(meta.Topics))
	topics = xslices.Filter(topics, func(t topicReport) bool {
		return t.Rule != nil && slices.ContainsFunc(link.Rules[*t.Rule].Mask, func(m config.Mask) bool {
			p, err := mask.ParsePath(m.Field)
			return err != nil || p.AnyDepth() || !m.Optional // a mask with a tag has no path
		})
	})
	if len(topics) == 0 {
		return 0, nil, nil
	}
	s, err := newSampler(cfg, link, source, meta, options{records: checkedRecords})
	if err == nil {
		defer s.registry.Close()
		err = s.testTopics(ctx, topics)
	}
	if err != nil {
		return len(topics), nil, append(warnings, "not checked: "+err.Error())
	}
	var unchecked []string
	var cause string
	for _, t := range topics {
		for _, m := range t.Masks {
			if m.NeedsOptional {
				stops = append(stops, fmt.Sprintf("%s: %s: %s", t.Topic, m.failure(), optionalRemedy))
			}
		}
		for _, warning := range t.versionWarnings {
			warnings = append(warnings, t.Topic+": "+warning)
		}
		if t.Error != "" {
			unchecked, cause = append(unchecked, t.Topic), t.Error
		} else if t.droppable {
			warnings = append(warnings, t.Topic+": a recent record is unreadable; lockstep rules test says why")
		}
	}
	if len(unchecked) > 0 {
		warnings = append(warnings, fmt.Sprintf("not checked for %s: %s", phrase.List(unchecked), cause))
	}
	return len(topics), stops, warnings
}

// checkVersions warns of the masks whose field a version in the registry lacks, unless a record has shown that already.
func (s *sampler) checkVersions(ctx context.Context, r *topicReport, apply *rules.Topic) (warnings []string) {
	for _, root := range []string{mask.RootKey, mask.RootValue} {
		open := slices.DeleteFunc(slices.Clone(r.Masks), func(m maskReport) bool {
			return m.MayMiss || m.NeedsOptional || m.Mask == root || fields.Root(m.Mask) != root
		})
		if len(open) == 0 {
			continue
		}
		subject := r.Topic + "-" + root
		lacking := map[string][]int32{}
		versions, err := s.registry.Versions(ctx, subject)
		for _, v := range versions {
			missing, failed := apply.MissingIn(ctx, root, v.ID)
			if failed != nil {
				err = fmt.Errorf("version %d: %w", v.Version, failed)
			}
			for _, name := range missing {
				lacking[name] = append(lacking[name], v.Version)
			}
		}
		for _, m := range open {
			if numbers := lacking[m.Mask]; numbers != nil {
				warnings = append(warnings, fmt.Sprintf("mask %s would stop the lane at a record of %s version %s, which lacks its field: %s",
					m.Mask, subject, phrase.ListUpTo(5, numbers), optionalRemedy))
			}
		}
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("not all versions of %s were checked: %v", subject, err))
		}
	}
	return warnings
}
