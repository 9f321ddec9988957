package service_test

import (
	"fmt"
	"regexp"
	"slices"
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
	"lockstep/internal/base/xslices"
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
	onStateFetchAt(p, func(_ int64, part *kmsg.FetchResponseTopicPartition) bool { return respond(part) })
}

// onStateFetchAt also passes the offset that is requested.
func onStateFetchAt(p *servicetest.Node, respond func(int64, *kmsg.FetchResponseTopicPartition) bool) {
	id := p.Dst.TopicInfo(statelog.Topic("dr")).TopicID
	p.Dst.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		p.Dst.KeepControl()
		req, part := r.(*kmsg.FetchRequest), kmsg.NewFetchResponseTopicPartition()
		if len(req.Topics) == 0 || req.Topics[0].TopicID != id || req.Topics[0].Partitions[0].Partition != 0 ||
			!respond(req.Topics[0].Partitions[0].FetchOffset, &part) {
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

// loseStateRecords removes records from the first partition of dr's state topic, and then tells its reader of a truncation.
// kfake cannot remove the end of a log, so tombstones are written while the reader is refused. Only one reader is told, so the
// node must have no other link, which would read the topic too.
func loseStateRecords(t *testing.T, p *servicetest.Node, keys ...string) {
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
	tombstones := xslices.Map(keys, func(key string) *kgo.Record { return &kgo.Record{Key: []byte(key)} })
	kafkatest.Produce(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition, tombstones)
	removed.Store(true)
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return strings.Contains(p.Log(), "lost records"), p.Log() })
}

// stateKeys returns the keys in the first partition of dr's state topic that match a pattern. There must be one.
func stateKeys(t *testing.T, p *servicetest.Node, pattern string) (keys []string) {
	t.Helper()
	matches := regexp.MustCompile(pattern)
	for _, r := range kafkatest.Read(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition, true) {
		if matches.Match(r.Key) {
			keys = append(keys, string(r.Key))
		}
	}
	if len(keys) == 0 {
		t.Fatalf("no key matches %s", pattern)
	}
	return keys
}

func orderLink(t *testing.T, p *servicetest.Node, kind model.OrderKind) {
	t.Helper()
	if _, err := p.Client.Order(t.Context(), "dr", model.Order{Kind: kind, By: "test"}); err != nil {
		t.Fatal(err)
	}
}

func TestLink_RestoresALostResume(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
		p.Await("dr:orders/0 copying at 5")
		orderLink(t, p, model.OrderPause)
		orderLink(t, p, model.OrderResume)
		loseStateRecords(t, p, stateKeys(t, p, "/lifted$")...)
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
		p.Await("dr:orders/0 copying at 10")
	})
}

func TestLink_RestoresALostRun(t *testing.T) {
	t.Parallel()
	for name, topics := range map[string][]string{"wave": {"orders"}, "link": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				links := servicetest.LinkLine("dr", "orders, payments")
				p := servicetest.Start(t, links)
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "payments"})
				p.Await("dr:orders/0 copying at 0", "dr:payments/0 copying at 0")
				run, err := p.Client.Failover(t.Context(), "dr", api.FailoverRequest{Options: model.FailoverOptions{Topics: topics}, Force: true})
				if err != nil {
					t.Fatal(err)
				}
				awaitStateRead(t, p)
				loseStateRecords(t, p, stateKeys(t, p, "^(run|stop)/")...)
				kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
					return strings.Contains(p.Log(), "stored again") && (topics == nil || strings.Contains(p.Log(), "link starts again")), p.Log()
				})
				p.Stop()
				p.Run(links)
				kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
					runs, err := p.Client.FailoverRuns(t.Context(), "dr")
					return len(runs) == 1 && runs[0].ID == run.ID && runs[0].State == model.RunDone, fmt.Sprint(runs, err)
				})
			})
		})
	}
}

// awaitStateRead waits until a reader of dr's state topic waits at its end for the second time, and so has applied all records.
func awaitStateRead(t *testing.T, p *servicetest.Node) {
	t.Helper()
	var waits atomic.Int32
	end := kafkatest.End(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition)
	onStateFetchAt(p, func(offset int64, _ *kmsg.FetchResponseTopicPartition) bool {
		if offset >= end {
			waits.Add(1)
		}
		return false
	})
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return waits.Load() > 1, "the state topic is not read" })
}

