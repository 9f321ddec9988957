package changetest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// cluster does what people and applications do to a Kafka cluster.
type cluster struct {
	kafkatest.Target
	t     *testing.T
	admin *kadm.Client
}

func newCluster(t *testing.T, c kafkatest.Target) *cluster {
	return &cluster{Target: c, t: t, admin: kadm.NewClient(c.Admin())}
}

func (c *cluster) check(errs ...error) {
	c.t.Helper()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

// topics returns the partition counts of the topics that the links select. Unlike kadm, it uses no cached metadata.
func (c *cluster) topics() map[string]int32 {
	c.t.Helper()
	meta, err := kmsg.NewPtrMetadataRequest().RequestWith(c.t.Context(), c.Admin())
	c.check(err)
	out := make(map[string]int32)
	for _, t := range meta.Topics {
		if strings.HasPrefix(*t.Topic, "t.") {
			out[*t.Topic] = int32(len(t.Partitions))
		}
	}
	return out
}

func (c *cluster) awaitPartitions(topic string, n int32) {
	c.t.Helper()
	kafkatest.Eventually(c.t, patience, func() (bool, string) { return c.topics()[topic] >= n, fmt.Sprint(c.topics()) })
	kafkatest.AwaitLeaders(c.t, c.Target, topic)
}

// create creates a topic, unless Lockstep has just done so.
func (c *cluster) create(topic string, partitions int32) {
	c.t.Helper()
	if _, err := c.admin.CreateTopic(c.t.Context(), partitions, 1, nil, topic); !errors.Is(err, kerr.TopicAlreadyExists) {
		c.check(err)
		c.awaitPartitions(topic, partitions)
	}
}

func (c *cluster) grow(topic string) {
	c.t.Helper()
	n := c.topics()[topic] + 1
	got, err := c.admin.UpdatePartitions(c.t.Context(), int(n), topic)
	c.check(err, got.Error())
	c.awaitPartitions(topic, n)
}

func (c *cluster) remove(topic string) {
	c.t.Helper()
	_, err := c.admin.DeleteTopic(c.t.Context(), topic)
	c.check(err)
	c.Admin().PurgeTopicsFromClient(topic)
}

func (c *cluster) configure(topic, key, value string) {
	c.t.Helper()
	got, err := c.admin.AlterTopicConfigs(c.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	c.check(err)
	c.check(got[0].Err)
}

func (c *cluster) config(topic, key string) string {
	c.t.Helper()
	got, err := c.admin.DescribeTopicConfigs(c.t.Context(), topic)
	c.check(err)
	for _, config := range got[0].Configs {
		if config.Key == key {
			return config.MaybeValue()
		}
	}
	return ""
}

// use writes three records to each partition, and has the topic's group read all but the last one of partition 0. It returns their values.
func (c *cluster) use(topic string) (values []string) {
	c.t.Helper()
	for p := range c.topics()[topic] {
		batch := []string{kafkatest.Nonce(6), kafkatest.Nonce(6), kafkatest.Nonce(6)}
		kafkatest.Produce(c.t, c.Target, topic, p, []*kgo.Record{kgo.StringRecord(batch[0]), kgo.StringRecord(batch[1]), kgo.StringRecord(batch[2])})
		values = append(values, batch...)
	}
	c.commit(topic, kafkatest.End(c.t, c.Target, topic, 0)-1)
	return values
}

// deleteRecords deletes the records of partition 0 below an offset, and returns their values.
func (c *cluster) deleteRecords(topic string, below int64) []string {
	c.t.Helper()
	all, kept := c.values(topic, 0, 0), c.values(topic, 0, below)
	if len(kept) == len(all) {
		return nil
	}
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, below, -1)
	got, err := c.admin.DeleteRecords(c.t.Context(), offsets)
	c.check(err, got.Error())
	return all[:len(all)-len(kept)]
}

func (c *cluster) values(topic string, partition int32, from int64) (out []string) {
	c.t.Helper()
	for _, r := range kafkatest.Read(c.t, c.Target, topic, partition, true) {
		if r.Offset >= from {
			out = append(out, string(r.Value))
		}
	}
	return out
}

// surviveDeletions keeps kfake from panicking at a produce request for several topics that were deleted. Such a request gets an
// error for each partition, which the producer retries.
func surviveDeletions(f *kafkatest.Fake) {
	f.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		req, deleted := r.(*kmsg.ProduceRequest), 0
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, t := range req.Topics {
			topic, code := kmsg.ProduceResponseTopic{TopicID: t.TopicID}, kerr.NotLeaderForPartition.Code
			if req.Version >= 13 && f.TopicIDInfo(t.TopicID) == nil {
				deleted, code = deleted+1, kerr.UnknownTopicID.Code
			}
			for _, p := range t.Partitions {
				partition := kmsg.NewProduceResponseTopicPartition()
				partition.Partition, partition.ErrorCode = p.Partition, code
				topic.Partitions = append(topic.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, deleted > 1
	})
}
