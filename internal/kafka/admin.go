package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

// Each kind of admin request is sent from one function, here or in configs.go. Unless its comment says otherwise, a function
// sends one request under the caller's deadline, and its error is that of the whole request.

// Result is what the response to an admin request says about one topic or broker.
type Result struct {
	Name    string
	ID      model.TopicID // of a topic that was created; zero where the broker does not report it
	Err     error         // a [*kerr.Error], or nil
	Message string        // the broker's explanation of Err; may be empty
}

func newResult(name string, code int16, message *string) Result {
	r := Result{Name: name, Err: kerr.ErrorForCode(code)}
	if message != nil {
		r.Message = *message
	}
	return r
}

// Explained returns Err with the broker's message.
func (r Result) Explained() error {
	if r.Err == nil || r.Message == "" {
		return r.Err
	}
	return fmt.Errorf("%w: %s", r.Err, r.Message)
}

// Results are the results of one request. What the response omits is missing.
type Results []Result

// Failed returns the first result that has an error, or the zero Result.
func (rs Results) Failed() Result {
	if i := slices.IndexFunc(rs, func(r Result) bool { return r.Err != nil }); i >= 0 {
		return rs[i]
	}
	return Result{}
}

// NewTopic is a topic to be created.
type NewTopic struct {
	Name        string
	Partitions  int32
	Replication int16 // -1: the cluster's default
	Configs     map[string]string
}

// CreateTopics creates topics, or with validateOnly checks that it could. The controller may take up to timeout. A new
// topic's leaders reject requests for a short time afterwards.
func (c *Cluster) CreateTopics(ctx context.Context, timeout time.Duration, validateOnly bool, topics ...NewTopic) (out Results, err error) {
	resp, err := createTopicsRequest(timeout, validateOnly, topics).RequestWith(ctx, c.Controller())
	if err != nil {
		return nil, NameRequest(kmsg.CreateTopics, err)
	}
	for _, t := range resp.Topics {
		r := newResult(t.Topic, t.ErrorCode, t.ErrorMessage)
		r.ID = t.TopicID
		out = append(out, r)
	}
	return out, nil
}

func createTopicsRequest(timeout time.Duration, validateOnly bool, topics []NewTopic) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.ValidateOnly = int32(timeout.Milliseconds()), validateOnly
	for _, n := range topics {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = n.Name, n.Partitions, n.Replication
		for _, key := range slices.Sorted(maps.Keys(n.Configs)) {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(n.Configs[key])})
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// topicTime is the controller's timeout in CreateTopic and DeleteTopic.
const topicTime = 10 * time.Second

// CreateTopic is CreateTopics for one topic, with a deadline of its own and one error.
func (c *Cluster) CreateTopic(ctx context.Context, validateOnly bool, topic NewTopic) error {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	results, err := c.CreateTopics(ctx, topicTime, validateOnly, topic)
	if err != nil {
		return withCause(ctx, err)
	}
	return results.Failed().Explained()
}

// CreatePartitions raises the partition counts of topics, given by name. The controller may take up to timeout.
func (c *Cluster) CreatePartitions(ctx context.Context, timeout time.Duration, counts map[string]int32) (out Results, err error) {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = int32(timeout.Milliseconds())
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: counts[name]})
	}
	resp, err := req.RequestWith(ctx, c.Controller())
	if err != nil {
		return nil, NameRequest(kmsg.CreatePartitions, err)
	}
	for _, t := range resp.Topics {
		out = append(out, newResult(t.Topic, t.ErrorCode, t.ErrorMessage))
	}
	return out, nil
}

// DeleteTopic deletes a topic, with a deadline of its own. A topic that does not exist is no error.
func (c *Cluster) DeleteTopic(ctx context.Context, topic string) error {
	t := kmsg.NewDeleteTopicsRequestTopic()
	t.Topic = kmsg.StringPtr(topic)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(topicTime.Milliseconds())
	req.TopicNames, req.Topics = []string{topic}, []kmsg.DeleteTopicsRequestTopic{t}
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.Controller())
	if err != nil {
		return NameRequest(kmsg.DeleteTopics, withCause(ctx, err))
	}
	for _, t := range resp.Topics {
		if err := CodeError(t.ErrorCode, t.ErrorMessage); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	return nil
}

// DescribeACLs returns the ACLs that match a resource filter; a nil name matches all. An error code in the response is
// returned as the error.
func (c *Cluster) DescribeACLs(ctx context.Context, kind kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name *string) ([]kmsg.DescribeACLsResponseResource, error) {
	return DescribeACLsOf(ctx, c.admin, kind, pattern, name)
}

// DescribeACLsOf is [Cluster.DescribeACLs] for a broker of the caller's choice.
func DescribeACLsOf(ctx context.Context, broker kmsg.Requestor, kind kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name *string) ([]kmsg.DescribeACLsResponseResource, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType, req.ResourceName = kind, pattern, name
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, NameRequest(kmsg.DescribeACLs, err)
	}
	return resp.Resources, CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// AlterQuotas changes client quotas, or with validateOnly checks that it could.
func (c *Cluster) AlterQuotas(ctx context.Context, validateOnly bool, entries ...kmsg.AlterClientQuotasRequestEntry) (*kmsg.AlterClientQuotasResponse, error) {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.ValidateOnly, req.Entries = validateOnly, entries
	resp, err := req.RequestWith(ctx, c.Controller())
	return resp, NameRequest(kmsg.AlterClientQuotas, err)
}

// Require returns an error, for which [Unsupported] holds, if the cluster does not offer one of the requests. It returns nil
// where that cannot be found out: the request itself will fail then.
func (c *Cluster) Require(ctx context.Context, keys ...kmsg.Key) error {
	offered, err := c.Capabilities(ctx)
	for _, key := range keys {
		if err == nil && !offered.Offers(key) {
			return fmt.Errorf("cluster %s: %w", c.Name(), NameRequest(key, kerr.UnsupportedVersion))
		}
	}
	return nil
}
