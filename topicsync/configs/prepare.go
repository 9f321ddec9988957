package configs

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Prepare gives mirrors the source's effective configs before their first record, and waits for the target's brokers to apply
// them. Topics that an earlier pass (one run of the config sync) has finished cost no request. It returns errors by source
// topic; a config that the target rejects is not an error. It may be called while a pass runs.
func (p *Part) Prepare(ctx context.Context, s drift.Scope) map[string]error {
	s.Topics = slices.DeleteFunc(slices.Clone(s.Topics), p.o.Journal.prepared)
	return p.syncNow(ctx, s, beforeFirstRecord)
}

// Sync is Prepare for mirrors that have rejected a record: it compares them again, without waiting for the next pass. Lockstep
// raises a mirror's limits on timestamps and size so that it accepts every source record; if another client has reverted them,
// Sync raises them again.
func (p *Part) Sync(ctx context.Context, s drift.Scope) map[string]error {
	return p.syncNow(ctx, s, afterRejectedRecord)
}

// syncNow runs a pass, waits for the target's brokers to apply its changes, and returns the errors by source topic.
func (p *Part) syncNow(ctx context.Context, s drift.Scope, why trigger) map[string]error {
	if len(s.Topics) == 0 {
		return nil
	}
	r, err := p.run(ctx, s, why)
	if err != nil {
		return nil // the link's config filter is invalid, which Pass reports
	}
	if len(r.written) > 0 {
		awaitApplied(ctx, p.o.Target, r.brokers.ids, r.written)
	}
	return r.topicErrs
}

// markForeignRecords sets hasForeignRecords for target topics that are not empty, or whose offsets cannot be listed, unless
// Lockstep created them (Made) or this link has started to copy to them (Copied). The flag protects another producer's records
// from two changes: enabling compaction, and overwriting a timestamp config that another client set (overridesDeclared). Only
// topics with such a change ahead are checked.
func (r *pass) markForeignRecords(ctx context.Context, states []topicState) {
	var parts []kafka.Part
	byDst := make(map[string]*topicState)
	for n := range states {
		s := &states[n]
		startsCompacting := !s.mirror.dstEffective.compacts() && merged(s.srcExplicit, s.mirror.inherited).compacts()
		overridden := slices.ContainsFunc(slices.Collect(maps.Keys(s.dstExplicit)), s.overridesDeclared)
		if s.record.Made || !startsCompacting && !overridden || r.o.Copied != nil && r.o.Copied(s.Topic) {
			continue
		}
		byDst[s.Dst] = s
		for p := range int32(s.DstPartitions) {
			parts = append(parts, kafka.Part{Topic: s.Dst, ID: s.DstID, Partition: p})
		}
	}
	if len(parts) == 0 {
		return
	}
	starts := r.o.Target.ListOffsets(ctx, parts, kafka.AtStart, false)
	ends := r.o.Target.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for _, p := range parts {
		if starts[p].Err != nil || ends[p].Err != nil || starts[p].Offset < ends[p].Offset {
			byDst[p.Topic].mirror.hasForeignRecords = true
		}
	}
}
