package service_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const dr = "/links/dr"

// startWithOrders runs nodes that have copied 20 records of the topic orders, in which the group billing has an offset. It
// returns a follower if there is one. yaml follows the link's topics.
func startWithOrders(t *testing.T, nodes int, yaml string) *servicetest.Node {
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: int32(nodes)})
	var lanes []string
	for p := range int32(nodes) {
		kafkatest.Produce(t, src, "orders", p, kafkatest.Records(20, 1))
		lanes = append(lanes, fmt.Sprintf("dr:orders/%d copying", p))
	}
	var os kadm.Offsets
	os.Add(kadm.Offset{Topic: "orders", At: 7, LeaderEpoch: -1})
	if err := kadm.NewClient(src.Admin()).CommitAllOffsets(t.Context(), "billing", os); err != nil {
		t.Fatal(err)
	}
	link := "  - name: dr\n    source: a\n    target: b\n    topics: {include: [orders]}\n" + yaml
	var all []*servicetest.Node
	if nodes == 1 {
		all = append(all, servicetest.StartBetween(t, src, dst, link))
	} else {
		all = servicetest.StartCluster(t, src, dst, link, nodes)
	}
	all[0].Await(lanes...)
	o := await(t, all[0], "/overview", func(o api.Overview) bool {
		return o.Links[0].SafeToFailOver.Answer == "yes" && o.Links[0].Groups.ByState["synced"] == 1
	})
	if o.Cluster != nil && o.Cluster.Leader == "n0" {
		return all[1]
	}
	return all[0]
}

// await polls a path until its response satisfies done.
func await[T any](t *testing.T, p *servicetest.Node, path string, done func(T) bool) (out T) {
	t.Helper()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		var status int
		out, status = send[T](t.Context(), t, p, path, "")
		text, _ := json.Marshal(out)
		return status == 200 && done(out), fmt.Sprintf("%s: status %d: %s\n%s", path, status, text, p.Log())
	})
	return out
}

func TestOverview_WithoutALeaderIsUnknown(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 3})
	nodes := servicetest.StartCluster(t, src, dst, servicetest.LinkLine("dr", "orders"), 3)
	leader := await(t, nodes[0], "/overview", func(o api.Overview) bool {
		return len(o.Links) == 1 && o.Links[0].SafeToFailOver.Answer == "yes" && o.Links[0].Lanes.ByState["copying"] == 3 &&
			!slices.ContainsFunc(o.Cluster.Members, func(m api.ClusterMember) bool { return m.Lanes != 1 })
	}).Cluster.Leader
	var last *servicetest.Node // the former leader, which has seen all topics and groups
	for i, n := range nodes {
		if fmt.Sprintf("n%d", i) == leader {
			last = n
		} else {
			n.Kill()
		}
	}
	l := await(t, last, "/overview", func(o api.Overview) bool { return o.Cluster.Leader == "" && o.Links[0].RPO.UnknownLanes > 0 }).Links[0]
	if l.SafeToFailOver.Answer != "unknown" || l.RPO.Records != nil || l.RPO.Seconds != nil {
		t.Errorf("verdict %+v, RPO %+v", l.SafeToFailOver, l.RPO)
	}
}

//lockstep:race
func TestRoutes_OneNode(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		checkRoutes(t, startWithOrders(t, 1, ""), 1)
	})
}

func TestRoutes_AtAFollower(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	p := startWithOrders(t, 3, "")
	expect[api.Cluster](t, p, 200, "/cluster", "")
	expect[api.OrderAnswer](t, p, 200, "/cluster/orders", `{"kind":"drain","member":"n2","dry_run":true}`)
	checkRoutes(t, p, 3)
}

