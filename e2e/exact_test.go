package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const wholeTransactions = "transactions: whole"

// awaitCut waits until the link has a cut of whole transactions from after the call.
func (s *service) awaitCut() {
	s.t.Helper()
	since := time.Now()
	s.awaitCutThat(func(c *model.LinkCut) bool { return c.Whole && c.At.After(since) })
}

func (s *service) awaitCutThat(ok func(*model.LinkCut) bool) {
	s.t.Helper()
	kafkatest.Eventually(s.t, time.Minute, func() (bool, string) {
		links, err := s.client.Links(s.t.Context())
		if err != nil || len(links) == 0 {
			return false, fmt.Sprint(err)
		}
		c := links[0].SafeToFailOver.Transactions
		return c != nil && ok(c), fmt.Sprintf("%+v", c)
	})
}

// counting is a Kafka Streams count whose source is lost, again and again.
type counting struct {
	src, dst *kafkatest.Cluster
	counter  *kafkatest.Java
	random   *rand.Rand
}

func newCounting(t *testing.T) *counting {
	t.Helper()
	return &counting{dst: kafkatest.Start(t, kafkatest.Options{}), counter: kafkatest.NewJavaExactCounter(t), random: rand.New(rand.NewPCG(seeded(t), 0))}
}

// disaster is how one round goes.
type disaster struct {
	whole, threeNodes, nodesDie bool
	otherDies                   bool // an application outside the link, inside a transaction
	needsAppends                bool // the moment is one at which the lanes have not sent all of the cut
}

// round kills the source at a random moment, fails over, and lets the application continue on the target. noPrefix says that the
// failover appended records after some that it left out.
func (c *counting) round(t *testing.T, d disaster) (exact, noPrefix bool) {
	t.Helper()
	c.src = kafkatest.Start(t, kafkatest.Options{}) // a single broker can come back from a crash with a hanging transaction
	prefix := "r" + kafkatest.Nonce(6) + "."
	kafkatest.Topic(t, c.src, kafkatest.TopicOptions{Name: prefix + "words", Partitions: 4})
	nodes := c.startNodes(t, prefix, d)
	producer := kafkatest.NewClient(t, c.src, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(0))
	stop := repeatUntilStopped(t, 3*time.Millisecond, func(n int) error {
		producer.TryProduce(t.Context(), &kgo.Record{Topic: prefix + "words", Value: fmt.Append(nil, "word", n%101)}, nil)
		return nil
	})
	kill := c.counter.StartCounting(t, c.src, prefix+"count", prefix+"words")
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
		return committed(t, c.dst, prefix+"count")[prefix+"count-counts-repartition"][0].At > 100, "the application has no offset on the target"
	})
	if d.otherDies {
		dieInEveryOffsetsPartition(t, c.src)
	}
	if d.whole {
		nodes[0].awaitCut()
	}
	rest(t.Context(), time.Duration(c.random.IntN(3000))*time.Millisecond)
	if d.needsAppends {
		nodes[0].freezeBeforeCut()
	}
	for _, s := range nodes {
		if d.nodesDie {
			s.kill()
		}
	}
	c.src.Kill(t, 1)
	kill()
	stop()
	producer.Close()
	run := nodes[0].command("failover", "run", nodes[0].link(), "--yes", "--force").show(t).want(t, 0)
	if d.whole {
		run.says(t, "transactions are whole")
	}
	noPrefix = strings.Contains(nodes[0].command("gaps").want(t, 0).stdout, model.GapLeftOut)
	for _, s := range nodes {
		if !d.nodesDie {
			s.stop()
		}
	}
	return countsExactly(t, c.counter, c.dst, prefix), noPrefix
}

// freezeBeforeCut freezes the node while its mirrors lack records of the newest cut.
func (s *service) freezeBeforeCut() {
	s.t.Helper()
	kafkatest.Eventually(s.t, time.Minute, func() (bool, string) {
		s.now().freeze(s.t)
		plan := s.command("failover", "plan", s.link()).stdout
		if strings.Contains(plan, "up to the cut") && !strings.Contains(plan, "appends 0 ") {
			return true, ""
		}
		s.now().thaw(s.t)
		s.awaitCut()
		return false, plan
	})
}

func (c *counting) startNodes(t *testing.T, prefix string, d disaster) []*service {
	t.Helper()
	base := linkBetween(c.src, c.dst, nil)
	base.links[0] = linkConf{name: linkName(), include: []string{beginning(prefix)}}
	if d.whole {
		base.links[0].more = []string{wholeTransactions}
	}
	if !d.threeNodes {
		return []*service{newService(t, base).start()}
	}
	three := &trio{t: t, src: c.src, dst: c.dst}
	three.filesOf(base)
	three.start(0, 1, 2)
	return three.nodes
}

func TestExact_KafkaStreamsInTenFailovers(t *testing.T) {
	kafkatest.Long(t)
	c := newCounting(t)
	for i := range 10 {
		d := disaster{whole: true, nodesDie: i%2 == 0, otherDies: i%3 != 0, threeNodes: i%5 == 2}
		exact, noPrefix := c.round(t, d)
		t.Logf("round %d, %+v: exact %t, no prefix %t", i, d, exact, noPrefix)
		if !exact {
			t.Fatal("the counts are wrong")
		}
	}
}

func TestPending_KafkaStreamsAtACutThatIsNoPrefix(t *testing.T) {
	kafkatest.Long(t)
	c := newCounting(t)
	for range 5 {
		exact, noPrefix := c.round(t, disaster{whole: true, nodesDie: true, needsAppends: true})
		if !exact {
			t.Fatal("the counts are wrong")
		}
		if noPrefix {
			return
		}
	}
	t.Error("every cut was a prefix of its partitions, so the load proves too little")
}

func TestPending_KafkaStreamsIsWrongWithoutTheOption(t *testing.T) {
	kafkatest.Long(t)
	c := newCounting(t)
	for range 3 {
		if exact, _ := c.round(t, disaster{nodesDie: true}); !exact {
			return
		}
	}
	t.Error("the counts are exact without the option too, so the load proves nothing")
}
