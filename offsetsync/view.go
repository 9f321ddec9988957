package offsetsync

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// View consumes a link's state topic and holds its content in memory: each lane's newest opening, cursor and offset map, and
// the link's claims, terms, seals and gaps. It is safe for concurrent use. Results may be incomplete until the first Barrier
// has returned.
type View struct {
	log      source
	link     string
	now      func() time.Time
	handlers map[string]func(statelog.Entry) error
	stopRun  context.CancelCauseFunc // cancels the current Run; guarded by mu

	mu      sync.RWMutex // guards the fields below
	lanes   map[model.Lane]*lane
	seals   map[model.Lane]map[openingID]Seal // by term and nonce
	state   linkState
	unknown map[string]int64
	err     error // of the first record that could not be applied
	changed chan struct{}
	version uint64 // see LanesVersion
}

// source is the part of Log that a View uses.
type source interface {
	Start(context.Context, func([]statelog.Entry)) (wait func() error)
	Barrier(context.Context) error
}

// NewView returns a view of a link's state. It is empty until Run runs.
func NewView(log Log) *View { return newView(log, log.Link()) }

func newView(log source, link string) *View {
	v := &View{log: log, link: link, now: time.Now, handlers: map[string]func(statelog.Entry) error{}, changed: make(chan struct{})}
	v.resetLocked()
	return v
}

func (v *View) resetLocked() {
	v.lanes = map[model.Lane]*lane{}
	v.seals = map[model.Lane]map[openingID]Seal{}
	v.state = newLinkState()
	v.unknown = map[string]int64{}
	v.err = nil
	v.version++
}

// Handle passes entries whose key starts with kind to fn, in log order and before Barrier counts them as read. It is for other
// packages that keep state in the same topic, and must be called before Run. An error from fn stops Run.
func (v *View) Handle(kind string, fn func(statelog.Entry) error) { v.handlers[kind] = fn }

// Run consumes the state topic from its start until ctx ends. It returns the cause of ctx, the consumer's error, or a record's
// error: a [*NewerFormatError] or one that wraps [ErrMalformed]. An unreadable record is never skipped, because it may be a
// stop or a seal.
func (v *View) Run(ctx context.Context) error { return v.Start(ctx)() }

// Start is Run in its own goroutine. The caller must call wait, which returns the error. Use Start for a view that may have
// run before: once Start returns, neither the view nor Barrier reflects the earlier run.
func (v *View) Start(ctx context.Context) (wait func() error) {
	ctx, cancel := context.WithCancelCause(ctx)
	v.mu.Lock()
	v.resetLocked()
	v.stopRun = cancel
	v.mu.Unlock()
	waitForLog := v.log.Start(ctx, v.apply)
	return func() error {
		defer cancel(nil)
		return waitForLog()
	}
}

// ReadOnce runs the view until it has applied every record that is in the state topic now. The view then keeps that state.
func (v *View) ReadOnce(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	followed := v.Start(ctx)
	err := v.Barrier(ctx)
	stop()
	_ = followed() // Barrier has returned the error that ended it early
	return err
}

// Barrier waits until the view has applied every record that was in the state topic at the time of the call.
func (v *View) Barrier(ctx context.Context) error {
	if err := v.log.Barrier(ctx); err != nil {
		return err
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.err
}

// Changed returns a channel that is closed at the view's next change. Call it before reading the view, so that no change is missed.
func (v *View) Changed() <-chan struct{} {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.changed
}

// LanesVersion returns a number that grows whenever a lane's state may have changed.
func (v *View) LanesVersion() uint64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.version
}

// apply applies entries in log order. After an error it ignores all further entries.
func (v *View) apply(entries []statelog.Entry) {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.now()
	for _, e := range entries {
		if v.err != nil {
			return
		}
		v.err = v.applyOne(e, now)
		if v.err != nil && v.stopRun != nil {
			v.stopRun(v.err)
		}
	}
	close(v.changed)
	v.changed = make(chan struct{})
}

