package configs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

const (
	// topicsPerDescribe bounds one DescribeConfigs request. The response has about 3 KB per topic.
	topicsPerDescribe = 250
	// requestTimeout bounds one request, including the client's retries.
	requestTimeout = 15 * time.Second
)

// Settings are one topic's configs from a DescribeConfigs response, without the sensitive ones.
type Settings struct {
	Explicit map[string]string // set on the topic itself, and not read-only
	// Effective are all requested configs, broker defaults included; nil unless Read was called with effective.
	Effective map[string]string
	Err       error // if set, both maps are nil
}

// Read describes the configs of topics in batches. Nil keys means all configs. The result has an entry for every topic.
func Read(ctx context.Context, c *kafka.Cluster, topics, keys []string, effective bool) map[string]Settings {
	out := make(map[string]Settings, len(topics))
	for chunk := range slices.Chunk(topics, topicsPerDescribe) {
		described, err := readOnce(ctx, c, kafka.AnyBroker, chunk, keys)
		if err != nil {
			for _, topic := range chunk {
				out[topic] = Settings{Err: err}
			}
			continue
		}
		for _, d := range described {
			out[d.Name] = settingsOf(d, effective)
		}
		for _, topic := range chunk {
			if _, ok := out[topic]; !ok {
				out[topic] = Settings{Err: errors.New("the topic is missing from the broker's response")}
			}
		}
	}
	return out
}

func readOnce(ctx context.Context, c *kafka.Cluster, broker int32, topics, keys []string) ([]kafka.Configs, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return c.DescribeTopics(ctx, broker, topics, keys...)
}

func settingsOf(d kafka.Configs, effective bool) Settings {
	if d.Err != nil {
		return Settings{Err: d.Explained()}
	}
	s := Settings{Explicit: make(map[string]string)}
	if effective {
		s.Effective = make(map[string]string, len(d.Entries))
	}
	for _, c := range d.Entries {
		if c.Value == nil || c.IsSensitive {
			continue
		}
		if effective {
			s.Effective[c.Name] = *c.Value
		}
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig && !c.ReadOnly {
			s.Explicit[c.Name] = *c.Value
		}
	}
	return s
}
