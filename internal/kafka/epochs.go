package kafka

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// EpochEnd is one partition's OffsetForLeaderEpoch response: the log's largest leader epoch up to the requested one, and the
// offset after that epoch's last record. Both are -1 if all of the log's epochs are older than the requested one.
//
// If the log starts with a newer epoch, because earlier records were deleted, they are the requested epoch and the log start offset.
type EpochEnd struct {
	Epoch  int32
	End    int64
	Leader int32 // the current leader epoch, -1 if unknown
	Err    error
}

// EpochEnds queries each partition's leader for the end offset of a leader epoch. It needs DESCRIBE on the topic. Every
// partition is in the result, with a response or an Err.
func (c *Cluster) EpochEnds(ctx context.Context, epochs map[Part]int32) map[Part]EpochEnd {
	call := func(ctx context.Context, broker int32, parts []located) (map[Part]EpochEnd, error) {
		resp, err := epochEndsRequest(parts, epochs).RequestWith(ctx, BrokerOf(ctx, c.admin, broker))
		if err != nil {
			return nil, NameRequest(kmsg.OffsetForLeaderEpoch, err)
		}
		return readEpochEnds(resp, parts), nil
	}
	failed := func(err error) EpochEnd { return EpochEnd{Epoch: -1, End: -1, Leader: -1, Err: err} }
	return askLeaders(ctx, c, slices.Collect(maps.Keys(epochs)), call, failed, func(e EpochEnd) error { return e.Err })
}

func epochEndsRequest(parts []located, epochs map[Part]int32) *kmsg.OffsetForLeaderEpochRequest {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for topic, ps := range byTopic(parts) {
		t := kmsg.NewOffsetForLeaderEpochRequestTopic()
		t.Topic = topic
		for _, p := range ps {
			tp := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			tp.Partition, tp.CurrentLeaderEpoch, tp.LeaderEpoch = p.Partition, p.leader.Epoch, epochs[p.Part]
			t.Partitions = append(t.Partitions, tp)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

func readEpochEnds(resp *kmsg.OffsetForLeaderEpochResponse, asked []located) map[Part]EpochEnd {
	leaders := make(map[partKey]located, len(asked))
	for _, p := range asked {
		leaders[p.key()] = p
	}
	out := make(map[Part]EpochEnd, len(asked))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if l, ok := leaders[partKey{t.Topic, p.Partition}]; ok {
				out[l.Part] = EpochEnd{p.LeaderEpoch, p.EndOffset, l.leader.Epoch, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return out
}