func (v *View) applyOne(e statelog.Entry, now time.Time) error {
	parts, ok := statelog.SplitKey(e.Key)
	if !ok {
		v.unknown["?"]++
		return nil
	}
	switch parts[0] {
	case kindLane:
		v.version++
		if r, ok := parseLaneKey(v.link, parts); ok {
			return v.applyLane(e, r)
		}
	case kindSeal:
		v.version++
		if r, ok := parseSealKey(v.link, parts); ok {
			return v.applySeal(e, r)
		}
	default:
		if fn, ok := v.handlers[parts[0]]; ok {
			return fn(e)
		}
		if ok, err := v.state.apply(e.Key, parts, e.Value, now); ok {
			return err
		}
	}
	v.unknown[parts[0]]++
	return nil
}

func (v *View) applyLane(e statelog.Entry, r parsedKey) error {
	l := v.lanes[r.lane]
	if l == nil {
		if e.Value == nil {
			return nil
		}
		l = &lane{}
		v.lanes[r.lane] = l
	}
	known, err := l.apply(e.Key, r, e.Value, e.Time)
	if !known {
		v.unknown[kindLane+"/"+r.kind]++
	}
	return err
}

func (v *View) applySeal(e statelog.Entry, r parsedKey) error {
	var s sealValue
	seals := v.seals[r.lane]
	if seals == nil {
		seals = map[openingID]Seal{}
		v.seals[r.lane] = seals
	}
	set := func() error {
		s.Seal.Lane = r.lane
		seals[r.id] = s.Seal
		return nil
	}
	return applyValue(e.Key, e.Value, &s, set, func() { delete(seals, r.id) })
}

// apply applies one of the lane's records; a nil value is a tombstone. It reports false for an unknown kind.
func (l *lane) apply(key string, r parsedKey, value []byte, written time.Time) (known bool, err error) {
	switch {
	case r.kind == kindOpening && value == nil:
		l.applyOpeningTombstone(r.id)
	case r.kind == kindOpening:
		o, err := decodeOpening(key, r, value)
		if err != nil {
			return true, err
		}
		l.applyOpening(o)
		if l.oldestOpening == o.N && l.newest().id() == r.id {
			l.caughtUp = written // o started an empty map, so a first copy starts now
		}
	case (r.kind == kindPlan || r.kind == kindLand) && value == nil:
		l.applySegmentTombstone(r)
	case r.kind == kindPlan, r.kind == kindLand:
		if err := l.applySegment(r.kind, r.id, r.seg, value); err != nil {
			return true, errorWithKey(key, err)
		}
	case r.kind == kindCursor:
		c := cursorValue{CaughtUp: millis(written)}
		return true, applyValue(key, value, &c, func() error { return l.checkAndApplyCursor(key, r.id, c) }, func() {})
	case r.kind == kindEpochs:
		var e epochsValue
		return true, applyValue(key, value, &e, func() error {
			if o := l.find(r.id); o != nil {
				o.sentEpochs = e.Epochs
			}
			return nil
		}, func() {})
	case r.kind == kindTrim:
		var t trimValue
		return true, applyValue(key, value, &t, func() error { return l.applyTrim(r.id, t) }, func() {})
	case r.kind == kindGap:
		return true, l.applyGap(key, r, value)
	default:
		return false, nil
	}
	return true, nil
}

// Lane returns a snapshot of a lane. It reports false if the lane has no opening, or if the newest is provisional.
func (v *View) Lane(l model.Lane) (LaneState, bool) {
	if st, ok := v.storedLane(l); ok && !st.Opening.Provisional {
		return st, true
	}
	return LaneState{}, false
}

// storedLane is like Lane, but also returns a lane whose newest opening is provisional.
func (v *View) storedLane(l model.Lane) (LaneState, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	s := v.lanes[l]
	if s == nil || len(s.queue) == 0 {
		return LaneState{}, false
	}
	return s.snapshot(), true
}

// Holds reports whether a lane's mirror may still hold records of opening n or an earlier one. It is false after a rebuild, after
// either topic was recreated, and once those openings were trimmed.
func (v *View) Holds(l model.Lane, n uint64) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	s := v.lanes[l]
	return s != nil && len(s.queue) > 0 && s.oldestOpening <= n
}

