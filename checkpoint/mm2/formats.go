package mm2

import (
	"fmt"

	"lockstep/checkpoint"
)

// Checkpoint gives the target offset at which a source group resumes in one partition.
type Checkpoint struct {
	Group          string // its name on the target
	checkpoint.Key        // of the target
	Upstream       int64  // committed on the source
	Downstream     int64  // its translation
	Metadata       string
}

// Encode returns the record's key and value. It rejects strings of more than 32,767 bytes.
func (c Checkpoint) Encode() (key, value []byte, err error) {
	if err := checkLengths(c.Group, c.Topic, c.Metadata); err != nil {
		return nil, nil, fmt.Errorf("encode checkpoint of %s: %w", c.Key, err)
	}
	key = appendInt32(appendString(appendString(nil, c.Group), c.Topic), c.Partition)
	value = appendInt64(appendInt64([]byte{0, version}, c.Upstream), c.Downstream)
	return key, appendString(value, c.Metadata), nil
}

// DecodeCheckpoint decodes a record and ignores trailing bytes. Null, missing fields and versions other than 0 give an error
// that wraps [ErrMalformed]. If only the value is invalid, the key's fields are returned with the error.
func DecodeCheckpoint(key, value []byte) (Checkpoint, error) {
	var c Checkpoint
	k := newParser("key", key)
	c.Group = k.string("group")
	c.Topic = k.string("topic")
	c.Partition = k.int32("partition")
	if k.err != nil {
		return Checkpoint{}, fmt.Errorf("read checkpoint: key: %w", k.err)
	}
	v := newParser("value", value)
	v.checkVersion()
	c.Upstream = v.int64("upstream offset")
	c.Downstream = v.int64("downstream offset")
	c.Metadata = v.string("metadata")
	if v.err != nil {
		return Checkpoint{Group: c.Group, Key: c.Key}, fmt.Errorf("read checkpoint of group %q, %s: value: %w", c.Group, c.Key, v.err)
	}
	return c, nil
}

// OffsetSync pairs a record's source offset (Upstream) with its target offset (Downstream).
type OffsetSync struct {
	checkpoint.Key // of the source
	Upstream       int64
	Downstream     int64
}

// Encode returns the record's key and value, which has no version. It rejects topic names of more than 32,767 bytes.
func (s OffsetSync) Encode() (key, value []byte, err error) {
	if err := checkLengths(s.Topic); err != nil {
		return nil, nil, fmt.Errorf("encode offset sync of %s: %w", s.Key, err)
	}
	return appendInt32(appendString(nil, s.Topic), s.Partition), appendInt64(appendInt64(nil, s.Upstream), s.Downstream), nil
}

// DecodeOffsetSync decodes a record. Errors wrap [ErrMalformed].
func DecodeOffsetSync(key, value []byte) (OffsetSync, error) {
	var s OffsetSync
	k := newParser("key", key)
	s.Topic = k.string("topic")
	s.Partition = k.int32("partition")
	if k.err != nil {
		return OffsetSync{}, fmt.Errorf("read offset sync: key: %w", k.err)
	}
	v := newParser("value", value)
	s.Upstream = v.int64("upstream offset")
	s.Downstream = v.int64("downstream offset")
	if v.err != nil {
		return OffsetSync{}, fmt.Errorf("read offset sync of %s: value: %w", s.Key, v.err)
	}
	return s, nil
}

// Heartbeat records that replication from one cluster to another was running at a given time.
type Heartbeat struct {
	Source, Target string // the clusters' names
	Milliseconds   int64  // since 1970
}

// Encode returns the record's key and value. It rejects names of more than 32,767 bytes.
func (h Heartbeat) Encode() (key, value []byte, err error) {
	if err := checkLengths(h.Source, h.Target); err != nil {
		return nil, nil, fmt.Errorf("encode heartbeat: %w", err)
	}
	return appendString(appendString(nil, h.Source), h.Target), appendInt64([]byte{0, version}, h.Milliseconds), nil
}

// DecodeHeartbeat decodes a record. Errors wrap [ErrMalformed].
func DecodeHeartbeat(key, value []byte) (Heartbeat, error) {
	var h Heartbeat
	k := newParser("key", key)
	h.Source = k.string("source")
	h.Target = k.string("target")
	if k.err != nil {
		return Heartbeat{}, fmt.Errorf("read heartbeat: key: %w", k.err)
	}
	v := newParser("value", value)
	v.checkVersion()
	h.Milliseconds = v.int64("time")
	if v.err != nil {
		return Heartbeat{}, fmt.Errorf("read heartbeat of %s to %s: value: %w", h.Source, h.Target, v.err)
	}
	return h, nil
}
