package cluster

import (
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/internal/model"
)

// commandVersion is the command format that this release writes. It also reads older ones.
const commandVersion = 1

// maxEntry limits the bytes of one Raft entry, since larger ones delay heartbeats. Callers split larger commands.
const maxEntry = 256 << 10

// Command is one change to the View, and one entry of the Raft log. Exactly one of the fields from Found on is set.
type Command struct {
	V int `json:"v"`
	// By is the sending member, Boot the id of its process, and Request a sequence number. With them, a command that is resent is
	// applied only once. Commands with Request 0, as the leader's planner writes them, are not deduplicated.
	By      string `json:"by"`
	Boot    string `json:"boot"`
	Request uint64 `json:"req"`

	Found    *Found    `json:"found,omitempty"`
	Join     *Member   `json:"join,omitempty"`
	Drain    *Drain    `json:"drain,omitempty"`
	Remove   string    `json:"remove,omitempty"` // a member's id
	Offer    *Offer    `json:"offer,omitempty"`
	Withdraw *Withdraw `json:"withdraw,omitempty"`
	Gone     *Gone     `json:"gone,omitempty"`
	Leave    string    `json:"leave,omitempty"` // a member whose process is about to stop
	Left     string    `json:"left,omitempty"`  // a member whose process has stopped cleanly
	// Config replaces View.Config: a hash of each setting's value, by configuration key.
	Config   map[string]string `json:"config,omitempty"`
	Assign   []Move            `json:"assign,omitempty"`   // immediate moves of lanes without a live owner
	Plan     []Move            `json:"plan,omitempty"`     // step 1 of a planned move: sets the next owner
	Release  []LaneEpoch       `json:"release,omitempty"`  // step 2: the next owner is ready, so the owner must stop the lane
	Released []LaneEpoch       `json:"released,omitempty"` // step 3: the owner has stopped the lane, and the next owner gets it
	Stop     *Stop             `json:"stop,omitempty"`
}

// Found sets the id of a newly founded cluster. It has no effect on a cluster that has one.
type Found struct {
	Cluster string `json:"cluster"`
}

// Drain sets or clears Member.Draining.
type Drain struct {
	Member string `json:"member"`
	On     bool   `json:"on"`
}

// Offer announces lanes that are ready to be copied, so that the leader assigns them.
type Offer struct {
	Link   string         `json:"link"`
	Target string         `json:"target,omitempty"` // the target's Kafka cluster id
	Topics []OfferedTopic `json:"topics"`
}

// OfferedTopic is a topic whose lanes can be copied. See Topic for Limits.
type OfferedTopic struct {
	Topic    string          `json:"topic"`
	Identity model.Identity  `json:"identity"`
	Limits   json.RawMessage `json:"limits,omitempty"`
	Lanes    []OfferedLane   `json:"lanes"`
}

// OfferedLane is one partition of an OfferedTopic. See Lane for Born.
type OfferedLane struct {
	Partition int32 `json:"p"`
	Born      bool  `json:"b,omitempty"`
}

// Gone marks lanes that have nothing more to copy, for example because their topic was deleted.
type Gone struct {
	Link       string  `json:"link"`
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
	Why        string  `json:"why"`
}

// Withdraw removes topics that a link no longer copies, with their lanes.
type Withdraw struct {
	Link   string   `json:"link"`
	Topics []string `json:"topics"` // if empty, all topics of the link
}

// Move gives a lane to a member.
type Move struct {
	LaneEpoch
	To  string `json:"to"`
	Why Why    `json:"why"`
}

// Stop adds a link to View.Stopped, or removes it.
type Stop struct {
	Link string `json:"link"`
	By   string `json:"by"` // who stopped the link; "" lifts the stop
}

// errTooLarge says that a command has to be split.
var errTooLarge = errors.New("the command is too large for one entry")

// encode returns the command as the data of a Raft entry.
func (c Command) encode() ([]byte, error) {
	c.V = commandVersion
	b, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	if len(b) > maxEntry {
		return nil, fmt.Errorf("%w: %d bytes, %d are allowed", errTooLarge, len(b), maxEntry)
	}
	return b, nil
}

// decodeCommand reads a command that this version or an older one wrote.
func decodeCommand(b []byte) (Command, error) {
	var c Command
	if err := json.Unmarshal(b, &c); err != nil {
		return c, fmt.Errorf("decode command: %w", err)
	}
	if c.V < 1 || c.V > commandVersion {
		return c, fmt.Errorf("decode command: it has version %d, this lockstep supports up to %d: update this node", c.V, commandVersion)
	}
	return c, nil
}
