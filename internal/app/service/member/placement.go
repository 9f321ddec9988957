package member

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/cluster"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// Link holds the parts of a running link that this package uses.
type Link struct {
	Name    string
	Log     *slog.Logger
	Manager *replicator.Manager
	Remake  func(topic string)                       // has the link's topic sync recreate a target topic
	Selects func(topic string) (dst string, ok bool) // reports whether the link copies a topic
	// SyncConfigs syncs one topic's configs now. It is a leader-only task.
	SyncConfigs func(ctx context.Context, topic string) error
}

// Placement spreads the lanes of one link over the nodes of a cluster. The leader offers lanes, and each node copies those that it is
// assigned.
type Placement struct {
	member         *Member
	link           Link
	target         string          // the target's cluster id
	existed        bool            // the link existed before this process
	startedEarlier bool            // the link existed before this node became the leader, so unknown partitions are newer than the link
	ages           replicator.Ages // of the records in the lanes of all nodes, since this node became the leader
}

// Place returns the placement of a link in the cluster.
func (m *Member) Place(l Link) *Placement {
	l.Manager.KeepClaim() // all nodes share the claim, so one that stops must not release it
	return &Placement{member: m, link: l}
}

// Begin records the target's cluster id, and whether the link existed before this process. It is called before Run.
func (c *Placement) Begin(target string, existed bool) { c.target, c.existed = target, existed }

// Run copies the lanes that are assigned to this node until ctx ends, and calls lead each time this node becomes the leader.
func (c *Placement) Run(ctx context.Context, lead func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { newWorker(c.member, c.link.Name, c.target, c.link.Manager).run(ctx); return nil })
	g.Go(func() error { c.broadcastRewound(ctx); return nil })
	g.Go(func() error {
		return c.member.leadership.whileLeader(ctx, func(ctx context.Context) error {
			c.becomeLeader()
			return lead(ctx)
		})
	})
	return g.Wait()
}

// Shared is true: other nodes copy lanes of the link too.
func (c *Placement) Shared() bool { return true }

// Leads reports whether this node runs the leader-only tasks.
func (c *Placement) Leads() bool { return c.member.leadership.active() }

// Joined returns nil if this node is a member and knows the leader.
func (c *Placement) Joined() error {
	err := c.member.Joined()
	if refusal := c.member.node.Refusal(); err != nil && refusal != nil {
		return fmt.Errorf("%w (%w)", err, refusal)
	}
	return err
}

// WithOthers adds the lanes of the other nodes to those of this one.
func (c *Placement) WithOthers(own []model.LaneStatus) []model.LaneStatus {
	return c.member.cache.merge(c.link.Name, own, time.Now())
}

// CopiedByOthers returns the link's totals on each other node, except nodes whose last response is stale.
func (c *Placement) CopiedByOthers(now time.Time) map[string]model.Copied {
	return c.member.cache.copied(c.link.Name, now)
}

// Lanes returns the number of the link's lanes on all nodes and their statuses, in order. It also records their end offsets for Age.
func (c *Placement) Lanes() (int, iter.Seq[model.LaneStatus]) {
	status := c.member.cache.lanes(c.link.Name, time.Now())
	c.ages.See(status, time.Now())
	return len(status), slices.Values(status)
}

// Age returns for how long a source offset has been readable, as far as the leader saw it.
func (c *Placement) Age(id model.Lane, src int64) (age time.Duration, atLeast bool) {
	return c.ages.Age(id, src, time.Now())
}

// lanesPerOffer bounds the lanes in one command.
const lanesPerOffer = 400

