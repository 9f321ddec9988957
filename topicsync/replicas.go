package topicsync

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// replicasTimeout bounds the requests of describeTarget, and those of defaultReplicas.
const replicasTimeout = 5 * time.Second

// Durability returns the highest replication factor and min.insync.replicas that a link's mirrors need, from which the state
// topic's are derived. Replicas is 0 if the link uses the target's default. MinISR is read only for mirrors with more than
// statelog.MinReplicas replicas, where it can matter to the state topic, and only from topics whose configs the user may describe.
func Durability(ctx context.Context, link config.Link, src *kafka.Cluster) (d statelog.Durability, err error) {
	d.Configured = link.ReplicationFactor > 0
	d.Replicas = max(link.ReplicationFactor, 0)
	if link.ReplicationFactor != 0 && d.Replicas <= statelog.MinReplicas {
		return d, nil
	}
	meta, err := src.Metadata(ctx)
	wanted, _ := Select(link, meta.Topics, nil, nil)
	sources := make([]*kafka.TopicMeta, len(wanted))
	for i := range wanted {
		sources[i] = &wanted[i].Src
	}
	src.OmitLeavingReplicas(ctx, sources)
	var names []string
	for _, w := range wanted {
		n, _ := w.Src.Replicas()
		n = cmp.Or(link.ReplicationFactor, n)
		if n > statelog.MinReplicas {
			names = append(names, w.Src.Name)
		}
		d.Replicas = max(d.Replicas, n)
	}
	if err != nil || len(names) == 0 {
		return d, err
	}
	for name, s := range configs.Read(ctx, src, names, []string{configs.KeyMinISR}, true) {
		if kafka.Transient(s.Err) {
			return d, topicError("read configs of", name, src.Name(), "DescribeConfigs", s.Err)
		}
		n, _ := strconv.Atoi(s.Effective[configs.KeyMinISR])
		d.MinISR = max(d.MinISR, n)
	}
	return d, nil
}

// defaultReplicas returns a cluster's default.replication.factor, or 0 if it cannot be read.
func defaultReplicas(ctx context.Context, c *kafka.Cluster) int {
	ctx, cancel := context.WithTimeout(ctx, replicasTimeout)
	defer cancel()
	text, _, _ := c.BrokerConfig(ctx, "default.replication.factor") // a default that cannot be read holds no topic back
	n, _ := strconv.Atoi(text)
	return n
}

// replicaItems returns the mirrors whose replication factor differs from the source's or is below the target's default, and the
// state topic if it has too few replicas. Those that `lockstep topics repair` can fix are drift.Missing, and their Wanted is
// the factor to get.
func (z Sizes) replicaItems(ctx context.Context, s drift.Scope) (items []drift.Item) {
	topics := make([]drift.Topic, len(s.Topics))
	mirrors := statelog.Durability{Configured: s.Link.ReplicationFactor > 0, Replicas: max(s.Link.ReplicationFactor, 0)}
	for n, t := range s.Topics {
		if z.Journal != nil && t.Replicas == 0 { // a promotion does not query the source, and a reassignment hides the factor
			r, _ := z.Journal.Of(t.Src)
			t.Replicas = r.Replicas
		}
		topics[n] = t
		mirrors.Replicas = max(mirrors.Replicas, wantedReplicas(s, t))
	}
	stateReplicas, live, brokers := z.describeTarget(ctx, s.Link.Name, max(statelog.MinReplicas, mirrors.Replicas))
	dstDefault, mayGrow := 0, slices.ContainsFunc(topics, func(t drift.Topic) bool { return t.DstReplicas < brokers })
	if s.Link.ReplicationFactor == 0 && mayGrow && z.Target.ReassignsReplicas(ctx) {
		dstDefault = min(defaultReplicas(ctx, z.Target), brokers)
	}
	for _, t := range topics {
		i, differs := replicationOf(t, s.Link.ReplicationFactor)
		want := wantedReplicas(s, t)
		switch enough := max(min(want, brokers), dstDefault); {
		case z.isOriginal(s.Link, t):
			if differs && s.Full {
				items = append(items, i)
			}
		case t.DstReplicas > 0 && t.DstReplicas < enough:
			i.BelowDefault = t.DstReplicas < dstDefault
			i.Warning = t.DstReplicas >= want
			items = append(items, tooFewReplicasItem(i, s.Link.Name, t.DstReplicas, enough))
		case differs && t.DstReplicas == brokers && brokers < want && (s.Full || s.Promotes()):
			i.Why, i.Effect = "the target has only "+phrase.Count(brokers, "broker"), fewerFailures
			items = append(items, i)
		case differs && s.Full:
			items = append(items, i)
		}
	}
	stateInScope := s.Order.Covers("") || s.Order == nil || s.Promotes()
	if want := min(mirrors.StateReplicas(live), brokers); stateReplicas > 0 && stateReplicas < want && stateInScope {
		name := statelog.Topic(s.Link.Name)
		items = append(items, tooFewReplicasItem(drift.Item{Kind: drift.Replication, DstTopic: name, Name: name, Target: drift.Text(strconv.Itoa(stateReplicas))}, s.Link.Name, stateReplicas, want))
	}
	if len(items) > 0 && z.Target != nil && !z.Target.ReassignsReplicas(ctx) {
		for n := range items {
			if i := &items[n]; i.State == drift.Missing {
				i.State = drift.Excluded
				i.Wanted = nil
				i.Remedy = ""
				i.Why, i.Effect = "the target shows "+i.Why+", and offers no request to add any", "the topic's durability is up to the service"
			}
		}
	}
	return items
}

