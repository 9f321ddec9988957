package flow

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Path holds the measurements of the network to one cluster. The zero value has a round trip of 0.
type Path struct {
	roundTripNanos atomic.Int64
	reachable      atomic.Bool                  // the newest measurement succeeded
	Buffer         atomic.Pointer[SocketBuffer] // nil until the first measurement
	Refused        Moment                       // when an extra connection to a broker last failed before any response; CanOpen backs off
}

// SocketBuffer is the broker config for the socket buffer that records pass: send on the source, receive on the target.
type SocketBuffer struct {
	Config string
	Bytes  int64
	Known  bool // if false, Bytes is Kafka's default
}

// RoundTrip returns the lower of Measure's last two measurements; 0 before the first.
func (p *Path) RoundTrip() time.Duration { return time.Duration(p.roundTripNanos.Load()) }

// Shown returns the round trip for status reports: 0 while the cluster does not respond.
func (p *Path) Shown() time.Duration {
	if !p.reachable.Load() {
		return 0
	}
	return p.RoundTrip()
}

// SetRoundTrip records a measurement.
func (p *Path) SetRoundTrip(d time.Duration) {
	p.roundTripNanos.Store(int64(d))
	p.reachable.Store(true)
}

// measureEvery is how often the round trips are measured.
const measureEvery = 15 * time.Second

// Measure measures the round trip periodically until ctx ends. It also reads the broker config bufferConfig into Buffer, once.
func (p *Path) Measure(ctx context.Context, c *kafka.Cluster, bufferConfig string, log *slog.Logger) {
	b := pause.Backoff{First: 20 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.5}
	var last time.Duration
	for ctx.Err() == nil {
		d, err := c.RoundTrip(ctx)
		if err != nil {
			log.Debug("round trip is not known", "error", err)
			p.reachable.Store(false)
			pause.For(ctx, max(b.Next(), time.Second))
			continue
		}
		b.Reset()
		first := last == 0
		if first {
			last = d
		}
		p.SetRoundTrip(min(d, last)) // ignores a single slow measurement
		last = d
		if first {
			size, known := c.SocketBuffer(ctx, bufferConfig)
			p.Buffer.Store(&SocketBuffer{Config: bufferConfig, Bytes: size, Known: known})
		}
		pause.For(ctx, measureEvery)
	}
}

// Bottleneck attributes a slow connection to the broker's socket buffer if the bytes in flight match its size, and otherwise
// to the network. Linux doubles a socket buffer's size and uses part of that for bookkeeping, so a full buffer has between
// half and twice the configured bytes in flight. The check adds a margin to both bounds. rate is in bytes per second.
func (p *Path) Bottleneck(side string, broker int32, rate int64) model.Bottleneck {
	roundTrip := p.RoundTrip()
	inFlight := int64(float64(rate) * roundTrip.Seconds())
	b := p.Buffer.Load()
	if b == nil || b.Bytes <= 0 || inFlight < b.Bytes*2/5 || inFlight > b.Bytes*3 {
		return model.Bottleneck{Limit: model.LimitNetwork,
			Detail: fmt.Sprintf("connections to %s broker %d are full at a round trip of %s", side, broker, ShortTime(roundTrip)),
			Remedy: "check the bandwidth and packet loss on the way, and the broker's load"}
	}
	value := fmt.Sprintf("%s=%d", b.Config, b.Bytes)
	if !b.Known {
		value += " (Kafka's default; the broker config cannot be read)"
	}
	return model.Bottleneck{Limit: model.LimitSocketBuffers,
		Detail: fmt.Sprintf("with %s, a connection to %s broker %d carries about %s at a round trip of %s",
			value, side, broker, PerSecond(int64(float64(b.Bytes)/roundTrip.Seconds())), ShortTime(roundTrip)),
		Remedy: fmt.Sprintf("set %s on the %s brokers to -1 (the kernel sizes it) or to %d", b.Config, side, kafka.SocketBufferFor(roundTrip))}
}

// PerSecond formats a rate for a message.
func PerSecond(bytes int64) string { return fmt.Sprintf("%.3g MB/s", float64(bytes)/1e6) }

// ShortTime rounds a round trip for a message.
func ShortTime(d time.Duration) time.Duration {
	if d < 10*time.Millisecond {
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Millisecond)
}
