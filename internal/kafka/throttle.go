package kafka

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// throttles is a hook of all clients of a cluster. It records until when brokers have throttled them.
type throttles struct{ until atomic.Int64 } // Unix nanoseconds

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (t *throttles) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	now := time.Now().Add(d).UnixNano()
	for was := t.until.Load(); was < now && !t.until.CompareAndSwap(was, now); was = t.until.Load() {
	}
}

// ThrottledSince reports whether a quota throttled any of the cluster's clients at or after t. That explains a timeout since
// then: the broker is alive, and a retry will reach it.
func (c *Cluster) ThrottledSince(t time.Time) bool { return c.throttles.until.Load() >= t.UnixNano() }