// Offer announces lanes that are ready to be copied, so that the cluster assigns them. It skips those that the view has
// unchanged, since a new leader's topic sync finds all lanes again.
func (c *Placement) Offer(ctx context.Context, ready []topicsync.Ready) error {
	v, _ := c.member.node.View()
	c.Gone(ctx, lanesLostWithMirror(v, ready, c.target), model.ReasonTargetLost)
	var part []cluster.OfferedTopic
	n := 0
	flush := func() error {
		if n == 0 {
			return nil
		}
		cmd := cluster.Command{Offer: &cluster.Offer{Link: c.link.Name, Target: c.target, Topics: part}}
		part, n = nil, 0
		if err := c.member.node.Do(ctx, cmd); err != nil {
			return fmt.Errorf("report lanes to the cluster: %w", err)
		}
		return nil
	}
	slices.SortFunc(ready, func(a, b topicsync.Ready) int { return a.Lane.Compare(b.Lane) })
	for _, r := range ready {
		limits, err := json.Marshal(r.Limits.Batch())
		if err != nil {
			return err
		}
		needed, born := decideOffer(v, r, limits, c.target, c.startedEarlier)
		if !needed {
			continue
		}
		if last := len(part) - 1; last < 0 || part[last].Topic != r.Lane.Topic {
			part = append(part, cluster.OfferedTopic{Topic: r.Lane.Topic, Identity: r.Identity, Limits: limits})
		}
		top := &part[len(part)-1]
		top.Lanes = append(top.Lanes, cluster.OfferedLane{Partition: r.Lane.Partition, Born: born})
		if n++; n == lanesPerOffer {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}

// decideOffer reports whether a ready lane must be offered, and with which value of cluster.Lane.Born. limits is the encoded
// form of r.Limits. For target and startedEarlier, see Placement.
func decideOffer(v *cluster.View, r topicsync.Ready, limits []byte, target string, startedEarlier bool) (needed, born bool) {
	topic := v.Topics[cluster.TopicKey{Link: r.Lane.Link, Topic: r.Lane.Topic}]
	lane, ok := v.Lane(r.Lane)
	known := ok && lane.Offered && topic.Identity == r.Identity && !topic.Outdated(target)
	if !known {
		return true, r.BornAfterStart || startedEarlier && !r.Chosen
	}
	changed := lane.Gone != "" || !bytes.Equal(topic.Limits, limits)
	return changed, lane.Born // the first offer has decided where the lane starts
}

// lanesLostWithMirror returns the offered lanes that are missing from ready although their mirror was recreated, for example
// with fewer partitions. The view has one identity for all lanes of a topic, so they would otherwise count as ready for the
// new mirror.
func lanesLostWithMirror(v *cluster.View, ready []topicsync.Ready, target string) (lanes []model.Lane) {
	mirrorIDs := make(map[cluster.TopicKey]model.TopicID)
	isReady := make(map[model.Lane]bool)
	for _, r := range ready {
		mirrorIDs[cluster.TopicKey{Link: r.Lane.Link, Topic: r.Lane.Topic}] = r.Identity.Dst
		isReady[r.Lane] = true
	}
	v.Each(func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		dst, was := mirrorIDs[cluster.TopicKey{Link: id.Link, Topic: id.Topic}], t.Identity.Dst
		recreated := dst.Differs(was) && !t.Outdated(target)
		if recreated && l.Offered && l.Gone == "" && !isReady[id] {
			lanes = append(lanes, id)
		}
	})
	return lanes
}

// Gone records in the view why lanes have nothing more to copy, so that their owners stop them.
func (c *Placement) Gone(ctx context.Context, lanes []model.Lane, why model.Reason) {
	v, _ := c.member.node.View()
	byTopic := make(map[string][]int32)
	for _, l := range lanes {
		if known, ok := v.Lane(l); !ok || known.Gone != string(why) {
			byTopic[l.Topic] = append(byTopic[l.Topic], l.Partition)
		}
	}
	for topic, partitions := range byTopic {
		g := cluster.Gone{Link: c.link.Name, Topic: topic, Partitions: partitions, Why: string(why)}
		if err := c.member.node.Do(ctx, cluster.Command{Gone: &g}); err != nil {
			c.link.Log.Warn("cannot report a deleted topic to the cluster", "topic", topic, "error", err)
		} else if why == model.ReasonSourceDeleted {
			c.link.Manager.CountDeleted([]model.Lane{{Link: c.link.Name, Topic: topic}})
		}
	}
}

// Assigned returns the lanes that are offered and not gone, of the topics that match accepts.
func (c *Placement) Assigned(match func(topic string) bool) (lanes []model.Lane) {
	v, _ := c.member.node.View()
	for key, t := range v.Topics {
		if key.Link != c.link.Name || t.Outdated(c.target) || !match(key.Topic) {
			continue
		}
		for p, l := range t.Lanes {
			if l.Offered && l.Gone == "" {
				lanes = append(lanes, model.Lane{Link: key.Link, Topic: key.Topic, Partition: int32(p)})
			}
		}
	}
	return lanes
}

// Leave withdraws topics from the cluster, and waits until no live node copies them or ctx ends.
func (c *Placement) Leave(ctx context.Context, topics []string) {
	if err := c.withdraw(ctx, topics); err != nil {
		c.link.Log.Warn("cannot withdraw topics from the cluster yet; their lanes stop later", "topics", topics, "error", err)
		return
	}
	for backoff := (pause.Backoff{First: 50 * time.Millisecond, Max: time.Second}); ; {
		lanes, complete := c.member.cache.pollAll(ctx, c.link.Name)
		stillOpen := func(s model.LaneStatus) bool { return slices.Contains(topics, s.Topic) && s.State != model.StateClosed }
		if complete && !slices.ContainsFunc(lanes, stillOpen) {
			return
		}
		if !backoff.Wait(ctx) {
			return
		}
	}
}

func (c *Placement) withdraw(ctx context.Context, topics []string) error {
	return c.member.node.Do(ctx, cluster.Command{Withdraw: &cluster.Withdraw{Link: c.link.Name, Topics: topics}})
}

// Retire withdraws all lanes of a link that has stopped copying, whenever this node leads, until ctx ends. Otherwise a drain
// would wait for ever for those lanes to move.
func (c *Placement) Retire(ctx context.Context) {
	c.member.WhileLeader(ctx, func(ctx context.Context) {
		for c.withdraw(ctx, nil) != nil {
			if !pause.For(ctx, retryInterval) {
				return
			}
		}
	})
}

// Tidy withdraws the topics that the link no longer selects, or that were offered for another target cluster.
func (c *Placement) Tidy(ctx context.Context) {
	v, _ := c.member.node.View()
	var topics []string
	for k, t := range v.Topics {
		if k.Link != c.link.Name {
			continue
		}
		if _, selected := c.link.Selects(k.Topic); !selected || t.Outdated(c.target) {
			topics = append(topics, k.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	slices.Sort(topics)
	if err := c.withdraw(ctx, topics); err != nil {
		c.link.Log.Warn("cannot withdraw topics that are no longer selected yet; their lanes stop later", "topics", len(topics), "error", err)
	}
}

// becomeLeader resets the placement's state at the start of a leadership.
func (c *Placement) becomeLeader() {
	v, _ := c.member.node.View()
	c.startedEarlier = c.existed
	for k, t := range v.Topics {
		c.startedEarlier = c.startedEarlier || k.Link == c.link.Name && !t.Outdated(c.target)
	}
	c.ages.See(nil, time.Now()) // records that arrived under another leader would look new
}

// broadcastRewound notifies the other nodes, until ctx ends, while the source is known to be restored from an older copy.
// Their own lanes may have lost nothing, but the whole link must stop, and the operator's accept goes to the leader. The
// notice is repeated for nodes that were down.
func (c *Placement) broadcastRewound(ctx context.Context) {
	for ctx.Err() == nil {
		r, changed := c.link.Manager.Replaced()
		if r != nil && r.Rewound {
			c.broadcast(ctx, "rewound", r)
		}
		pause.OrWake(ctx, retryInterval, changed)
	}
}

// broadcast sends a request to all other members in parallel, and waits at most pollTimeout.
func (c *Placement) broadcast(ctx context.Context, endpoint string, in any) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var wg sync.WaitGroup
	v, _ := c.member.node.View()
	for id := range v.Members {
		if id != c.member.node.ID() {
			wg.Go(func() { _, _ = callMember[struct{}](ctx, c.member, id, c.link.Name, endpoint, in) }) // cluster members shows unreachable nodes
		}
	}
	wg.Wait()
}
