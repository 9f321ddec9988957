package e2e

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// On clusters that check permissions a planned failover keeps writers out of the source, by another user than lockstep's own. All
// that they had written arrives, and on the target they may write.
func TestFailover_FenceKeepsWritersOut(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka4, kafkatest.Kafka4)
	for _, fence := range []string{"acl", "quota"} {
		t.Run(fence, func(t *testing.T) {
			p := newPermitted(t, src, dst, []string{"acls: {sync: true}", "quotas: {sync: true}", "failover: {fence_as: fencer}"},
				func(prefix string) []string { return []string{beginning(prefix)} })
			p.conf.clusters = fmt.Sprintf("  fencer: {brokers: [%s]%s}\n", quoted(src.Brokers()), sasl("admin"))
			p.put(p.conf.yaml())
			p.given(t, func(c permissionCheck) []string { return c.Commands })
			topic := p.topics[0]
			grant(t, src, aclOf().Topics(topic).Allow("User:app").AllowHosts("*").Operations(kadm.OpWrite, kadm.OpDescribe))
			p.start()
			p.equal(src, dst, p.topics...)
			w := writeAs(t, src, "app", topic)
			w.awaitFirst(t)
			p.command("failover", "run", p.link(), "--planned", "--fence", fence, "--quiet", "1", "--yes").want(t, 0).show(t)
			written := w.end(t)
			kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: p.topics[0], Dst: p.topics[0]}, {Src: p.topics[1], Dst: p.topics[1]}})
			if fence == "acl" && !errors.Is(w.err, kerr.TopicAuthorizationFailed) {
				t.Errorf("after %d records the writer was told %v", written, w.err)
			}
			kafkatest.AwaitApplied(t, dst) // this writer gives up at the first refusal
			after := writeAs(t, dst, "app", topic)
			after.awaitFirst(t)
			after.end(t)
		})
	}
}

// writer produces one record after the other until it is refused or ended.
type writer struct {
	n    atomic.Int64 // acknowledged
	err  error        // what ended it
	stop context.CancelFunc
	done chan struct{}
}

func writeAs(t *testing.T, c *kafkatest.Cluster, user, topic string) *writer {
	t.Helper()
	cl, err := kgo.NewClient(append(c.ClientOpts(user), kgo.DefaultProduceTopic(topic), kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(3*time.Second))...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	w := &writer{stop: stop, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		defer cl.Close()
		for w.err == nil {
			w.err = cl.ProduceSync(ctx, kgo.StringRecord(fmt.Sprintf("%s %d", user, w.n.Load()))).FirstErr()
			if w.err == nil {
				w.n.Add(1)
			}
		}
	}()
	t.Cleanup(func() { stop(); <-w.done })
	return w
}

// awaitFirst waits until a record has been acknowledged.
func (w *writer) awaitFirst(t *testing.T) {
	t.Helper()
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		select {
		case <-w.done:
			t.Fatalf("the writer gave up: %v", w.err)
		default:
		}
		return w.n.Load() > 0, "no record was acknowledged"
	})
}

// end returns how many records were acknowledged.
func (w *writer) end(t *testing.T) int64 {
	t.Helper()
	w.stop()
	<-w.done
	return w.n.Load()
}
