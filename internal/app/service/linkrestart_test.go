package service_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// startTwoLinks returns when dr has copied five records. The other link keeps the process alive if dr fails.
func startTwoLinks(t *testing.T) *servicetest.Node {
	t.Helper()
	p := servicetest.Start(t, servicetest.LinkLine("dr", "orders")+servicetest.LinkLine("other", "none"))
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
	p.Await("dr:orders/0 copying at 5")
	return p
}

// onStateFetch lets respond answer fetches of the first partition of dr's state topic, if it returns true.
func onStateFetch(p *servicetest.Node, respond func(*kmsg.FetchResponseTopicPartition) bool) {
	id := p.Dst.TopicInfo(statelog.Topic("dr")).TopicID
	p.Dst.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		p.Dst.KeepControl()
		req, part := r.(*kmsg.FetchRequest), kmsg.NewFetchResponseTopicPartition()
		if len(req.Topics) == 0 || req.Topics[0].TopicID != id || req.Topics[0].Partitions[0].Partition != 0 || !respond(&part) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
		return resp, nil, true
	})
}

func diverge(part *kmsg.FetchResponseTopicPartition) {
	part.DivergingEpoch.Epoch, part.DivergingEpoch.EndOffset = 0, 1
}

func TestLink_RestartsAfterItsStateTopicWasTruncated(t *testing.T) {
	t.Parallel()
	for name, truncate := range map[string]func(*kmsg.FetchResponseTopicPartition){
		"the log diverged": diverge,
		"the log is short": func(part *kmsg.FetchResponseTopicPartition) { part.ErrorCode = kerr.OffsetOutOfRange.Code },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := startTwoLinks(t)
				var told atomic.Bool
				onStateFetch(p, func(part *kmsg.FetchResponseTopicPartition) bool {
					truncate(part)
					return !told.Swap(true)
				})
				kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return strings.Contains(p.Log(), "unclean election"), p.Log() })
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
				p.Await("dr:orders/0 copying at 10")
				kafkatest.MustEqual(t, p.Src, p.Dst, []kafkatest.Pair{{Src: "orders", Dst: "orders"}})
			})
		})
	}
}

// loseStateRecord removes a record from the first partition of dr's state topic, and then tells its reader of a truncation.
// kfake cannot remove the end of a log, so a tombstone is written while the reader is refused.
func loseStateRecord(t *testing.T, p *servicetest.Node, key string) {
	t.Helper()
	var refused, removed, told atomic.Bool
	onStateFetch(p, func(part *kmsg.FetchResponseTopicPartition) bool {
		if !removed.Load() {
			refused.Store(true)
			part.ErrorCode = kerr.NotLeaderForPartition.Code
			return true
		}
		diverge(part)
		return !told.Swap(true)
	})
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return refused.Load(), "the state topic is not read" })
	kafkatest.Produce(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition, []*kgo.Record{{Key: []byte(key)}})
	removed.Store(true)
}

func TestLink_RestoresTheHoldsThatItsStateTopicLost(t *testing.T) {
	t.Parallel()
	failOver := func(topics ...string) func(*testing.T, *servicetest.Node) string {
		return func(t *testing.T, p *servicetest.Node) string {
			run, err := p.Client.Failover(t.Context(), "dr", api.FailoverRequest{Options: model.FailoverOptions{Topics: topics}, Force: true})
			if err != nil {
				t.Fatal(err)
			}
			return statelog.Key("stop", run.ID)
		}
	}
	pause := func(t *testing.T, p *servicetest.Node) (key string) {
		if _, err := p.Client.Order(t.Context(), "dr", model.Order{Kind: model.OrderPause, By: "test"}); err != nil {
			t.Fatal(err)
		}
		for _, r := range kafkatest.Read(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition, true) {
			if strings.HasPrefix(string(r.Key), "pause/") {
				key = string(r.Key)
			}
		}
		return key
	}
	for name, hold := range map[string]func(*testing.T, *servicetest.Node) (key string){
		"the pause of the link": pause, "the failover of orders": failOver("orders"), "the failover of the link": failOver(),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				links := servicetest.LinkLine("dr", "orders, payments")
				p := servicetest.Start(t, links)
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "payments"})
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
				p.Await("dr:orders/0 copying at 5", "dr:payments/0 copying at 0")
				loseStateRecord(t, p, hold(t, p))
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
				<-time.After(10 * time.Second) // a link without the hold would copy meanwhile
				if !strings.Contains(p.Log(), name) {
					t.Errorf("the log does not name it:\n%s", p.Log())
				}
				p.Stop()
				p.Run(links)
				<-time.After(10 * time.Second)
				if n := len(kafkatest.Read(t, p.Dst, "orders", 0, true)); n != 5 {
					t.Errorf("the mirror has %d records, want 5\n%s", n, p.Log())
				}
			})
		})
	}
}

// The brokers get a new password at each of the logins of a link's start, and Lockstep five seconds later.
func TestLink_StartsDespiteRejectedLogins(t *testing.T) {
	t.Parallel()
	for first := range int32(6) {
		t.Run(fmt.Sprint("from login ", first+1), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src := kafkatest.NewFake(t, kfake.NumBrokers(1))
				dst := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("b"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "lockstep", "secret"))
				kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
				kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 1))
				var logins atomic.Int32
				var renewed time.Time
				dst.ControlKey(kmsg.SASLAuthenticate.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
					dst.KeepControl()
					if logins.Add(1) == first+1 {
						renewed = time.Now().Add(5 * time.Second)
					}
					resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
					resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
					return resp, nil, time.Now().Before(renewed)
				})
				p := servicetest.StartWithLogin(t, src, dst, servicetest.LinkLine("dr", "orders"), "lockstep", "secret")
				p.Await("dr:orders/0 copying at 5")
				if logins.Load() <= first {
					t.Errorf("the start needed only %d logins", logins.Load())
				}
			})
		})
	}
}
