package mm2

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
)

// storedCheckpoint is a checkpoint with its lane's opening, which decides whether a later checkpoint may be lower.
type storedCheckpoint struct {
	Checkpoint
	opening uint64 // number of the opening whose map translated the offset; 0 if MirrorMaker 2 wrote the checkpoint
}

// openingHeader carries storedCheckpoint.opening. Java's readers ignore headers.
const openingHeader = "lockstep.opening"

// groupPartition is a checkpoint's key.
type groupPartition struct {
	group string
	checkpoint.Key
}

// shouldWrite reports whether c should replace last, the topic's latest checkpoint. It should if last is nil, the source group
// was rewound, or the translation grew. Otherwise a lower translation needs a different opening, as after the target topic was
// recreated. MirrorMaker's checkpoints have no opening, and are lowered only if they exceed dstEnd, the target's end offset
// (-1: unknown).
func shouldWrite(last *storedCheckpoint, c storedCheckpoint, dstEnd int64) bool {
	switch {
	case last == nil, c.Upstream < last.Upstream, c.Downstream > last.Downstream:
		return true
	case c.Downstream == last.Downstream:
		return c.Metadata == "" && last.Metadata != "" // rewrite only to remove metadata that is now dropped
	case last.opening != 0:
		return c.opening != last.opening
	}
	return dstEnd >= 0 && last.Downstream > dstEnd
}

// trustsSourceOffset reports whether a row in this state has a reliable committed offset from the source. If not, the previous
// checkpoint stays: the offset is suspect, unknown (unreadable, or in an open transaction), or does not match the map (held).
// Whether the target's group can be written does not matter.
func trustsSourceOffset(s checkpoint.State) bool {
	switch s {
	case checkpoint.StateSynced, checkpoint.StatePending, checkpoint.StateSyncOff, checkpoint.StateTypeConflict,
		checkpoint.StateActiveOnTarget, checkpoint.StateMovedOnTarget, checkpoint.StateExistsOnTarget, checkpoint.StateTargetUnreadable:
		return true
	default:
		return false
	}
}

// checkpointOf returns a row's checkpoint and the target's end offset. It reports false if the row has no valid translation.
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

// checkpointSyncer writes changed translations to the checkpoints topic.
type checkpointSyncer struct {
	*topicClient
	latest map[groupPartition]storedCheckpoint // the topic's latest checkpoint for each key
}

func (c *checkpointSyncer) load(ctx context.Context) error {
	latest := map[groupPartition]storedCheckpoint{}
	bad := 0
	err := c.readAll(ctx, func(r *kgo.Record) {
		w, err := readCheckpoint(r)
		if err != nil {
			bad++ // a tombstone or an unknown version: after compaction the key has no checkpoint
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
			w.opening, _ = strconv.ParseUint(string(h.Value), 10, 64) // 0 (unknown) if not a number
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