// Lanes returns the lanes for which Lane reports true, in order.
func (v *View) Lanes() []model.Lane {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := make([]model.Lane, 0, len(v.lanes))
	for l, s := range v.lanes {
		if s.started() {
			out = append(out, l)
		}
	}
	slices.SortFunc(out, model.Lane.Compare)
	return out
}

// SealedLanes returns those of Lanes for which a seal or its tombstone was read, in order. Seals may return none for them.
func (v *View) SealedLanes() []model.Lane {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []model.Lane
	for l := range v.seals {
		if s := v.lanes[l]; s != nil && s.started() {
			out = append(out, l)
		}
	}
	slices.SortFunc(out, model.Lane.Compare)
	return out
}

// Translate calls [Map.Translate] on a lane's current map. It reports false for an unknown lane.
func (v *View) Translate(l model.Lane, src int64) (Translation, bool) {
	m := v.mapSnapshot(l)
	if m == nil {
		return Translation{}, false
	}
	return m.Translate(src), true
}

// Invert calls [Map.Invert] on a lane's current map. It reports false for an unknown lane.
func (v *View) Invert(l model.Lane, dst int64) (Translation, bool) {
	m := v.mapSnapshot(l)
	if m == nil {
		return Translation{}, false
	}
	return m.Invert(dst), true
}

func (v *View) mapSnapshot(l model.Lane) *Map {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if s := v.lanes[l]; s.started() {
		return s.mapSnapshot()
	}
	return nil
}

// DropBefore drops the records below dst, the target's log start offset, from a lane's map in memory.
func (v *View) DropBefore(l model.Lane, dst int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if s := v.lanes[l]; s.started() {
		if dst > s.dstLogStart {
			v.version++
		}
		s.offsetMap.DropBefore(dst)
		s.dstLogStart = max(s.dstLogStart, dst)
	}
}

// Gaps returns all recorded gaps, sorted by lane and offset.
func (v *View) Gaps() []model.Gap {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var out []model.Gap
	for _, l := range v.lanes {
		out = append(out, l.gaps...)
	}
	slices.SortStableFunc(out, func(a, b model.Gap) int {
		return cmp.Or(a.Lane.Compare(b.Lane), cmp.Compare(a.From, b.From), a.At.Compare(b.At))
	})
	return out
}

// Terms returns the terms that were announced, the newest last.
func (v *View) Terms() []model.Term {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.sortedTerms()
}

// Claim returns the newest valid claim.
func (v *View) Claim() (Claim, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.claims.newest()
}

// LastBeat returns the most recently read heartbeat of the claim's owner. Only a new heartbeat shows that the owner is alive,
// not one that was already stored when Run started.
func (v *View) LastBeat() (Beat, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.lastBeat()
}

// LastCopying returns the most recently read heartbeat that was not idle, under any claim. It ignores the process except, and
// returns the zero value if there is none.
func (v *View) LastCopying(except string) (last Beat) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, b := range v.state.busy {
		if b.Node != except && b.follows(last) {
			last = b
		}
	}
	return last
}

// Stops returns the link's stops, the newest last.
func (v *View) Stops() []Stop {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.sortedStops()
}

// Pauses returns the active pauses of the link and its topics, oldest first, then one with Final set for each topic that an
// active stop names.
func (v *View) Pauses() []model.Pause {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.activePauses()
}

// Seals returns a lane's seals, sorted by term. Within a term, confirmed seals come last.
func (v *View) Seals(l model.Lane) []Seal {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return sortedValues(v.seals[l], func(a, b Seal) int {
		return cmp.Or(cmp.Compare(a.Term.N, b.Term.N), compareBool(a.Confirmed, b.Confirmed), a.At.Compare(b.At))
	})
}

// Unknown returns how many records were skipped because their key is not understood, by kind; "?" counts keys that cannot be split.
func (v *View) Unknown() map[string]int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return maps.Clone(v.unknown)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
