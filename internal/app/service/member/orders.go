package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/cluster"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// Order runs an operator's command on the nodes that own its lanes. Pausing, resuming and accepting a replaced source are
// stored in the state topic, so this node runs them for all.
func (c *Placement) Order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	switch {
	case o.Kind == model.OrderPause, o.Kind == model.OrderResume:
		return c.orderPause(ctx, o)
	case o.Kind == model.OrderAccept && len(o.Topics) == 0 && len(o.Lanes) == 0:
		return c.link.Manager.Order(ctx, o)
	}
	parts, err := c.splitByOwner(o)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var steps []model.OrderStep
	var errs []error
	var wg sync.WaitGroup
	for id, part := range parts {
		wg.Go(func() {
			done, err := c.orderOnNode(ctx, id, part)
			mu.Lock()
			defer mu.Unlock()
			steps = append(steps, done...)
			if err != nil {
				errs = append(errs, err)
			}
		})
	}
	wg.Wait()
	if !o.DryRun {
		c.member.cache.refresh(ctx, c.link.Name) // so that the next status shows the result
	}
	slices.SortFunc(steps, func(a, b model.OrderStep) int { return cmp.Compare(a.Subject, b.Subject) })
	if len(errs) == len(parts) || len(errs) > 0 && len(steps) == 0 {
		return nil, errors.Join(errs...)
	}
	for _, err := range errs { // some nodes have done their part
		steps = append(steps, model.OrderStep{Subject: c.link.Name, Does: string(o.Kind), Error: err.Error()})
	}
	return steps, nil
}

// splitByOwner returns each node's part of an order, by node id.
func (c *Placement) splitByOwner(o model.Order) (map[string]model.Order, error) {
	if len(o.Lanes) > 0 {
		v, _ := c.member.node.View()
		return splitLaneOrder(o, c.link.Name, v)
	}
	return splitTopicOrder(o, c.link.Name, c.member.cache.lanes(c.link.Name, time.Now()))
}

// splitLaneOrder gives each node the order's lanes that it owns. It fails if any of the lanes has no owner.
func splitLaneOrder(o model.Order, link string, v *cluster.View) (map[string]model.Order, error) {
	parts := make(map[string]model.Order)
	for _, ref := range o.Lanes {
		id := model.Lane{Link: link, Topic: ref.Topic, Partition: ref.Partition}
		l, ok := v.Lane(id)
		if !ok || l.Owner == "" {
			return nil, fmt.Errorf("no node has lane %s", id)
		}
		part, begun := parts[l.Owner]
		if !begun {
			part = o
			part.Lanes = nil
		}
		part.Lanes = append(part.Lanes, ref)
		parts[l.Owner] = part
	}
	return parts, nil
}

// splitTopicOrder gives each node the order's topics of which it owns a lane. An order without topics goes to every owner.
func splitTopicOrder(o model.Order, link string, lanes []model.LaneStatus) (map[string]model.Order, error) {
	parts := make(map[string]model.Order)
	known := make(map[string]bool)
	for _, s := range lanes {
		known[s.Topic] = true
		if s.Node != "" && (len(o.Topics) == 0 || slices.Contains(o.Topics, s.Topic)) {
			part := o
			part.Topics = append(slices.Clone(parts[s.Node].Topics), s.Topic)
			slices.Sort(part.Topics)
			part.Topics = slices.Compact(part.Topics)
			if len(o.Topics) == 0 {
				part.Topics = nil
			}
			parts[s.Node] = part
		}
	}
	for _, t := range o.Topics {
		if !known[t] {
			return nil, fmt.Errorf("link %s has no lane of topic %s", link, t)
		}
	}
	if len(parts) == 0 {
		return nil, errors.New("no node has a lane of the link")
	}
	return parts, nil
}

func (c *Placement) orderOnNode(ctx context.Context, id string, o model.Order) ([]model.OrderStep, error) {
	if id == c.member.node.ID() {
		return c.link.Manager.Order(ctx, o)
	}
	return callMember[[]model.OrderStep](ctx, c.member, id, c.link.Name, "order", o)
}

