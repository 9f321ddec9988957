package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Configs are the configs of one topic or broker. There are no entries when Err is set.
type Configs struct {
	Result
	Entries []kmsg.DescribeConfigsResponseResourceConfig
}

// Value returns the effective value of a config, and false if it has none.
func (c Configs) Value(key string) (string, bool) {
	for _, e := range c.Entries {
		if e.Name == key && e.Value != nil {
			return *e.Value, true
		}
	}
	return "", false
}

// Values returns the effective values of all configs that have one.
func (c Configs) Values() map[string]string {
	out := make(map[string]string, len(c.Entries))
	for _, e := range c.Entries {
		if e.Value != nil {
			out[e.Name] = *e.Value
		}
	}
	return out
}

// AnyBroker lets the client choose the broker that gets a request.
const AnyBroker int32 = -1

// DescribeTopics returns configs of topics as a broker knows them; without keys, all of them. A topic that the response
// omits is missing. It needs DESCRIBE_CONFIGS on the topics.
func (c *Cluster) DescribeTopics(ctx context.Context, broker int32, topics []string, keys ...string) ([]Configs, error) {
	ask := func(ctx context.Context, broker int32) ([]Configs, error) {
		return c.describeConfigs(ctx, broker, kmsg.ConfigResourceTypeTopic, topics, keys)
	}
	if broker == AnyBroker {
		return anyLiveBroker(ctx, c, ask)
	}
	return ask(ctx, broker)
}

// DescribeTopic is DescribeTopics for one topic. It returns the zero Configs if the response omits the topic.
func (c *Cluster) DescribeTopic(ctx context.Context, topic string, keys ...string) (Configs, error) {
	return only(c.DescribeTopics(ctx, AnyBroker, []string{topic}, keys...))
}

// DescribeBroker is DescribeTopic for a broker's own configs. It needs DESCRIBE_CONFIGS on the cluster.
func (c *Cluster) DescribeBroker(ctx context.Context, broker int32, keys ...string) (Configs, error) {
	// The client itself routes this request to the broker that it names.
	return only(c.describeConfigs(ctx, AnyBroker, kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(broker))}, keys))
}

func only(all []Configs, err error) (Configs, error) {
	if len(all) == 0 {
		return Configs{}, err
	}
	return all[0], err
}

func (c *Cluster) describeConfigs(ctx context.Context, broker int32, kind kmsg.ConfigResourceType, names, keys []string) (out []Configs, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys})
	}
	via := kmsg.Requestor(c.admin)
	if broker != AnyBroker {
		via = BrokerOf(ctx, c.admin, broker)
	}
	resp, err := req.RequestWith(ctx, via)
	if err != nil {
		return nil, NameRequest(kmsg.DescribeConfigs, err)
	}
	for _, r := range resp.Resources {
		out = append(out, Configs{newResult(r.ResourceName, r.ErrorCode, r.ErrorMessage), r.Configs})
	}
	return out, nil
}

// TopicChange changes configs of one topic. A nil value deletes the config, so that the default applies.
type TopicChange struct {
	Topic   string
	Configs map[string]*string
}

// AlterTopics changes the given topic configs and no others, or with validateOnly checks that it could. Where
// IncrementalAlterConfigs is not offered, it falls back to DescribeConfigs and AlterConfigs.
func (c *Cluster) AlterTopics(ctx context.Context, validateOnly bool, changes ...TopicChange) (out Results, err error) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	for _, ch := range changes {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: ch.Topic}
		for _, key := range slices.Sorted(maps.Keys(ch.Configs)) {
			x := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: ch.Configs[key]}
			if x.Value == nil {
				x.Op = kmsg.IncrementalAlterConfigOpDelete
			}
			r.Configs = append(r.Configs, x)
		}
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, c.Controller())
	if Unsupported(err) {
		return c.replaceConfigs(ctx, validateOnly, changes)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		out = append(out, newResult(r.ResourceName, r.ErrorCode, r.ErrorMessage))
	}
	return out, nil
}

// BrokerConfig returns the value of a config that all brokers share, and false if they do not have it. It has a deadline of
// its own.
func (c *Cluster) BrokerConfig(ctx context.Context, name string) (string, bool, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	meta, err := c.metadata(ctx, c.admin, []string{})
	if err != nil {
		return "", false, err
	}
	brokers := slices.Concat(c.roster.order(meta.Brokers))
	value, err := firstResponse(ctx, &c.roster, brokers[:min(len(brokers), mostAsked)], hedgeAfter, func(ctx context.Context, broker int32) (*string, error) {
		value, ok, err := c.BrokerConfigOf(ctx, broker, name)
		if !ok {
			return nil, err
		}
		return &value, nil
	})
	if value == nil {
		return "", false, err
	}
	return *value, true, nil
}

// BrokerConfigOf returns the value of one broker's config, and false if it does not have it.
func (c *Cluster) BrokerConfigOf(ctx context.Context, broker int32, name string) (string, bool, error) {
	got, err := c.DescribeBroker(ctx, broker, name)
	if err = cmp.Or(err, got.Err); err != nil {
		return "", false, fmt.Errorf("query cluster %s for %s: %w", c.Name(), name, err)
	}
	value, ok := got.Value(name)
	return value, ok, nil
}
