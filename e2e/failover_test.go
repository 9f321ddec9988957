package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// The source dies under traffic. One command lets the target take over; consumers go on at the very record, writers work, and
// what the report calls missing is what is missing.
func TestFailover_SourceGone(t *testing.T) {
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{})
	topics := trafficTopics(t, src, 1)
	x := startTraffic(t, src, topics, seeded(t)).dense()
	group := groupName("billing")
	c := linkBetween(src, dst, topics)
	c.links[0].more = []string{keeping(group)}
	s := newService(t, c).start()
	s.reached(stableEnds(t, src, topics...))
	half := stableEnds(t, src, topics[0])[topics[0]][0] / 2
	stand(t, src, group, at(topics[0], 0, half))
	s.awaitSynced(group, groupPatience)
	next := kafkatest.Read(t, src, topics[0], 0, true)[half]
	s.command("failover", "plan", s.link()).want(t, 0).show(t)

	x.dies()
	src.Kill(t, 1)
	s.command("failover", "run", s.link(), "--yes", "--reason", "the primary is gone").want(t, 0).show(t)
	s.command("status").show(t)
	s.command("failover", "list", s.link()).want(t, 0).show(t)
	run := s.failoverRun()
	if run.State != model.RunDone || len(run.Unsealed) > 0 {
		t.Errorf("the run is %s, unsealed %v", run.State, run.Unsealed)
	}
	if got := nextRead(t, dst, group, topics[0]); string(got.Value) != string(next.Value) {
		t.Errorf("the group goes on at %s, want the record of source offset %d", got.Value, next.Offset)
	}
	kafkatest.Produce(t, dst, topics[0], 0, kafkatest.Records(3, 1))
	src.Restart(t, 1)
	x.drain()
	for _, topic := range topics {
		kafkatest.AwaitLeaders(t, src, topic)
	}
	s.lostWhatItSays(src, dst, topics)
	kafkatest.Produce(t, src, topics[0], 1, dated(1, time.Now()))
	s.command("failover", "status", s.link()).want(t, 0).says(t, "split_brain").show(t)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		l := s.linkStatus()
		return l.State == api.LinkStateFailedOver && l.Reason == "split_brain", l.State + " " + l.Reason
	})
}

// lostWhatItSays compares what the status of a failover calls lost with what the source has and the target has not.
func (s *service) lostWhatItSays(src, dst kafkatest.Target, topics []string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 2*time.Minute, func() (bool, string) { // a transaction that was open when the source died ends later
		err := abortHanging(s.t.Context(), kadm.NewClient(src.Admin()), topics)
		stable, all := stableEnds(s.t, src, topics...), logEnds(s.t, src, topics...)
		return maps.EqualFunc(stable, all, slices.Equal), fmt.Sprintf("stable ends are %v, ends %v; aborting: %v", stable, all, err)
	})
	a := s.aftermath()
	says := make(map[string]model.Lost)
	for _, l := range a.Lost {
		says[laneKey(l.Topic, l.Partition)] = l
	}
	for _, topic := range topics {
		for p := range partitions(s.t, src, topic) {
			there := make(map[string]bool)
			for _, r := range kafkatest.Read(s.t, dst, topic, p, true) {
				there[identityOf(r)] = true
			}
			lost := says[laneKey(topic, p)]
			// The traffic goes on when the source is back, with records that it had kept meanwhile, or ends its transactions: what
			// stands behind the first entry since is no loss, but a split brain.
			since := endSince(s.t, src, topic, p, a.Run.Began)
			for _, r := range kafkatest.Read(s.t, src, topic, p, true) {
				within := lost.To != nil && r.Offset >= lost.From && r.Offset < *lost.To
				if here := there[identityOf(r)]; here && within || !here && !within && r.Offset < since {
					s.t.Fatalf("%s/%d: source offset %d of %s is on the target: %v; the report says that offsets from %d up to %s are lost",
						topic, p, r.Offset, r.Timestamp, here, lost.From, offset(lost.To))
				}
			}
		}
	}
}

// abortHanging aborts the open transactions that no coordinator will end, as an operator does with kafka-transactions.sh. A
// broker that is killed under traffic sometimes leaves one.
func abortHanging(ctx context.Context, admin *kadm.Client, topics []string) error {
	set := kadm.TopicsSet{}
	for _, topic := range topics {
		set.Add(topic)
	}
	producers, err := admin.DescribeProducers(ctx, set)
	if err != nil {
		return err
	}
	for _, p := range producers.SortedProducers() {
		if p.CurrentTxnStartOffset < 0 {
			continue
		}
		known, err := admin.ListTransactions(ctx, []int64{p.ProducerID}, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
		if err != nil {
			return err
		}
		if len(known) > 0 {
			continue
		}
		marker := kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0)}
		marker.Topics.Add(p.Topic, p.Partition)
		if _, err := admin.WriteTxnMarkers(ctx, marker); err != nil {
			return err
		}
	}
	return nil
}

// endSince is the offset of a log's first entry, markers included, that is not older than a time; its end when there is none.
func endSince(t testing.TB, c kafkatest.Target, topic string, p int32, at time.Time) int64 {
	t.Helper()
	got, err := kadm.NewClient(c.Admin()).ListOffsetsAfterMilli(t.Context(), at.UnixMilli(), topic)
	o, ok := got.Lookup(topic, p)
	if err != nil || !ok || o.Err != nil {
		t.Fatalf("look %s/%d up by time: %v, %v", topic, p, err, o.Err)
	}
	return o.Offset
}

func (s *service) linkStatus() api.Link {
	s.t.Helper()
	ls, err := s.client.Links(s.t.Context())
	if err != nil || len(ls) == 0 {
		s.t.Fatal(err)
	}
	return ls[0]
}

// failoverRun returns the link's newest run.
func (s *service) failoverRun() model.FailoverRun {
	s.t.Helper()
	return s.aftermath().Run
}

// show prints what a command said, so that a run of the test can be read.
func (r result) show(t testing.TB) result {
	t.Helper()
	t.Log(fmt.Sprint(r))
	return r
}