// A link that has failed over reads its state topic again from the start.
func TestLink_RestoresAFailoverThatIsLostWhileItReadsAgain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		links := servicetest.LinkLine("dr", "orders")
		p := servicetest.Start(t, links)
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
		p.Await("dr:orders/0 copying at 0")
		var released atomic.Bool
		onStateFetchAt(p, func(offset int64, part *kmsg.FetchResponseTopicPartition) bool {
			part.ErrorCode = kerr.NotLeaderForPartition.Code
			return offset == 0 && !released.Load() && strings.Contains(p.Log(), "the target was promoted")
		})
		run, err := p.Client.Failover(t.Context(), "dr", api.FailoverRequest{Force: true})
		if err != nil {
			t.Fatal(err)
		}
		kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return strings.Contains(p.Log(), "the target was promoted"), p.Log() })
		released.Store(true)
		loseStateRecords(t, p, "run/"+run.ID, "stop/"+run.ID)
		kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
			return strings.Contains(p.Log(), "stored again") && strings.Count(p.Log(), "the target was promoted") == 2, p.Log()
		})
	})
}

func awaitTruncationWarning(t *testing.T, p *servicetest.Node, want bool) {
	t.Helper()
	kafkatest.Eventually(t, 5*time.Minute, func() (bool, string) {
		links, err := p.Client.Links(t.Context())
		if err != nil {
			return false, err.Error()
		}
		warns := slices.ContainsFunc(links[0].Causes, func(c model.Cause) bool {
			return c.Kind == "state_truncated" && c.Next[0].Command == "lockstep verify dr"
		})
		return warns == want && links[0].SafeToFailOver.Answer == "yes", fmt.Sprintf("%+v", links[0])
	})
}

//lockstep:race
func TestLink_WarnsOfATruncatedStateTopicUntilItIsVerified(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: [orders]}, verify: {every: 1m}}\n")
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
		p.Await("dr:orders/0 copying at 5")
		kafkatest.Eventually(t, 5*time.Minute, func() (bool, string) {
			links, err := p.Client.Links(t.Context())
			return err == nil && !links[0].Verification.At.IsZero(), fmt.Sprint(links, err)
		})
		awaitTruncationWarning(t, p, false)
		loseStateRecords(t, p, "none")
		awaitTruncationWarning(t, p, true)
		awaitTruncationWarning(t, p, false)
	})
}

func TestLink_WarnsOfATruncatedStateTopicAfterARestart(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		links := servicetest.LinkLine("dr", "orders")
		p := servicetest.Start(t, links)
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
		p.Await("dr:orders/0 copying at 0")
		loseStateRecords(t, p, "none")
		awaitTruncationWarning(t, p, true)
		p.Stop()
		p.Run(links)
		awaitTruncationWarning(t, p, true)
	})
}

// After an unclean election, the state topic is usually below min ISR for a while.
func TestLink_WaitsUntilATruncatedStateTopicAcceptsWrites(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startTwoLinks(t)
		var told atomic.Bool
		awaitTruncationWarning(t, p, false)
		refusal := p.Dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: statelog.Topic("dr"), Err: kerr.NotEnoughReplicas, Count: -1})
		onStateFetch(p, func(part *kmsg.FetchResponseTopicPartition) bool {
			diverge(part)
			return !told.Swap(true)
		})
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			return strings.Contains(p.Log(), "lost records") && refusal.Hits() > 20, p.Log()
		})
		link, err := p.Client.Link(t.Context(), "dr")
		if err != nil || link.SafeToFailOver.Answer == "yes" || !strings.Contains(fmt.Sprint(link.Causes), "state topic") {
			t.Errorf("while nothing can be stored: %+v (%v)", link, err)
		}
		refusal.Remove()
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 2))
		p.Await("dr:orders/0 copying at 10")
		awaitTruncationWarning(t, p, true)
	})
}

// The record is as version 1 stores it.
func TestLink_ReadsAStoredTruncation(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
		p.Await("dr:orders/0 copying at 0")
		stored := kgo.KeyStringRecord("truncated", `{"v":1,"at":"2000-01-01T00:00:01Z"}`)
		kafkatest.Produce(t, p.Dst, statelog.Topic("dr"), statelog.LinkPartition, []*kgo.Record{stored})
		awaitTruncationWarning(t, p, true)
	})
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
		orderLink(t, p, model.OrderPause)
		return stateKeys(t, p, "^pause/")[0]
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
				loseStateRecords(t, p, hold(t, p))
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
