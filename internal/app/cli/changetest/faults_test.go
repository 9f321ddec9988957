package changetest

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
)

// fault is what is wrong with a cluster. Each completes "cluster a".
type fault string

const (
	healthy fault = ""
	lost    fault = "is down"                     // its applications stop, and restart with it
	cutOff  fault = "is cut off from Lockstep"    // its applications continue
	slowed  fault = "responds slowly to Lockstep" // each fetch and produce request takes two seconds
)

// machine reaches the clusters through relays of its own, so that it can fail alone. Applications and the oracle use no relay.
type machine struct {
	*servicetest.Node
	relays [2]*kafkatest.Relay
}

// machines are where Lockstep runs.
type machines struct {
	node, laptop machine // the operator's commands run on the laptop
	nodeDead     bool
	lastFault    time.Time    // when a cluster last failed or recovered
	killAt       int64        // the request at which the next run is killed; 0 for none
	requestsLeft atomic.Int64 // until the running command is killed, if positive
}

func (s *simulation) startMachines() {
	for _, m := range []*machine{&s.node, &s.laptop} {
		for c, site := range s.sites {
			if site.fake != nil && s.history.has(withWhole) {
				m.relays[c] = kafkatest.WithVersion2Markers(s.t, site.fake)
			} else {
				m.relays[c] = kafkatest.NewRelay(s.t, site.Target)
			}
		}
		m.Node = servicetest.Configure(s.t, m.relays[oracle.A], m.relays[oracle.B], s.links())
	}
	s.startNode()
	s.t.Cleanup(func() {
		s.endFaults()
		s.t.Logf("the node's log:\n%s", s.node.Log())
	})
}

func (s *simulation) startNode() {
	s.node.Run(s.links())
	s.nodeDead = false
	s.laptop.Listen = s.node.Listen
	s.laptop.WriteConfig(s.links())
}

// reconfigure gives both machines the present selection.
func (s *simulation) reconfigure() {
	s.laptop.WriteConfig(s.links())
	if !s.nodeDead {
		s.node.Reload(s.links())
	}
}

func (s *simulation) killNode() {
	s.node.disconnect()
	s.node.Kill()
	s.during(s.node.Stop, func(time.Duration) {})
	s.nodeDead = true
	s.applyFaults(s.node)
}

func (m machine) disconnect() {
	for _, r := range m.relays {
		r.Refuse()
	}
}

// applyFaults makes a machine's relays show the clusters' faults, and no others.
func (s *simulation) applyFaults(m machine) {
	for c, r := range m.relays {
		var delay time.Duration
		switch s.sites[c].fault {
		case lost:
			r.Refuse()
		case cutOff:
			r.Silence()
		case slowed:
			delay = 2 * time.Second
			fallthrough
		default:
			r.Restore()
		}
		r.Delay(kmsg.Fetch, delay)
		r.Delay(kmsg.Produce, delay)
	}
}

func (s *simulation) setFault(c oracle.Cluster, f fault) {
	s.sites[c].fault = f
	s.lastFault = time.Now()
	s.applyFaults(s.node)
	s.applyFaults(s.laptop)
	for p := range s.programs() {
		switch {
		case p.at != c || !p.on:
		case f == lost:
			s.halt(p, kgo.TryAbort) // as the coordinator would at the timeout
		case p.client == nil:
			s.start(p, c)
		}
	}
}

// endFaults lets Lockstep reach both clusters. It restarts neither the node nor applications.
func (s *simulation) endFaults() {
	for _, site := range s.sites {
		site.fault = healthy
	}
	s.applyFaults(s.node)
	s.applyFaults(s.laptop)
}

// responds reports whether Lockstep can reach a cluster.
func (s *simulation) responds(c oracle.Cluster) bool {
	return s.sites[c].fault == healthy || s.sites[c].fault == slowed
}

// killable returns the context of a run. If the run is to be killed, nothing leaves the laptop from that request on. done
// reports whether that happened.
func (s *simulation) killable() (ctx context.Context, done func() bool) {
	ctx, cancel := context.WithCancel(s.t.Context())
	s.requestsLeft.Store(s.killAt)
	s.killAt = 0
	for _, r := range s.laptop.relays {
		r.OnRequest(func() {
			if s.requestsLeft.Add(-1) == 0 {
				s.laptop.disconnect()
				cancel()
			}
		})
	}
	return ctx, func() bool {
		defer cancel()
		for _, r := range s.laptop.relays {
			r.OnRequest(nil)
		}
		s.applyFaults(s.laptop)
		return ctx.Err() != nil
	}
}

func (s *simulation) faultActions() []*action {
	down, cut, slow := &action{name: "fault: a cluster is down"}, &action{name: "fault: a cluster is cut off"}, &action{name: "fault: a cluster is slow", weight: 1}
	recovers := &action{name: "a cluster recovers", weight: 6, always: true}
	leaders := &action{name: "fault: leaders move", weight: 2}
	down.weight, cut.weight = 2, 4
	for _, c := range []oracle.Cluster{s.source, s.source, s.source.Other()} { // the source fails more often
		site := s.sites[c]
		set := func(a *action, f fault) { a.add(fmt.Sprintf("cluster %s %s", c, f), func() { s.setFault(c, f) }) }
		switch site.fault {
		case healthy:
			set(cut, cutOff)
			set(slow, slowed)
			set(down, lost)
		case cutOff, slowed:
			set(down, lost)
			fallthrough
		default:
			recovers.add(fmt.Sprintf("cluster %s recovers", c), func() { s.setFault(c, healthy) })
		}
		if site.fake != nil && s.history.has(withTwoBrokers) {
			leaders.add(fmt.Sprintf("the leaders of cluster %s move", c), site.fake.ShufflePartitionLeaders)
		}
	}
	killed := &action{name: "fault: the next run is to be killed", weight: 3}
	for request := int64(20); request <= 200 && s.killAt == 0; request += 5 {
		killed.add(fmt.Sprintf("the next run is killed at its request %d", request), func() { s.killAt = request })
	}
	return append(s.nodeActions(), down, cut, slow, recovers, leaders, killed)
}

func (s *simulation) nodeActions() []*action {
	if s.nodeDead {
		return []*action{{name: "the node starts", weight: 10, always: true, choices: []step{{"start the node", s.startNode}}}}
	}
	restart := &action{name: "restart the node", weight: 2}
	// A node stops cleanly only if its target is healthy. During a failback, that can be either cluster.
	if s.sites[s.target()].fault == healthy && (s.sites[s.source].fault == healthy || len(s.unfinished) == 0) {
		restart.add(restart.name, func() {
			s.during(s.node.Stop, func(time.Duration) {})
			s.startNode()
		})
	}
	return []*action{restart, {name: "fault: the node dies", weight: 2, choices: []step{{"the node dies", s.killNode}}}}
}
