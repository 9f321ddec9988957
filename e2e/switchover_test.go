package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// movingClients are a producer and a consumer group that move with each switchover. The values are by partition.
type movingClients struct {
	*round
	written, read [2][]string
}

// produce writes n records, one in 20 ms.
func (m *movingClients) produce(ctx context.Context, client *kgo.Client, n int) error {
	defer client.Close()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for i := range n {
		<-tick.C
		p := i % len(m.written)
		value := fmt.Sprintf("record-%d-%d", p, len(m.written[p]))
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: m.topic, Partition: int32(p), Value: []byte(value)}).FirstErr(); err != nil {
			return err
		}
		m.written[p] = append(m.written[p], value)
	}
	return nil
}

// member returns a member of the group, which would repeat everything if it found no committed offset.
func (m *movingClients) member(c *kafkatest.Cluster) *kgo.Client {
	return ownClient(m.t, c, kgo.ConsumerGroup(m.groups+"-app"), kgo.ConsumeTopics(m.topic), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
}

// consume reads and commits n records, and leaves the group.
func (m *movingClients) consume(ctx context.Context, member *kgo.Client, n int) error {
	defer member.Close()
	for n > 0 {
		fetches := member.PollRecords(ctx, n)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d records are missing: %w", n, err)
		}
		for r := range fetches.RecordsAll() {
			m.read[r.Partition] = append(m.read[r.Partition], string(r.Value))
			n--
		}
		if err := member.CommitRecords(ctx, fetches.Records()...); err != nil {
			return err
		}
	}
	return nil
}

// The clients still run when each switchover starts, and the group leaves unread records for the other cluster.
func TestSwitchover_ClientsMoveThereAndBack(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const perTurn, unread = 200, 30
	src, dst := pair(t)
	r, c := newRound(t, src, dst, 2)
	kafkatest.Produce(t, src, r.topic, 0, kafkatest.Records(5, 1), kafkatest.ProduceOptions{Txn: kafkatest.Abort}) // so that the offsets differ
	r.s = newService(t, c).start()
	r.s.reached(stableEnds(t, src, r.topic))
	m := &movingClients{round: r}
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Deadline(3*time.Minute))
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	check := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	start := func(on *kafkatest.Cluster, reads int) {
		producer, member := ownClient(t, on), m.member(on)
		clients.Go(func() { check(m.produce(ctx, producer, perTurn)) })
		clients.Go(func() { check(m.consume(ctx, member, reads)) })
	}

	start(src, perTurn-unread)
	r.turns("switchover", "--to", "backup", "--quiet", "5s").says(t, "backup is active")
	clients.Wait()
	start(dst, perTurn-unread)
	r.turns("switchover", "--to", "primary", "--quiet", "5s").says(t, "primary is active")
	clients.Wait()
	start(src, perTurn+2*unread)
	clients.Wait()

	r.s.reached(stableEnds(t, src, r.topic))
	for p, want := range m.written {
		onSrc, _ := r.holds(src, int32(p))
		onDst, _ := r.holds(dst, int32(p))
		for where, got := range map[string][]string{"the group has read": m.read[p], "primary has": onSrc, "backup has": onDst} {
			if !slices.Equal(got, want) {
				t.Errorf("partition %d: %s %d records, want %d: %s", p, where, len(got), len(want), firstDifference(got, want))
			}
		}
	}
	r.s.stop()
}

// The fence throttles Lockstep too, so each link must copy once the other has failed back.
func TestSwitchover_PassesItsOwnQuotaFence(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	clusters := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{}) // the quotas apply to every client
	src, dst := clusters[0], clusters[1]
	r, c := newRound(t, src, dst, 1)
	r.s = newService(t, c).start()
	active, standby, written := src, dst, 0
	copies := func() {
		t.Helper()
		kafkatest.Produce(t, active, r.topic, 0, kafkatest.Records(10, 1))
		written += 10
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			n := len(kafkatest.Read(t, standby, r.topic, 0, true))
			return n == written, fmt.Sprintf("the standby has %d of %d records", n, written)
		})
	}
	copies()
	for _, to := range []string{"backup", "primary"} {
		r.turns("switchover", "--to", to, "--fence", "quota", "--quiet", "7s", "--timeout", "40s")
		active, standby = standby, active
		copies()
	}
	r.s.stop()
}
