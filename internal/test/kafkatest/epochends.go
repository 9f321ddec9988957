package kafkatest

import "github.com/twmb/franz-go/pkg/kmsg"

// endPastEpochs gives a fake's response the end of a past leader epoch after which nothing was written. Kafka starts each epoch at the
// election. kfake knows only the epochs of batches, and responds as if the log had been replaced.
func endPastEpochs(f *Fake, req *kmsg.OffsetForLeaderEpochRequest, resp *kmsg.OffsetForLeaderEpochResponse) {
	type partition struct {
		topic string
		index int32
	}
	requested := map[partition]int32{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			requested[partition{t.Topic, p.Partition}] = p.LeaderEpoch
		}
	}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.ErrorCode != 0 || p.EndOffset >= 0 {
				continue
			}
			epoch := requested[partition{t.Topic, p.Partition}]
			if info := f.PartitionInfo(t.Topic, p.Partition); info != nil && epoch >= 0 && epoch < info.Epoch {
				p.LeaderEpoch, p.EndOffset = epoch, info.HighWatermark
			}
		}
	}
}
