package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/takeover"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// nodeBackend implements the API for a running node.
type nodeBackend struct {
	api.ClusterKeeper
	api.FailoverKeeper
	n *Node
}

// Config implements api.ConfigReader.
func (b *nodeBackend) Config(context.Context) (api.ConfigStatus, error) {
	return b.n.reload.Status(), nil
}

func (b *nodeBackend) running(name string) (*running, error) {
	for _, r := range b.n.links.now() {
		if r.cfg.Name == name {
			return r, nil
		}
	}
	return nil, api.NotFound("lockstep status lists the links", "no link %q", name)
}

// link returns the named link, or an error if it is not configured or could not be constructed.
func (b *nodeBackend) link(name string) (*link, error) {
	r, err := b.running(name)
	if err != nil {
		return nil, err
	}
	if r.link == nil {
		return nil, notConstructedError(r)
	}
	return r.link, nil
}

func notConstructedError(r *running) error {
	return api.NotFound("lockstep status shows why", "link %q is stopped: %v", r.cfg.Name, r.err)
}

func (b *nodeBackend) Links(context.Context) ([]api.Link, error) {
	return xslices.Map(b.n.links.now(), (*running).show), nil
}

func (b *nodeBackend) Lanes(_ context.Context, name string) ([]api.Lane, error) {
	r, err := b.running(name)
	if err != nil {
		return nil, err
	}
	return r.withActions(apiview.Lanes(r.status().Lanes)), nil
}

func (b *nodeBackend) Lane(_ context.Context, name, topic string, partition int32) (api.LaneDetail, error) {
	r, err := b.running(name)
	if err != nil {
		return api.LaneDetail{}, err
	}
	lanes := r.status().Lanes // none unless r.link is set
	for i := range lanes {
		if lanes[i].Topic == topic && lanes[i].Partition == partition {
			return apiview.LaneDetail(r.withActions(apiview.Lanes(lanes[i : i+1]))[0], r.link.View), nil
		}
	}
	return api.LaneDetail{}, api.NotFound("lockstep lanes list shows the lanes", "no lane %s:%s/%d", name, topic, partition)
}

// Translate flushes the lanes' progress before it translates, because the offset map in the state topic is up to a second old.
func (b *nodeBackend) Translate(ctx context.Context, name string, req api.TranslateRequest) ([]api.Offset, error) {
	r, err := b.running(name)
	if err != nil {
		return nil, err
	}
	if r.over() {
		return nil, stoppedError(r)
	}
	l := r.link
	var stands []apiview.GroupOffset
	if req.OfGroups() {
		if stands, err = l.groupOffsets(ctx, req); err != nil {
			return nil, err
		}
	}
	l.placement.Flush(ctx)
	if err := l.View.Barrier(ctx); err != nil {
		return nil, err
	}
	return apiview.Translate(name, req, stands, func(id model.Lane) (offsetsync.LaneState, bool, error) {
		st, ok := l.View.Lane(id)
		return st, ok, nil
	})
}

// Order implements api.Carer.
func (b *nodeBackend) Order(ctx context.Context, name string, o model.Order) ([]model.OrderStep, error) {
	r, err := b.commanded(ctx, name)
	if err != nil {
		return nil, err
	}
	if o.Kind == model.OrderCarry || o.Kind == model.OrderRepair {
		return offline(ctx, b.n, func(ctx context.Context, own *standby.Offline) ([]model.OrderStep, error) {
			return own.MoveGroups(ctx, name, o)
		})
	}
	if r.over() {
		return nil, stoppedError(r)
	}
	if steps, err := b.addMissing(ctx, r, o); err != nil || len(steps) > 0 {
		return steps, err
	}
	if over := r.failedOver.Load(); over != nil {
		return nil, api.Refused("nothing was done; lockstep status shows more", "%v", over.state().Check(linkstate.Order))
	}
	steps, err := r.order(ctx, o)
	if err != nil && ctx.Err() != nil {
		return nil, err // the request timed out, or the client has gone
	}
	if err != nil {
		return nil, api.Refused("nothing was done; lockstep status shows links and lanes", "%v", err)
	}
	return steps, nil
}

// order passes an operator's command to the component that executes it.
func (r *running) order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	switch l := r.link; {
	case o.Kind == model.OrderSync:
		return l.configSync.order(ctx, o)
	case o.Match && l.selection.Load().HasRules():
		return nil, takeover.ErrRules
	case o.Kind == model.OrderAcknowledge:
		return l.acknowledgeShifts(ctx, o)
	case o.Kind == model.OrderRefresh:
		return l.refresher.refresh(ctx, o)
	case len(o.Groups) > 0:
		return l.groups.accept(ctx, o, r.judge(r.status()).groups)
	}
	return r.link.placement.Order(ctx, o)
}

