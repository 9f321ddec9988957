package takeover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// workers is what the target shows of running MirrorMaker 2 nodes.
type workers struct {
	running   []worker
	aliases   []string
	unchecked string // why one may run all the same
}

// worker is a Connect cluster that has members.
type worker struct {
	connectCluster
	connectors map[string]connector // nil if the configs could not be read
}

func (m *Matcher) findWorkers(ctx context.Context) (workers, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ws, clusters := workers{aliases: m.aliases()}, m.connectClusters()
	var expected, others []string
	for _, c := range clusters {
		expected = append(expected, c.group)
	}
	expected = slices.Compact(expected)
	groups, err := m.connectGroups(ctx, expected)
	if err != nil {
		return ws, fmt.Errorf("check whether MirrorMaker 2 runs: %w", err)
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		own := slices.DeleteFunc(slices.Clone(clusters), func(c connectCluster) bool { return c.group != group })
		switch members := groups[group]; {
		case len(members) == 0:
		case len(own) > 0:
			ws.running = append(ws.running, m.readWorker(ctx, group, own))
		case slices.ContainsFunc(members, ws.ofFlow):
			ws.running = append(ws.running, m.readWorker(ctx, group, clusters))
		default:
			others = append(others, group)
		}
	}
	if len(ws.running) == 0 && !slices.ContainsFunc(expected, func(g string) bool { _, ok := groups[g]; return ok }) {
		ws.unchecked = uncheckedText(m.dst.Name(), m.link().MirrorMaker.ConnectGroup, expected, others)
	}
	return ws, nil
}

// ofFlow reports whether a member has the client id SOURCE->TARGET, which connect-mirror-maker.sh gives its workers.
func (ws workers) ofFlow(member kafka.Member) bool {
	source, _, ok := strings.Cut(member.ClientID, "->")
	return ok && slices.Contains(ws.aliases, source)
}

func uncheckedText(cluster, configuredGroup string, expected, others []string) string {
	text := fmt.Sprintf("whether MirrorMaker 2 still runs: cluster %s shows no group %s", cluster, strings.Join(expected, " or "))
	if len(others) > 0 {
		text += fmt.Sprintf(", but other Kafka Connect groups have members (%s)", phrase.ListUpTo(5, others))
	}
	remedy := "set mirrormaker.connect_group"
	if configuredGroup != "" {
		remedy = "check that this is its group.id"
	}
	return text + "; make sure that it has stopped, or " + remedy + " and grant DESCRIBE on that group"
}

// connectGroups returns the members of the target's Connect groups. Where groups cannot be listed, it describes the expected ones.
func (m *Matcher) connectGroups(ctx context.Context, expected []string) (map[string][]kafka.Member, error) {
	coordinators, listed := m.listConnectGroups(ctx)
	if !listed {
		var failed map[string]error
		coordinators, failed = m.dst.Coordinators(ctx, expected)
		for _, err := range failed {
			if mayPass(err) {
				return nil, err
			}
		}
	}
	out := make(map[string][]kafka.Member)
	for group, coordinator := range coordinators {
		members, err := m.dst.Members(ctx, coordinator, group, "classic")
		if mayPass(err) {
			return nil, err
		}
		if err == nil && (listed || len(members) > 0) {
			out[group] = members
		}
	}
	return out, nil
}

func (m *Matcher) listConnectGroups(ctx context.Context) (coordinators map[string]int32, complete bool) {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout/3)
	defer cancel()
	meta, err := m.dst.Metadata(ctx, statelog.Topic(m.link().Name)) // without a topic it would describe all
	if err != nil {
		return nil, false
	}
	coordinators = make(map[string]int32)
	for broker := range meta.Brokers {
		groups, err := m.dst.ListGroups(ctx, broker, nil)
		if err != nil {
			return nil, false
		}
		for _, g := range groups {
			if g.Protocol == "connect" {
				coordinators[g.Name] = broker
			}
		}
	}
	return coordinators, true
}

// readWorker reads the first config topic of clusters that has tasks.
func (m *Matcher) readWorker(ctx context.Context, group string, clusters []connectCluster) worker {
	w := worker{connectCluster: connectCluster{group: group, configs: clusters[0].configs}}
	for _, c := range clusters {
		tasks := newTaskConfigs()
		if err := m.readTopic(ctx, c.configs, func(r batch.Record) { tasks.add(r.Key, r.Value) }); err == nil && len(tasks.counts) > 0 {
			w.connectors = tasks.connectors()
			break
		}
	}
	return w
}

// copies returns an error if a running MirrorMaker 2 copies the lane's partition, or with strict if it may. One that no longer
// selects the topic does not count, so that topics can be taken over one by one.
func (ws workers) copies(r replicator.MatchRequest, strict bool) error {
	const stop = "stop it; its group is empty about 10 seconds after a kill"
	for _, w := range ws.running {
		if w.connectors == nil && strict {
			return fmt.Errorf("%w: MirrorMaker 2 runs (group %s has members), and topic %s cannot be read to see what it copies; %s",
				replicator.ErrWriterActive, w.group, w.configs, stop)
		}
		for _, c := range w.connectors {
			if c.copies(r, ws.aliases) {
				return fmt.Errorf("%w: MirrorMaker 2 runs (group %s has members) and copies the partition; %s", replicator.ErrWriterActive, w.group, stop)
			}
		}
	}
	return nil
}
