package service_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/internal/app/service"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// drAnd returns the link dr, and another that keeps its process alive when dr ends.
func drAnd(other string) string {
	return servicetest.LinkLine("dr", "orders") + servicetest.LinkLine(other, "none")
}

// startOwner returns when an instance has copied the 20 records of orders.
func startOwner(t *testing.T, src, dst *kafkatest.Fake, links string) *servicetest.Node {
	t.Helper()
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(20, 1))
	p := servicetest.StartBetween(t, src, dst, links)
	p.Await("dr:orders/0 copying")
	return p
}

func startRival(t *testing.T, of *servicetest.Node, how service.Mode, links string) *servicetest.Node {
	t.Helper()
	p := servicetest.Configure(t, of.Src, of.Dst, links)
	p.Mode = how
	p.Run(links)
	return p
}

func awaitDR(t *testing.T, p *servicetest.Node, done func(api.Link) bool) api.Link {
	t.Helper()
	return awaitNamed(t, p, "dr", done)
}

func awaitNamed(t *testing.T, p *servicetest.Node, name string, done func(api.Link) bool) api.Link {
	t.Helper()
	var l api.Link
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		var err error
		l, err = p.Client.Link(t.Context(), name)
		return err == nil && done(l), fmt.Sprintf("%+v, %v\n%s", l, err, p.Log())
	})
	return l
}

func inState(state string) func(api.Link) bool {
	return func(l api.Link) bool { return l.State == state }
}

func notCopying(l api.Link) bool {
	return slices.ContainsFunc(l.Causes, func(c model.Cause) bool { return c.Kind == "not_copying" && c.Severity == model.SeverityCritical })
}

// staysCalm checks for two minutes that dr counts as copied.
func staysCalm(t *testing.T, p *servicetest.Node) {
	t.Helper()
	for range 24 {
		<-time.After(5 * time.Second)
		if l := awaitDR(t, p, func(api.Link) bool { return true }); notCopying(l) {
			t.Fatalf("causes: %+v", l.Causes)
		}
	}
}

func TestOwner_GoneAfterALinkWasGivenUp(t *testing.T) {
	t.Parallel()
	for name, giveUp := range map[string]func(*testing.T, *servicetest.Node) (owner, loser *servicetest.Node){
		"refused": func(t *testing.T, first *servicetest.Node) (_, _ *servicetest.Node) {
			return first, startRival(t, first, service.Mode{}, drAnd("second"))
		},
		"taken over": func(t *testing.T, first *servicetest.Node) (_, _ *servicetest.Node) {
			return startRival(t, first, service.Mode{TakeOver: true}, drAnd("second")), first
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				owner, loser := giveUp(t, startOwner(t, src, dst, drAnd("first")))
				awaitDR(t, loser, inState("not_owned"))
				staysCalm(t, loser)
				claims := loser.Claims("dr")
				owner.Stop()
				stopped := time.Now()

				l := awaitDR(t, loser, notCopying)
				if took := time.Since(stopped); took < 26*time.Second || took > 35*time.Second {
					t.Errorf("critical after %s, want 30 seconds after the last heartbeat", took)
				}
				if !strings.Contains(l.Detail, "has released the link, and was last seen at") || l.SafeToFailOver.Answer == "yes" || l.RPO.Records != nil {
					t.Errorf("the link: %+v", l)
				}
				if m := loser.Metrics(); !strings.Contains(m, `lockstep_link_held{link="dr",reason="superseded"} 1`) ||
					!strings.Contains(m, `lockstep_link_held{link="dr",reason="not_copying"} 1`) {
					t.Errorf("the link is not held:\n%s", m)
				}
				<-time.After(2 * time.Minute)
				if loser.Claims("dr") != claims {
					t.Errorf("the link was claimed again:\n%s", loser.Log())
				}

				loser.Reload(drAnd("third"))
				kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 2))
				loser.Await("dr:orders/0 copying at 25")
				staysCalm(t, loser)
				kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: "orders", Dst: "orders"}})
			})
		})
	}
}

func TestOwner_LinksThatShouldNotCopyAreNotReported(t *testing.T) {
	t.Parallel()
	for name, halt := range map[string]func(*testing.T, *servicetest.Node){
		"paused":      func(t *testing.T, p *servicetest.Node) { orderLink(t, p, model.OrderPause) },
		"failed over": failOverDR,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				owner := startOwner(t, src, dst, drAnd("first"))
				refused := startRival(t, owner, service.Mode{}, drAnd("second"))
				awaitDR(t, refused, inState("not_owned"))
				halt(t, owner)
				<-time.After(time.Minute)
				if l := awaitDR(t, owner, func(api.Link) bool { return true }); notCopying(l) {
					t.Errorf("the owner shows %+v", l.Causes)
				}
				owner.Stop()
				<-time.After(time.Minute)
				if l := awaitDR(t, refused, func(api.Link) bool { return true }); notCopying(l) {
					t.Errorf("the other instance shows %+v", l.Causes)
				}
			})
		})
	}
}