func checkRoutes(t *testing.T, p *servicetest.Node, lanes int) {
	for _, path := range []string{"/whoami", "/status", dr, dr + "/lanes", dr + "/lanes/orders/0", dr + "/topics", dr + "/diff", dr + "/groups",
		dr + "/groups/billing", dr + "/lag", dr + "/traffic", dr + "/gaps", dr + "/failover", dr + "/drills", dr + "/verification"} {
		expect[struct{}](t, p, 200, path, "")
	}
	if l := expect[api.LinkStatus](t, p, 200, dr, "").Link; !slices.Equal(l.SourceBrokers, p.Src.Brokers()) || !slices.Equal(l.TargetBrokers, p.Dst.Brokers()) {
		t.Errorf("bootstrap addresses %v and %v", l.SourceBrokers, l.TargetBrokers)
	}
	await(t, p, dr+"/groups/billing/history", func(api.GroupHistory) bool { return true })
	expect[struct{}](t, p, 200, dr+"/translate", `{"offsets":[{"topic":"orders","partition":9,"offset":1}],"all_groups":true}`)
	expect[struct{}](t, p, 200, dr+"/failover", `{"dry_run":true}`)
	for _, path := range []string{"/links/nope/drills", "/links/nope/verification", "/links/nope/failover", "/links/nope/traffic", dr + "/drills/nope"} {
		expect[struct{}](t, p, 404, path, "")
	}

	if run := expect[api.VerificationAnswer](t, p, 202, dr+"/verification", `{}`).Run; run.By != "api" {
		t.Errorf("run %+v", run)
	}
	v := await(t, p, dr+"/verification", func(v api.VerificationAnswer) bool { return v.Run.State != "running" })
	if v.Run.State != "equal" || v.Verification.At.IsZero() || v.Total != 0 {
		t.Errorf("run %+v, results %+v", v.Run, v.Verification)
	}

	if c := expect[api.Changes](t, p, 200, "/audit", "").Changes; len(c) != 1 || c[0].Action != "verify" || c[0].Link != "dr" {
		t.Errorf("changes %+v", c)
	}
	if g := expect[api.Groups](t, p, 200, dr+"/groups?topic=orders", "").Groups; len(g) != 1 || !slices.Equal(g[0].Topics, []string{"orders"}) {
		t.Errorf("groups of the topic: %+v", g)
	}

	// The rates, times their intervals, add up to what was produced since the first sample.
	first := await(t, p, "/overview", func(o api.Overview) bool {
		s := o.Links[0].Traffic
		return len(s) > 0 && s[len(s)-1].RecordsPerSecond == 0 && o.At.Sub(s[len(s)-1].At) < time.Second
	}).Links[0].Traffic
	for n := range int32(lanes) {
		kafkatest.Produce(t, p.Src, "orders", n, kafkatest.Records(100, 2))
	}
	sum, want := 0.0, float64(100*lanes)
	await(t, p, "/overview", func(o api.Overview) bool {
		s := o.Links[0].Traffic
		sum = 0
		for i := len(first); i < len(s); i++ {
			sum += s[i].RecordsPerSecond * s[i].At.Sub(s[i-1].At).Seconds()
		}
		return sum > want*0.6 && len(o.Links[0].WorstLanes) == lanes
	})
	if lanes == 1 && sum > want*1.01 { // other nodes report at other times
		t.Errorf("the rates add up to %v records, want %v", sum, want)
	}
}

//lockstep:race
func TestTraffic_IsRecordedWithoutAConsole(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
		p := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "orders"))
		await(t, p, dr, func(l api.LinkStatus) bool { return l.Link.State == api.LinkStateCopying })
		kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(20, 1))
		copied := func(h api.TrafficHistory) bool {
			return slices.ContainsFunc(h.Traffic, func(s api.Traffic) bool { return s.RecordsPerSecond > 0 && s.LagRecords != nil })
		}
		await(t, p, dr+"/traffic", copied)

		p.Reload("  - {name: dr, source: a, target: b, isolation: read_uncommitted, topics: {include: [orders]}}\n")
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(p.Log(), "automatic link restart"), p.Log() })
		if h := expect[api.TrafficHistory](t, p, 200, dr+"/traffic", ""); !copied(h) {
			t.Errorf("after the link's restart: %+v", h)
		}
	})
}

