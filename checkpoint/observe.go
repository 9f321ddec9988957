package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// offsetsTopic is where Kafka keeps groups: the leader of one of its partitions is the coordinator of the groups in it,
// and the only broker that lists them.
const offsetsTopic = "__consumer_offsets"

// Observe lists a cluster's groups of all types, and fetches the committed offsets of those that want accepts (nil: all). It
// queries only the coordinators, concurrently and within the cluster's deadline. One that hangs after the others have finished
// is abandoned after three seconds. Partial failures are in the Picture's Failed and Partial; an error means that nothing was read.
func Observe(ctx context.Context, c *kafka.Cluster, want func(group string) bool) (Picture, error) {
	return NewObserver(c).Observe(ctx, want)
}

// Observer reads one cluster's groups repeatedly. Most groups do not commit between two reads. Both Pictures then share their
// Offsets map, so callers must not change it. An Observer is not safe for concurrent use.
type Observer struct {
	c    *kafka.Cluster
	last map[string]Group // groups that were read before, and are not known to be deleted
}

// NewObserver returns an Observer that has seen nothing yet.
func NewObserver(c *kafka.Cluster) *Observer { return &Observer{c: c} }

// Observe is like the function [Observe], but also queries the coordinators of known groups that are no longer listed: a new
// coordinator may list nothing without reporting an error. Such a group is either confirmed deleted, or put in Failed. The
// Observer forgets the groups that want rejects.
func (o *Observer) Observe(ctx context.Context, want func(group string) bool) (Picture, error) {
	gr := newGroupReader(o.c, want)
	gr.last = o.last
	if err := gr.readAll(ctx); err != nil {
		return gr.result(), err
	}
	p := gr.result()
	unlisted := o.unlisted(p, want)
	if len(unlisted) > 0 {
		gr.confirmAbsent(ctx, unlisted, p.Failed)
	}
	last := p.Groups
	for name := range p.Failed {
		g, known := o.last[name]
		if !known {
			continue
		}
		if len(last) == len(p.Groups) {
			last = maps.Clone(last) // the caller owns p.Groups
		}
		last[name] = g
	}
	o.last = last
	return p, nil
}

