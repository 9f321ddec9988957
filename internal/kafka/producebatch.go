package kafka

import (
	"context"
	"errors"
	"iter"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ProduceRequest returns a request with acks=all and one stamped batch for each partition.
func ProduceRequest(timeout time.Duration, batches iter.Seq2[Part, []byte]) kmsg.Request {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = int32(timeout.Milliseconds())
	index, byName := make(map[Part]int), false
	for p, raw := range batches {
		i, ok := index[p.TopicKey()]
		if !ok {
			i = len(req.Topics)
			index[p.TopicKey()] = i
			t := kmsg.NewProduceRequestTopic()
			t.Topic, t.TopicID = p.Topic, p.ID
			req.Topics = append(req.Topics, t)
			byName = byName || p.ID.IsZero()
		}
		part := kmsg.NewProduceRequestTopicPartition()
		part.Partition, part.Records = p.Partition, raw
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, part)
	}
	if byName {
		return Pinned{Request: req, Max: ProduceByID - 1}
	}
	return req
}

// ProduceBatch sends one stamped batch to a partition's leader, on no lane's connection, and returns its base offset.
func ProduceBatch(ctx context.Context, c *Cluster, leader int32, p Part, raw []byte) (int64, error) {
	const timeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := BrokerOf(ctx, c.Admin(), leader).Request(ctx, ProduceRequest(timeout, maps.All(map[Part][]byte{p: raw})))
	if err != nil {
		return -1, err
	}
	topics := resp.(*kmsg.ProduceResponse).Topics
	if len(topics) == 0 || len(topics[0].Partitions) == 0 {
		return -1, errors.New("the response omits the partition")
	}
	return topics[0].Partitions[0].BaseOffset, ProduceError(&topics[0].Partitions[0])
}