func TestTopics_ShowTheirLanes(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		for _, topic := range []string{"clicks", "orders"} {
			kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 2})
			kafkatest.Produce(t, src, topic, 0, kafkatest.Records(20, 1))
			kafkatest.Produce(t, src, topic, 1, kafkatest.Records(20, 1))
		}
		p := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "clicks, orders"))
		shows := func(topic, state string, lag int64) {
			t.Helper()
			await(t, p, dr+"/topics?topic="+topic+"&state="+state, func(got api.Topics) bool {
				if got.Total != 1 {
					return false
				}
				r := got.Topics[0].Replication
				return got.Topics[0].State == "copied" && r.Lanes.ByState[state] == 2 && r.CopiedRecords == 40 && r.LagRecords != nil && *r.LagRecords == lag
			})
		}
		shows("clicks", "copying", 0)
		expect[struct{}](t, p, 200, dr+"/orders", `{"kind":"pause","topics":["clicks"]}`)
		kafkatest.Produce(t, src, "clicks", 1, kafkatest.Records(7, 2))
		shows("clicks", "paused", 7)
		shows("orders", "copying", 0)
	})
}

//lockstep:race
func TestMismatch_IsRepairedByARebuild(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "")
		const path = dr + "/verification"
		kafkatest.Produce(t, p.Dst, "orders", 0, []*kgo.Record{{Value: []byte("by another producer")}})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
		await(t, p, path, func(v api.VerificationAnswer) bool { return v.Verification.UnverifiedOffsets == 25 })
		expect[struct{}](t, p, 202, path, `{}`)
		await(t, p, path, func(v api.VerificationAnswer) bool { return v.Run.State == "different" })
		if s := expect[api.OrderAnswer](t, p, 200, dr+"/orders", `{"kind":"rebuild","lanes":[{"topic":"orders","partition":0}]}`).Steps; !s[0].Done {
			t.Fatalf("steps %+v", s)
		}
		await(t, p, path, func(v api.VerificationAnswer) bool { return v.Verification.Open == 0 })
	})
}

// press sends the order of a lane's only action.
func press(t *testing.T, p *servicetest.Node, label string) {
	t.Helper()
	l := await(t, p, "/overview", func(o api.Overview) bool {
		a := o.Links[0].WorstLanes[0].Actions
		return a != nil && len(*a) == 1 && (*a)[0].Label == label
	}).Links[0].WorstLanes[0]
	body, _ := json.Marshal((*l.Actions)[0].Order)
	if steps := expect[api.OrderAnswer](t, p, 200, dr+"/orders", string(body)).Steps; len(steps) != 1 || !steps[0].Done {
		t.Fatalf("%s: %+v", label, steps)
	}
}

func TestActions_AreAccepted(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "")
		expect[struct{}](t, p, 200, dr+"/orders", `{"kind":"pause","topics":["orders"]}`)
		expect[struct{}](t, p, 200, dr+"/orders", `{"kind":"pause"}`)
		press(t, p, "Resume link")
		press(t, p, "Resume topic")
		p.Await("dr:orders/0 copying")

		if _, err := kadm.NewClient(p.Dst.Admin()).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(1, 2))
		l := await(t, p, dr+"/lanes", func(l api.Lanes) bool {
			return l.Lanes[0].Reason == string(model.ReasonTargetLost) && l.Lanes[0].Actions != nil
		}).Lanes[0]
		if a := (*l.Actions)[0]; a.Kind != model.OrderRebuild || a.Role != api.RoleAdmin {
			t.Errorf("action %+v", a)
		}
		expect[struct{}](t, p, 200, dr+"/orders", `{"kind":"pause"}`)
		if a := p.Lane("dr", "orders").Actions; a != nil {
			t.Errorf("a paused link rejects %+v", *a)
		}
		expect[struct{}](t, p, 200, dr+"/orders", `{"kind":"resume"}`)
		press(t, p, "Rebuild")
	})
}

