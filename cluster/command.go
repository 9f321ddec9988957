package cluster

import (
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/internal/model"
)

// commandVersion is the form of commands that this version writes. It reads this one and older ones.
const commandVersion = 1

// maxEntry bounds one entry of the Raft log: larger ones delay heartbeats. Who has more to say splits it.
const maxEntry = 256 << 10

// Command is one change that the members agree on. Exactly one of its parts is set.
type Command struct {
	V int `json:"v"`
	// By and Boot are the member and its process that ask, Request is the number of the asking: a command that was sent
	// again is carried out once.
	By      string `json:"by"`
	Boot    string `json:"boot"`
	Request uint64 `json:"req"`

	Found    *Found    `json:"found,omitempty"`
	Join     *Member   `json:"join,omitempty"`
	Drain    *Drain    `json:"drain,omitempty"`
	Remove   string    `json:"remove,omitempty"` // a member
	Offer    *Offer    `json:"offer,omitempty"`
	Withdraw *Withdraw `json:"withdraw,omitempty"`
	Gone     *Gone     `json:"gone,omitempty"`
	Leave    string    `json:"leave,omitempty"` // a member whose process is about to end
	Left     string    `json:"left,omitempty"`  // a member whose process has ended cleanly
	// Config are the hashes of the settings that are in force from here on.
	Config   map[string]string `json:"config,omitempty"`
	Assign   []Move            `json:"assign,omitempty"`   // lanes whose owner is gone, or that have none
	Plan     []Move            `json:"plan,omitempty"`     // lanes that are to move while their owner lives
	Release  []LaneEpoch       `json:"release,omitempty"`  // their next owner is ready: the owner is to let go
	Released []LaneEpoch       `json:"released,omitempty"` // the owner has let go
	Stop     *Stop             `json:"stop,omitempty"`
}

// Found gives a new cluster its identity. A later one does nothing.
type Found struct {
	Cluster string `json:"cluster"`
}

// Drain says whether a member is to have lanes.
type Drain struct {
	Member string `json:"member"`
	On     bool   `json:"on"`
}

// Offer tells of lanes that can be copied.
type Offer struct {
	Link   string         `json:"link"`
	Target string         `json:"target,omitempty"` // cluster id
	Topics []OfferedTopic `json:"topics"`
}

// OfferedTopic is a topic whose lanes can be copied.
type OfferedTopic struct {
	Topic    string          `json:"topic"`
	Identity model.Identity  `json:"identity"`
	Limits   json.RawMessage `json:"limits,omitempty"`
	Lanes    []OfferedLane   `json:"lanes"`
}

// OfferedLane is one of them.
type OfferedLane struct {
	Partition int32 `json:"p"`
	Born      bool  `json:"b,omitempty"`
}

// Gone says that lanes of a topic have nothing to copy any more.
type Gone struct {
	Link       string  `json:"link"`
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
	Why        string  `json:"why"`
}

// Withdraw takes topics away: a link does not copy them any more.
type Withdraw struct {
	Link   string   `json:"link"`
	Topics []string `json:"topics"` // none: all of the link's
}

// Move gives a lane to a member.
type Move struct {
	LaneEpoch
	To  string `json:"to"`
	Why Why    `json:"why"`
}

// Stop ends a link for a failover, or lets it go on.
type Stop struct {
	Link string `json:"link"`
	By   string `json:"by"` // "" lifts it
}

// errTooLarge says that a command has to be split.
var errTooLarge = errors.New("the command is too large for one entry")

// encode returns the bytes of a command.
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
