package cli

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/feature/clients"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// useConsumerProtocol makes app a group of the consumer protocol on the source, and lets the link store that.
func (s *lossScene) useConsumerProtocol() {
	s.Helper()
	if failed := clients.UseConsumerProtocol(s.Context(), linktest.Dial(s.T, "a", s.src), []string{"app"}); len(failed) > 0 {
		s.Fatal(failed)
	}
	s.run(ui.ExitOK, "run --once")
}

func (s *lossScene) wantGroupOnTarget(groupType, state string) {
	s.Helper()
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(s.Context(), s.dst.Admin())
	if err != nil || len(resp.Groups) != 1 || !strings.EqualFold(resp.Groups[0].GroupType, groupType) || resp.Groups[0].GroupState != state {
		s.Errorf("the target lists %+v (%v), want a %s group in state %s", resp, err, groupType, state)
	}
	offsets, err := kadm.NewClient(s.dst.Admin()).FetchOffsets(s.Context(), "app")
	if got, _ := offsets.Lookup("one", 0); err != nil || got.At != 10 {
		s.Errorf("the group is at offset %d (%v), want 10", got.At, err)
	}
}

//lockstep:race
func TestGroupProtocol_IsGivenWithoutTheSource(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.run(ui.ExitOK, "failover plan dr", "as with assign() (app)")
		s.useConsumerProtocol()
		s.sourceDown.Store(true)
		if plan := s.run(ui.ExitOK, "failover plan dr", "gives 1 the consumer protocol"); strings.Contains(plan, "assign()") {
			s.Error("the plan still names the group as one without members")
		}
		s.wantGroupOnTarget("classic", "Empty")
		s.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Err: kerr.CoordinatorLoadInProgress, Count: 2})
		s.run(ui.ExitOK, "failover run dr --yes", "1 with the consumer protocol")
		s.wantGroupOnTarget("consumer", "Empty")
	})
}

func TestGroupProtocol_FailureOnlyWarns(t *testing.T) {
	t.Parallel()
	for _, err := range []*kerr.Error{kerr.UnsupportedVersion, kerr.CoordinatorLoadInProgress} {
		simulateLoss(t, func(s *lossScene) {
			s.useConsumerProtocol()
			s.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe}, Err: err, Count: -1})
			if warns := strings.Contains(s.run(ui.ExitOK, "failover plan dr"), "cannot get the consumer protocol"); warns == err.Retriable {
				s.Errorf("the plan warns of %v: %t", err, warns)
			}
			s.run(ui.ExitOK, plannedRun, "done, 8 of 8", "Warning: restart the members of app")
			s.run(ui.ExitOK, "failover status dr", "Warning: restart the members of app")
		})
	}
}

//lockstep:race
func TestGroupProtocol_LeavesClassicMembersAlone(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.useConsumerProtocol()
		defer s.join(s.dst, "one").Close()
		s.run(ui.ExitOK, "failover run dr --yes", "members of another protocol")
		s.wantGroupOnTarget("classic", "Stable")
	})
}

// copyFromProducer copies a batch of that producer id and age in topic one.
func (s *lossScene) copyFromProducer(id int64, age time.Duration) {
	s.Helper()
	s.produceAs(id, "one", age)
	s.run(ui.ExitOK, "run --once")
}

func (s *lossScene) produceAs(id int64, topic string, age time.Duration) {
	s.Helper()
	batch := kafkatest.NewBatch(id, 0, 0, 1).At(time.Now().Add(-age).UnixMilli())
	if code := kafkatest.ProduceRaw(s.T, s.src, topic, 0, batch.Bytes()).ErrorCode; code != 0 {
		s.Fatal(kerr.ErrorForCode(code))
	}
}

// countProducerIDs lets a cluster hand out ids from 0 on as Kafka does.
func countProducerIDs(c *kafkatest.Fake) (next *atomic.Int64) {
	next = new(atomic.Int64)
	c.ControlKey(kmsg.InitProducerID.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if r.(*kmsg.InitProducerIDRequest).TransactionalID != nil {
			return nil, nil, false
		}
		return &kmsg.InitProducerIDResponse{Version: r.GetVersion(), ProducerID: next.Add(1) - 1}, nil, true
	})
	return next
}

func TestProducerIDs_MovePastTheSourceOrWarn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		id          int64
		plan, run   string
		least, most int64
	}{
		{77, "move its producer ids past 77", "new producer ids are above 77", 1077, 1400},
		{60_000, "the limit is 50,000", "Warning: restart all idempotent producers", 0, 10},
	} {
		simulateLoss(t, func(s *lossScene) {
			s.run(ui.ExitOK, "failover plan dr", "idempotent producers, since no producer id of the source is stored")
			s.copyFromProducer(c.id, 0)
			s.run(ui.ExitOK, "run --once") // which fetches no batch
			s.sourceDown.Store(true)
			next := countProducerIDs(s.dst)
			s.run(ui.ExitOK, "failover plan dr", "safe: yes", c.plan)
			s.run(ui.ExitOK, "failover run dr --yes", c.run)
			if got := next.Load(); got < c.least || got > c.most {
				s.Errorf("the next producer id is %d, want %d to %d", got, c.least, c.most)
			}
		})
	}
}

