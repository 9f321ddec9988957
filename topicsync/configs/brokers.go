package configs

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

const (
	// brokersTimeout bounds the requests for broker defaults and capabilities, so that a hanging broker cannot stall a pass.
	brokersTimeout = 2 * time.Second
	// appliedTimeout bounds the wait for brokers to apply a change, and appliedPoll is the pause between two requests.
	appliedTimeout, appliedPoll = 5 * time.Second, 20 * time.Millisecond
)

// targetBrokers describes the target's brokers at the start of a pass.
type targetBrokers struct {
	ids     []int32
	address string // of the broker with the lowest id, for commands in remedies
	// defaults are the recordConfigs of a topic that sets none. A key is missing unless every broker reports the same value.
	defaults values
}

// describeBrokers lists a cluster's brokers and their defaults. It ignores errors: a config whose default is unknown is set on
// the topic.
func describeBrokers(ctx context.Context, c *kafka.Cluster) targetBrokers {
	ctx, cancel := context.WithTimeout(ctx, brokersTimeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would request all
	meta, err := req.RequestWith(ctx, c.Admin())
	if err != nil || len(meta.Brokers) == 0 {
		return targetBrokers{address: "HOST:PORT"}
	}
	first := slices.MinFunc(meta.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) })
	out := targetBrokers{address: net.JoinHostPort(first.Host, strconv.Itoa(int(first.Port)))}
	perBroker := make([]values, len(meta.Brokers))
	var wg sync.WaitGroup
	for n, b := range meta.Brokers {
		out.ids = append(out.ids, b.NodeID)
		wg.Go(func() { perBroker[n] = topicDefaults(ctx, c, b.NodeID) })
	}
	wg.Wait()
	out.defaults = perBroker[0]
	for _, other := range perBroker[1:] {
		maps.DeleteFunc(out.defaults, func(key, value string) bool { return !same(&value, valueOf(other, key)) })
	}
	return out
}

// topicDefaults returns one broker's defaults of the recordConfigs, by their topic keys.
func topicDefaults(ctx context.Context, c *kafka.Cluster, broker int32) values {
	const minutes, hours = "log.retention.minutes", "log.retention.hours"
	described, err := c.DescribeBroker(ctx, broker, append(slices.Collect(maps.Values(recordConfigs)), minutes, hours)...)
	if err != nil {
		return nil
	}
	brokerConfigs := settingsOf(described, true).Effective
	out := make(values)
	for key, name := range recordConfigs {
		if value, ok := brokerConfigs[name]; ok {
			out[key] = value
		}
	}
	for _, unit := range []struct {
		name string
		is   time.Duration
	}{{minutes, time.Minute}, {hours, time.Hour}} {
		if n, err := strconv.ParseInt(brokerConfigs[unit.name], 10, 64); err == nil && !out.has(KeyRetention) {
			out[KeyRetention] = strconv.FormatInt(max(n*unit.is.Milliseconds(), -1), 10)
		}
	}
	if out.has(KeyBeforeMax) {
		out[KeyBeforeMax], out[KeyAfterMax] = TimestampBounds(out)
	}
	return out
}

// awaitApplied waits until every broker reports the changes, or for appliedTimeout. The controller responds to
// IncrementalAlterConfigs before the partition leaders have applied it.
func awaitApplied(ctx context.Context, c *kafka.Cluster, ids []int32, changes map[string][]change) {
	ctx, cancel := context.WithTimeout(ctx, appliedTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			for topics := range slices.Chunk(slices.Sorted(maps.Keys(changes)), topicsPerDescribe) {
				for !brokerHasApplied(ctx, c, id, topics, changes) {
					if !pause.For(ctx, appliedPoll) {
						break
					}
				}
			}
		})
	}
	wg.Wait()
}

// brokerHasApplied reports whether a broker describes the topics with the changes applied. Configs that it never reports are ignored.
func brokerHasApplied(ctx context.Context, c *kafka.Cluster, broker int32, topics []string, changes map[string][]change) bool {
	described, err := readOnce(ctx, c, broker, topics, nil)
	if err != nil {
		return false
	}
	for _, d := range described {
		current := settingsOf(d, true)
		if d.Err != nil || slices.ContainsFunc(changes[d.Name], func(ch change) bool {
			return values(current.Effective).has(ch.key) && !equivalent(ch.key, ch.value, valueOf(current.Explicit, ch.key))
		}) {
			return false
		}
	}
	return true
}
