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

// StoredOffsets says whether the offsets that jobs store outside Kafka are valid in the topics that a run has handed to them.
type StoredOffsets struct {
	Valid  int            `json:"valid"`            // how many topics no doubt names
	Detail string         `json:"detail,omitempty"` // that in words, with its condition
	Doubts []OffsetsDoubt `json:"doubts,omitempty"`
}

// OffsetsDoubt names the topics in which stored offsets may be wrong for one reason.
type OffsetsDoubt struct {
	Reason DoubtReason `json:"reason"`
	Topics []string    `json:"topics"`
	Detail string      `json:"detail"`
}

// DoubtReason is why stored offsets may be wrong. The words are stored in the state topic.
type DoubtReason string

// The reasons of a doubt.
const (
	DoubtRefused    DoubtReason = "refused"    // the target allows no markers
	DoubtIncomplete DoubtReason = "incomplete" // writing the reserve has failed, or has run out of time
	DoubtOvertaken  DoubtReason = "overtaken"  // a producer wrote into the reserve
	DoubtShort      DoubtReason = "short"      // the reserve is smaller than what the source may have handed out
	DoubtUnknown    DoubtReason = "unknown"    // the source's end or rate is not known, or is too old
	DoubtNoCopy     DoubtReason = "no_copy"    // the partition was never copied, or one of its logs was replaced
	DoubtShifted    DoubtReason = "shifted"    // some records have other offsets
	DoubtAppended   DoubtReason = "appended"   // a failback has restored the topic with new offsets
)
