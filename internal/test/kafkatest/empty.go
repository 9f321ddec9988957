package kafkatest

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// EmptyFetches makes the broker respond to the next n fetch requests that name a topic as a real one does when a read from tiered
// storage is late: with the present high watermarks, no records and no error. The result counts down; a test may set it.
func (f *Fake) EmptyFetches(t testing.TB, topic string, n int64) *atomic.Int64 {
	t.Helper()
	info := f.TopicInfo(topic)
	if info == nil {
		t.Fatalf("topic %s does not exist", topic)
	}
	ends := make(map[int32]int64)
	for _, p := range f.PartitionInfos(topic) {
		ends[p.Partition] = p.HighWatermark
	}
	left := new(atomic.Int64)
	left.Store(n)
	f.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		req := kreq.(*kmsg.FetchRequest)
		i := slices.IndexFunc(req.Topics, func(rt kmsg.FetchRequestTopic) bool { return rt.Topic == topic || rt.TopicID == info.TopicID })
		if i < 0 || left.Load() <= 0 {
			return nil, nil, false
		}
		left.Add(-1)
		rt := kmsg.NewFetchResponseTopic()
		rt.Topic, rt.TopicID = topic, info.TopicID
		for _, p := range req.Topics[i].Partitions {
			rp := kmsg.NewFetchResponseTopicPartition()
			rp.Partition, rp.LogStartOffset, rp.HighWatermark, rp.LastStableOffset = p.Partition, 0, ends[p.Partition], ends[p.Partition]
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = append(resp.Topics, rt)
		return resp, nil, true
	})
	return left
}
