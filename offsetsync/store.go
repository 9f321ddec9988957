package offsetsync

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// ErrNotOpen is wrapped by the errors for a lane that this store has not opened under that number, or has forgotten.
var ErrNotOpen = errors.New("lane is not open here")

// ErrPlanOrder is wrapped by the errors for plan or landing entries that are lower than earlier ones, or contradict them. The
// lane has to be opened again.
var ErrPlanOrder = errors.New("entries contradict earlier entries")

// LaneError is one lane's error in a call for many lanes.
type LaneError struct {
	Lane model.Lane
	Err  error
}

// Error implements error.
func (e *LaneError) Error() string { return fmt.Sprintf("lane %s: %v", e.Lane, e.Err) }

// Unwrap returns the lane's error.
func (e *LaneError) Unwrap() error { return e.Err }

// PlanAdd holds new plan entries of one lane's opening, in order.
type PlanAdd struct {
	Opening uint64
	Jumps   []model.Jump
	// Epochs, unless empty, replace the stored leader epochs of the source. They cover the copied records and those about to be sent.
	Epochs []model.EpochStart
}

// Progress is one lane's cursor and new landings, for Store.Save.
type Progress struct {
	Lane     model.Lane
	Opening  uint64
	Cursor   model.Cursor
	Landings []model.Landing // new since the last call that succeeded
	Clean    bool            // no produce request or plan write is awaiting a response
	// Epochs are like Opening.Epochs, for the records copied below Cursor.
	Epochs []model.EpochStart
	// CaughtUp is as in LaneState. If it is zero, readers use the state record's timestamp.
	CaughtUp time.Time
}

// Log is a link's state topic. [statelog.Log] implements it.
type Log interface {
	Link() string
	sink
	source
}

// sink is the part of Log that a Store uses.
type sink interface {
	Queue(context.Context, ...statelog.Entry) (func(context.Context) error, error)
	Partition(topic string, partition int32) int32
}

// Store writes to a link's state topic. Its nonce keeps the keys of its openings, gaps, seals and terms distinct from those of
// other processes, so that compaction never replaces one process's record with another's. It is safe for concurrent use; calls
// that write the same lane's plan, or the same lane's landing, wait for each other.
type Store struct {
	log         sink
	view        *View
	nonce       string
	segmentSize segmentSize
	attempt     atomic.Uint64 // counts the calls of nextNonce

	mu           sync.Mutex // guards the fields below, never held across I/O
	lanes        map[model.Lane]*laneWriter
	gateReleased chan struct{} // closed and replaced by release, to wake the calls that wait in acquire
}

// NewStore returns a store. The nonce must be drawn at random when the process starts.
func NewStore(log Log, view *View, nonce string) *Store { return newStore(log, view, nonce) }

func newStore(log sink, view *View, nonce string) *Store {
	return &Store{log: log, view: view, nonce: nonce, segmentSize: segmentSize{activeSegmentBytes, mergedSegmentBytes}, lanes: map[model.Lane]*laneWriter{}, gateReleased: make(chan struct{})}
}

// nextNonce returns an unused nonce. A retried opening must not reuse the key of the first attempt: compaction would keep only
// the later record, which may come after a competing opening and so be void.
func (s *Store) nextNonce() string {
	return s.nonce + "." + strconv.FormatUint(s.attempt.Add(1), 36)
}

func (s *Store) put(ctx context.Context, entries ...statelog.Entry) error {
	wait, err := s.log.Queue(ctx, entries...)
	if err != nil {
		return err
	}
	return wait(ctx)
}

func (s *Store) laneEntry(l model.Lane, key string, value []byte) statelog.Entry {
	return statelog.Entry{Partition: s.log.Partition(l.Topic, l.Partition), Key: key, Value: value}
}

// Open stores openings, each with a new nonce, and waits until the view has read them back. won[i] reports whether openings[i]
// is its lane's newest valid opening; Plan and Save then accept the lane under that opening's number. After an error any of
// the openings may have been stored, so check the view before retrying.
func (s *Store) Open(ctx context.Context, openings []Opening) (won []bool, err error) {
	openings = append([]Opening(nil), openings...)
	entries := make([]statelog.Entry, len(openings))
	for i := range openings {
		o := &openings[i]
		if err := s.prepareOpening(o); err != nil {
			return nil, &LaneError{o.Lane, err}
		}
		entries[i] = s.laneEntry(o.Lane, openingKey(o.Lane, kindOpening, openingID{o.N, o.Nonce}), encodeOpening(*o))
	}
	if err := s.put(ctx, entries...); err != nil {
		return nil, fmt.Errorf("store lane starts: %w", err)
	}
	if err := s.view.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read lane starts back: %w", err)
	}
	won = make([]bool, len(openings))
	for i, o := range openings {
		if st, ok := s.view.storedLane(o.Lane); ok && st.Opening.N == o.N && st.Opening.Nonce == o.Nonce {
			won[i] = true
			s.addWriter(o)
		}
	}
	return won, nil
}

