package service_test

import (
	"testing"
	"time"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// One lane has a batch in flight, and the other has a clean end that cannot be stored.
//
//lockstep:race
func TestShutdown_DoesNotWaitForATargetThatIsDown(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*kafkatest.Proxy, bool){
		"refuses connections": (*kafkatest.Proxy).Refuse,
		"drops packets":       (*kafkatest.Proxy).Drop,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, _ := proxiedFake(t, "source")
				dst, proxy := proxiedFake(t, "target")
				kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 2})
				node := servicetest.StartBetween(t, src, dst, "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n")
				traffic := func() {
					for range 5 {
						kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 1))
						<-time.After(time.Second)
					}
				}
				traffic()
				fault(proxy, true)
				defer time.AfterFunc(2*time.Minute, func() { fault(proxy, false) }).Stop()
				traffic()
				began := time.Now()
				node.Kill()
				node.Stop()
				if took := time.Since(began); simnet.Active() && took > 10*time.Second {
					t.Errorf("a forced stop took %s", took)
				}
			})
		})
	}
}
