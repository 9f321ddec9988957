package mm2

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
)

// storedCheckpoint is a checkpoint together with what says whether a later one may lead back.
type storedCheckpoint struct {
	Checkpoint
	opening uint64 // of the lane whose map translated it; 0 in one that MirrorMaker 2 wrote
}

// openingHeader carries written.opening. Java's readers do not look at headers.
const openingHeader = "lockstep.opening"

// groupPartition is what a checkpoint is about.
type groupPartition struct {
	group string
	checkpoint.Key
}

// shouldWrite reports whether a checkpoint is to follow the one that stands: for the first one, where the group of the source went
// back, and where the translation grew. It leads back for one more reason: the map under it changed, since the target topic
// was made anew. That cannot be told of one that MirrorMaker wrote, unless it leads behind the target's end (-1: unknown).
func shouldWrite(last *storedCheckpoint, c storedCheckpoint, dstEnd int64) bool {
	switch {
	case last == nil, c.Upstream < last.Upstream, c.Downstream > last.Downstream:
		return true
	case c.Downstream == last.Downstream:
		return c.Metadata == "" && last.Metadata != "" // metadata that was dropped since must not stay
	case last.opening != 0:
		return c.opening != last.opening
	}
	return dstEnd >= 0 && last.Downstream > dstEnd
}

// trustsSourceOffset reports whether a row in this state says where the group of the source stands. Where it does not, the checkpoint
// that was written before stays: the source's position is not believed (suspect), not known (unreadable, in an open
// transaction), or means something else than the map says (held). Whether the target's group can be written is another
// matter.
func trustsSourceOffset(s checkpoint.State) bool {
	switch s {
	case checkpoint.StateSynced, checkpoint.StatePending, checkpoint.StateSyncOff, checkpoint.StateTypeConflict,
		checkpoint.StateActiveOnTarget, checkpoint.StateMovedOnTarget, checkpoint.StateExistsOnTarget, checkpoint.StateTargetUnreadable:
		return true
	default:
		return false
	}
}

// checkpointOf returns what a row says. It reports false for a row without a translation that holds.
func checkpointOf(r checkpoint.Row, lanes map[checkpoint.Key]checkpoint.Lane) (c storedCheckpoint, end int64, ok bool) {
	lane, known := lanes[r.Key]
	if !known || lane.Held != "" || !trustsSourceOffset(r.State) || r.ResumeAt() < 0 || r.Translated < 0 || r.DstTopic == "" {
		return storedCheckpoint{}, 0, false
	}
	c = storedCheckpoint{opening: lane.Opening, Checkpoint: Checkpoint{
		Group: r.DstGroup, Key: checkpoint.Key{Topic: r.DstTopic, Partition: r.Partition},
		Upstream: r.ResumeAt(), Downstream: r.Translated, Metadata: r.Metadata,
	}}
	return c, lane.DstEnd, true
}

// checkpointSyncer keeps the checkpoints topic.
type checkpointSyncer struct {
	*topicClient
	latest map[groupPartition]storedCheckpoint // what stands in the topic
}

func (c *checkpointSyncer) load(ctx context.Context) error {
	latest := map[groupPartition]storedCheckpoint{}
	bad := 0
	err := c.readAll(ctx, func(r *kgo.Record) {
		w, err := readCheckpoint(r)
		if err != nil {
			bad++ // a null of somebody's, or another version: as soon as it is compacted, nothing stands for its key
			delete(latest, groupPartition{w.Group, w.Key})
			return
		}
		latest[groupPartition{w.Group, w.Key}] = w
	})
	if err != nil {
		return err
	}
	if bad > 0 {
		c.log.Warn("some records of the topic are not checkpoints and were skipped; Java clients may fail to read them", "records", bad)
	}
	c.latest = latest
	return nil
}

func readCheckpoint(r *kgo.Record) (w storedCheckpoint, err error) {
	w.Checkpoint, err = DecodeCheckpoint(r.Key, r.Value)
	if err != nil {
		return w, err
	}
	for _, h := range r.Headers {
		if h.Key == openingHeader {
			w.opening, _ = strconv.ParseUint(string(h.Value), 10, 64) // 0, unknown, where it is no number
		}
	}
	return w, nil
}

func (c *checkpointSyncer) writePass(ctx context.Context, p checkpoint.Pass) (encodeErr, err error) {
	var records []*kgo.Record
	var pending []storedCheckpoint
	for _, row := range p.Rows {
		w, end, ok := checkpointOf(row, p.Lanes)
		if !ok {
			continue
		}
		if last, exists := c.latest[groupPartition{w.Group, w.Key}]; exists && !shouldWrite(&last, w, end) {
			continue
		}
		key, value, err := w.Encode()
		if err != nil {
			encodeErr = errors.Join(encodeErr, fmt.Errorf("group %q: %w", w.Group, err))
			continue
		}
		opening := kgo.RecordHeader{Key: openingHeader, Value: strconv.AppendUint(nil, w.opening, 10)}
		records = append(records, &kgo.Record{Key: key, Value: value, Timestamp: p.At, Headers: []kgo.RecordHeader{opening}})
		pending = append(pending, w)
	}
	stored, err := c.write(ctx, records)
	for i, w := range pending {
		if stored[i] {
			c.latest[groupPartition{w.Group, w.Key}] = w
		}
	}
	return encodeErr, err
}
