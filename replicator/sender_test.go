package replicator

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/internal/test/simnet"
	"lockstep/offsetsync"
)

func TestSender_OneBatchOfALaneInARequest(t *testing.T) {
	t.Parallel()
	m, l, _ := newOpenLane(t)
	s := &sender{pool: m.senders, ready: newQueue()}
	feed(t, l, 100, 1, 1, 1, 1, 1)
	first := l.take(s)
	l.settle(first, 10, nil)
	s.ready.push(l) // as if a produce response woke the lane while the request is being filled
	r := s.gather(l)
	if len(r.batches) != 1 {
		t.Fatalf("request holds %d batches of one partition, a broker refuses more than one", len(r.batches))
	}
	if again, ok := s.ready.pop(); !ok || again != l {
		t.Fatal("the lane does not come up again for its next batch")
	}
}

func TestSender_FillsARequestWithManyLanes(t *testing.T) {
	t.Parallel()
	m := newTestManager(t)
	s := &sender{pool: m.senders, ready: newQueue()}
	for p := range int32(sendParts + 10) {
		l := newLane(m, Assignment{Lane: model.Lane{Link: "dr", Topic: "orders", Partition: p}, Identity: model.Identity{DstTopic: "orders", Dst: model.TopicID{1}}}, m.now())
		l.begin(offsetsync.Opening{N: 1, Term: testTerm, Origin: model.Cursor{Src: 100, Dst: 10, SrcEpoch: -1}})
		feed(t, l, 100, 1)
		s.ready.push(l)
	}
	first, _ := s.ready.pop()
	r := s.gather(first)
	if len(r.batches) != sendParts {
		t.Fatalf("request holds %d partitions, want %d", len(r.batches), sendParts)
	}
	left := 0
	for _, ok := s.ready.pop(); ok; _, ok = s.ready.pop() {
		left++
	}
	if left != 10 {
		t.Fatalf("%d lanes wait for the next request, want 10", left)
	}
	req, ok := s.encode(r).(*kmsg.ProduceRequest)
	if !ok || len(req.Topics) != 1 || len(req.Topics[0].Partitions) != sendParts {
		t.Fatalf("request is %+v", req)
	}
	r.batches[0].lane.setTopicsLocked(model.Identity{DstTopic: "without an id"})
	if v := s.encode(r).MaxVersion(); v >= kafka.ProduceByID {
		t.Errorf("a topic without an id may be produced to in version %d", v)
	}
}

func TestSender_BatchesOfOneNameKeepTheirOwnTopicIDs(t *testing.T) {
	t.Parallel()
	var r produceRequest
	for _, id := range []model.TopicID{{8}, {9}} { // a lane of a deleted mirror, and one of its successor
		_, l, s := newOpenLane(t)
		l.setTopicsLocked(model.Identity{DstTopic: "orders", Dst: id})
		feed(t, l, 100, 1)
		r.batches = append(r.batches, l.take(s))
	}
	topics := new(sender).encode(&r).(*kmsg.ProduceRequest).Topics
	if len(topics) != 2 || topics[0].TopicID != [16]byte{8} || topics[1].TopicID != [16]byte{9} {
		t.Errorf("the request has %d topics, the first with id %x", len(topics), topics[0].TopicID)
	}
}

//lockstep:race
func TestSender_AnswersFindTheirLanesByIDOrName(t *testing.T) {
	t.Parallel()
	id := model.TopicID{7}
	resp := kmsg.NewPtrProduceResponse()
	for _, topic := range []struct {
		name string
		id   model.TopicID
		base int64
	}{{"orders", model.TopicID{}, 5}, {"", id, 6}} {
		rt := kmsg.NewProduceResponseTopic()
		rt.Topic, rt.TopicID = topic.name, topic.id
		rp := kmsg.NewProduceResponseTopicPartition()
		rp.Partition, rp.BaseOffset = 1, topic.base
		rt.Partitions = append(rt.Partitions, rp)
		resp.Topics = append(resp.Topics, rt)
	}
	answers := partitionResponses(resp, 0)
	l := &lane{topicState: topicState{id: model.Lane{Partition: 1}}}
	for usually := range 2 * len(answers) { // wherever it is expected
		l.id.Partition = 1
		l.setTopicsLocked(model.Identity{DstTopic: "orders", Dst: model.TopicID{1}})
		if a := responseFor(answers, l.dstPart(), usually); a.err != nil || a.base != 5 {
			t.Fatalf("by name: %+v", a)
		}
		l.setTopicsLocked(model.Identity{DstTopic: "other", Dst: id})
		if a := responseFor(answers, l.dstPart(), usually); a.err != nil || a.base != 6 {
			t.Fatalf("by id: %+v", a)
		}
		l.id.Partition = 2
		if a := responseFor(answers, l.dstPart(), usually); !errors.Is(a.err, errPartitionOmitted) {
			t.Fatalf("found an answer for a partition that was not named: %+v", a)
		}
	}
}

// mutedTarget gives a manager a target whose broker accepts requests and never responds.
func mutedTarget(t *testing.T, m *Manager) {
	t.Helper()
	fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
	proxy := kafkatest.NewProxy(t, fake.ListenAddrs()[0])
	toProxy := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return simnet.Dial(ctx, network, proxy.Addr())
	}
	target := linktest.DialWith(t, config.Cluster{Name: "muted", Brokers: []string{proxy.Addr()}}, kafka.Options{Dialer: toProxy})
	// The connection is there and its versions are known before the broker falls silent, or nothing would be sent at all.
	if _, err := target.Metadata(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := target.Produce().Broker(0).Request(t.Context(), &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000}); err != nil {
		t.Fatal(err)
	}
	m.opt.Target = target
	proxy.Mute(true)
}

// A sender is cancelled with batches of one lane in flight, and one more waiting to be sent. They must be retried in their
// original order.
//
//lockstep:race
func TestSender_GivenUpKeepsTheOrderOfBatches(t *testing.T) {
	t.Parallel()
	m, l, _ := newOpenLane(t)
	mutedTarget(t, m)
	withoutMerging(l)
	feed(t, l, 100, 1, 1, 1, 1, 1, 1)
	const sendWindow = maxInFlight - 1
	l.mu.Lock()
	l.send.acknowledged, l.send.lastTS = true, m.now().UnixMilli()
	l.mu.Unlock()
	m.suspension = newSuspendGuard()
	s := &sender{pool: m.senders, ready: newQueue(), pipe: kafka.NewPipeline(m.opt.Target.Produce(), 0, sendWindow)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); s.run(ctx) }()
	s.ready.push(l)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.send.inflight) == maxInFlight, "the lane has not sent all it may"
	})
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) { return s.pipe.Outstanding() == sendWindow, "requests wait to be sent" })
	cancel()
	<-ended
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseRepairing || len(l.send.queue) != 6 {
		t.Fatalf("phase %d with %d batches, want a repair with all six", l.phase, len(l.send.queue))
	}
	for i, o := range l.send.queue {
		if o.count != int64(i) {
			t.Errorf("batch %d in line is that of count %d", i, o.count)
		}
	}
}
