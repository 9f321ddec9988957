package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// withUncleanElections lets each cluster lose records that were acknowledged and copied.
func withUncleanElections(*testing.T) soakFeature {
	nodes := []string{"nodes"}
	return soakFeature{faults: []soakFault{
		{name: "source: unclean election", domain: "source", beside: nodes, inject: (*soak).truncateSource},
		{name: "target: unclean election", domain: "target", beside: nodes, inject: func(s *soak, victim int32, meanwhile func()) {
			s.truncateTarget(victim, nil, meanwhile)
		}},
		{name: "target: unclean election, also in the state topic", domain: "target", beside: nodes, inject: func(s *soak, victim int32, meanwhile func()) {
			s.truncateTarget(victim, s.halfOfTheState(), meanwhile)
		}},
	}}
}

// halfOfTheState draws partitions of the state topic. The first, which has the terms and heartbeats, is always among them.
func (s *soak) halfOfTheState() (lanes []soakcheck.Lane) {
	for p := range partitionsNow(s.t, s.dst, stateTopic(soakLink)) {
		if p == 0 || s.rand.IntN(2) == 0 {
			lanes = append(lanes, soakcheck.Lane{Topic: stateTopic(soakLink), Partition: p})
		}
	}
	return lanes
}

func lanesNumbered(partition int32, topics ...string) []soakcheck.Lane {
	return xslices.Map(topics, func(topic string) soakcheck.Lane { return soakcheck.Lane{Topic: topic, Partition: partition} })
}

// truncateSource spares the topics with transactions and compaction, for which docs/concepts.md lists exceptions.
func (s *soak) truncateSource(victim int32, meanwhile func()) {
	loss := soakcheck.Loss{Lanes: lanesNumbered(victim-1, soakPlain, soakBursts)}
	s.fallBehind(s.source, victim, loss.Lanes, meanwhile)
	s.apps.producers.stop() // a producer that finds its sequence lost sends its other batches twice
	sent := s.ledger.Len()
	loss.Began = time.Now()
	restore := s.source.electUncleanly(victim, loss.Lanes, s.apps.startProducers)
	loss.Elected = time.Now()
	restore()
	logs := s.readLanes(s.source, loss.Lanes)
	for _, lane := range loss.Lanes {
		lost := s.ledger.Truncate(lane, sent, logs.of(lane).records)
		s.step(fmt.Sprintf("  %s has lost %d records", lane, lost))
		if lost == 0 {
			s.t.Errorf("the election took no record from %s", lane)
		}
	}
	loss.Ended = time.Now()
	s.observer.addLoss(loss)
}

// truncateTarget leaves the damage for long enough to be reported. Then it follows docs/runbooks/target-down.md.
func (s *soak) truncateTarget(victim int32, state []soakcheck.Lane, meanwhile func()) {
	loss := soakcheck.Loss{Lanes: lanesNumbered(victim-1, soakPlain, soakTxns, soakCompacted), OnTarget: true, InState: len(state) > 0}
	s.fallBehind(s.target, victim, loss.Lanes, meanwhile)
	had := s.observer.target.records()
	loss.Began = time.Now()
	restore := s.target.electUncleanly(victim, slices.Concat(loss.Lanes, state), func() {})
	loss.Elected = time.Now()
	lasting(s.t, soakcheck.VerdictGrace+2*time.Second, restore)
	s.observer.askForPlan()
	s.repair = func() {
		loss.Repair = time.Now()
		loss.FirstLost = make(map[soakcheck.Lane]int64)
		for lane, log := range s.readLanes(s.target, loss.Lanes).records() {
			lost := slices.DeleteFunc(soakcheck.Vanished(had[lane], log, lane.Topic == soakCompacted), s.lostToApps)
			if len(lost) == 0 {
				continue
			}
			loss.Lacking = append(loss.Lacking, lane)
			source := s.observer.source.of(lane).records
			if i := slices.IndexFunc(source, func(r soakcheck.Record) bool { return r.ID == lost[0].ID }); i >= 0 {
				loss.FirstLost[lane] = source[i].Offset
			}
		}
		if !loss.InState && len(loss.Lacking) < len(loss.Lanes) {
			s.t.Errorf("of %v, the election took records only from %v", loss.Lanes, loss.Lacking)
		}
		loss.Rebuilt = s.rebuildStoppedLanes(loss.InState)
		loss.Ended = time.Now()
		s.observer.addLoss(loss)
	}
}