//lockstep:race
func TestDrill_OverHTTP(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "")
		release := make(chan struct{})
		p.Dst.ControlKey(int16(kmsg.CreateTopics), func(kmsg.Request) (kmsg.Response, error, bool) { // the drill's scratch topic
			p.Dst.DropControl()
			p.Dst.SleepControl(func() { <-release })
			return nil, nil, false
		})
		ctx, disconnect := context.WithCancel(t.Context())
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			send[struct{}](ctx, t, p, dr+"/drills", `{"by":"ann"}`)
		}()
		await(t, p, dr+"/drills", func(d api.Drills) bool { return d.Running != nil && d.Running.By == "ann" && d.Running.ChecksDone == 4 })
		expect[struct{}](t, p, 409, dr+"/drills", `{}`)
		disconnect()
		<-gone
		close(release)
		first := await(t, p, dr+"/drills", func(d api.Drills) bool { return d.Running == nil }).Drills
		if len(first) != 1 || first[0].By != "ann" || first[0].Result != "ok" {
			t.Fatalf("after the client has gone: %+v", first)
		}
		if r := expect[api.DrillAnswer](t, p, 200, dr+"/drills/"+first[0].ID, "").Drill; len(r.Checks) != 10 {
			t.Errorf("report %+v", r)
		}
		if r := expect[api.DrillAnswer](t, p, 200, dr+"/drills", `{"seed":7}`).Drill; r.Seed != 7 || r.Result != "ok" {
			t.Errorf("report %+v", r)
		}
		expect[struct{}](t, p, 400, dr+"/drills", `{"groups":-1}`)
	})
}

//lockstep:race
func TestVerification_OverHTTP(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "")
		const path = dr + "/verification"
		ended := func(v api.VerificationAnswer) bool { return v.Run.State != "running" }
		expect[struct{}](t, p, 400, path, `{"topics":["nope"]}`)
		expect[struct{}](t, p, 409, path+"/cancel", `{}`)
		kafkatest.Produce(t, p.Dst, "orders", 0, []*kgo.Record{{Value: []byte("by another producer")}})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
		await(t, p, path, func(v api.VerificationAnswer) bool { return v.Verification.UnverifiedOffsets == 25 })
		expect[struct{}](t, p, 202, path, `{"by":"ann"}`)
		v := await(t, p, path, ended)
		if r := v.Run; r.State != "different" || r.Records != 25 || r.OffsetsDone != 25 || r.OffsetsTotal != 25 || v.Total != 1 || v.Verification.Open != 1 {
			t.Fatalf("run %+v, results %+v", r, v.Verification)
		}
		await(t, p, "/overview", func(o api.Overview) bool { return o.Links[0].SafeToFailOver.Answer == "no" })
		for body, records := range map[string]int64{`{}`: 0, `{"from_start":true}`: 25} {
			if expect[struct{}](t, p, 202, path, body); await(t, p, path, ended).Run.Records != records {
				t.Errorf("%s does not compare %d records", body, records)
			}
		}

		found := v.Verification.Mismatches[0].FoundAt
		until := func(at time.Time) string {
			return `{"reason":"a test","by":"ann","found_until":"` + at.Format(time.RFC3339Nano) + `"}`
		}
		expect[struct{}](t, p, 400, path+"/acknowledge", `{"reason":" "}`)
		for _, c := range []struct {
			body        string
			steps, open int
		}{{`{"dry_run":true}`, 1, 1}, {until(found.Add(-time.Millisecond)), 0, 1}, {until(found), 1, 0}} {
			steps := expect[api.OrderAnswer](t, p, 200, path+"/acknowledge", c.body).Steps
			if v = expect[api.VerificationAnswer](t, p, 200, path, ""); len(steps) != c.steps || v.Verification.Open != int64(c.open) {
				t.Errorf("%s: steps %+v, results %+v", c.body, steps, v.Verification)
			}
		}
		if m := v.Verification.Mismatches[0]; m.AcknowledgedBy != "ann" || m.Reason != "a test" {
			t.Errorf("mismatch %+v", m)
		}
	})
}

