package configs

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// withoutRecreated drops the topics whose configs changed because the source topic was recreated, so that the old topic's
// mirror does not get the new topic's configs. Without a topic id only the records show a recreation, and the lanes may not
// have fetched yet. The check runs after the configs are read, so it detects any recreation before that read.
func (r *pass) withoutRecreated(ctx context.Context, states []topicState) []topicState {
	if r.o.Recreated == nil || r.trigger == beforeFirstRecord || r.scope.Promotes() {
		return states
	}
	var changed []drift.Topic
	for _, s := range states {
		if s.SrcID.IsZero() && s.record.Source != nil && !maps.Equal(s.record.Source, s.srcExplicit) {
			changed = append(changed, s.Topic)
		}
	}
	if len(changed) == 0 {
		return states
	}
	found := r.o.Recreated(ctx, changed)
	return slices.DeleteFunc(states, func(s topicState) bool {
		err, ok := found[s.Src]
		if err != nil {
			r.recordFailure(fmt.Errorf("check that topic %q was not recreated: %w", s.Src, err), nil, s.Topic)
		}
		return ok
	})
}

// withoutReplacedMirrors drops the topics whose mirror was recreated after the scope was built, and already has a journal
// record of its own. Replacing that record would make Lockstep's configs count as another client's.
func (r *pass) withoutReplacedMirrors(ctx context.Context, states []topicState) []topicState {
	var names []string
	recorded := make(map[string]model.TopicID)
	for _, s := range states {
		if stored, _ := r.o.Journal.Of(s.Src); stored.Dst == s.Dst && stored.DstID.Differs(s.DstID) {
			names = append(names, s.Dst)
			recorded[s.Dst] = stored.DstID
		}
	}
	if len(names) == 0 || r.trigger == beforeFirstRecord || r.scope.Promotes() {
		return states
	}
	meta, err := r.o.Target.Metadata(ctx, names...)
	return slices.DeleteFunc(states, func(s topicState) bool {
		id, differs := recorded[s.Dst]
		if differs && err != nil {
			r.recordFailure(fmt.Errorf("check that topic %q was not recreated: %w", s.Dst, err), nil, s.Topic)
		}
		return differs && (err != nil || meta.Topics[s.Dst].ID == id)
	})
}
