package readers

import (
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/replicator"
)

// batchesPerWindow is how many merged batches fit into a quota's window. A response ends with part of a batch, which counts
// against the quota and is fetched again, so a consumer loses at most a tenth of its rate.
const batchesPerWindow = 10

// known is what one cluster has reported of its consumers.
type known struct {
	quotas []Quota // the lowest first
	shares []kafka.ShareTopic
}

// policy decides how large the merged batches of a link may be.
type policy struct {
	link           config.Link
	merging        config.Merging // of link
	source, target known
	pending        int // first reads that have not ended
}

// limit returns the lowest limit for a source topic.
func (p *policy) limit(topic string) replicator.MergeLimit {
	out := replicator.MergeLimit{Bytes: int32(p.merging.Largest(topic))}
	if out.Bytes < config.AutoMergeBytes {
		out.Cause, out.Remedy = "the link's configuration", "raise merge or merge_topics"
	}
	if out.Bytes == 0 {
		return out
	}
	if p.pending > 0 {
		return replicator.MergeLimit{Cause: "quotas and share groups that are not read yet", Remedy: "wait a minute"}
	}
	// A share consumer acquires whole batches, whatever its max.poll.records, and has to process them before their locks expire.
	if group, ok := p.shareGroup(topic); ok {
		return replicator.MergeLimit{Cause: group, Remedy: "give the group's consumers share.acquire.mode=record_limit, and name it in merge_ignores"}
	}
	if q, ok := p.lowestQuota(); ok && q.Readable()/batchesPerWindow < float64(out.Bytes) {
		return replicator.MergeLimit{Bytes: int32(q.Readable() / batchesPerWindow), Cause: q.String(),
			Remedy: "raise that quota, or name its user or client id in merge_ignores if it reads no mirror"}
	}
	return out
}

// shareGroup names a share group that reads a source topic or its mirror.
func (p *policy) shareGroup(topic string) (string, bool) {
	find := func(k known, cluster, topic string) (string, bool) {
		for _, s := range k.shares {
			if s.Topic == topic && !p.merging.Ignores(s.Group) {
				return fmt.Sprintf("share group %s on cluster %s", s.Group, cluster), true
			}
		}
		return "", false
	}
	if group, ok := find(p.source, p.link.Source, topic); ok {
		return group, true
	}
	return find(p.target, p.link.Target, p.link.TargetTopic(topic))
}

// lowestQuota includes the source's quotas, which quota sync or an operator may set on the target at any time.
func (p *policy) lowestQuota() (lowest Quota, ok bool) {
	for _, quotas := range [][]Quota{p.target.quotas, p.source.quotas} {
		i := slices.IndexFunc(quotas, func(q Quota) bool { return q.Counts(p.merging) })
		if i >= 0 && (!ok || quotas[i].Readable() < lowest.Readable()) {
			lowest, ok = quotas[i], true
		}
	}
	return lowest, ok
}
