package standby

import (
	"context"
	"errors"
	"fmt"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// Topics lists a link's topics and their states. Both clusters must be reachable.
func (o *Offline) Topics(ctx context.Context, name string) ([]api.Topic, error) {
	s, _, err := o.inspectTopics(ctx, name)
	if _, missing := errors.AsType[noStateError](err); missing {
		return o.topicsWithoutState(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	offsets := state.Offsets(o.LinkConfig(name), state.reportedLanes(name, s.Topics()))
	return WithOffsets(apiview.Topics{Link: name, Topics: s.Topics(), Pauses: state.Pauses()}.All(), offsets), nil
}

// topicsWithoutState lists the topics of a link that has not run: none is copied yet.
func (o *Offline) topicsWithoutState(ctx context.Context, name string) ([]api.Topic, error) {
	cfg := o.LinkConfig(name)
	src, srcErr := o.clusters.Source(cfg)
	dst, dstErr := o.clusters.Target(cfg)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return nil, err
	}
	s := topicsync.New(topicsync.Options{Link: cfg, Links: o.cfg.Links, Src: src, Dst: dst})
	if err := s.Look(ctx); err != nil {
		return nil, err
	}
	topics := apiview.Topics{Link: name, Topics: s.Topics()}.All()
	for i, t := range topics {
		if t.State == string(topicsync.TopicWaiting) || t.State == string(topicsync.TopicCopied) {
			topics[i].State = string(topicsync.TopicWaiting)
			topics[i].Remedy = ""
			topics[i].Detail = "no state topic on the target yet"
		}
	}
	return topics, nil
}

// Diff compares topics, configs, ACLs and quotas on source and target. The state topic shows which values Lockstep wrote.
func (o *Offline) Diff(ctx context.Context, name string, topics []string) (api.Diff, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return api.Diff{}, err
	}
	_, failedOver := state.LinkState(o.LinkConfig(name)).Promoted(topics)
	s, k, err := o.inspectTopics(ctx, name)
	switch {
	case err != nil && failedOver: // the old source may be down for good
		return apiview.Diff(name, notCompared(err)), nil
	case err != nil:
		return api.Diff{}, err
	}
	scope, _ := s.Scope()
	if err := apiview.CheckTopics(name, scope, topics); err != nil {
		return api.Diff{}, err
	}
	r, err := k.Diff(ctx, topics)
	if err == nil {
		err = o.ShowMissing(ctx, name, topics, r)
	}
	return apiview.Diff(name, r), err
}

// notCompared returns the report of a comparison that could not list the topics.
func notCompared(why error) topicsync.Report {
	r := topicsync.Report{Outcomes: make(map[drift.Kind]drift.Outcome)}
	for _, kind := range []drift.Kind{drift.Partitions, drift.Config, drift.ACL, drift.Quota, drift.User} {
		r.Outcomes[kind] = drift.Outcome{Condition: drift.Unreachable, Why: why.Error()}
	}
	return r
}

// inspectTopics lists a link's topics on both clusters. It returns the syncer that holds them, and a keeper that can compare
// them. The keeper takes the applications of the moved topics to run on the target. inspectTopics changes nothing.
func (o *Offline) inspectTopics(ctx context.Context, name string, moved ...string) (*topicsync.Syncer, *topicsync.Keeper, error) {
	state, src, err := o.openWithSource(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	cfg := o.LinkConfig(name)
	s := topicsync.New(topicsync.Options{Link: state.Sinks.Apply(cfg), Links: o.cfg.Links, Src: src, Dst: state.Dst, Known: state.Known, Stored: state.View.Identities})
	s.UseClaims(state.Claims)
	if err := s.Look(ctx); err != nil {
		return nil, nil, fmt.Errorf("%w; both clusters must be reachable", err)
	}
	parts, _ := state.Parts(src, o.cfg, cfg, func(string) bool { return true }, nil, func() *rules.Set { return o.rulesIfAny(cfg) }, o.log)
	scope, ok := s.Scope()
	now := state.LinkState(cfg)
	scope.Topics = xslices.Filter(scope.Topics, func(t drift.Topic) bool { return !now.Excludes(t.Src) })
	scope.Moved = state.Applications(moved)
	return s, topicsync.NewKeeper(topicsync.KeeperOptions{Parts: parts, Scope: func() (drift.Scope, bool) { return scope, ok }, Logger: o.log}), nil
}

var _ api.TopicReader = (*Offline)(nil)
