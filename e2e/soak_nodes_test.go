package e2e

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// withUpgrade starts with the newest release's binary, and replaces one node in each of three rounds.
func withUpgrade(t *testing.T) soakFeature {
	released := releasedProgram(t)
	upgrade := soakFault{name: "nodes: one is upgraded", domain: "nodes", beside: []string{"source", "target"}, inject: (*soak).upgradeNode}
	return soakFeature{
		faults: []soakFault{upgrade, upgrade, upgrade},
		beforeStart: func(s *soak) {
			for _, node := range s.nodes {
				node.binary = released
			}
		},
	}
}

func (s *soak) upgradeNode(victim int32, meanwhile func()) {
	i := int(victim - 1)
	for s.nodes[i].binary == "" {
		i = (i + 1) % len(s.nodes)
	}
	s.awayWhile(i, "upgraded", func() {
		old := s.nodes[i].now()
		old.signal(s.t, syscall.SIGTERM)
		limit := time.AfterFunc(stopPatience, func() { old.signal(s.t, os.Kill) }) // as a supervisor does
		<-old.done
		limit.Stop()
		meanwhile()
		s.nodes[i].binary = ""
		s.nodes[i].launch()
	})
}

// withFiveNodes adds two nodes in the first round. In the next, one leaves the cluster and joins it again.
func withFiveNodes(*testing.T) soakFeature {
	return soakFeature{faults: []soakFault{
		{name: "nodes: two join", domain: "nodes", inject: (*soak).addTwoNodes},
		{name: "nodes: one leaves and joins", domain: "nodes", beside: []string{"source", "target"}, inject: (*soak).replaceNode},
	}}
}

// addTwoNodes follows docs/cluster.md.
func (s *soak) addTwoNodes(victim int32, meanwhile func()) {
	s.listen = append(s.listen, kafkatest.Address(s.t), kafkatest.Address(s.t))
	s.connect()
	for i := range s.nodes {
		s.configure(i)
	}
	s.rollNodes(victim, meanwhile)
	for i := len(s.nodes); i < len(s.listen); i++ {
		s.nodes = append(s.nodes, newService(s.t, s.baseConf()))
		s.configure(i)
		s.observer.addNode(s.nodes[i])
		s.awayWhile(i, "new", func() { s.nodes[i].launch() })
	}
}

// replaceNode follows docs/cluster.md. The node's successor has its name and an empty disk.
func (s *soak) replaceNode(victim int32, meanwhile func()) {
	i := s.victimNode(victim)
	node, other := s.nodes[i], s.nodes[s.besides(i)[0]]
	s.awayWhile(i, "removed", func() {
		node.stop()
		kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) { // the leader must count it as dead
			got := other.command("cluster", "remove", nodeName(i), "--yes")
			return got.code == 0, got.String()
		})
		s.awaitMembers()
		meanwhile()
		if err := os.RemoveAll(node.conf.dataDir); err != nil {
			s.t.Fatal(err)
		}
		node.launch()
	})
}

// victimNode turns a fault's victim, which is one of three, into any node.
func (s *soak) victimNode(victim int32) int {
	return int(victim-1) + s.rand.IntN(len(s.nodes)-2)
}

// awaitMembers waits until the cluster consists of the running nodes, and each of them copies.
func (s *soak) awaitMembers() {
	running := map[string]bool{}
	for _, i := range s.living() {
		running[nodeName(i)] = s.nodes[i].binary != ""
	}
	kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
		cluster, err := s.nodes[s.living()[0]].cluster()
		problems := soakcheck.CheckMembers(running, xslices.Map(cluster.Members, func(m api.ClusterMember) soakcheck.Member {
			return soakcheck.Member{ID: m.ID, State: m.State, Voter: m.Voter, Released: m.Version == releasedVersion, Lanes: m.Lanes}
		}))
		return len(problems) == 0, fmt.Sprint(problems, err)
	})
}
