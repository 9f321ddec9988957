package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Bulk is a cluster for long reads of several partitions. Concurrent calls of its ReadAt use connections of their own: a broker
// serves one fetch of a connection at a time, and with default socket buffers a distant one sends about 1.5 MB/s on each.
type Bulk struct{ *Cluster }

// ReadAt is [Cluster.ReadAt].
func (b Bulk) ReadAt(ctx context.Context, p Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	way := b.bulk.take(func() (*kgo.Client, error) { return b.NewClient("read") })
	defer b.bulk.give(way)
	got := b.readMany(ctx, way.cl, map[Part]Read{p: {off, maxBytes}}, committed)[p]
	return got.Partition, got.Err
}