func failOverDR(t *testing.T, p *servicetest.Node) {
	t.Helper()
	if _, err := p.Client.Failover(t.Context(), "dr", api.FailoverRequest{Force: true}); err != nil {
		t.Fatal(err)
	}
}

func TestStandby_NoticesAFailover(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		owner := startOwner(t, src, dst, drAnd("first"))
		standby := startRival(t, owner, service.Mode{Wait: true}, servicetest.LinkLine("dr", "orders"))
		if l := awaitDR(t, standby, inState("not_owned")); !strings.Contains(l.Detail, "last seen at") {
			t.Errorf("the detail is %q", l.Detail)
		}
		staysCalm(t, standby)
		failOverDR(t, owner)
		failedOver := time.Now()
		awaitDR(t, standby, inState("failed_over"))
		if took := time.Since(failedOver); took > 10*time.Second || standby.Claims("dr") > 0 {
			t.Errorf("noticed after %s:\n%s", took, standby.Log())
		}
	})
}

// The source is checked when the link is claimed, not when the standby starts.
func TestStandby_TakesALinkWhoseNewSourceWasAccepted(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		link := servicetest.LinkLine("dr", "orders")
		startOwner(t, src, dst, link).Stop()
		other := kafkatest.NewFake(t, kfake.ClusterID("other"))
		link = servicetest.LinkLine("dr", "payments")
		kafkatest.Topic(t, other, kafkatest.TopicOptions{Name: "payments"})
		owner := servicetest.StartBetween(t, other, dst, link)
		awaitDR(t, owner, func(l api.Link) bool { return l.Reason == string(model.ReasonSourceReplaced) })
		standby := startRival(t, owner, service.Mode{Wait: true}, link)
		awaitDR(t, standby, inState("not_owned"))
		orderLink(t, owner, model.OrderAccept)
		awaitDR(t, owner, inState("copying"))
		owner.Stop()
		kafkatest.Produce(t, other, "payments", 0, kafkatest.Records(5, 2))
		standby.Await("dr:payments/0 copying at 5")
	})
}

func TestNodes_TakeTheLinksOfASingleInstanceWhenItStops(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	links := drAnd("other")
	single := startOwner(t, src, dst, links)
	nodes := servicetest.StartCluster(t, src, dst, links, 2)
	for _, n := range nodes {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(n.Log(), "the owner is alive"), n.Log() })
	}
	single.Stop()
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 2))
	nodes[0].Await("dr:orders/0 copying at 25")
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: "orders", Dst: "orders"}})
}

// A claim would keep out an instance that can copy.
func TestNodes_ClaimNothingWithoutAQuorum(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	link := servicetest.LinkLine("dr", "orders")
	single := startOwner(t, src, dst, link)
	nodes := servicetest.StartCluster(t, src, dst, link, 2)
	awaitDR(t, nodes[0], inState("not_owned"))
	nodes[1].Stop()
	await(t, nodes[0], "/cluster", func(c api.Cluster) bool { return c.Leader == "" })
	single.Stop()
	awaitDR(t, nodes[0], notCopying)
	if m := nodes[0].Metrics(); nodes[0].Claims("dr") > 0 || !strings.Contains(m, `lockstep_link_held{link="dr",reason="not_copying"} 1`) {
		t.Errorf("the node has claimed the link, or does not report it:\n%s\n%s", nodes[0].Log(), m)
	}
	single.Run(link)
	single.Await("dr:orders/0 copying")
	awaitDR(t, nodes[0], func(l api.Link) bool { return !notCopying(l) })
}

func TestNodes_RestartedWithoutAQuorum(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	links := drAnd("other")
	nodes := servicetest.StartCluster(t, src, dst, links, 2)
	awaitDR(t, nodes[0], inState("copying"))
	orderLink(t, nodes[0], model.OrderPause)
	for _, n := range nodes {
		n.Kill()
		n.Stop()
	}
	nodes[0].Run(links)
	other := awaitNamed(t, nodes[0], "other", inState("not_owned"))
	if !strings.Contains(other.Remedy, "start a majority of cluster.peers") || !strings.Contains(other.Detail, "own cluster") {
		t.Errorf("detail %q, remedy %q", other.Detail, other.Remedy)
	}
	awaitDR(t, nodes[0], inState("paused"))
	if m := nodes[0].Metrics(); !strings.Contains(m, `lockstep_link_held{link="dr",reason="paused"} 1`) {
		t.Errorf("the pause is not reported:\n%s", m)
	}
}