// isOriginal reports whether a reverse link's mirror is the topic that production had before the failover. It keeps its replicas,
// although its own mirror, which is now its source, may have got more.
func (z Sizes) isOriginal(link config.Link, t drift.Topic) bool {
	if link.ReverseOf == "" || link.ReplicationFactor != 0 || z.Journal == nil {
		return false
	}
	r, _ := z.Journal.Of(t.Src)
	return !r.Made
}

const fewerFailures = "the topic survives fewer broker failures"

// wantedReplicas returns the replication factor that the link or the source asks for; less than 1 if any will do.
func wantedReplicas(s drift.Scope, t drift.Topic) int {
	return cmp.Or(s.Link.ReplicationFactor, t.Replicas)
}

func tooFewReplicasItem(i drift.Item, link string, has, want int) drift.Item {
	i.State = drift.Missing
	i.Side = drift.Target
	i.Wanted = drift.Text(strconv.Itoa(want))
	i.Why, i.Effect = fmt.Sprintf("%s instead of %d", phrase.Count(has, "replica"), want), fewerFailures
	i.Remedy, i.Advice = model.CmdRepair.With(link).In("", "").Fields()
	return i
}

// describeTarget returns the state topic's replication factor, the number of live brokers, and the number of all brokers.
// Brokers that are down are counted only if fewer than enough are live. 0 means unknown.
func (z Sizes) describeTarget(ctx context.Context, link string, enough int) (stateReplicas, live, brokers int) {
	if z.Target == nil {
		return 0, 0, 0
	}
	ctx, cancel := context.WithTimeout(ctx, replicasTimeout)
	defer cancel()
	meta, err := z.Target.Metadata(ctx, statelog.Topic(link))
	if err != nil {
		return 0, 0, 0
	}
	stateReplicas, _ = meta.Topics[statelog.Topic(link)].Replicas()
	brokers = len(meta.Brokers)
	if brokers < enough {
		all, _ := z.Target.AllBrokers(ctx) // on failure, only the live brokers count
		brokers = max(brokers, len(all))
	}
	return stateReplicas, len(meta.Brokers), brokers
}

// replicationOf returns the item for a mirror's replication factor, and whether it differs from the source's; false if either
// is unknown. configured is the link's replication_factor.
func replicationOf(t drift.Topic, configured int) (drift.Item, bool) {
	i := sizeItem(drift.Replication, t, t.Replicas, t.DstReplicas)
	if t.Replicas == 0 {
		i.Source = nil
	}
	i.State, i.Side = drift.Excluded, drift.Target
	i.Why = "the replication factor of an existing topic is not changed"
	if configured > 0 && configured == t.DstReplicas {
		i.Why, i.Side = fmt.Sprintf("the link's replication_factor is %d", configured), ""
	}
	return i, t.Replicas != t.DstReplicas && t.Replicas > 0 && t.DstReplicas > 0
}
