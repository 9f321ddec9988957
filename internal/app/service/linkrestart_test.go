package service_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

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

func TestLink_StaysStoppedIfItsStateTopicLostAPause(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startTwoLinks(t)
		if _, err := p.Client.Order(t.Context(), "dr", model.Order{Kind: model.OrderPause, By: "test"}); err != nil {
			t.Fatal(err)
		}
		p.Await("dr:orders/0 paused at 5")
		if err := p.Dst.DeleteRecords(statelog.Topic("dr"), 0, -1); err != nil { // kfake cannot remove the end of a log
			t.Fatal(err)
		}
		var told atomic.Bool
		onStateFetch(p, func(part *kmsg.FetchResponseTopicPartition) bool {
			diverge(part)
			return !told.Swap(true)
		})
		kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
			link, err := p.Client.Link(t.Context(), "dr")
			said := fmt.Sprintf("%+v, %v", link.Causes, err)
			return link.State == "stopped" && link.SafeToFailOver.Answer != "yes" && strings.Contains(said, "the pause of the link"), said
		})
	})
}
