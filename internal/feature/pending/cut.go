package pending

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Cut is what lanes may send, and what a failover leaves on the target.
type Cut struct {
	// NoPromise says why the limits are only last stable offsets, which split transactions. It is "" in a cut of whole ones.
	NoPromise string `json:"no_promise,omitempty"`
	// At is a time before which everything that the source had is in the cut.
	At         time.Time   `json:"at,omitzero"`
	Selection  string      `json:"selection"` // a digest of the link's patterns
	Partitions []Partition `json:"partitions"`
	Ignored    []string    `json:"ignored,omitempty"` // topics with lanes that the link no longer copies
	Offsets    []Offset    `json:"offsets,omitempty"` // those that group sync has not stored yet
	Passes     bool        `json:"passes,omitempty"`  // it lacks plain records of a stopped lane, for which group sync waits
	Pending    Span        `json:"pending"`

	Uncovered map[string][]model.UncoveredProducer `json:"uncovered,omitempty"` // by topic
}

// Partition is one partition of a cut, which has its records below End, except LeftOut. The lane has passed From, and the pending
// topic has the records from there on. Without transactions, all three offsets are the lane's cursor.
type Partition struct {
	Topic   string        `json:"t"`
	ID      model.TopicID `json:"id,omitzero"`
	Number  int32         `json:"p"`
	From    int64         `json:"from"`
	Limit   int64         `json:"limit"`
	End     int64         `json:"end"`
	LeftOut []cut.Range   `json:"left_out,omitempty"`
}

func (p Partition) name() cut.Partition { return cut.Partition{Topic: p.Topic, Number: p.Number} }

// Offset is a group's committed offset on the source.
type Offset struct {
	Group     string `json:"g"`
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Offset    int64  `json:"o"`
	Metadata  string `json:"m,omitempty"`
	// AtLeast says that a higher offset from group sync is as good, since the group may commit outside transactions.
	AtLeast bool `json:"at_least,omitempty"`
}

// Span is the records of one writer among the offsets [From, To) of the pending topic.
type Span struct {
	ID     model.TopicID `json:"id,omitzero"`
	Writer string        `json:"writer,omitempty"`
	From   int64         `json:"from"`
	To     int64         `json:"to"`
}

// Promised reports whether the cut has whole transactions. c may be nil.
func (c *Cut) Promised() bool { return c != nil && c.NoPromise == "" }

const (
	version = 1
	// maxEncoded keeps a cut within one record of the state topic, and maxDecoded bounds what a damaged one can expand to.
	maxEncoded = 900_000
	maxDecoded = 64 << 20
)

// Encode returns the cut as compressed JSON.
func (c *Cut) Encode() ([]byte, error) {
	text := statelog.Marshal(struct {
		V int `json:"v"`
		*Cut
	}{version, c})
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(text)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	if out.Len() > maxEncoded || len(text) > maxDecoded {
		return nil, giveUp("a cut of %d partitions and %d committed offsets does not fit into a record", len(c.Partitions), len(c.Offsets))
	}
	return out.Bytes(), nil
}

// Decode reverses Encode. A damaged or newer cut has neither limits nor a promise.
func Decode(encoded []byte) *Cut {
	var c Cut
	var text []byte
	r, err := gzip.NewReader(bytes.NewReader(encoded))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(r, maxDecoded))
	}
	if err == nil {
		err = statelog.Version(version).Unmarshal(kind, text, &c)
	}
	if err != nil {
		return &Cut{NoPromise: "the stored cut cannot be read: " + err.Error()}
	}
	return &c
}

// Position is how far a lane has copied.
type Position struct {
	ID       model.TopicID // of the source's topic
	Cursor   int64
	UnheldTo int64 // see [offsetsync.Opening.HeldFrom]
}

// Positions has the lanes whose state and mirror are usable.
type Positions map[cut.Partition]Position

// Add adds a lane. heldFrom is that of its newest opening.
func (ps Positions) Add(l model.Lane, id model.TopicID, cursor int64, heldFrom *int64) {
	p := Position{ID: id, Cursor: cursor, UnheldTo: cursor}
	if heldFrom != nil {
		p.UnheldTo = *heldFrom
	}
	ps[cut.Partition{Topic: l.Topic, Number: l.Partition}] = p
}

// StoredPositions returns the lanes' positions as the state topic has them.
func StoredPositions(view *offsetsync.View) Positions {
	out := make(Positions)
	for l, m := range view.Maps() {
		if m.Fault == nil {
			cursor, _ := m.Map.End()
			out.Add(l, m.Identity.Src, cursor, m.HeldFrom)
		}
	}
	return out
}

// of returns the position of the lane that copies that very topic.
func (ps Positions) of(p cut.Partition, id model.TopicID) (_ Position, ok bool) {
	if at, ok := ps[p]; ok && !at.ID.Differs(id) {
		return at, true
	}
	return Position{}, false
}

// Fault says why the mirrors cannot be brought to the cut, as far as the lanes' positions show. c may be nil.
func (c *Cut) Fault(lanes Positions) string {
	if c == nil {
		return "no cut is stored yet"
	}
	if c.NoPromise != "" {
		return c.NoPromise
	}
	covered := make(map[cut.Partition]bool, len(c.Partitions))
	for _, p := range c.Partitions {
		covered[p.name()] = true
		switch at, ok := lanes.of(p.name(), p.ID); {
		case at.Cursor < p.From || !ok && p.End > 0:
			return fmt.Sprintf("the mirror of %s lacks records that were copied before", p.name())
		case at.UnheldTo > p.Limit:
			return unheldText(p.name())
		}
	}
	fault := ""
	for p, at := range lanes {
		if !covered[p] && at.UnheldTo > 0 && !slices.Contains(c.Ignored, p.Topic) {
			fault = max(fault, unheldText(p)) // the same one each time
		}
	}
	return fault
}

func unheldText(p cut.Partition) string {
	return p.String() + " was copied without regard to cuts"
}
