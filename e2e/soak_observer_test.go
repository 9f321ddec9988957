package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/soakcheck"
)

// soakObserver records what really is on both clusters, and what the nodes report.
type soakObserver struct {
	s              *soak
	source, target *soakLogs
	stop           func()
	polling        sync.Mutex // held while the logs are read

	mu           sync.Mutex // guards the fields below
	h            soakcheck.History
	nodes        []*api.Client
	nodeAway     []bool
	nodeMoved    bool // one left or returned since the last moment
	routine      bool
	noController bool
	started      bool // the first round has; the nodes' own start is no stall
}

func startSoakObserver(s *soak) *soakObserver {
	o := &soakObserver{s: s, source: newSoakLogs(s.source), target: newSoakLogs(s.target)}
	o.h.Deleted, o.h.Mirrored = map[string]time.Time{}, map[soakcheck.Lane]time.Time{}
	for _, node := range s.nodes {
		o.addNode(node)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { o.pollClusters(ctx) })
	brokers := ownClient(s.t, s.dst).SeedBrokers() // a request that waits for the controller holds up its connection
	wg.Go(func() { o.pollController(ctx, brokers) })
	wg.Go(func() {
		for turn := 0; ctx.Err() == nil; turn++ {
			o.ask(ctx, turn)
			rest(ctx, s.pollEvery*7/4)
		}
	})
	o.stop = func() { cancel(); wg.Wait() }
	s.t.Cleanup(o.stop)
	return o
}

func (o *soakObserver) pollClusters(ctx context.Context) {
	var srcBefore, dstBefore clusterView
	for ; ctx.Err() == nil; rest(ctx, o.s.pollEvery) {
		src, dst := o.s.source.view(ctx), o.s.target.view(ctx)
		o.pollLogs(ctx, src, dst)
		o.mu.Lock()
		o.h.Moments = append(o.h.Moments, soakcheck.Moment{
			At:           time.Now(),
			Disturbed:    !src.ready() || !dst.ready() || src.leaderMoved(srcBefore) || dst.leaderMoved(dstBefore) || o.nodeMoved || !o.started,
			TargetDown:   len(dst.present) < 2 && !dst.starting,
			BelowMinISR:  dst.belowMinISR(),
			NoController: o.noController,
			Leaderless:   src.leaderless || dst.leaderless,
			NodeAway:     o.nodeMoved || slices.Contains(o.nodeAway, true),
			Routine:      o.routine,
		})
		for lane := range dst.partitions {
			if _, ok := o.h.Mirrored[lane]; !ok {
				o.h.Mirrored[lane] = time.Now()
			}
		}
		o.nodeMoved = false
		o.mu.Unlock()
		srcBefore, dstBefore = src, dst
	}
}

func (o *soakObserver) pollLogs(ctx context.Context, src, dst clusterView) {
	o.polling.Lock()
	defer o.polling.Unlock()
	o.source.poll(ctx, src)
	o.target.poll(ctx, dst)
}

// addLoss records an unclean election, and starts the history of the lanes whose logs have changed again.
func (o *soakObserver) addLoss(loss soakcheck.Loss) {
	o.record(func(h *soakcheck.History) { h.Losses = append(h.Losses, loss) })
	o.polling.Lock()
	defer o.polling.Unlock()
	for _, logs := range []*soakLogs{o.source, o.target} {
		logs.replace(o.s.readLanes(logs.c, slices.Concat(loss.Lanes, loss.Rebuilt)))
	}
}

// pollController finds out whether every target broker that is present reaches the active controller.
func (o *soakObserver) pollController(ctx context.Context, brokers []*kgo.Broker) {
	for ; ctx.Err() == nil; rest(ctx, time.Second) {
		present, _ := o.s.target.present()
		fails := slices.ContainsFunc(present, func(id int32) bool {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := activeController(ctx, brokers[id-1])
			return err != nil
		})
		o.mu.Lock()
		o.noController = fails
		o.mu.Unlock()
	}
}

