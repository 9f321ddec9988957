package service_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// A lane that is being moved waits for the outcome of its last batch, which a deleted mirror never tells.
func TestDrain_EndsWhenAMirrorIsDeletedMeanwhile(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, recreated := range []bool{false, true} {
		t.Run(fmt.Sprint("recreated ", recreated), func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.FakePair(t)
			kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
			kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 1))
			n := servicetest.StartCluster(t, src, dst, servicetest.LinkLine("dr", "orders"), 3)[0]
			n.Await("dr:orders/0 copying at 5")
			owner := n.Lane("dr", "orders").Node
			dropped := dropRequestsFor(dst, "orders")
			kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 2))
			kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { return dropped.Load(), "nothing was sent" })
			drained := make(chan error, 1)
			go func() {
				_, err := n.Client.ClusterOrder(t.Context(), api.ClusterOrder{Kind: "drain", Member: owner})
				drained <- err
			}()
			n.Await("dr:orders/0 retrying at 5") // after the grace period, when the move has long begun
			err := dst.DeleteTopic("orders")
			if err == nil && recreated {
				err = dst.CreateTopic("orders", 1, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
			kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
				lanes, err := n.Client.Lanes(t.Context(), "dr")
				return len(lanes) == 1 && lanes[0].Reason == "target_lost" && lanes[0].Node != owner, fmt.Sprintf("%+v, %v", lanes, err)
			})
			if err := <-drained; err != nil {
				t.Errorf("drain: %v", err)
			}
		})
	}
}

// dropRequestsFor closes the connections that write to a topic or list its offsets, until the topic is deleted.
func dropRequestsFor(fake *kafkatest.Fake, topic string) (wrote *atomic.Bool) {
	wrote = new(atomic.Bool)
	id := fake.TopicInfo(topic).TopicID
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		drop := false
		switch req := r.(type) {
		case *kmsg.ProduceRequest:
			drop = len(req.Topics) > 0 && (req.Topics[0].TopicID == id || req.Topics[0].Topic == topic)
			wrote.CompareAndSwap(false, drop)
		case *kmsg.ListOffsetsRequest:
			drop = len(req.Topics) > 0 && req.Topics[0].Topic == topic && fake.TopicIDInfo(id) != nil
		}
		return nil, errors.New("dropped"), drop
	})
	return wrote
}