// fallBehind stops a broker, and returns when each lane has copied a record that was sent since.
func (s *soak) fallBehind(c *soakCluster, broker int32, lanes []soakcheck.Lane, meanwhile func()) {
	s.checkHistory() // the lanes' history ends with the election
	c.setAway(broker, "stopped")
	c.Stop(s.t, broker)
	sent := s.ledger.Len()
	meanwhile()
	for _, lane := range lanes {
		kafkatest.Eventually(s.t, hungAfter, func() (bool, string) {
			copied := s.observer.target.of(lane).records
			return len(copied) > 0 && copied[len(copied)-1].ID > sent, lane.String() + " copies nothing"
		})
	}
}

// electUncleanly makes a stopped broker the leader of partitions, after their last replica in sync was killed. All other
// partitions keep such a replica. restore brings back the killed broker and the partitions' replicas.
func (c *soakCluster) electUncleanly(stale int32, lanes []soakcheck.Lane, leaderless func()) (restore func()) {
	before, last := c.view(c.t.Context()), stale%3+1
	await := func(ok func(partitionView) bool, otherwise func()) {
		c.await(func(p partitionView) bool { return !slices.Contains(lanes, p.lane) || ok(p) }, otherwise)
	}
	for _, replicas := range [][]int32{{last}, {last, stale}} { // Kafka removes no replica while it waits for another one
		c.assign(lanes, func(soakcheck.Lane) []int32 { return replicas })
		await(func(p partitionView) bool { return len(p.Replicas) == len(replicas) }, func() {})
	}
	c.setAway(last, "killed")
	c.Kill(c.t, last)
	leaderless()
	c.bringBack(stale)
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = 1 // unclean
	for topic, ofTopic := range byTopic(lanes) {
		numbers := xslices.Map(ofTopic, func(l soakcheck.Lane) int32 { return l.Partition })
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: numbers})
	}
	await(func(p partitionView) bool { return p.Leader == stale }, func() { c.admin(req, func(kmsg.Response) int16 { return 0 }) })
	c.step(fmt.Sprintf("  %s broker %d is elected uncleanly", c.name, stale))
	return func() {
		c.assign(lanes, func(lane soakcheck.Lane) []int32 { return before.partitions[lane].Replicas })
		c.bringBack(last)
		c.awaitInSync()
	}
}

// rebuildStoppedLanes returns the lanes that it has rebuilt, or adopted because their whole state was lost, once they copy again.
func (s *soak) rebuildStoppedLanes(stateLost bool) (rebuilt []soakcheck.Lane) {
	s.nodes[0].command("status").show(s.t)
	deleteTopic(s.t, s.dst, soakCompacted)
	stopped := s.awaitLanes(func(l api.Lane) bool {
		return l.Reason == "target_lost" || l.Topic != soakCompacted && (l.State == "copying" || l.State == "stopped")
	})
	stateless := xslices.Filter(stopped, func(l api.Lane) bool { return l.Reason == "not_empty" })
	if len(stateless) > 0 && !stateLost {
		s.t.Errorf("the state topic has lost nothing, and these lanes have no state: %+v", stateless)
	}
	for _, topic := range xslices.SortedKeys(stateless, func(l api.Lane) string { return l.Topic }) {
		code := 0
		if slices.ContainsFunc(stopped, func(l api.Lane) bool { return l.Topic == topic && l.Reason != "not_empty" }) {
			code = 5 // done in part: the command refuses the topic's other lanes
		}
		s.nodes[0].command("topics", "adopt", soakLink+":"+topic, "--match", "--yes").show(s.t).want(s.t, code)
	}
	for _, l := range stopped {
		if l.State == "stopped" {
			s.step(fmt.Sprintf("  %s/%d is repaired: %s: %s", l.Topic, l.Partition, l.Reason, l.Detail))
			rebuilt = append(rebuilt, soakcheck.Lane{Topic: l.Topic, Partition: l.Partition})
		}
	}
	s.nodes[0].command("lanes", "rebuild", "--link", soakLink, "--all", "--yes").show(s.t).want(s.t, 0)
	s.awaitLanes(func(l api.Lane) bool { return l.State == "copying" })
	return rebuilt
}

// awaitLanes waits until ok accepts every lane that the link should copy, and returns those.
func (s *soak) awaitLanes(ok func(api.Lane) bool) (lanes []api.Lane) {
	h := s.observer.history()
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) {
		all, err := s.nodes[0].client.Lanes(s.t.Context(), soakLink)
		lanes = xslices.Filter(all, func(l api.Lane) bool { return h.Copies(l.Topic) })
		left := slices.DeleteFunc(slices.Clone(lanes), ok)
		return len(lanes) > 0 && len(left) == 0, fmt.Sprintf("%+v (%v)", left, err)
	})
	return lanes
}
