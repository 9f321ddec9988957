package e2e

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// delayMeter writes a record to the source every few milliseconds, and notes how long each takes to a consumer of the copy.
type delayMeter struct {
	t      testing.TB
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu   sync.Mutex // guards the fields below
	sent []time.Time
	took []time.Duration // 0: it has not come yet
}

const delayEvery = 10 * time.Millisecond

// measureDelays begins; the topic has one partition and is copied already.
func measureDelays(t testing.TB, src, dst kafkatest.Target, topic string) *delayMeter {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	m := &delayMeter{t: t, cancel: cancel}
	from := kafkatest.End(t, dst, topic, 0)
	writer, reader := ownClient(t, src, kgo.ProducerLinger(0)), ownClient(t, dst, kgo.FetchMinBytes(1),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(from)}}))
	t.Cleanup(m.end)
	m.wg.Go(func() { m.write(ctx, writer, topic) })
	m.wg.Go(func() { m.read(ctx, reader) })
	return m
}

func (m *delayMeter) end() {
	m.cancel()
	m.wg.Wait()
}

func (m *delayMeter) write(ctx context.Context, cl *kgo.Client, topic string) {
	tick := time.NewTicker(delayEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		m.mu.Lock()
		value := binary.BigEndian.AppendUint64(nil, uint64(len(m.sent)))
		m.sent, m.took = append(m.sent, time.Now()), append(m.took, 0)
		m.mu.Unlock()
		cl.Produce(context.WithoutCancel(ctx), &kgo.Record{Topic: topic, Value: append(value, make([]byte, 300)...)}, nil)
	}
}

func (m *delayMeter) read(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		now := time.Now()
		m.mu.Lock()
		for r := range fetches.RecordsAll() {
			n := binary.BigEndian.Uint64(r.Value)
			m.took[n] = max(now.Sub(m.sent[n]), 1)
		}
		m.mu.Unlock()
	}
}

// between returns the delays of the records that were sent between two times, the shortest first. It waits for all of them.
func (m *delayMeter) between(from, to time.Time) (out []time.Duration) {
	m.t.Helper()
	kafkatest.Eventually(m.t, copyPatience, func() (bool, string) {
		m.mu.Lock()
		defer m.mu.Unlock()
		out = out[:0]
		for i, at := range m.sent {
			if at.Before(from) || at.After(to) {
				continue
			}
			if m.took[i] == 0 {
				return false, "a record has not come to the target yet"
			}
			out = append(out, m.took[i])
		}
		return true, ""
	})
	slices.Sort(out)
	return out
}

// quantile of sorted delays.
func quantile(ds []time.Duration, q float64) time.Duration {
	return ds[min(len(ds)-1, int(q*float64(len(ds))))]
}