func TestSharedProducerID_IsFencedAfterACleanStop(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age            time.Duration
		denied, fenced bool
		says           string
	}{
		"running":   {fenced: true, says: "producers of one, where one has Lockstep's producer id"},
		"long gone": {age: 8 * 24 * time.Hour, says: "3 lanes that stopped cleanly"},
		"denied":    {denied: true, says: "Warning: restart the producers of one"},
	} {
		t.Run(name, func(t *testing.T) {
			simulateLoss(t, func(s *lossScene) {
				s.copyFromProducer(kafkatest.Headers(s.T, s.dst, "one", 0, 0)[0].PID, c.age)
				end := kafkatest.End(s.T, s.dst, "one", 0)
				if c.denied {
					s.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.WriteTxnMarkers, kmsg.AddPartitionsToTxn}, Err: kerr.ClusterAuthorizationFailed, Count: -1})
				}
				s.run(ui.ExitOK, plannedRun, c.says)
				if fenced := kafkatest.End(s.T, s.dst, "one", 0) > end; fenced != c.fenced {
					s.Errorf("the mirror ends in a marker: %t, want %t", fenced, c.fenced)
				}
				s.run(ui.ExitOK, "verify dr")
				s.run(ui.ExitOK, "failback run dr --yes --quiet 10ms")
				s.run(ui.ExitOK, "run --once")
				if plan := s.run(ui.ExitOK, "failover plan back --planned", "lockstep runbook applications"); strings.Contains(plan, "librdkafka") {
					s.Errorf("the plan names a library of which nothing is known:\n%s", plan)
				}
			})
		})
	}
}

// withdrawCleanEnd stores the topic's last cursor as that of a running lane, and returns a function that stores it as clean again.
func (s *lossScene) withdrawCleanEnd(topic string) (restore func()) {
	s.Helper()
	state := statelog.Topic("dr")
	for partition := range int32(statelog.Partitions) {
		for _, r := range slices.Backward(kafkatest.Read(s.T, s.dst, state, partition, false)) {
			if value := string(r.Value); strings.Contains(string(r.Key), topic) && strings.Contains(value, `"clean":true`) {
				store := func(value string) {
					kafkatest.Produce(s.T, s.dst, state, partition, []*kgo.Record{{Key: r.Key, Value: []byte(value), Headers: r.Headers}})
				}
				store(strings.Replace(value, `"clean":true`, `"clean":false`, 1))
				return func() { store(value) }
			}
		}
	}
	s.Fatalf("%s has no clean end", topic)
	return nil
}

// The clean end of topic two arrives while the run fences topic one.
//
//lockstep:race
func TestSharedProducerID_IsFencedInALaneThatStopsLate(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		id := kafkatest.Headers(s.T, s.dst, "one", 0, 0)[0].PID
		s.produceAs(id, "two", 0)
		s.copyFromProducer(id, 0)
		restore := sync.OnceFunc(s.withdrawCleanEnd("two"))
		s.dst.ControlKey(kmsg.WriteTxnMarkers.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			s.dst.SleepControl(func() {
				restore()
				<-time.After(time.Second) // simulated, so the run has read the record by then
			})
			return nil, nil, false
		})
		s.run(ui.ExitOK, "failover run dr --yes --force")
		for _, topic := range []string{"one", "two"} {
			if batches := kafkatest.Headers(s.T, s.dst, topic, 0, 0); !batches[len(batches)-1].Control() {
				s.Errorf("%s does not end in a marker", topic)
			}
		}
	})
}

//lockstep:race
func TestProducerIDs_OutliveTheirLane(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.copyFromProducer(77, 0)
		s.editFile("one, two", "two")
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr", "producer ids past 77")
	})
}

// addQuietProducer selects a new topic four. The source lists a producer there of which the lane fetches no batch, as after an
// upgrade or an adoption. It returns an error instead while failing is true.
func (s *lossScene) addQuietProducer(id int64) (failing *atomic.Bool) {
	s.Helper()
	kafkatest.Topic(s.T, s.src, kafkatest.TopicOptions{Name: "four", Partitions: 1})
	s.produceAs(77, "four", 0)
	s.editFile("three]", "three, four]")
	failing = new(atomic.Bool)
	s.src.ControlKey(kmsg.DescribeProducers.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.src.KeepControl()
		partition := kmsg.DescribeProducersResponseTopicPartition{ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			{ProducerID: id, LastTimestamp: time.Now().UnixMilli(), CurrentTxnStartOffset: -1}}}
		if failing.Load() {
			partition = kmsg.DescribeProducersResponseTopicPartition{ErrorCode: kerr.UnknownServerError.Code}
		}
		resp := r.ResponseKind().(*kmsg.DescribeProducersResponse)
		for _, topic := range r.(*kmsg.DescribeProducersRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.DescribeProducersResponseTopic{Topic: topic.Topic, Partitions: []kmsg.DescribeProducersResponseTopicPartition{partition}})
		}
		return resp, nil, true
	})
	return failing
}

func TestProducerIDs_AreInDoubtUntilTheSourceListsThem(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		failing := s.addQuietProducer(5000)
		failing.Store(true)
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr", "safe: yes", "producer ids past 77", "idempotent producers of four, since the source has not listed them")
		for _, fails := range []bool{false, true} { // one list is enough
			failing.Store(fails)
			s.run(ui.ExitOK, "run --once")
			if strings.Contains(s.run(ui.ExitOK, "failover plan dr", "producer ids past 5000"), "listed") {
				s.Error("the plan still doubts the producer ids")
			}
		}
	})
}

func TestProducerIDs_AreListedAfterALongFailure(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		failing := s.addQuietProducer(5000)
		failing.Store(true)
		time.AfterFunc(10*time.Second, func() { failing.Store(false) })
		p := servicetest.StartBetween(s.T, s.src, s.dst, strings.ReplaceAll(sharedLinks, "three]", "three, four]"))
		awaitService(s.T, p, "failover plan dr -o json", "past 5000")
	})
}

func TestSharedProducerID_OfAQuietProducer(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.addQuietProducer(kafkatest.Headers(s.T, s.dst, "one", 0, 0)[0].PID)
		s.run(ui.ExitOK, "run --once")
		s.run(ui.ExitOK, "failover plan dr", "producers of four, where one has Lockstep's producer id")
	})
}