//lockstep:race
func TestVerification_IsLimitedAndOneAtATime(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "    verify: {bytes_per_second: 1KiB}\n")
		const path = dr + "/verification"
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5000, 2))
		await(t, p, path, func(v api.VerificationAnswer) bool { return v.Verification.UnverifiedOffsets == 5020 })
		for range 2 {
			expect[struct{}](t, p, 202, path, `{}`)
			await(t, p, path, func(v api.VerificationAnswer) bool { return v.Run.OffsetsTotal > 0 })
			expect[struct{}](t, p, 409, path, `{}`)
			if r := expect[api.VerificationAnswer](t, p, 200, path+"/cancel", `{}`).Run; r.State != "incomplete" || r.Error == "" || r.Ended.IsZero() {
				t.Errorf("cancelled run %+v", r)
			}
		}
		expect[struct{}](t, p, 202, path, `{}`) // the node ends it when it stops
	})
}

// The hooks hold the run before the link stops, and after it. The second node started when the source was already down.
func TestFailover_StepsAreLiveWithoutTheSource(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	dir := t.TempDir()
	hook := func(name string) string {
		return fmt.Sprintf("[sh, -c, 'until [ -e %s ] || [ ! -d %s ]; do sleep 0.05; done']", filepath.Join(dir, name), dir)
	}
	p := startWithOrders(t, 1, "hooks: {before_failover: "+hook(failover.StepBefore)+", after_failover: "+hook(failover.StepAfter)+"}\n")
	p.Src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		p.Src.KeepControl()
		return nil, net.ErrClosed, true
	})
	late := servicetest.StartBetween(t, p.Src, p.Dst, servicetest.LinkLine("dr", "orders"))
	var connections atomic.Int64
	p.Dst.ControlKey(int16(kmsg.ApiVersions), func(kmsg.Request) (kmsg.Response, error, bool) {
		connections.Add(1)
		return nil, nil, false
	})
	ended := make(chan model.RunState, 1)
	go func() {
		answer, _ := send[api.FailoverRunAnswer](t.Context(), t, p, dr+"/failover", `{"force":true}`)
		ended <- answer.Run.State
	}()
	for _, step := range []string{failover.StepBefore, failover.StepAfter} {
		for _, node := range []*servicetest.Node{p, late} {
			await(t, node, dr+"/failover", func(r api.FailoverRuns) bool {
				return len(r.Runs) == 1 && slices.ContainsFunc(r.Runs[0].Plan.Steps, func(s model.FailoverStep) bool {
					return s.Name == step && s.State == model.RunRunning
				})
			})
			const polls = 50
			before := connections.Load()
			for range polls {
				expect[api.FailoverRuns](t, node, 200, dr+"/failover", "")
			}
			if n := connections.Load() - before; n >= polls {
				t.Errorf("%s: %d polls opened %d connections", step, polls, n)
			}
		}
		if err := os.WriteFile(filepath.Join(dir, step), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if state := <-ended; state != model.RunDone || expect[api.FailoverRuns](t, p, 200, dr+"/failover", "").Runs[0].State != state {
		t.Errorf("the run is %s", state)
	}
	await(t, p, "/overview", func(o api.Overview) bool { return o.Links[0].State == api.LinkStateFailedOver })
	expect[struct{}](t, p, 409, dr+"/drills", `{}`)
	expect[struct{}](t, p, 409, dr+"/verification", `{}`)
}