func (b *nodeBackend) Ready(context.Context) error {
	var waiting []error
	if m := b.n.member; m != nil {
		if err := m.Ready(); err != nil {
			waiting = append(waiting, err)
		}
	}
	all := b.n.links.now()
	if cfg := b.n.links.config(); len(all) == 0 && len(waiting) == 0 && (cfg == nil || len(cfg.Links) > 0) {
		return errors.New("the links have not started yet")
	}
	for _, r := range all {
		if err := r.ready(); err != nil {
			waiting = append(waiting, err)
		}
	}
	return errors.Join(waiting...)
}

// Joined implements api.Joiner.
func (b *nodeBackend) Joined(context.Context) error {
	if b.n.member == nil {
		return nil
	}
	return b.n.member.Joined()
}

// ready returns why the link is not ready; nil after its first pass over the topics.
func (r *running) ready() error {
	switch {
	case r.failed():
		return fmt.Errorf("link %s is stopped: %w", r.cfg.Name, r.err)
	case r.failedOver.Load() != nil:
		return nil // its only task is to watch the old source
	case r.link.ready.Load(), !r.link.placement.Leads() && r.link.owned():
		return nil
	}
	why := "its state and topics are being read"
	if w := r.link.startCheck.waits.Load(); w != nil {
		why = w.Error()
	}
	if s := r.link.manager.Status(); s.Reason != model.ReasonNone {
		why = s.Detail
	}
	return fmt.Errorf("link %s has not started yet: %s", r.cfg.Name, why)
}

// stoppedError is the response to a request that needs a running link.
func stoppedError(r *running) error {
	return &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeNotReady, Message: fmt.Sprintf("link %q is stopped: %v", r.cfg.Name, r.err),
		Hint: "lockstep status shows more"}
}

// Groups implements api.GroupReader.
func (b *nodeBackend) Groups(_ context.Context, name string) ([]api.Group, error) {
	v, err := b.judgedGroups(name)
	if err != nil {
		return nil, err
	}
	return v.All(), nil
}

// Group implements api.GroupReader.
func (b *nodeBackend) Group(_ context.Context, name, group string) (api.GroupDetail, error) {
	v, err := b.judgedGroups(name)
	if err != nil {
		return api.GroupDetail{}, err
	}
	return v.One(group)
}

// judgedGroups returns a link's groups, with what they would skip and repeat.
func (b *nodeBackend) judgedGroups(name string) (apiview.Groups, error) {
	r, err := b.running(name)
	if err != nil {
		return apiview.Groups{}, err
	}
	if r.link == nil {
		return apiview.Groups{}, notConstructedError(r)
	}
	v := r.groupView()
	if r.syncs() {
		judged := r.judge(r.status())
		v.Outcomes, v.Judged = judged.groups, judged.hasGroups
	}
	return v, nil
}

// GroupHistory implements api.GroupReader.
func (b *nodeBackend) GroupHistory(_ context.Context, name, group string) ([]api.GroupMoment, error) {
	l, err := b.link(name)
	if err != nil {
		return nil, err
	}
	return apiview.GroupHistory(l.History, name, group)
}

// Topics implements api.TopicReader.
func (b *nodeBackend) Topics(ctx context.Context, name string) ([]api.Topic, error) {
	l, err := b.link(name)
	if err != nil {
		return nil, err
	}
	lanes, err := b.Lanes(ctx, name)
	topics := apiview.Topics{Link: name, Topics: l.syncer.Topics(), Report: l.keeper.Report(), Lanes: lanes, Pauses: l.Pauses()}.All()
	return standby.WithOffsets(topics, l.currentOffsets()), err
}

// Diff implements api.TopicReader.
func (b *nodeBackend) Diff(ctx context.Context, name string, topics []string) (api.Diff, error) {
	l, err := b.link(name)
	if err != nil {
		return api.Diff{}, err
	}
	state := l.state()
	_, promoted := state.Promoted(topics)
	if state.Stop != nil && promoted {
		return offline(ctx, b.n, func(ctx context.Context, own *standby.Offline) (api.Diff, error) { return own.Diff(ctx, name, topics) })
	}
	scope, _ := l.syncer.Scope()
	if err := apiview.CheckTopics(name, scope, topics); err != nil {
		return api.Diff{}, err
	}
	r, err := l.keeper.Diff(ctx, topics)
	if err != nil || !promoted {
		return apiview.Diff(name, r), err
	}
	return offline(ctx, b.n, func(ctx context.Context, own *standby.Offline) (api.Diff, error) {
		err := own.ShowMissing(ctx, name, topics, r)
		return apiview.Diff(name, r), err
	})
}

var _ api.Backend = (*nodeBackend)(nil)

var _ api.ConfigReader = (*nodeBackend)(nil)
