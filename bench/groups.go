package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"
)

const (
	caseGroups = "groups"
	// groupsLimit is the highest multiple of the previous release's CPU time.
	groupsLimit = 1.2

	groupCount      = 1000
	groupOffsets    = 10 // of each group
	groupTopics     = 20
	groupPartitions = 100             // of each topic
	groupsInterval  = 2 * time.Second // the default of groups.interval
	groupsCaseLimit = 15 * time.Minute
)

func groupTopic(n int) string { return fmt.Sprintf("groups-%d", n%groupTopics) }

// groupNames returns the names of the groups, each with the prefix.
func groupNames(prefix string) (names []string) {
	for n := range groupCount {
		names = append(names, fmt.Sprintf("%sreader-%d", prefix, n))
	}
	return names
}

// deleteGroups keeps the groups from adding to the cost of later cases.
func (c *cluster) deleteGroups(ctx context.Context, prefix string) error {
	_, err := c.Kadm().DeleteGroups(ctx, groupNames(prefix)...)
	return err
}

// groupsNode runs one binary, with a link, mirrors and target groups of its own.
type groupsNode struct {
	job          *job
	child        *child
	plans, syncs []run
}

// groups compares the CPU time of a failover plan and of a round of the group sync with the previous release's.
func (s *stage) groups(ctx context.Context) (_ []check, err error) {
	if s.noPrevious != nil {
		return nil, s.noPrevious
	}
	ctx, cancel := context.WithTimeout(ctx, groupsCaseLimit)
	defer cancel()
	samples := 5 * s.rounds
	for n := range groupTopics {
		b := &backlog{topic: groupTopic(n), partitions: groupPartitions, batches: samples + 2, batchRecords: 1, document: payment}
		if _, err := b.load(ctx, s.src.BenchCluster); err != nil {
			return nil, err
		}
	}
	defer func() { err = errors.Join(err, s.clearTarget(ctx), s.src.deleteGroups(ctx, "")) }()
	nodes := []*groupsNode{{}, {}}
	ours, theirs := nodes[0], nodes[1]
	for i, who := range []copier{lockstep, previous} {
		n := nodes[i]
		settings := fmt.Sprintf("    groups: {rename: \"run%d.{group}\"}\n", s.runs+1) // the prefix of the mirrors
		n.job, err = s.plan(ctx, who, task{label: caseGroups, topics: "groups-.*", settings: settings})
		if err != nil {
			return nil, err
		}
		n.child, err = n.job.start()
		if err != nil {
			return nil, err
		}
		defer func() {
			n.child.stop()
			err = errors.Join(err, s.dst.deleteGroups(ctx, n.job.prefix))
		}()
	}
	if err := s.measureGroups(ctx, nodes, samples); err != nil {
		return nil, err
	}
	// A mean includes the work that only some rounds have, such as garbage collection.
	return slices.Concat(compareCost("a plan", ours.plans, theirs.plans, medianOf), compareCost("a round of the sync", ours.syncs, theirs.syncs, meanOf)), nil
}

func (s *stage) measureGroups(ctx context.Context, nodes []*groupsNode, samples int) error {
	if err := s.advanceGroups(ctx, 1); err != nil {
		return err
	}
	for _, n := range nodes {
		if err := s.awaitGroups(ctx, n, 1); err != nil {
			return err
		}
	}
	say("%s: both nodes have synced %d groups", caseGroups, groupCount)
	for range samples { // before the rounds, whose records in the state topic would take most of a plan's time
		for _, n := range nodes {
			r, err := n.planJob().runToExit(ctx)
			if err != nil {
				return err
			}
			n.plans = append(n.plans, r)
		}
		slices.Reverse(nodes) // so that drift affects both alike
	}
	if err := errors.Join(nodes[0].checkPlan(ctx), nodes[1].checkPlan(ctx)); err != nil {
		return err
	}
	for i := range int64(samples) {
		if err := s.timeSync(ctx, nodes, i+2); err != nil {
			return err
		}
	}
	return nil
}

