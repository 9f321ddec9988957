package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/cluster"
	"lockstep/internal/model"
	"lockstep/internal/pause"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// crew is a link's part in a cluster: what its topic loop finds is told to all nodes, each of which copies the lanes that
// it was given.
type crew struct {
	m      *member
	l      *link
	roster *roster
	ages   replicator.Ages // of the records in the lanes of all nodes, since this office opened
	young  bool            // the link existed before this office opened: topics that appear now are younger than it
}

// perOffer bounds the lanes in one command.
const perOffer = 400

// offer tells the cluster of lanes that can be copied. What it knows already is left out: a new leader finds everything
// anew.
func (c *crew) offer(ctx context.Context, ready []topicsync.Ready) error {
	v, _ := c.m.node.View()
	c.gone(ctx, leftBehind(v, ready, c.l.dstID), model.ReasonTargetLost)
	var part []cluster.OfferedTopic
	n := 0
	flush := func() error {
		if n == 0 {
			return nil
		}
		cmd := cluster.Command{Offer: &cluster.Offer{Link: c.l.cfg.Name, Target: c.l.dstID, Topics: part}}
		part, n = nil, 0
		if err := c.m.node.Do(ctx, cmd); err != nil {
			return fmt.Errorf("tell the cluster of lanes: %w", err)
		}
		return nil
	}
	slices.SortFunc(ready, func(a, b topicsync.Ready) int { return a.Lane.Compare(b.Lane) })
	for _, r := range ready {
		limits, err := json.Marshal(r.Limits.Batch())
		if err != nil {
			return err
		}
		was := v.Topics[cluster.TopicKey{Link: r.Lane.Link, Topic: r.Lane.Topic}]
		lane, known := v.Lane(r.Lane)
		known = known && lane.Offered && was.Identity == r.Identity && !was.Outdated(c.l.dstID)
		if known && lane.Gone == "" && bytes.Equal(was.Limits, limits) {
			continue
		}
		born := r.BornAfterStart || c.young && !r.Chosen
		if known { // where it begins was settled when it was found first
			born = lane.Born
		}
		if last := len(part) - 1; last < 0 || part[last].Topic != r.Lane.Topic {
			part = append(part, cluster.OfferedTopic{Topic: r.Lane.Topic, Identity: r.Identity, Limits: limits})
		}
		top := &part[len(part)-1]
		top.Lanes = append(top.Lanes, cluster.OfferedLane{Partition: r.Lane.Partition, Born: born})
		if n++; n == perOffer {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}

// leftBehind returns the lanes that are not ready of topics whose target topic is another one now, as one with fewer partitions has
// them. The cluster knows one identity for all lanes of a topic: they would count as ready.
func leftBehind(v *cluster.View, ready []topicsync.Ready, target string) (lanes []model.Lane) {
	now, comes := make(map[cluster.TopicKey]model.TopicID), make(map[model.Lane]bool)
	for _, r := range ready {
		now[cluster.TopicKey{Link: r.Lane.Link, Topic: r.Lane.Topic}], comes[r.Lane] = r.Identity.Dst, true
	}
	v.Each(func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		dst, was := now[cluster.TopicKey{Link: id.Link, Topic: id.Topic}], t.Identity.Dst
		other := dst.Differs(was) && !t.Outdated(target)
		if other && l.Offered && l.Gone == "" && !comes[id] {
			lanes = append(lanes, id)
		}
	})
	return lanes
}

// gone tells the cluster that lanes have nothing to copy any more.
func (c *crew) gone(ctx context.Context, lanes []model.Lane, why model.Reason) {
	v, _ := c.m.node.View()
	of := make(map[string][]int32)
	for _, l := range lanes {
		if known, ok := v.Lane(l); !ok || known.Gone != string(why) {
			of[l.Topic] = append(of[l.Topic], l.Partition)
		}
	}
	for topic, partitions := range of {
		g := cluster.Gone{Link: c.l.cfg.Name, Topic: topic, Partitions: partitions, Why: string(why)}
		if err := c.m.node.Do(ctx, cluster.Command{Gone: &g}); err != nil {
			c.l.log.Warn("the cluster was not told that a topic is gone", "topic", topic, "error", err)
		}
	}
}

// leave takes topics away from all nodes, and waits until none copies them any more.
func (c *crew) leave(ctx context.Context, topics []string) {
	if err := c.withdraw(ctx, topics); err != nil {
		c.l.log.Warn("topics are left later", "topics", topics, "error", err)
		return
	}
	for {
		lanes, whole := c.roster.copying(ctx, c.l.cfg.Name)
		if whole && !slices.ContainsFunc(lanes, func(s model.LaneStatus) bool {
			return slices.Contains(topics, s.Topic) && s.State != model.StateClosed
		}) {
			return
		}
		if !pause.For(ctx, 50*time.Millisecond) {
			return
		}
	}
}

func (c *crew) withdraw(ctx context.Context, topics []string) error {
	return c.m.node.Do(ctx, cluster.Command{Withdraw: &cluster.Withdraw{Link: c.l.cfg.Name, Topics: topics}})
}

// retire gives up all lanes of a link that nobody copies any more: whoever is drained would wait for them for ever.
func (c *crew) retire(ctx context.Context) {
	_ = c.m.office.each(ctx, func(ctx context.Context) error {
		for c.withdraw(ctx, nil) != nil && pause.For(ctx, watchEvery) {
		}
		return nil
	})
}

// tidy takes topics away that another leader offered and this configuration does not select, or for another target.
func (c *crew) tidy(ctx context.Context) {
	v, _ := c.m.node.View()
	var topics []string
	for k, t := range v.Topics {
		if k.Link != c.l.cfg.Name {
			continue
		}
		if _, selected := c.l.selects(k.Topic); !selected || t.Outdated(c.l.dstID) {
			topics = append(topics, k.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	slices.Sort(topics)
	if err := c.withdraw(ctx, topics); err != nil {
		c.l.log.Warn("topics that are not selected any more end later", "topics", len(topics), "error", err)
	}
}

// opens prepares for the time that the office is open.
func (c *crew) opens() {
	v, _ := c.m.node.View()
	c.young = c.l.young
	for k, t := range v.Topics {
		c.young = c.young || k.Link == c.l.cfg.Name && !t.Outdated(c.l.dstID)
	}
	c.ages.See(nil, time.Now()) // what came while another node led would look new
	c.l.ready.Store(false)
	c.l.syncer.Reset(c.l.dstID)
}