// A node that was down while the others formed a new cluster looks for a majority that is already running.
func TestNodes_SayWhyTheirPeersRefuseThem(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	link := servicetest.LinkLine("dr", "orders")
	nodes := servicetest.StartCluster(t, src, dst, link, 3)
	for _, n := range nodes {
		awaitDR(t, n, inState("copying"))
	}
	for _, n := range nodes {
		n.Stop()
	}
	for _, n := range nodes[1:] {
		if err := os.RemoveAll(filepath.Join(filepath.Dir(n.File), "cluster")); err != nil {
			t.Fatal(err)
		}
		n.Run(link)
	}
	await(t, nodes[1], "/cluster", func(c api.Cluster) bool { return c.Leader != "" })
	nodes[0].Run(link)
	awaitDR(t, nodes[0], func(l api.Link) bool {
		return slices.ContainsFunc(l.Causes, func(c model.Cause) bool { return strings.Contains(c.Detail, "empty the data directory") })
	})
}

// The nodes of one cluster agree about who owns a link.
func TestNodes_RegainALinkTogether(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 6})
	links := drAnd("other")
	nodes := servicetest.StartCluster(t, src, dst, links, 3)
	copies := func(l api.Link) bool { return l.Lanes.ByState["copying"] == 6 && !notCopying(l) }
	awaitDR(t, nodes[0], copies)
	rival := startRival(t, nodes[0], service.Mode{TakeOver: true}, servicetest.LinkLine("dr", "orders"))
	for _, n := range nodes {
		awaitDR(t, n, inState("not_owned"))
	}
	rival.Stop()
	if l := awaitDR(t, nodes[0], notCopying); l.Lanes.ByState["superseded"] != 6 || l.RPO.UnknownLanes != 6 {
		t.Errorf("lanes %+v and lag %+v, want all superseded with an unknown lag", l.Lanes, l.RPO)
	}
	nodes[1].Reload(links)
	for _, n := range nodes {
		awaitDR(t, n, copies)
	}
}

// Heartbeats alone do not show that a link is copied.
func TestNodes_ReportALinkWhenOnlyAnIdleNodeIsLeft(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	nodes := servicetest.StartCluster(t, src, dst, servicetest.LinkLine("dr", "orders"), 3)
	awaitDR(t, nodes[0], inState("copying"))
	c := await(t, nodes[0], "/cluster", func(c api.Cluster) bool { return len(c.Members) == 3 })
	idle := slices.IndexFunc(c.Members, func(m api.ClusterMember) bool { return m.Lanes == 0 })
	for i, n := range nodes {
		if i != idle {
			n.Kill()
		}
	}
	l := awaitDR(t, nodes[idle], notCopying)
	if text := fmt.Sprint(l.Causes); !strings.Contains(text, "start a majority of cluster.peers") {
		t.Errorf("causes: %s", text)
	}
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		plan, err := nodes[idle].Client.PlanFailover(t.Context(), "dr", model.FailoverOptions{})
		return err == nil && slices.ContainsFunc(plan.Findings, func(f model.Finding) bool { return f.Kind == "not_running" }), fmt.Sprint(plan.Findings, err)
	})
}

func TestNodes_DoNotReportALinkWithNothingToCopy(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	for _, topic := range []string{"moved", "paused", "finished", "deleted"} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic})
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(5, 1))
	}
	links := servicetest.LinkLine("wave", "moved") + servicetest.LinkLine("pause", "paused") + servicetest.LinkLine("gone", "deleted") +
		servicetest.LinkLine("empty", "none") + "  - {name: slice, source: a, target: b, topics: {include: [finished]}, purpose: staging, unmasked: [finished], stop_at: yesterday}\n"
	nodes := servicetest.StartCluster(t, src, dst, links, 3)
	first := nodes[0]
	for _, name := range []string{"wave", "pause", "gone"} {
		awaitNamed(t, first, name, inState("copying"))
	}
	awaitNamed(t, first, "slice", inState("finished"))
	if _, err := first.Client.Failover(t.Context(), "wave", api.FailoverRequest{Options: model.FailoverOptions{Topics: []string{"moved"}}, Force: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := first.Client.Order(t.Context(), "pause", model.Order{Kind: model.OrderPause, Topics: []string{"paused"}, By: "test"}); err != nil {
		t.Fatal(err)
	}
	if err := src.DeleteTopic("deleted"); err != nil {
		t.Fatal(err)
	}
	for range 12 {
		<-time.After(5 * time.Second)
		for _, n := range nodes {
			if m := n.Metrics(); m == "" || strings.Contains(m, `reason="not_copying"} 1`) {
				t.Fatalf("metrics:\n%s", m)
			}
			for _, name := range []string{"wave", "pause", "gone", "empty", "slice"} {
				if l := awaitNamed(t, n, name, func(api.Link) bool { return true }); notCopying(l) {
					t.Fatalf("link %s: %+v", name, l.Causes)
				}
			}
		}
	}
}
