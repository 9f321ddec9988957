package validate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
)

// slowConnection is the rate, in bytes per second, below which validate warns about a broker's socket buffer.
const slowConnection = 10e6

// socketSide is the broker socket buffer that limits a connection to a source or to a target.
type socketSide struct {
	role   string // "source" or "target"
	config string // the broker config
	sysctl string // the Linux limit for an explicit value of config
}

// socketSides returns the buffers that matter on a cluster, given its roles in the links.
func socketSides(links []config.Link, cluster string) (sides []socketSide) {
	if slices.ContainsFunc(links, func(l config.Link) bool { return l.Source == cluster }) {
		sides = append(sides, socketSide{"source", kafka.SendBufferConfig, "net.core.wmem_max"})
	}
	if slices.ContainsFunc(links, func(l config.Link) bool { return l.Target == cluster }) {
		sides = append(sides, socketSide{"target", kafka.ReceiveBufferConfig, "net.core.rmem_max"})
	}
	return sides
}

// distance adds the round trip to a reachable cluster's finding, and returns that finding followed by any warnings about the
// brokers' socket buffers. It never fails a check.
func (v *validator) distance(ctx context.Context, name string, reachable finding) []finding {
	roundTrip, err := v.clusters[name].RoundTrip(ctx)
	if err != nil {
		reachable.Detail += "; round trip unknown: " + err.Error()
		return []finding{reachable}
	}
	reachable.RoundTripSeconds = api.RoundTripSeconds(roundTrip)
	reachable.Detail += "; round trip " + ui.RoundTripText(reachable.RoundTripSeconds)
	found := []finding{reachable}
	for _, side := range socketSides(v.cfg.Links, name) {
		buffer, known := v.clusters[name].SocketBuffer(ctx, side.config)
		if f, slow := side.warning(name, roundTrip, buffer, known); slow {
			found = append(found, f)
		}
	}
	return found
}

// warning reports whether one socket buffer per round trip is less than slowConnection. A buffer of -1 is sized by the kernel.
func (s socketSide) warning(cluster string, roundTrip time.Duration, buffer int64, known bool) (f finding, slow bool) {
	rate := float64(buffer) / roundTrip.Seconds()
	if buffer < 0 || rate >= slowConnection {
		return finding{}, false
	}
	value := fmt.Sprintf("%s is %d", s.config, buffer)
	if !known {
		value = fmt.Sprintf("%s is assumed to be Kafka's default, %d, because the broker config cannot be read", s.config, buffer)
	}
	return finding{
		What:   "cluster " + cluster + " socket buffers",
		Result: resultWarning,
		Detail: fmt.Sprintf("one connection to this %s, and so one partition, is limited to about %.1f MB/s of compressed data: the round trip is %s and %s",
			s.role, rate/1e6, ui.RoundTripText(roundTrip.Seconds()), value),
		Remedy: fmt.Sprintf("if a partition needs more, set %s=-1 (the kernel sizes it) on the brokers of %s and restart them; or set it to %d and raise %s to match",
			s.config, cluster, kafka.SocketBufferFor(roundTrip), s.sysctl),
	}, true
}
