package validate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
)

// slowConnection is the rate, in bytes per second, below which validate warns about a broker's socket buffer.
const slowConnection = 10e6

// socketConfigs returns the broker configs of the buffers that matter on a cluster, given its roles in the links.
func socketConfigs(links []config.Link, cluster string) (configs []string) {
	if slices.ContainsFunc(links, func(l config.Link) bool { return l.Source == cluster }) {
		configs = append(configs, kafka.SendBufferConfig)
	}
	if slices.ContainsFunc(links, func(l config.Link) bool { return l.Target == cluster }) {
		configs = append(configs, kafka.ReceiveBufferConfig)
	}
	return configs
}

// distance adds the round trip to a reachable cluster's finding, and returns that finding followed by any warning about the
// brokers' socket buffers. It never fails a check.
func (v *validator) distance(ctx context.Context, name string, reachable finding) []finding {
	roundTrip, err := v.clusters[name].RoundTrip(ctx)
	if err != nil {
		reachable.Detail += "; round trip unknown: " + err.Error()
		return []finding{reachable}
	}
	reachable.RoundTripSeconds = api.RoundTripSeconds(roundTrip)
	reachable.Detail += "; round trip " + ui.RoundTripText(reachable.RoundTripSeconds)
	var small, settings []string
	slowest := slowConnection
	for _, key := range socketConfigs(v.cfg.Links, name) {
		buffer, known := v.clusters[name].SocketBuffer(ctx, key)
		rate := float64(buffer) / roundTrip.Seconds()
		if buffer < 0 || rate >= slowConnection { // the kernel sizes a buffer of -1
			continue
		}
		value := fmt.Sprintf("%s is %d", key, buffer)
		if !known {
			value = fmt.Sprintf("%s is unreadable (%d assumed)", key, buffer)
		}
		small = append(small, value)
		settings = append(settings, key+"=-1")
		slowest = min(slowest, rate)
	}
	if len(small) == 0 {
		return []finding{reachable}
	}
	return []finding{reachable, {
		What:   "cluster " + name + " socket buffers",
		Result: resultWarning,
		Detail: fmt.Sprintf("at this round trip a partition is limited to about %.1f MB/s, compressed: %s", slowest/1e6, strings.Join(small, ", ")),
		Remedy: "if that is too slow, set " + strings.Join(settings, " and ") + " on its brokers and restart them",
	}}
}
