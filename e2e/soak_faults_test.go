package e2e

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// soakFault is something that happens to the source, the target or the nodes.
type soakFault struct {
	name    string
	domain  string
	beside  []string // for the fault of an option: the domains in which another fault may last meanwhile
	routine bool
	victim  int32 // a broker or node, from 1; the plan draws it
	// inject breaks something, calls meanwhile once, and repairs it.
	inject func(s *soak, victim int32, meanwhile func())
}

// brokerFault is inject for either cluster.
type brokerFault func(c *soakCluster, victim int32, meanwhile func())

const (
	// shortOutage outlasts Kafka's failure detection, and a node's takeover.
	shortOutage = 12 * time.Second
	// longOutage also outlasts the time after which a lane counts as hung, and every grace period of the checker.
	longOutage = hungAfter + 12*time.Second
)

func soakFaults() []soakFault {
	faults := []soakFault{
		{name: "target: below min ISR", domain: "target", inject: func(s *soak, victim int32, meanwhile func()) {
			s.target.belowMinISR(victim, meanwhile)
		}},
		{name: "source: a broker swallows packets", domain: "source", inject: func(s *soak, victim int32, meanwhile func()) {
			s.source.swallowPackets(victim, meanwhile)
		}},
		{name: "nodes: rolling restart", domain: "nodes", inject: (*soak).rollNodes},
		{name: "nodes: kill", domain: "nodes", inject: (*soak).killNode},
		{name: "nodes: freeze", domain: "nodes", inject: (*soak).freezeNode},
		{name: "nodes: empty disk", domain: "nodes", inject: (*soak).emptyNodeDisk},
		{name: "nodes: cut off from the others", domain: "nodes", inject: (*soak).cutOffNode},
	}
	for _, f := range []struct {
		name    string
		routine bool
		inject  brokerFault
	}{
		{"rolling restart", true, (*soakCluster).roll},
		{"election", true, (*soakCluster).elect},
		{"reassignment", false, (*soakCluster).reassign},
		{"kill", false, (*soakCluster).kill},
		{"freeze", false, (*soakCluster).freeze},
		{"empty disk", false, (*soakCluster).emptyDisk},
		{"a broker without controllers", false, (*soakCluster).cutOffControllers},
	} {
		faults = append(faults,
			soakFault{name: "source: " + f.name, domain: "source", routine: f.routine, inject: func(s *soak, victim int32, meanwhile func()) {
				f.inject(s.source, victim, meanwhile)
			}},
			soakFault{name: "target: " + f.name, domain: "target", routine: f.routine, inject: func(s *soak, victim int32, meanwhile func()) {
				f.inject(s.target, victim, meanwhile)
			}})
	}
	return faults
}

// lasting calls meanwhile, and returns no sooner than after d.
func lasting(t testing.TB, d time.Duration, meanwhile func()) {
	began := time.Now()
	meanwhile()
	rest(t.Context(), d-time.Since(began))
}

func (c *soakCluster) roll(victim int32, meanwhile func()) {
	for id := int32(1); id <= 3; id++ {
		c.setAway(id, "stopped")
		c.Stop(c.t, id)
		if id == victim {
			meanwhile()
		}
		c.bringBack(id)
		c.awaitInSync()
	}
}

func (c *soakCluster) bringBack(ids ...int32) {
	c.starting.Store(true)
	defer c.starting.Store(false)
	c.Restart(c.t, ids...)
	for _, id := range ids {
		c.setAway(id, "")
	}
}

func (c *soakCluster) kill(victim int32, meanwhile func()) {
	c.setAway(victim, "killed")
	c.Kill(c.t, victim)
	lasting(c.t, shortOutage, meanwhile)
	c.bringBack(victim)
}

func (c *soakCluster) emptyDisk(victim int32, meanwhile func()) {
	c.kill(victim, func() {
		c.EmptyDisk(c.t, victim)
		meanwhile()
	})
}

func (c *soakCluster) freeze(victim int32, meanwhile func()) {
	c.setAway(victim, "frozen")
	c.Freeze(c.t, victim)
	lasting(c.t, longOutage, meanwhile)
	c.Thaw(c.t, victim)
	c.setAway(victim, "")
}

