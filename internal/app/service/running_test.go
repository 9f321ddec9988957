package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/service"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// What a service does from time to time is the same drill, and every node knows of it.
//
//lockstep:race
func TestDrill_ByTheService(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(20, 1))
		var os kadm.Offsets
		os.Add(kadm.Offset{Topic: "orders", At: 7, LeaderEpoch: -1})
		if err := kadm.NewClient(p.Src.Admin()).CommitAllOffsets(t.Context(), "billing", os); err != nil {
			t.Fatal(err)
		}
		p.Await("dr:orders/0 copying")
		service.DrillFirstLink(t.Context(), p.Service)
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			l, err := p.Client.Link(t.Context(), "dr")
			return err == nil && l.Drill != nil && l.Drill.Result == "ok" && l.Drill.GoodAgeSeconds != nil, fmt.Sprintf("%+v, %v\n%s", l.Drill, err, p.Log())
		})
	})
}

// A link that cannot read its state topic any more stops and says so: copying on, it would not see who takes it away.
//
//lockstep:race
func TestLinks_StopWithoutTheirStateTopic(t *testing.T) {
	t.Parallel()
	p := servicetest.Start(t, servicetest.LinkLine("steady", "orders")+servicetest.LinkLine("blind", "x"))
	for _, topic := range []string{"orders", "x"} {
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
		kafkatest.Produce(t, p.Src, topic, 0, kafkatest.Records(20, 1))
	}
	p.Await("steady:orders/0 copying", "blind:x/0 copying")
	const state = "lockstep.blind.state"
	claim := kafkatest.Read(t, p.Dst, state, 0, false)[0]
	kafkatest.Produce(t, p.Dst, state, 0, []*kgo.Record{{Key: claim.Key, Value: []byte(`{"v":99}`)}})
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		l, err := p.Client.Link(t.Context(), "blind")
		return err == nil && l.State == api.LinkStateStopped && l.Reason == string(model.ReasonStateTopic), fmt.Sprintf("%+v, %v", l, err)
	})
	p.Await("steady:orders/0 copying", "blind:x/0 stopped")
}
