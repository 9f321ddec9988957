package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/replicator"
)

// ForeseeWithin bounds the optional work of WarnOfSkips. It takes some twenty round trips to the target.
const ForeseeWithin = 30 * time.Second

// SkipsUnchecked is the warning that takes the place of those of WarnOfSkips if a link's state cannot be read.
func SkipsUnchecked(link string, cause error) string {
	return fmt.Sprintf("link %s: could not check whether groups would skip records: %v", link, cause)
}

// WarnOfSkips returns a warning for each group that would skip records which the target has, once it has these offsets there. They
// are by the names of group and partition on the target. It fails nothing.
func (s *Standby) WarnOfSkips(ctx context.Context, offsets map[string]map[checkpoint.Key]int64) (warnings []string) {
	ctx, done := waiting.Optional(ctx, ForeseeWithin)
	defer done()
	if len(offsets) == 0 || s.State().Rests() {
		return nil
	}
	p, err := s.observeStoredGroups(ctx)
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return []string{SkipsUnchecked(s.Link.Name, err)}
	}
	for _, g := range newVerdict(p, model.FailoverOptions{}).outcomesAt(offsets) {
		warnings = append(warnings, fmt.Sprintf("group %s would skip %s: %s", g.Name, phrase.Records(g.Skips()), g.Cause()))
	}
	return warnings
}

// outcomesAt returns the avoidable skips of groups at other offsets on the target, by their names there. A group that is not synced,
// or that runs on the target after a failover, has no offset on the source to be ahead of.
func (v *verdict) outcomesAt(offsets map[string]map[checkpoint.Key]int64) (groups []outcome.Group) {
	type id struct {
		group string
		checkpoint.Key
	}
	mirrors := make(map[checkpoint.Key]*Lane)
	for i := range v.Lanes {
		if l := &v.Lanes[i]; l.State.Map != nil && l.Err == nil {
			mirrors[checkpoint.Key{Topic: l.Part.Topic, Partition: l.Partition}] = l
		}
	}
	synced := make(map[id]groupOffset)
	for i := range v.Groups {
		r := &v.Groups[i]
		synced[id{r.DstGroup, checkpoint.Key{Topic: r.DstTopic, Partition: r.Partition}}] = plannedOffset(r)
	}
	partition := xslices.Cached(v.partition)
	for name, of := range offsets {
		g := outcome.Group{Name: name}
		for key, to := range of {
			l := mirrors[key]
			if l == nil || to < 0 {
				continue
			}
			o, known := synced[id{name, key}]
			at := outcome.Offsets{Source: o.source, Translated: to, Target: to, Past: o.past()}
			if known && o.translated >= 0 && !replicator.Ended(l.State) && o.committer != checkpoint.Member {
				at.Translated = max(o.translated, partition(l).At(o.source, to).Translated)
			}
			if read := partition(l).Of(at); read.Avoidable().Records > 0 {
				read.OnSource = nil
				g.Partitions = append(g.Partitions, outcome.InPartition{Topic: key.Topic, Partition: key.Partition, Outcome: read})
			}
		}
		if len(g.Partitions) > 0 {
			slices.SortFunc(g.Partitions, outcome.InPartition.Compare)
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b outcome.Group) int { return cmp.Compare(a.Name, b.Name) })
	return groups
}
