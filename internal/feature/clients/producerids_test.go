package clients

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// Brokers 0 and 2 work. Broker 1 has the fault, and must not hold up the others.
//
//lockstep:race
func TestMoveProducerIDs_WithAFaultyBroker(t *testing.T) {
	t.Parallel()
	const highest = 5
	for name, c := range map[string]struct {
		fault   *kerr.Error
		every   int64
		lasts   time.Duration
		wantErr string
	}{
		"it waits for blocks": {kerr.CoordinatorLoadInProgress, 500, time.Hour, ""},
		"it is busy":          {kerr.CoordinatorLoadInProgress, 1, 8 * time.Second, ""},
		"it gets no block":    {kerr.CoordinatorLoadInProgress, 1, time.Hour, "broker 1"},
		"it denies":           {kerr.ClusterAuthorizationFailed, 1, time.Hour, "broker 1: CLUSTER_AUTHORIZATION_FAILED"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := kafkatest.NewFake(t, kfake.NumBrokers(3), kfake.SeedTopics(1, "orders"))
				began := time.Now()
				var last [3]atomic.Int64
				fake.ControlKey(kmsg.InitProducerID.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					resp := &kmsg.InitProducerIDResponse{Version: r.GetVersion(), ProducerID: last[fake.CurrentNode()].Add(1)}
					if fake.CurrentNode() == 1 && resp.ProducerID%c.every == 0 && time.Since(began) < c.lasts {
						resp.ErrorCode = c.fault.Code
					}
					return resp, nil, true
				})
				err := MoveProducerIDs(t.Context(), linktest.Dial(t, "b", fake), "orders", highest)
				if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) || time.Since(began) > MoveTimeout+time.Second {
					t.Errorf("got %v after %s of simulated time, want %q", err, time.Since(began), c.wantErr)
				}
				for broker := range last {
					if got := last[broker].Load(); got < highest+idMargin && (broker != 1 || err == nil) {
						t.Errorf("broker %d is at id %d", broker, got)
					}
				}
			})
		})
	}
}
