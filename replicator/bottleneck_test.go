package replicator

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/flow"
)

//lockstep:race
func TestBottleneck_NamesTheLimit(t *testing.T) {
	t.Parallel()
	slowAt := func(m *Manager, p *flow.Path, u *flow.Usage, b flow.SocketBuffer, rate int64) {
		p.SetRoundTrip(distantRoundTrip)
		p.Buffer.Store(&b)
		u.Rate.Store(rate)
		u.SlowAt.Set(m.now())
	}
	sending := func(t *testing.T, l *lane) *sender {
		s := &sender{pool: l.m.senders, route: route{broker: 2}}
		feed(t, l, 100, 1, 1)
		l.take(s)
		return s
	}
	receive := flow.SocketBuffer{Config: kafka.ReceiveBufferConfig, Bytes: kafka.DefaultSocketBuffer, Known: true}
	for name, c := range map[string]struct {
		arrange func(*testing.T, *Manager, *lane)
		want    model.Limit
		says    []string
	}{
		"target's socket buffers": {func(t *testing.T, m *Manager, l *lane) { slowAt(m, &m.load.Target, &sending(t, l).usage, receive, 2e6) },
			model.LimitSocketBuffers, []string{"socket.receive.buffer.bytes=102400", "target broker 2", "70ms", "to 7340032"}},
		"source's socket buffers, assumed": {func(_ *testing.T, m *Manager, l *lane) {
			slowAt(m, &m.load.Source, &l.fetch.via.usage, flow.SocketBuffer{Config: kafka.SendBufferConfig, Bytes: kafka.DefaultSocketBuffer}, 2e6)
		}, model.LimitSocketBuffers, []string{"socket.send.buffer.bytes=102400 (Kafka's default", "source broker 1"}},
		"slower than the buffers explain": {func(t *testing.T, m *Manager, l *lane) { slowAt(m, &m.load.Target, &sending(t, l).usage, receive, 1e5) },
			model.LimitNetwork, []string{"target broker 2"}},
		"buffers that the kernel sizes": {func(t *testing.T, m *Manager, l *lane) {
			slowAt(m, &m.load.Target, &sending(t, l).usage, flow.SocketBuffer{Bytes: -1, Known: true}, 2e6)
		}, model.LimitNetwork, nil},
		"a quota makes a connection slow": {func(t *testing.T, m *Manager, l *lane) {
			s := sending(t, l)
			slowAt(m, &m.load.Target, &s.usage, receive, 2e6)
			m.noteThrottle(sideTarget, &s.throttle, 500)
		}, model.LimitQuota, []string{"target broker 2", "producer_byte_rate"}},
		"the link's limit": {func(_ *testing.T, m *Manager, _ *lane) {
			m.Tune(Tuning{BytesPerSecond: 5e6})
			m.fetchers.limit.Waited.Set(m.now())
		}, model.LimitLinkRate, []string{"5 MB/s", "limits.bytes_per_second"}},
		"all cores":    {func(_ *testing.T, m *Manager, _ *lane) { m.cpu.MilliCores.Store(int64(runtime.GOMAXPROCS(0)) * 950) }, model.LimitCPU, nil},
		"small budget": {func(_ *testing.T, m *Manager, _ *lane) { m.budget.SetLimit(8 << 20) }, model.LimitBuffer, []string{"limits.buffer_bytes"}},
		"full window": {func(t *testing.T, m *Manager, l *lane) {
			m.load.Target.SetRoundTrip(distantRoundTrip)
			sending(t, l)
		}, model.LimitTarget, []string{"max.message.bytes"}},
		"nothing else": {func(*testing.T, *Manager, *lane) {}, model.LimitSource, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, l, pass := clocked(t)
			m.budget.SetLimit(128 << 20)
			l.noteFetchResponse(0, 1e6, 1e6, m.now())
			if b := l.status(m.now()).Bottleneck; b != (model.Bottleneck{}) {
				t.Fatalf("a lane whose records have just arrived names %+v", b)
			}
			pass(behindAfter + time.Second)
			c.arrange(t, m, l)
			b := l.status(m.now()).Bottleneck
			if b.Limit != c.want {
				t.Fatalf("names %+v, want %s", b, c.want)
			}
			for _, text := range c.says {
				if !strings.Contains(b.Detail+" "+b.Remedy, text) {
					t.Errorf("%+v lacks %q", b, text)
				}
			}
		})
	}
}

// A leader that waits for its followers is not helped by larger batches, however far away it is.
func TestBottleneck_LateResponseAdvisesNoLargerBatches(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	m.budget.SetLimit(128 << 20)
	m.load.Target.SetRoundTrip(distantRoundTrip)
	l.noteFetchResponse(0, 1e6, 1e6, m.now())
	feed(t, l, 100, 1, 1)
	l.take(&sender{pool: m.senders})
	pass(behindAfter + time.Second)
	if b := l.status(m.now()).Bottleneck; b.Limit != model.LimitTarget || strings.Contains(b.Remedy, "max.message.bytes") {
		t.Errorf("names %+v", b)
	}
}
