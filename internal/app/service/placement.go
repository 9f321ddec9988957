package service

import (
	"context"
	"io"
	"iter"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/member"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// placement decides on which node each lane of a link is copied: on this one, or on the members of a cluster.
type placement interface {
	// Begin notes the target's cluster id, and whether the link existed before this process. It comes before Run and Offer.
	Begin(target string, existed bool)
	// Run copies this node's share until ctx ends, and calls lead whenever this node is to run the tasks that only one node runs.
	Run(ctx context.Context, lead func(context.Context) error) error
	// Shared reports whether other nodes copy lanes of the link, and Leads whether this node runs those tasks now.
	Shared() bool
	Leads() bool
	// Joined returns why this node cannot be assigned lanes, such as a lost quorum, or nil.
	Joined() error

	// Offer starts lanes, Gone stops lanes whose topic was deleted, and Leave closes the lanes of topics that are no longer selected.
	Offer(ctx context.Context, ready []topicsync.Ready) error
	Gone(ctx context.Context, lanes []model.Lane, why model.Reason)
	Leave(ctx context.Context, topics []string)
	// Assigned returns the lanes that any leader has offered and not stopped, of the topics that match accepts.
	Assigned(match func(topic string) bool) []model.Lane
	// Tidy withdraws lanes that an earlier leader offered and the link does not select. Retire withdraws all, after a failover.
	Tidy(ctx context.Context)
	Retire(ctx context.Context)

	// Order executes an operator's command on lanes, Remake recreates a target topic, and Flush stores the offsets of all lanes.
	Order(ctx context.Context, o model.Order) ([]model.OrderStep, error)
	Remake(ctx context.Context, topic string)
	Flush(ctx context.Context)
	// SyncConfigs has the node that syncs topics do so for one topic's configs now.
	SyncConfigs(ctx context.Context, topic string) error

	// Lanes returns the lanes of all nodes in order, and WithOthers the same with own for those of this node.
	Lanes() (int, iter.Seq[model.LaneStatus])
	WithOthers(own []model.LaneStatus) []model.LaneStatus
	// CopiedByOthers returns a new map of what the other nodes have copied, as they reported last.
	CopiedByOthers(now time.Time) map[string]model.Copied
	// Age returns for how long a source offset has been readable.
	Age(id model.Lane, src int64) (age time.Duration, atLeast bool)
}

// local is the placement of a node without a cluster: it copies every lane.
type local struct {
	*replicator.Manager
	remake      func(topic string)
	syncConfigs func(ctx context.Context, topic string) error
	existed     bool
}

func (p *local) Begin(_ string, existed bool)                                    { p.existed = existed }
func (p *local) Run(ctx context.Context, lead func(context.Context) error) error { return lead(ctx) }
func (p *local) Shared() bool                                                    { return false }
func (p *local) Leads() bool                                                     { return true }
func (p *local) Joined() error                                                   { return nil }
func (p *local) Gone(_ context.Context, lanes []model.Lane, why model.Reason) {
	p.Manager.Gone(lanes, why)
}
func (p *local) Tidy(context.Context)                                 {}
func (p *local) Retire(context.Context)                               {}
func (p *local) Remake(_ context.Context, topic string)               { p.remake(topic) }
func (p *local) WithOthers(own []model.LaneStatus) []model.LaneStatus { return own }

func (p *local) SyncConfigs(ctx context.Context, topic string) error {
	return p.syncConfigs(ctx, topic)
}

// Assigned returns nothing: the node's own topic sync offered every lane.
func (p *local) Assigned(func(string) bool) []model.Lane { return nil }

func (p *local) CopiedByOthers(time.Time) map[string]model.Copied { return map[string]model.Copied{} }

func (p *local) Offer(_ context.Context, ready []topicsync.Ready) error {
	as := make([]replicator.Assignment, len(ready))
	for i, r := range ready {
		as[i] = replicator.Assignment{Lane: r.Lane, Identity: r.Identity, Limits: r.Limits.Batch(), Born: r.BornAfterStart || p.existed && !r.Chosen}
	}
	p.Manager.Offer(as)
	return nil
}

func (p *local) Leave(ctx context.Context, topics []string) {
	var lanes []model.Lane
	for _, s := range p.Status().Lanes {
		if slices.Contains(topics, s.Topic) && s.State != model.StateClosed {
			lanes = append(lanes, s.Lane)
		}
	}
	p.Release(ctx, lanes, model.StateClosed, model.ReasonNone)
}

// forMember returns what the cluster needs of the link.
func (l *link) forMember() member.Link {
	return member.Link{Name: l.cfg.Name, Log: l.log, Manager: l.manager, Remake: l.syncer.Remake, Selects: l.hasLanes, SyncConfigs: l.configSync.syncTopic}
}

// memberLink finds a link for a call of another node.
func (b *nodeBackend) memberLink(name string) (member.Link, error) {
	l, err := b.link(name)
	if err != nil {
		return member.Link{}, err
	}
	return l.forMember(), nil
}

// noCluster rejects requests about a cluster on a node that has none.
type noCluster struct{}

func (noCluster) Cluster(context.Context) (api.Cluster, error) { return api.Cluster{}, errAlone() }
func (noCluster) Backup(context.Context, io.Writer) error      { return errAlone() }

func (noCluster) ClusterOrder(context.Context, api.ClusterOrder) ([]model.OrderStep, error) {
	return nil, errAlone()
}

func errAlone() error {
	return api.NotFound("set cluster.peers to share the work among several nodes", "this node works alone")
}
