package e2e

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// Thirty deaths at random moments, of which many fall into opening and recovering.
func TestKill_ThirtyTimes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	seed := seeded(t)
	topics := trafficTopics(t, src, 1)
	x := startTraffic(t, src, topics, seed).dense()
	s := newService(t, linkBetween(src, dst, topics))
	r := rand.New(rand.NewPCG(seed, 100))
	const kills = 30
	for i := range kills {
		s.env = nil
		if i%3 > 0 {
			s.env = []string{stress}
		}
		s.launch()
		rest(t.Context(), 100*time.Millisecond+time.Duration(r.Int64N(int64(1400*time.Millisecond))))
		s.kill()
	}
	s.start()
	x.end()
	s.equal(src, dst, topics...)
	s.stop()
	atMostMarkers(t, dst, topics, kills)
}

// atMostMarkers checks that a lane's target log has no more markers than there were ends that were not clean.
func atMostMarkers(t testing.TB, dst kafkatest.Target, topics []string, unclean int) {
	t.Helper()
	for _, topic := range topics {
		for p := range partitions(t, dst, topic) {
			if n := markers(t, dst, topic, p); n > unclean {
				t.Errorf("%s/%d has %d markers after %d ends that were not clean", topic, p, n, unclean)
			}
		}
	}
}

// The process dies the first time it passes each place where dying could matter, under traffic; the next run recovers.
func TestKill_AtEachFailPoint(t *testing.T) {
	t.Parallel()
	killAt(t, eachFailPoint())
}

func eachFailPoint() map[string]int {
	return map[string]int{
		"after_fetch": 1, "before_plan": 1, "after_plan": 1, "before_send": 1, "after_send": 1, "before_answer": 1,
		"before_state": 1, "after_state": 1, "before_open": 1, "after_open": 1, "before_seal": 1, "after_seal": 1, "after_take": 1,
		"after_merge": 1, "after_extra_send": 1,
	}
}

// The same after the process has run for a while, at the places that it passes more than once.
func TestKill_AtEachFailPointLater(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	killAt(t, map[string]int{
		"after_fetch": 15, "before_plan": 12, "after_plan": 12, "before_send": 25, "after_send": 25, "before_answer": 25,
		"before_state": 3, "after_state": 3, "before_open": 2, "after_open": 2,
	})
}

// killAt has the process die once at each fail point, at the given pass, and compares both clusters after each restart.
func killAt(t *testing.T, passes map[string]int) {
	t.Helper()
	killAtUnder(t, passes, nil, (*service).equal)
}

// killAtUnder is killAt for a link with further settings, and a comparison that suits them.
func killAtUnder(t *testing.T, passes map[string]int, settings []string, equal func(s *service, src, dst kafkatest.Target, topics ...string)) {
	t.Helper()
	src, dst := pair(t)
	topics := trafficTopics(t, src, 1)
	late := kafkatest.TopicName(t) + "-late-"
	x := startTraffic(t, src, topics, seeded(t))
	c := linkBetween(src, dst, topics, settings...)
	c.links[0].include = append(c.links[0].include, beginning(late))
	s := newService(t, c)
	s.env = []string{stress}
	s.launch("LOCKSTEP_FAILPOINT=before_open:1") // the very first opening of all
	s.diesByItself(t, "before_open:1")
	s.start()
	s.reached(stableEnds(t, src, topics...))
	s.kill() // so that the next start has to seal
	for name, pass := range passes {
		point := fmt.Sprintf("%s:%d", name, pass)
		x.rush()
		s.launch("LOCKSTEP_FAILPOINT=" + point)
		if pass == 2 { // a second opening needs another topic
			s.awaitReady(s.now())
			topics = append(topics, kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprint(late, len(topics))}))
			kafkatest.Produce(t, src, topics[len(topics)-1], 0, kafkatest.Records(30, uint64(len(topics))))
		}
		s.diesByItself(t, point)
		s.start()
		x.paused(func() { equal(s, src, dst, topics...) })
		s.kill()
	}
	s.start()
	x.end()
	equal(s, src, dst, topics...)
	s.stop()
}

// diesByItself waits for the end at a fail point.
func (s *service) diesByItself(t *testing.T, point string) {
	t.Helper()
	p := s.now()
	if _, ok := p.wait(20 * time.Second); !ok {
		t.Errorf("fail point %s was not reached", point)
		s.kill()
		return
	}
	if !p.killedItself() {
		t.Fatalf("the run with fail point %s ended with exit code %d", point, p.cmd.ProcessState.ExitCode())
	}
}

// Twenty clean restarts under traffic leave no trace on the target, and three without traffic leave every end alone.
func TestRestart_CleanMovesNoTargetEnd(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	seed := seeded(t)
	topics := trafficTopics(t, src, 1)
	x := startTraffic(t, src, topics, seed).dense()
	s := newService(t, linkBetween(src, dst, topics))
	r := rand.New(rand.NewPCG(seed, 100))
	for range 20 {
		s.start()
		rest(t.Context(), time.Duration(r.Int64N(int64(time.Second))))
		s.stop()
	}
	x.end()
	s.start()
	s.equal(src, dst, topics...)
	s.stop()
	atMostMarkers(t, dst, topics, 0)
	was := logEnds(t, dst, topics...)
	for range 3 {
		s.start()
		s.equal(src, dst, topics...)
		s.stop()
	}
	was.unchanged(t, logEnds(t, dst, topics...))
}

// The same without traffic, quickly.
func TestRestart_IdleSourceMovesNoTargetEnd(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	some := sequel()
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3})
	kafkatest.Produce(t, src, topic, 0, some(500), kafkatest.ProduceOptions{BatchRecords: 50})
	kafkatest.Produce(t, src, topic, 1, some(200), kafkatest.ProduceOptions{Txn: kafkatest.Commit, BatchRecords: 50})
	kafkatest.Produce(t, src, topic, 1, some(100), kafkatest.ProduceOptions{Txn: kafkatest.Abort}) // partition 2 is empty
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.equal(src, dst, topic)
	was := logEnds(t, dst, topic)
	for range 3 {
		s.stop()
		s.start()
		s.equal(src, dst, topic)
	}
	was.unchanged(t, logEnds(t, dst, topic))
	kafkatest.Produce(t, src, topic, 1, some(10))
	s.equal(src, dst, topic)
	s.kill()
	s.start()
	s.equal(src, dst, topic)
	s.stop()
}

// A stop may come at any moment, also while topics are made and positions are established: it is a clean end all the same.
func TestRestart_StopWhileOpening(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := rand.New(rand.NewPCG(seeded(t), 1))
	prefix := kafkatest.TopicName(t) + "-"
	cl := ownClient(t, src)
	some := sequel()
	c := linkBetween(src, dst, nil)
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c)
	s.repeats = 25 // one line for each lane is allowed
	var topics []string
	for i := range 12 {
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprint(prefix, i), Partitions: 5})
		topics = append(topics, topic)
		for _, topic := range topics {
			put(t, cl, topic, int32(i%5), some(20))
		}
		s.launch()
		s.awaitListening()
		rest(t.Context(), time.Duration(r.Int64N(int64(600*time.Millisecond))))
		s.stop()
	}
	s.start()
	s.equal(src, dst, topics...)
	s.stop()
	atMostMarkers(t, dst, topics, 0)
}