// orderPause stores a pause or a resume. After a pause, it waits until the lanes of the other nodes have stopped.
func (c *Placement) orderPause(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	counted := c.pendingOnOthers(o)
	maps.Copy(counted, o.Elsewhere)
	o.Elsewhere = counted
	steps, err := c.link.Manager.Order(ctx, o)
	if err != nil || o.DryRun {
		return steps, err
	}
	if o.Kind == model.OrderResume {
		c.member.cache.refresh(ctx, c.link.Name)
		return steps, nil
	}
	for backoff := (pause.Backoff{First: 100 * time.Millisecond, Max: time.Second}); len(c.pendingOnOthers(o)) > 0; {
		if !backoff.Wait(ctx) {
			for i := range steps {
				steps[i].Done = false
				steps[i].Error = "some lanes on other nodes have not stopped yet: they are still stopping"
			}
			return steps, nil
		}
		c.member.cache.refresh(ctx, c.link.Name)
	}
	return steps, nil
}

// pendingOnOthers counts, by topic, the lanes of other nodes that a pause has yet to stop, or a resume to open.
func (c *Placement) pendingOnOthers(o model.Order) map[string]int {
	out := make(map[string]int)
	for _, s := range c.member.cache.lanes(c.link.Name, time.Now()) {
		if isPendingOnOther(o, s, c.member.node.ID()) {
			out[s.Topic]++
		}
	}
	return out
}

// isPendingOnOther reports whether a node other than self has yet to apply a pause or a resume to a lane.
func isPendingOnOther(o model.Order, s model.LaneStatus, self string) bool {
	onOther := s.Node != self && s.Node != ""
	selected := len(o.Topics) == 0 || slices.Contains(o.Topics, s.Topic)
	if !onOther || !selected {
		return false
	}
	if o.Kind == model.OrderResume {
		return s.State == model.StatePaused
	}
	return s.State != model.StatePaused && s.State != model.StateStopped && s.State != model.StateWaiting
}

// Remake has the leader recreate a topic's mirror. A failure is only logged.
func (c *Placement) Remake(ctx context.Context, topic string) {
	leader := c.member.node.Leader().ID
	if leader == c.member.node.ID() {
		c.link.Remake(topic)
		return
	}
	if _, err := callMember[struct{}](ctx, c.member, leader, c.link.Name, "remake", topic); err != nil {
		c.link.Log.Warn("cannot ask the leader to recreate a target topic", "topic", topic, "error", err)
	}
}

// SyncConfigs has the leader sync one topic's configs now.
func (c *Placement) SyncConfigs(ctx context.Context, topic string) error {
	if leader := c.member.node.Leader().ID; leader != c.member.node.ID() {
		_, err := callMember[struct{}](ctx, c.member, leader, c.link.Name, "configs", topic)
		return err
	}
	return c.member.syncConfigs(ctx, c.link, topic)
}

func (m *Member) syncConfigs(ctx context.Context, l Link, topic string) error {
	leaderCtx, _ := m.leadership.beginTask()
	if leaderCtx == nil {
		return errors.New("this node is not the active leader")
	}
	return m.leadership.runTask(ctx, leaderCtx, func(ctx context.Context) error { return cmp.Or(l.SyncConfigs(ctx, topic), ctx.Err()) })
}

// Flush has every live node store its lanes' cursors now.
func (c *Placement) Flush(ctx context.Context) {
	c.link.Manager.Flush(ctx)
	var flushing sync.WaitGroup
	for _, s := range c.member.node.Status(time.Now()) {
		if s.ID != c.member.node.ID() && s.Alive {
			flushing.Go(func() {
				if _, err := callMember[struct{}](ctx, c.member, s.ID, c.link.Name, "flush", struct{}{}); err != nil {
					c.link.Log.Debug("a node did not store its lanes' source offsets", "member", s.ID, "error", err)
				}
			})
		}
	}
	flushing.Wait()
}
