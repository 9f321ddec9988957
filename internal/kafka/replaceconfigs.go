package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
)

// replacedTimeout bounds the wait for brokers to show replaced configs; replacedPoll is the pause between two requests.
const replacedTimeout, replacedPoll = 3 * time.Second, 20 * time.Millisecond

// replaceConfigs is AlterTopics for a cluster that offers only AlterConfigs. That request replaces all configs of a topic, so
// the present ones are read first and sent along. What another client changes between the two requests is overwritten.
func (c *Cluster) replaceConfigs(ctx context.Context, validateOnly bool, changes []TopicChange) (out Results, err error) {
	byTopic := make(map[string]TopicChange, len(changes))
	for _, ch := range changes {
		byTopic[ch.Topic] = ch
	}
	described, err := c.DescribeTopics(ctx, AnyBroker, slices.Sorted(maps.Keys(byTopic)))
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	for _, d := range described {
		if r, result := replacement(d, byTopic[d.Name]); result.Err != nil {
			out = append(out, result)
		} else {
			req.Resources = append(req.Resources, r)
		}
	}
	if len(req.Resources) == 0 {
		return out, nil
	}
	resp, err := req.RequestWith(ctx, c.Controller())
	if err != nil {
		return nil, NameRequest(kmsg.AlterConfigs, err)
	}
	written := make(map[string]TopicChange)
	for _, r := range resp.Resources {
		out = append(out, newResult(r.ResourceName, r.ErrorCode, r.ErrorMessage))
		if r.ErrorCode == 0 && !validateOnly {
			written[r.ResourceName] = byTopic[r.ResourceName]
		}
	}
	c.awaitReplaced(ctx, written)
	return out, nil
}

// replacement returns a topic's explicit configs with a change applied, or why they cannot be written back.
func replacement(d Configs, change TopicChange) (kmsg.AlterConfigsRequestResource, Result) {
	r := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: d.Name}
	values := d.explicit()
	for key, value := range change.Configs {
		if values[key] = value; value == nil {
			delete(values, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if values[key] == nil {
			return r, Result{Name: d.Name, Err: kerr.InvalidRequest,
				Message: fmt.Sprintf("the cluster does not offer IncrementalAlterConfigs, and AlterConfigs would remove the sensitive config %s", key)}
		}
		r.Configs = append(r.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: values[key]})
	}
	return r, d.Result
}

// explicit returns the configs that are set on the topic itself; the value of a sensitive one is nil.
func (c Configs) explicit() map[string]*string {
	out := make(map[string]*string)
	for _, e := range c.Entries {
		if e.Source == kmsg.ConfigSourceDynamicTopicConfig {
			out[e.Name] = e.Value
		}
	}
	return out
}

// awaitReplaced waits until every broker shows the changes. Otherwise the next replacement could read the former configs from a
// broker that lags, and write them back.
func (c *Cluster) awaitReplaced(ctx context.Context, changes map[string]TopicChange) {
	if len(changes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, replacedTimeout)
	defer cancel()
	meta, err := c.metadata(ctx, c.admin, []string{})
	if err != nil {
		return
	}
	topics := slices.Sorted(maps.Keys(changes))
	stale := func(d Configs) bool { return !changes[d.Name].shownBy(d) }
	var wg sync.WaitGroup
	for broker := range meta.Brokers {
		wg.Go(func() {
			for {
				described, err := c.DescribeTopics(ctx, broker, topics)
				if err == nil && !slices.ContainsFunc(described, stale) || !pause.For(ctx, replacedPoll) {
					return
				}
			}
		})
	}
	wg.Wait()
}

// shownBy reports whether a topic's configs include the change.
func (ch TopicChange) shownBy(d Configs) bool {
	has := d.explicit()
	for key, want := range ch.Configs {
		if value := has[key]; (value == nil) != (want == nil) || value != nil && *value != *want {
			return false
		}
	}
	return true
}
