package grants

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	topicsPerRequest = 1000
	// validateWait is how long a controller may take to validate a request.
	validateWait = 10 * time.Second
)

// topicOperations are those that brokers list of a topic, without CREATE: permission for it may be the cluster's.
var topicOperations = []Operation{Read, Write, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}

// askTopics asks what may be done with topics. Brokers list it also for topics that do not exist, if they may be
// described, which everything but what concerns settings includes.
func (a *asker) askTopics(ctx context.Context, topics []string) error {
	for some := range slices.Chunk(topics, topicsPerRequest) {
		hidden, err := a.listTopics(ctx, some)
		if err == nil {
			err = a.askSettings(ctx, hidden)
		}
		if err != nil && !kafka.Unsupported(err) {
			return err
		}
	}
	return nil
}

// listTopics notes what brokers list and returns the topics that may not be described.
func (a *asker) listTopics(ctx context.Context, topics []string) (hidden []string, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	for _, topic := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(topic)
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, a.c.Admin())
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		switch {
		case t.Topic == nil:
		case judge(t.ErrorCode) == isDenied:
			hidden = append(hidden, *t.Topic)
			for _, op := range []Operation{Read, Write, Delete, Alter, Describe} {
				a.note(Topic, *t.Topic, op, isDenied)
			}
		case !a.listed(Topic, *t.Topic, t.AuthorizedOperations, topicOperations...):
			a.note(Topic, *t.Topic, Describe, judge(t.ErrorCode))
		}
	}
	return hidden, nil
}

// askSettings checks the ACLs for topic configs: it describes one config, and validates an empty change.
func (a *asker) askSettings(ctx context.Context, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	described, err := a.c.DescribeTopics(ctx, kafka.AnyBroker, topics, "retention.ms")
	if err != nil {
		return err
	}
	for _, d := range described {
		a.note(Topic, d.Name, DescribeConfigs, judgeErr(d.Err))
	}
	changes := make([]kafka.TopicChange, len(topics))
	for i, topic := range topics {
		changes[i].Topic = topic
	}
	altered, err := a.c.AlterTopics(ctx, true, changes...)
	for _, r := range altered {
		a.note(Topic, r.Name, AlterConfigs, judgeErr(r.Err))
	}
	return err
}

// askCreate checks the ACL to create topics with a validate-only request. The controller checks the ACL before it checks
// whether a topic exists.
func (a *asker) askCreate(ctx context.Context, topics []string) error {
	for chunk := range slices.Chunk(topics, topicsPerRequest) {
		wanted := xslices.Map(chunk, func(topic string) kafka.NewTopic { return kafka.NewTopic{Name: topic, Partitions: 1, Replication: 1} })
		results, err := a.c.CreateTopics(ctx, validateWait, true, wanted...)
		if err != nil {
			return err
		}
		for _, r := range results {
			a.note(Topic, r.Name, Create, judgeErr(r.Err))
		}
	}
	return nil
}
