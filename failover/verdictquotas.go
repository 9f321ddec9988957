package failover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/readers"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// responseOverhead is room for the fields of a fetch response around its batch.
const responseOverhead = 4 << 10

// smallQuotas returns the consumer quotas of a cluster that some merged batch could exceed, or a note if they are not read in time.
func (s *Standby) smallQuotas(ctx context.Context, c *kafka.Cluster) (_ []readers.Quota, unchecked []model.Finding) {
	ctx, done := waiting.Optional(ctx, sourceLimit(ctx, sourceTimeout))
	defer done()
	quotas, err := readers.Quotas(ctx, s.Link, c) // a failover does not depend on them
	if err != nil && ctx.Err() != nil {
		unchecked = append(unchecked, finding.ConsumerQuota.At(model.LevelNote).For("unchecked").
			New(fmt.Sprintf("could not check the consumer quotas of cluster %s: %v", c.Name(), context.Cause(ctx)), nil))
	}
	merging := s.Link.Merging()
	return slices.DeleteFunc(quotas, func(q readers.Quota) bool {
		return !q.Counts(merging) || q.Readable() >= config.MaxMergeBytes+responseOverhead
	}), unchecked
}

// quotaFindings warns of consumer quotas that are too small for the mirrors' merged batches. A broker empties every fetch
// response above the bytes that a quota allows in its window (q.Readable), so the consumer never gets past such a batch. The
// batches may be older than the quota and the link's merge settings, so the largest size that a mirror accepts is assumed.
func (s *Standby) quotaFindings(ctx context.Context, lanes []Lane, quotas []readers.Quota) []model.Finding {
	if len(quotas) == 0 {
		return nil
	}
	largest := s.largestMerged(ctx, lanes)
	var names []string
	var needed float64
	named := make(map[string]bool) // a synced quota is on both clusters
	for _, q := range quotas {
		if size := float64(largest + responseOverhead); largest > 0 && q.Readable() < size && !named[q.Entity] {
			names = append(names, q.String())
			needed = max(needed, math.Ceil(size/q.Window))
			named[q.Entity] = true
		}
	}
	if len(names) == 0 {
		return nil
	}
	entities := xslices.Map(slices.Sorted(maps.Keys(named)), func(entity string) model.Subject { return model.Subject{Name: entity} })
	return []model.Finding{finding.ConsumerQuota.About(fmt.Sprintf("mirrors may hold batches of up to %d bytes that were merged before a quota was known, and a consumer cannot read past one under %s",
		largest, phrase.ListUpTo(namedItems, names)),
		model.Say(fmt.Sprintf("if such a consumer stalls on cluster %s, raise its consumer_byte_rate there to at least %.0f with kafka-configs.sh", s.Dst.Name(), needed)), entities...)}
}

// largestMerged returns the size of the largest merged batch that the lanes' mirrors accept, or 0 if none was written to.
func (s *Standby) largestMerged(ctx context.Context, lanes []Lane) (largest int32) {
	ctx, done := waiting.Optional(ctx, kafka.BrokerPatience)
	defer done()
	copied := xslices.Filter(lanes, func(l Lane) bool { return l.Found })
	mirrors := xslices.SortedKeys(copied, func(l Lane) string { return l.Part.Topic })
	limits, _ := topicsync.ReadLimits(ctx, s.Dst, mirrors) // a lane that cannot read them assumes the default too
	for _, name := range mirrors {
		largest = max(largest, cmp.Or(limits[name].MaxMessageBytes, config.AutoMergeBytes))
	}
	return min(largest, config.MaxMergeBytes)
}