// unlisted returns the wanted groups that were read before, and are in neither p.Groups nor p.Failed.
func (o *Observer) unlisted(p Picture, want func(string) bool) []string {
	var out []string
	for name := range o.last {
		_, there := p.Groups[name]
		if _, failed := p.Failed[name]; !there && !failed && (want == nil || want(name)) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// Reread reads the named groups. It queries the coordinators of those that are not listed, so a group that is in neither
// Groups nor Failed certainly has no committed offsets.
func Reread(ctx context.Context, c *kafka.Cluster, names []string) Picture {
	wanted := xslices.SetOf(names)
	gr := newGroupReader(c, func(g string) bool { return wanted[g] })
	err := gr.readAll(ctx)
	if kafka.Unsupported(err) {
		return readByName(ctx, c, names)
	}
	p := gr.result()
	for g := range p.Groups {
		delete(wanted, g)
	}
	for g := range p.Failed {
		delete(wanted, g)
	}
	switch unseen := slices.Sorted(maps.Keys(wanted)); {
	case err != nil:
		for _, g := range unseen {
			p.Failed[g] = err
		}
	case len(unseen) > 0:
		gr.confirmAbsent(ctx, unseen, p.Failed)
	}
	return p
}

// readByName is Reread for a cluster that does not offer ListGroups.
func readByName(ctx context.Context, c *kafka.Cluster, names []string) Picture {
	gr := newGroupReader(c, nil)
	coordinatorOf, lookupErrs := c.Coordinators(ctx, names)
	maps.Copy(gr.failed, lookupErrs)
	byBroker := map[int32][]string{}
	for name, broker := range coordinatorOf {
		byBroker[broker] = append(byBroker[broker], name)
	}
	c.EachBroker(ctx, slices.Collect(maps.Keys(byBroker)), kafka.BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		groups, err := c.DescribeGroups(ctx, broker, byBroker[broker])
		heard()
		if err != nil {
			gr.fail(err, byBroker[broker]...)
			return
		}
		gr.fetch(ctx, broker, groups, heard)
	})
	return gr.result()
}

// readAll reads the groups of all coordinators. An error means that none of them listed its groups.
func (gr *groupReader) readAll(ctx context.Context) error {
	before, err := findCoordinators(ctx, gr.c)
	if err != nil {
		return fmt.Errorf("observe groups of cluster %s: %w", gr.c.Name(), err)
	}
	gr.c.EachBroker(ctx, before.brokers, kafka.BrokerPatience, gr.readBroker)
	if len(gr.listErrs) == len(before.brokers) {
		return fmt.Errorf("observe groups of cluster %s: %w", gr.c.Name(), gr.result().Partial)
	}
	after, err := findCoordinators(ctx, gr.c)
	if err == nil {
		err = before.checkUnchanged(after)
	}
	gr.coordinatorErr = err
	return nil
}

// coordinators are a cluster's group coordinators, according to one Metadata response.
type coordinators struct {
	brokers []int32
	leaders map[int32]kafka.Leader // by partition of offsetsTopic; empty if that topic is not visible
}

// findCoordinators returns the leaders of offsetsTopic, or all brokers if no leader is visible.
func findCoordinators(ctx context.Context, c *kafka.Cluster) (coordinators, error) {
	meta, err := c.Metadata(ctx, offsetsTopic)
	if err != nil {
		return coordinators{}, err
	}
	out := coordinators{leaders: map[int32]kafka.Leader{}}
	leading := map[int32]bool{}
	for _, p := range meta.Topics[offsetsTopic].Parts {
		out.leaders[p.Partition] = kafka.Leader{Broker: p.Leader, Epoch: p.Epoch}
		if p.Leader >= 0 {
			leading[p.Leader] = true
		}
	}
	out.brokers = slices.Sorted(maps.Keys(leading))
	if len(out.brokers) == 0 {
		out.brokers = slices.Sorted(maps.Keys(meta.Brokers))
	}
	return out, nil
}

// checkUnchanged returns an error if groups may have been missed although every coordinator responded. No broker lists the
// groups of a leaderless partition, and during a leader change both brokers or neither may.
func (c coordinators) checkUnchanged(after coordinators) error {
	for _, p := range slices.Sorted(maps.Keys(c.leaders)) {
		was, is := c.leaders[p], after.leaders[p]
		switch {
		case is.Broker < 0:
			return fmt.Errorf("groups of %s/%d have no coordinator: %w", offsetsTopic, p, kerr.CoordinatorNotAvailable)
		case was != is:
			return fmt.Errorf("groups of %s/%d moved to another coordinator while they were being read: %w", offsetsTopic, p, kerr.NotCoordinator)
		}
	}
	return nil
}

// confirmAbsent fetches the offsets of unlisted groups, and adds to failed those that have offsets or cannot be read. It does
// not wait again for coordinators whose listing failed.
func (gr *groupReader) confirmAbsent(ctx context.Context, names []string, failed map[string]error) {
	coordinatorOf, lookupErrs := gr.c.Coordinators(ctx, names)
	maps.Copy(failed, lookupErrs)
	unlisted := map[int32][]kafka.GroupListing{}
	for g, b := range coordinatorOf {
		if err := gr.listErrs[b]; err != nil {
			failed[g] = err
		} else {
			unlisted[b] = append(unlisted[b], kafka.GroupListing{Name: g})
		}
	}
	direct := newGroupReader(gr.c, nil)
	gr.c.EachBroker(ctx, slices.Collect(maps.Keys(unlisted)), kafka.BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		direct.fetch(ctx, broker, unlisted[broker], heard)
	})
	maps.Copy(failed, direct.failed)
	for name, g := range direct.groups {
		if len(g.Offsets)+len(g.Unstable) > 0 {
			failed[name] = fmt.Errorf("group %s has committed offsets on cluster %s and was not listed", name, gr.c.Name())
		}
	}
}
