package failover

import (
	"context"
	"maps"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// recreatedKeys returns the source partitions that are gone, or whose topic was deleted and created again. The offset map does
// not apply to their offsets. Call it after fetching committed offsets, so that it also finds a topic recreated during that fetch.
func (s *Standby) recreatedKeys(ctx context.Context, lanes []Lane) (map[checkpoint.Key]bool, error) {
	meta, err := s.Src.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	out := make(map[checkpoint.Key]bool)
	for i := range lanes {
		if l := &lanes[i]; l.Found && (l.State.Opening.Identity.Src.Differs(meta.Topics[l.Topic].ID) || l.missingIn(meta)) {
			out[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] = true
		}
	}
	for _, l := range s.recreatedSources(ctx, lanes) {
		out[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] = true
	}
	return out, nil
}

// keepOldTopicOffsets replaces the committed offsets in recreated partitions with the last ones of the old topic, since the mirror holds
// that topic's records.
func keepOldTopicOffsets(now, last checkpoint.Picture, recreated map[checkpoint.Key]bool) {
	if len(recreated) == 0 {
		return
	}
	for name, g := range last.Groups { // Kafka deletes a group with the last topic that it has offsets in
		if _, listed := now.Groups[name]; !listed && slices.ContainsFunc(slices.Collect(maps.Keys(g.Offsets)), func(k checkpoint.Key) bool { return recreated[k] }) {
			now.Groups[name] = checkpoint.Group{Name: g.Name, Type: g.Type}
		}
	}
	for name, g := range now.Groups {
		offsets := make(map[checkpoint.Key]checkpoint.Committed, len(g.Offsets))
		for k, c := range g.Offsets {
			if !recreated[k] {
				offsets[k] = c
			}
		}
		for k, c := range last.Groups[name].Offsets {
			if recreated[k] {
				offsets[k] = c
			}
		}
		g.Offsets = offsets
		now.Groups[name] = g
	}
}

// recreatedSources returns the lanes whose source topic has no id and holds other records than were copied. A lane that cannot be
// compared in time is not among them.
func (s *Standby) recreatedSources(ctx context.Context, lanes []Lane) (out []*Lane) {
	var withoutID []*Lane
	var copies []replicator.Copy
	for i := range lanes {
		if l := &lanes[i]; l.Found && l.Led && l.Err == nil && l.State.Opening.Identity.Src.IsZero() && l.Seen.Reason != model.ReasonTargetLost {
			withoutID = append(withoutID, l)
			copies = append(copies, replicator.CopyOf(l.Lane, l.State).Under(s.Rules))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sourceLimit(ctx, listTimeout))
	defer cancel()
	for i, got := range replicator.CompareSources(ctx, s.Src, s.Dst, copies) {
		if got.Recreated != "" {
			out = append(out, withoutID[i])
		}
	}
	return out
}

// markRecreatedMirrors marks the lanes whose mirror was deleted and created again, on a target without topic ids.
func (s *Standby) markRecreatedMirrors(ctx context.Context, lanes []Lane) {
	var withoutID []*Lane
	var states []offsetsync.LaneState
	for i := range lanes {
		if l := &lanes[i]; l.Found && l.Led && l.State.Opening.Identity.Dst.IsZero() {
			withoutID = append(withoutID, l)
			states = append(states, l.State)
		}
	}
	for i, got := range replicator.CompareMirrors(ctx, s.Dst, s.View.Terms(), states) {
		if got.Recreated != "" {
			withoutID[i].markStopped(model.ReasonTargetLost)
		}
	}
}