// timeSync advances all groups while the nodes are frozen, so that each node finds them all changed in one round.
func (s *stage) timeSync(ctx context.Context, nodes []*groupsNode, srcNext int64) error {
	signal := func(sig syscall.Signal) (err error) {
		for _, n := range nodes {
			err = errors.Join(err, n.child.cmd.Process.Signal(sig))
		}
		return err
	}
	due := time.Now().Add(groupsInterval) // then the round starts at once
	if err := errors.Join(signal(syscall.SIGSTOP), s.advanceGroups(ctx, srcNext), pause(ctx, time.Until(due))); err != nil {
		return errors.Join(err, signal(syscall.SIGCONT))
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		g.Go(func() error {
			before, cpuErr := n.child.cpu()
			started := time.Now()
			if err := errors.Join(cpuErr, n.child.cmd.Process.Signal(syscall.SIGCONT), s.awaitGroups(ctx, n, srcNext)); err != nil {
				return err
			}
			wall := time.Since(started)
			err := pause(ctx, groupsInterval/2) // a round publishes its results after the last commit
			after, cpuErr := n.child.cpu()
			n.syncs = append(n.syncs, run{cost: cost{CPU: (after - before).Seconds()}, Process: wall.Seconds()})
			return errors.Join(err, cpuErr)
		})
	}
	return g.Wait()
}

// advanceGroups commits one offset for every group on the source. Each partition has five groups.
func (s *stage) advanceGroups(ctx context.Context, srcNext int64) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for n, name := range groupNames("") {
		var offsets kadm.Offsets
		for p := range groupOffsets {
			offsets.AddOffset(groupTopic(n), int32((n/groupTopics*groupOffsets+p)%groupPartitions), srcNext, -1)
		}
		g.Go(func() error { return s.src.Kadm().CommitAllOffsets(ctx, name, offsets) })
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("commit the groups' offsets: %w", err)
	}
	return nil
}

// awaitGroups waits until all of a node's groups are at an offset on the target. It polls a few at a time, which costs little.
func (s *stage) awaitGroups(ctx context.Context, n *groupsNode, dstNext int64) error {
	ctx, cancel := n.child.watched(ctx)
	defer cancel()
	for names := range slices.Chunk(groupNames(n.job.prefix), 100) {
		for {
			synced := 0
			for _, group := range s.dst.Kadm().FetchManyOffsets(ctx, names...) {
				group.Fetched.Each(func(o kadm.OffsetResponse) {
					if o.At == dstNext {
						synced++
					}
				})
			}
			if synced == len(names)*groupOffsets {
				break
			}
			if err := pause(ctx, 5*pollEvery); err != nil {
				return fmt.Errorf("wait for offset %d of the groups from %s on: %w", dstNext, names[0], err)
			}
		}
	}
	return nil
}

func (n *groupsNode) planJob(flags ...string) *job {
	j := *n.job
	j.argv = append([]string{j.argv[0], "failover", "plan", strings.TrimSuffix(j.prefix, "."), "-c", "lockstep.yaml"}, flags...)
	return &j
}

// checkPlan returns an error unless the plan is that of a healthy link, so that both binaries are timed on the same work.
func (n *groupsNode) checkPlan(ctx context.Context) error {
	var out bytes.Buffer
	j := n.planJob("-o", "json")
	j.stdout = &out
	if _, err := j.runToExit(ctx); err != nil {
		return err
	}
	var got struct{ Plan struct{ Safe string } }
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Plan.Safe == "yes" {
		return err
	}
	return fmt.Errorf("the plan of %s is not safe; see %s", j.argv[0], n.child.log)
}

// compareCost judges the CPU time, and reports the wall time, which other work on the machine affects more.
func compareCost(what string, ours, theirs []run, summary func([]run, func(run) float64) float64) []check {
	cpu, wall := func(r run) float64 { return r.CPU * 1000 }, func(r run) float64 { return r.Process * 1000 }
	return []check{
		atMost(caseGroups, what+", CPU as a multiple of the previous release's", ratio(summary(ours, cpu), summary(theirs, cpu)), groupsLimit),
		figure(caseGroups, what+", CPU in ms", summary(ours, cpu)),
		figure(caseGroups, what+", the previous release's CPU in ms", summary(theirs, cpu)),
		figure(caseGroups, what+", wall time in ms", summary(ours, wall)),
		figure(caseGroups, what+", the previous release's wall time in ms", summary(theirs, wall)),
	}
}

func meanOf(runs []run, value func(run) float64) (mean float64) {
	for _, r := range runs {
		mean += value(r) / float64(len(runs))
	}
	return mean
}
