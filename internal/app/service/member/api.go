package member

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/cluster"
	"lockstep/config"
	"lockstep/internal/model"
)

var _ api.ClusterKeeper = (*Member)(nil)

// Cluster implements api.ClusterKeeper.
func (m *Member) Cluster(context.Context) (api.Cluster, error) {
	v, _ := m.node.View()
	now := time.Now()
	c := api.Cluster{ID: v.Cluster, Node: m.node.ID(), Leader: m.node.Leader().ID, Unassigned: m.node.Unassigned(now)}
	if v.Config != nil {
		c.Config = config.Fingerprint(v.Config)
	}
	for _, s := range m.node.Status(now) {
		c.Members = append(c.Members, apiMember(s))
		if s.Leader {
			c.Leader = s.ID
		}
	}
	return c, nil
}

func apiMember(s cluster.MemberStatus) api.ClusterMember {
	out := api.ClusterMember{ID: s.ID, State: api.MemberAlive, Leader: s.Leader, Voter: s.Voter, Address: s.Raft, API: s.API, Version: s.Version,
		Lanes: s.Lanes, Conflict: s.Conflict}
	if s.File != nil {
		out.Config = config.Fingerprint(s.File)
	}
	switch {
	case s.Unknown:
		out.State = api.MemberUnknown
	case !s.Alive:
		out.State = api.MemberSilent
	case len(s.Conflict) > 0:
		out.State = api.MemberConflict
	case s.Leaving:
		out.State = api.MemberLeaving
	case s.Draining:
		out.State = api.MemberDraining
	}
	if s.Heard >= 0 {
		out.HeardSeconds = api.Seconds(s.Heard.Seconds())
	}
	if s.Alive {
		out.BytesPerSecond = &s.BytesPerSecond
	}
	return out
}

// ClusterOrder implements api.ClusterKeeper.
func (m *Member) ClusterOrder(ctx context.Context, o api.ClusterOrder) ([]model.OrderStep, error) {
	all := m.node.Status(time.Now())
	i := slices.IndexFunc(all, func(s cluster.MemberStatus) bool { return s.ID == o.Member })
	if i < 0 {
		return nil, api.NotFound("lockstep cluster members shows the nodes", "no node %q in the cluster", o.Member)
	}
	step, err := planMember(o, all[i], all)
	if err != nil || o.DryRun || step.Refused != "" {
		return []model.OrderStep{step}, err
	}
	if o.Kind == api.ClusterRemove {
		err = m.node.Remove(ctx, o.Member)
	} else {
		err = m.node.Do(ctx, cluster.Command{Drain: &cluster.Drain{Member: o.Member, On: o.Kind == api.ClusterDrain}})
	}
	if err == nil && o.Kind == api.ClusterDrain {
		err = m.waitDrained(ctx, o.Member)
	}
	step.Done = err == nil
	if err != nil {
		step.Error = err.Error()
	}
	return []model.OrderStep{step}, nil
}

// planMember describes the effect of draining, undraining or removing the member s, and whether that is refused.
func planMember(o api.ClusterOrder, s cluster.MemberStatus, all []cluster.MemberStatus) (model.OrderStep, error) {
	step := model.OrderStep{Subject: o.Member, State: "alive", CanUndo: o.Kind != api.ClusterRemove}
	if !s.Alive {
		step.State = "silent"
	}
	hasTaker := slices.ContainsFunc(all, func(x cluster.MemberStatus) bool { return x.ID != s.ID && x.Alive && !x.Draining && !x.Leaving })
	switch o.Kind {
	case api.ClusterDrain:
		step.Does = fmt.Sprintf("the node's %d lanes move to other nodes, one after the other, and it gets no new ones until lockstep cluster drain --off %s", s.Lanes, s.ID)
		if !hasTaker {
			step.Refused = "no other node could take over its lanes"
		}
	case api.ClusterUndrain:
		step.Does = "the node gets lanes again"
	case api.ClusterRemove:
		step.Does = "the node is removed and no longer votes; to rejoin it needs an empty data directory"
		if s.Alive {
			step.Refused = "the node is alive: stop its process first, and remove it from cluster.peers of the other nodes"
		}
	default:
		return step, api.BadRequest("kinds are drain, undrain, remove", "there is no order of kind %q", o.Kind)
	}
	return step, nil
}

// waitDrained waits until a member owns no lanes.
func (m *Member) waitDrained(ctx context.Context, id string) error {
	for {
		v, changed := m.node.View()
		remaining := countLanes(v, id)
		if remaining == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%d lanes have not moved yet; they continue to move: %w", remaining, context.Cause(ctx))
		}
	}
}

// Backup implements api.ClusterKeeper.
func (m *Member) Backup(ctx context.Context, w io.Writer) error {
	var backup bytes.Buffer
	if err := m.node.Backup(ctx, &backup); err != nil {
		return err
	}
	_, err := backup.WriteTo(w)
	return err
}
