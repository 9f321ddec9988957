package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// changeTopics creates a topic first if the change needs one and there is none.
func (a *soakApps) changeTopics(change topicChange) {
	a.mu.Lock()
	topics := slices.Sorted(maps.Keys(a.temporary))
	a.mu.Unlock()
	if len(topics) == 0 || change == topicComes || change == topicComesAndGo {
		topics = []string{a.createTopic()}
	}
	switch change {
	case topicGrows:
		a.growTopic(topics[len(topics)-1])
	case topicComesAndGo:
		rest(a.s.t.Context(), time.Duration(a.s.rand.Int64N(int64(2*time.Second)))) // about when its mirror is created
		a.deleteTopic(topics[0])
	case topicGoes:
		a.deleteTopic(topics[0])
	}
}

func (a *soakApps) createTopic() string {
	a.created++
	topic := fmt.Sprintf("%stemporary-%02d", soakPrefix, a.created)
	a.s.step("  " + topic + " is created")
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 2, ReplicationFactor: 3}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode }, kerr.TopicAlreadyExists)
	a.on.awaitForwarded()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.temporary[topic] = 2
	return topic
}

func (a *soakApps) growTopic(topic string) {
	a.s.step("  " + topic + " grows")
	a.mu.Lock()
	partitions := a.temporary[topic] + 1
	a.mu.Unlock()
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: partitions}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode }, kerr.InvalidPartitions)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.temporary[topic] = partitions
}

// deleteTopic first waits for the responses to what was sent, because the topic's log cannot resolve a doubt afterwards.
func (a *soakApps) deleteTopic(topic string) {
	a.mu.Lock()
	delete(a.temporary, topic)
	ctx, cancel := context.WithTimeout(a.s.t.Context(), kafkatest.Deadline(30*time.Second))
	defer cancel()
	err := a.plain.Flush(ctx)
	a.mu.Unlock()
	if err != nil {
		a.s.t.Fatalf("wait for the producer: %v", err)
	}
	a.plain.PurgeTopicsFromClient(topic)
	a.s.step("  " + topic + " is deleted")
	a.s.observer.setDeleted(topic)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode }, kerr.UnknownTopicOrPartition)
}

// awaitForwarded waits until every present broker reaches the controller. A broker forwards requests in order, so none that
// timed out can create a topic again after its deletion.
func (c *soakCluster) awaitForwarded() {
	present, _ := c.present()
	for _, id := range present {
		kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
			ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
			defer cancel()
			_, err := activeController(ctx, c.brokers[id-1])
			return err == nil, fmt.Sprint(err)
		})
	}
}
