package replicator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// The coordinator rejects every InitProducerId with CONCURRENT_TRANSACTIONS. Lanes that need a term report that and keep retrying.
//
//lockstep:race
func TestTerms_CoordinatorThatNeverGives(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		dst.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
			q := req.(*kmsg.InitProducerIDRequest)
			dst.KeepControl()
			if q.TransactionalID == nil {
				return nil, nil, false // the state topic's own writer
			}
			resp := q.ResponseKind().(*kmsg.InitProducerIDResponse)
			resp.ErrorCode = kerr.ConcurrentTransactions.Code
			return resp, nil, true
		})
		r := newRig(t, src, dst, nil)
		topic := r.topic(1, nil)
		r.offer(topic)
		l := r.m.lane(r.id(topic, 0))
		kafkatest.Eventually(t, orderPatience, func() (bool, string) {
			l.mu.Lock()
			defer l.mu.Unlock()
			return strings.Contains(l.fault.cause.detail, "start a term") && l.state != model.StateStopped, fmt.Sprintf("%s, %+v", l.state, l.fault.cause)
		})
	})
}

// An unclean election can remove terms from the state topic, while the openings in its other partitions still name them.
func TestTerms_PassThoseThatTheStateTopicLost(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r := newRig(t, src, dst, nil)
		if got, err := r.m.terms.above(t.Context(), 3); err != nil || got.N != 4 {
			t.Errorf("the term above 3 is %+v, %v", got, err)
		}
	})
}