func (c *soakCluster) cutOffControllers(victim int32, meanwhile func()) {
	c.setAway(victim, "cut off from the controllers")
	c.CutOffControllers(c.t, victim)
	lasting(c.t, longOutage, meanwhile)
	c.ReconnectControllers(c.t, victim)
	c.setAway(victim, "")
}

// swallowPackets affects Lockstep alone. The broker keeps its leaders and the applications keep writing, so lanes really fall behind.
func (c *soakCluster) swallowPackets(victim int32, meanwhile func()) {
	c.setUnreachable(true)
	c.Proxy(victim).Drop(true)
	lasting(c.t, longOutage, meanwhile)
	c.Proxy(victim).Drop(false)
	c.setUnreachable(false)
}

// belowMinISR stops two brokers, and with them the controller quorum. The third keeps responding.
func (c *soakCluster) belowMinISR(survivor int32, meanwhile func()) {
	stopped := []int32{survivor%3 + 1, (survivor+1)%3 + 1}
	for _, id := range stopped {
		c.setAway(id, "stopped")
		c.Stop(c.t, id)
	}
	lasting(c.t, soakcheck.VerdictGrace+shortOutage, meanwhile)
	c.bringBack(stopped...)
}

// elect makes one broker the leader of every partition, and then gives the others theirs back.
func (c *soakCluster) elect(victim int32, meanwhile func()) {
	c.withReplicas(func(replicas []int32) []int32 { return append([]int32{victim}, withoutBroker(replicas, victim)...) }, meanwhile)
}

// reassign takes every partition from one broker, which then has to copy them again.
func (c *soakCluster) reassign(victim int32, meanwhile func()) {
	c.withReplicas(func(replicas []int32) []int32 { return withoutBroker(replicas, victim) }, meanwhile)
}

func withoutBroker(ids []int32, id int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(other int32) bool { return other == id })
}

// awayWhile takes a node out of the soak's questions while it is broken.
func (s *soak) awayWhile(node int, how string, broken func()) {
	s.step(fmt.Sprintf("  %s is %s", nodeName(node), how))
	s.observer.setNodeAway(node, true)
	broken()
	kafkatest.Eventually(s.t, startPatience, func() (bool, string) { // not /readyz: another fault may keep its lanes from opening
		_, err := tryGet(s.t, "http://"+s.nodes[node].conf.listen+"/readyz?only=cluster")
		return err == nil, fmt.Sprint(err)
	})
	s.observer.setNodeAway(node, false)
	s.step(fmt.Sprintf("  %s is back", nodeName(node)))
}

func (s *soak) rollNodes(victim int32, meanwhile func()) {
	for i, node := range s.nodes {
		s.awayWhile(i, "stopped", func() {
			node.stop()
			if i == int(victim-1) {
				meanwhile()
			}
			node.launch()
		})
	}
}

func (s *soak) killNode(victim int32, meanwhile func()) { s.deadWhile(s.victimNode(victim), meanwhile) }

func (s *soak) deadWhile(i int, meanwhile func()) {
	node := s.nodes[i]
	s.awayWhile(i, "killed", func() {
		node.kill()
		lasting(s.t, shortOutage, meanwhile)
		node.launch()
	})
}

func (s *soak) emptyNodeDisk(victim int32, meanwhile func()) {
	i := s.victimNode(victim)
	s.deadWhile(i, func() {
		if err := os.RemoveAll(s.nodes[i].conf.dataDir); err != nil {
			s.t.Fatal(err)
		}
		meanwhile()
	})
}

func (s *soak) freezeNode(victim int32, meanwhile func()) {
	i := s.victimNode(victim)
	p := s.nodes[i].now()
	s.awayWhile(i, "frozen", func() {
		p.freeze(s.t)
		lasting(s.t, shortOutage, meanwhile)
		p.thaw(s.t)
	})
}

func (s *soak) cutOffNode(victim int32, meanwhile func()) {
	node, cut := s.victimNode(victim), cuts()[s.rand.IntN(len(cuts()))]
	s.awayWhile(node, "cut off "+cut.name, func() {
		cut.on(s.trio, node, true)
		lasting(s.t, shortOutage, meanwhile)
		cut.on(s.trio, node, false)
	})
}