// ask records one node's status. A node that the soak has broken is not asked, and one that does not respond tells nothing false.
func (o *soakObserver) ask(ctx context.Context, turn int) {
	o.mu.Lock()
	node := turn % len(o.nodes)
	client, away := o.nodes[node], o.nodeAway[node]
	o.mu.Unlock()
	if away {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	asked := time.Now()
	link, err := client.Link(ctx, soakLink)
	if err != nil {
		return
	}
	lanes, err := client.Lanes(ctx, soakLink)
	if err != nil {
		return
	}
	r := soakcheck.Report{
		Asked: asked, Answered: time.Now(), By: nodeName(node), Verdict: link.SafeToFailOver.Answer, Because: link.SafeToFailOver.Because,
		SuspectGroups: link.Groups.ByState["suspect_source"],
	}
	if link.RPO.UnknownLanes == 0 && link.Lanes.Total == len(lanes) { // otherwise it is a sum over fewer lanes
		r.LagRecords = link.RPO.Records
	}
	for _, l := range lanes {
		r.Lanes = append(r.Lanes, soakcheck.LaneReport{
			Lane:  soakcheck.Lane{Topic: l.Topic, Partition: l.Partition},
			State: l.State, Reason: l.Reason, Detail: l.Detail, SourceOffset: l.SourceOffset, LagRecords: l.LagRecords,
			WaitsForCut: l.Bottleneck != nil && l.Bottleneck.Limit == "cut",
		})
	}
	o.note(r)
}

// askForPlan records the verdict of `failover plan`. It must end with a plan or with an error that it explains.
func (o *soakObserver) askForPlan() {
	asked := time.Now()
	got := o.s.nodes[0].command("failover", "plan", soakLink, "-o", "json")
	r := soakcheck.Report{Asked: asked, Answered: time.Now(), By: "failover plan", Verdict: "unknown", Because: []string{got.stderr}}
	var answer api.FailoverPlan
	if json.Unmarshal([]byte(got.stdout), &answer) == nil && answer.Plan.Safe != "" {
		r.Verdict, r.Because = answer.Plan.Safe, answer.Plan.Because
	} else if got.code == 0 || got.stderr == "" {
		o.s.t.Errorf("neither a plan nor an error: %s", got)
	}
	took := r.Answered.Sub(asked).Round(100 * time.Millisecond)
	o.s.step(strings.TrimRight(fmt.Sprintf("  failover plan says %s after %s %s\n%s", r.Verdict, took, strings.Join(answer.Plan.Because, "; "), got.stderr), "\n"))
	if took >= hungAfter/2 && !strings.Contains(got.stderr, "waiting ") && !strings.Contains(got.stderr, "working for ") {
		o.s.t.Errorf("failover plan took %s and did not say what it waited for", took)
	}
	o.note(r)
}

func (o *soakObserver) record(change func(*soakcheck.History)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.h)
}

func (o *soakObserver) note(r soakcheck.Report) {
	o.record(func(h *soakcheck.History) { h.Reports = append(h.Reports, r) })
}

func (o *soakObserver) addNode(node *service) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nodes = append(o.nodes, node.client)
	o.nodeAway = append(o.nodeAway, false)
}

func (o *soakObserver) setNodeAway(node int, away bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nodeAway[node], o.nodeMoved = away, true
}

// setRoutine is called at the start and the end of each round.
func (o *soakObserver) setRoutine(on bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.routine, o.started = on, true
}

func (o *soakObserver) setDeleted(topic string) {
	o.record(func(h *soakcheck.History) { h.Deleted[topic] = time.Now() })
}

// history returns what has been recorded so far.
func (o *soakObserver) history() *soakcheck.History {
	o.mu.Lock()
	h := o.h
	h.Deleted, h.Mirrored = maps.Clone(h.Deleted), maps.Clone(h.Mirrored)
	o.mu.Unlock()
	h.Source, h.Target = o.source.records(), o.target.records() // later than the moments, so that no arrival before them is missed
	return &h
}
