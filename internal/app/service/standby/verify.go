package standby

import (
	"context"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/verify"
)

// Verify compares the records of a link's source and target. The caller runs View.
func (s *State) Verify(ctx context.Context, src *kafka.Cluster, link config.Link, set *rules.Set, o verify.Options) (verify.Report, error) {
	return verify.Run(ctx, verify.Link{Name: link.Name, Source: kafka.Bulk{Cluster: src}, Target: kafka.Bulk{Cluster: s.Dst}, State: s.View, Differences: s.Differences, Rules: set,
		Uncommitted: link.Isolation == "read_uncommitted", Staging: link.Staging(),
		Slice: func(topic string) (startsEarliest, stops bool) {
			own := s.SliceOf(link, topic)
			return own.StartsEarliest(), own.StopAt != ""
		},
		Selects: func(topic string) bool { return verifiable(link, topic) }}, o)
}

// verifiable reports whether the link copies a source topic with an offset map.
func verifiable(link config.Link, topic string) bool {
	selected, _ := link.Selects(topic)
	return selected && !link.Repartitions(topic)
}

// Verify is [State.Verify] for a link of the configuration.
func (o *Offline) Verify(ctx context.Context, name string, opts verify.Options) (verify.Report, error) {
	state, src, err := o.openWithSource(ctx, name)
	if err != nil {
		return verify.Report{}, err
	}
	link := o.LinkConfig(name)
	set, err := schemas.OpenRules(o.cfg, link)
	if err != nil {
		return verify.Report{}, err
	}
	return state.Verify(ctx, src, link, set, opts)
}

// VerifySummary summarizes the stored results of the topics that the link still copies.
func (s *State) VerifySummary(link config.Link) verify.Summary {
	stopped := s.LinkState(link).Stopped()
	// The patterns are matched once per topic, not per lane.
	return s.Verified.Summary(xslices.Cached(func(topic string) bool { return verifiable(link, topic) && !stopped[topic] }))
}

// AcknowledgeSteps returns the plan for acknowledging mismatches, or with done its outcome.
func AcknowledgeSteps(open []verify.Mismatch, done bool) (steps []model.OrderStep) {
	for _, m := range open {
		steps = append(steps, model.OrderStep{Subject: m.Lane.String(), State: "mismatch", Does: "accepts " + m.Detail(), Done: done})
	}
	return steps
}