// prepareOpening sets an opening's nonce. If the opening closes the lane's newest one, it also fills in Closed.PlanN,
// Closed.LandN and the inherited fields.
func (s *Store) prepareOpening(o *Opening) error {
	o.Nonce = s.nextNonce()
	if err := checkCursorRange("", o.Origin); err != nil {
		return fmt.Errorf("open: origin %+v is invalid", o.Origin)
	}
	if o.Closed == nil {
		return nil
	}
	c := *o.Closed
	if st, ok := s.view.storedLane(o.Lane); ok && st.Opening.N+1 == o.N && st.Opening.Nonce == o.Prev {
		if c.PlanN == 0 {
			c.PlanN = st.planN
		}
		if c.LandN == 0 {
			c.LandN = st.landN
		}
		o.inheritEmptied(st.Opening)
		o.inherit(st.Opening)
		o.inheritShiftCause(st.Opening)
	}
	o.Closed = &c
	return nil
}

// addWriter lets Plan and Save write for an opening.
func (s *Store) addWriter(o Opening) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lanes[o.Lane] = &laneWriter{
		id: openingID{o.N, o.Nonce}, cursor: o.Origin, continued: o.Continued,
		plan: newSegmentWriter(point{o.Origin.Count, o.Origin.Src}, s.segmentSize), land: newSegmentWriter(point{o.Origin.Count, o.Origin.Dst}, s.segmentSize),
	}
}

// Forget frees the memory of a closed lane. Plan and Save reject the lane from then on.
func (s *Store) Forget(l model.Lane) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.lanes, l)
}

// Gap durably records a gap. If this store has the lane open, readers ignore the gap when a newer opening precedes it in the log.
func (s *Store) Gap(ctx context.Context, g model.Gap) error {
	if g.From < 0 || g.To < g.From {
		return &LaneError{g.Lane, fmt.Errorf("store gap: [%d, %d) is not a valid range", g.From, g.To)}
	}
	v := gapValue{V: recordVersion, To: g.To, Reason: g.Reason, At: g.At, DstFrom: g.DstFrom, DstTo: g.DstTo, Records: g.Records, Restored: g.Restored,
		Opening: s.openingNumber(g.Lane)}
	return s.put(ctx, s.laneEntry(g.Lane, gapKey(g, s.nextNonce()), statelog.Marshal(v)))
}

// openingNumber returns the number under which this store has opened a lane, 0 if it has not.
func (s *Store) openingNumber(l model.Lane) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.lanes[l]; w != nil {
		return w.id.n
	}
	return 0
}

// PutTerm announces a term.
func (s *Store) PutTerm(ctx context.Context, t model.Term) error {
	key := statelog.Key(kindTerm, strconv.FormatUint(t.N, 10), s.nonce)
	return s.putLink(ctx, key, termValue{recordVersion, t})
}

// PutClaim announces a claim, or its release when Released is set. Whether a claim is valid is known once the view has
// read it back.
func (s *Store) PutClaim(ctx context.Context, c Claim) error {
	if c.ID == "" {
		return errors.New("store claim: it has no id")
	}
	if c.Released {
		return s.putLink(ctx, claimKey(c), releaseValue{recordVersion, c.At})
	}
	return s.putLink(ctx, claimKey(c), claimValue{recordVersion, c})
}

// PutBeat stores a node's heartbeat.
func (s *Store) PutBeat(ctx context.Context, b Beat) error {
	return s.putLink(ctx, statelog.Key(kindBeat, b.Owner, b.Node), beatValue{recordVersion, b})
}

// PutStop stops a link or some of its topics, or lifts the stop of that ID when Lifted is set.
func (s *Store) PutStop(ctx context.Context, st Stop) error {
	if st.ID == "" {
		return errors.New("store stop: it has no id")
	}
	if st.Lifted {
		return s.putLink(ctx, statelog.Key(kindStop, st.ID, suffixLifted), releaseValue{recordVersion, st.At})
	}
	return s.putLink(ctx, statelog.Key(kindStop, st.ID), stopValue{recordVersion, st})
}

// PutPause pauses the link or one of its topics, or lifts the pause of that ID when Lifted is set.
func (s *Store) PutPause(ctx context.Context, p model.Pause) error {
	if p.ID == "" {
		return errors.New("store pause: it has no id")
	}
	if p.Lifted {
		return s.putLink(ctx, statelog.Key(kindPause, p.ID, suffixLifted), releaseValue{recordVersion, p.At})
	}
	return s.putLink(ctx, statelog.Key(kindPause, p.ID), pauseValue{recordVersion, p})
}

// PutSeal stores seals. Each overwrites this store's earlier seal of the same lane and term, which is how a seal is confirmed.
func (s *Store) PutSeal(ctx context.Context, seals ...Seal) error {
	entries := make([]statelog.Entry, len(seals))
	for i, x := range seals {
		entries[i] = s.laneEntry(x.Lane, sealKey(x, s.nonce), statelog.Marshal(sealValue{recordVersion, x}))
	}
	return s.put(ctx, entries...)
}

func (s *Store) putLink(ctx context.Context, key string, v any) error {
	return s.put(ctx, statelog.Entry{Partition: statelog.LinkPartition, Key: key, Value: statelog.Marshal(v)})
}
