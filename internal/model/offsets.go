package model

import "time"

// Offsets says which topics of a link with offsets: preserve have their source offsets on the target.
type Offsets struct {
	// Each topic is counted once. Shifted leaves out the acknowledged ones.
	Equal        int `json:"equal"`
	EqualFrom    int `json:"equal_from"`
	Shifted      int `json:"shifted"`
	Acknowledged int `json:"acknowledged"`
	Pending      int `json:"pending"`
	// Topics is sorted by name. An overview and a stored run leave it out.
	Topics []TopicOffsets `json:"topics,omitempty"`
}

// OffsetsState says how a topic's target offsets compare with its source offsets.
type OffsetsState string

// The states of a topic's offsets. The last one that applies to any partition is the topic's.
const (
	OffsetsEqual     OffsetsState = "equal"
	OffsetsEqualFrom OffsetsState = "equal_from" // only older records are shifted
	OffsetsPending   OffsetsState = "pending"    // a lane has not started, or its offset map no longer applies
	OffsetsShifted   OffsetsState = "shifted"
)

// TopicOffsets compares the offsets of one source topic and its mirror.
type TopicOffsets struct {
	Topic  string       `json:"topic"`
	State  OffsetsState `json:"state"`
	Detail string       `json:"detail"` // the state in words, with the worst partition's numbers
	// Partitions are those that have shifted records.
	Partitions   []PartitionShift `json:"partitions,omitempty"`
	Acknowledged *ShiftAck        `json:"acknowledged,omitempty"`
}

// PartitionShift is the Shift of one partition.
type PartitionShift struct {
	Partition int32      `json:"partition"`
	Shift     int64      `json:"shift"` // target offset minus source offset, at the end of the copy
	EqualFrom int64      `json:"equal_from,omitempty"`
	Cause     ShiftCause `json:"cause,omitempty"`
}

// ShiftAck records that an operator has accepted a topic's shifted offsets.
type ShiftAck struct {
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}
