package offsetsync

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// recordVersion is the version of all JSON values. A new field needs a new version unless readers can safely ignore it.
const recordVersion = 1

// NewerFormatError reports a record in the format of a newer release. Reading stops, because ignoring the record could undo a
// seal or skip records.
type NewerFormatError struct {
	Key     string
	Version int
	Known   int
}

// Error implements error.
func (e *NewerFormatError) Error() string {
	return fmt.Sprintf("state record %s has format version %d, this release supports up to %d: run the newer release", e.Key, e.Version, e.Known)
}

// openingValue is the stored form of an Opening. Lane, number and nonce are in the key.
type openingValue struct {
	V        int            `json:"v"`
	Prev     string         `json:"prev"`
	Term     model.Term     `json:"term"`
	Identity model.Identity `json:"identity"`
	Rules    uint64         `json:"rules,string"`
	Origin   model.Cursor   `json:"origin"`
	Assigned uint64         `json:"assigned,omitempty"`
	Anew     bool           `json:"anew,omitempty"`
	Closed   *closedValue   `json:"closed,omitempty"`
	// Epochs are the leader epochs of the records copied below the origin.
	Epochs []model.EpochStart `json:"epochs,omitempty"`
	Prior  *priorValue        `json:"prior,omitempty"`
	Late   []byte             `json:"late,omitempty"`

	Recreated   bool      `json:"recreated,omitempty"`
	Adoption    *Adoption `json:"adoption,omitempty"`
	Unmapped    *Unmapped `json:"unmapped,omitempty"`
	Provisional bool      `json:"provisional,omitempty"`
	RulesFrom   int64     `json:"rules_from,omitempty"`
	EpochsFirst bool      `json:"epochs_first,omitempty"`
	TurnedStart *int64    `json:"turned_start,omitempty"`

	PadTo        int64            `json:"pad_to,omitempty"`
	Dense        bool             `json:"dense,omitempty"`
	Continued    bool             `json:"continued,omitempty"`
	Fills        bool             `json:"fills,omitempty"`
	ShiftCause   model.ShiftCause `json:"shift_cause,omitempty"`
	ShiftedBelow int64            `json:"shifted_below,omitempty"`
	HeldFrom     *int64           `json:"held_from,omitempty"`
	KeptBelow    int64            `json:"kept_below,omitempty"`
	EmptiedBelow int64            `json:"emptied_below,omitempty"`
}

// closedValue is the stored form of Closed. Landings are encoded as one segment.
type closedValue struct {
	Cursor   model.Cursor `json:"cursor"`
	PlanN    int64        `json:"plan_n"`
	LandN    int64        `json:"land_n"`
	Landings []byte       `json:"landings,omitempty"`
}

// cursorValue is a stored cursor. It depends on the first PlanN plan and LandN landing entries.
type cursorValue struct {
	V int `json:"v"`
	model.Cursor
	PlanN int64 `json:"plan_n"`
	LandN int64 `json:"land_n"`
	Clean bool  `json:"clean"`
	// Epochs are the leader epochs of the records copied below Src.
	Epochs []model.EpochStart `json:"epochs,omitempty"`
	// CaughtUp is LaneState.CaughtUp in Unix milliseconds. If it is absent, the state record's timestamp is used.
	CaughtUp int64 `json:"caught_up,omitempty"`
}

// epochsValue is the stored form of PlanAdd.Epochs.
type epochsValue struct {
	V      int                `json:"v"`
	Epochs []model.EpochStart `json:"epochs"`
}

// trimValue is a trim record: the entries below the indexes PlanN and LandN are no longer stored.
type trimValue struct {
	V     int   `json:"v"`
	PlanN int64 `json:"plan_n"`
	LandN int64 `json:"land_n"`
	// Dst is the target's log start offset at the time of the trim.
	Dst int64 `json:"dst"`
	// Behind is the source offset after the last record copied below Dst, or the lane's first offset. Nothing was copied between
	// Behind and the first remaining span, which only the trimmed entries could otherwise show. Older records lack the field.
	Behind *int64 `json:"behind,omitempty"`
}

// gapValue is a stored gap. Lane and first offset are in the key.
type gapValue struct {
	V      int       `json:"v"`
	To     int64     `json:"to"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	// DstFrom and DstTo say which target offsets hold records of the range that the source lost.
	DstFrom int64 `json:"dst_from,omitempty"`
	DstTo   int64 `json:"dst_to,omitempty"`
	// Opening is the number of the opening whose worker found the gap; 0 if the writing process did not have the lane open.
	Opening  uint64 `json:"opening,omitempty"`
	Records  int64  `json:"records,omitempty"`
	Restored bool   `json:"restored,omitempty"`
}

// DecodeJSON decodes the value of a state record whose format version, its first field, is 1. Errors wrap [ErrMalformed], or
// are a [*NewerFormatError]. It is also for packages that [View.Handle] serves.
func DecodeJSON(key string, b []byte, v any) error {
	if !bytes.HasPrefix(b, []byte(`{"v":1,`)) { // fast path: values of this version start so
		if err := checkVersion(key, b); err != nil {
			return err
		}
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("read state record %s: %w: %w", key, ErrMalformed, err)
	}
	return nil
}

// checkVersion rejects an unknown version without decoding the other fields, whose types may have changed.
func checkVersion(key string, b []byte) error {
	var head struct {
		V int `json:"v"`
	}
	if err := json.Unmarshal(b, &head); err != nil {
		return fmt.Errorf("read state record %s: %w: %w", key, ErrMalformed, err)
	}
	if head.V > recordVersion {
		return &NewerFormatError{Key: key, Version: head.V, Known: recordVersion}
	}
	if head.V < 1 {
		return fmt.Errorf("read state record %s: %w: format version %d", key, ErrMalformed, head.V)
	}
	return nil
}

func encodeOpening(o Opening) []byte {
	v := openingValue{V: recordVersion, Prev: o.Prev, Term: o.Term, Identity: o.Identity, Rules: o.Rules, Origin: o.Origin,
		Assigned: o.Assigned, Anew: o.Anew, Epochs: o.Epochs, Prior: o.Prior.value(), Recreated: o.Recreated,
		Adoption: o.Adoption, Unmapped: o.Unmapped, Provisional: o.Provisional, RulesFrom: o.RulesFrom, EpochsFirst: o.EpochsFirst, TurnedStart: o.TurnedStart,
		PadTo: o.PadTo, Dense: o.Dense, Continued: o.Continued, Fills: o.Fills, ShiftCause: o.ShiftCause, ShiftedBelow: o.ShiftedBelow, HeldFrom: o.HeldFrom, KeptBelow: o.KeptBelow,
		EmptiedBelow: o.EmptiedBelow}
	if o.Late != nil {
		v.Late = o.Late.Encode(nil)
	}
	if c := o.Closed; c != nil {
		v.Closed = &closedValue{Cursor: c.Cursor, PlanN: c.PlanN, LandN: c.LandN}
		if len(c.Landings) > 0 {
			v.Closed.Landings = encodePoints(landPoints(c.Landings))
		}
	}
	return statelog.Marshal(v)
}

func decodeOpening(key string, r parsedKey, b []byte) (Opening, error) {
	var v openingValue
	if err := DecodeJSON(key, b, &v); err != nil {
		return Opening{}, err
	}
	o := Opening{
		Lane: r.lane, N: r.id.n, Nonce: r.id.nonce, Prev: v.Prev, Term: v.Term, Identity: v.Identity,
		Rules: v.Rules, Origin: v.Origin, Assigned: v.Assigned, Anew: v.Anew, Epochs: v.Epochs, Recreated: v.Recreated,
		Adoption: v.Adoption, Unmapped: v.Unmapped, Provisional: v.Provisional, RulesFrom: v.RulesFrom, EpochsFirst: v.EpochsFirst, TurnedStart: v.TurnedStart,
		PadTo: v.PadTo, Dense: v.Dense, Continued: v.Continued, Fills: v.Fills, ShiftCause: v.ShiftCause, ShiftedBelow: v.ShiftedBelow, HeldFrom: v.HeldFrom, KeptBelow: v.KeptBelow,
		EmptiedBelow: v.EmptiedBelow,
	}
	prior, err := v.Prior.prior()
	o.Prior = prior
	if err == nil && len(v.Late) > 0 {
		o.Late, err = DecodeMap(v.Late)
	}
	if err != nil {
		return o, errorWithKey(key, err)
	}
	if err := checkCursorRange(key, o.Origin); err != nil || v.Closed == nil {
		return o, err
	}
	o.Closed = &Closed{Cursor: v.Closed.Cursor, PlanN: v.Closed.PlanN, LandN: v.Closed.LandN}
	if err := checkCursorRange(key, o.Closed.Cursor); err != nil || len(v.Closed.Landings) == 0 {
		return o, err
	}
	pts, err := decodePoints(v.Closed.Landings)
	if err != nil {
		return o, errorWithKey(key, err)
	}
	o.Closed.Landings = landings(pts)
	return o, nil
}

// maxOffset bounds stored offsets and counts. It is above any real one, and leaves room for arithmetic in an int64.
const maxOffset = int64(1) << 62

// checkCursorRange rejects a cursor whose offsets or count are negative or above maxOffset.
func checkCursorRange(key string, c model.Cursor) error {
	for _, n := range []int64{c.Src, c.Dst, c.Count} {
		if n < 0 || n > maxOffset {
			return fmt.Errorf("read state record %s: %w: position %d → %d, count %d", key, ErrMalformed, c.Src, c.Dst, c.Count)
		}
	}
	return nil
}

// errorWithKey adds a state record's key to a decoding error.
func errorWithKey(key string, err error) error {
	if newer, ok := errors.AsType[*NewerFormatError](err); ok {
		newer.Key = key
		return newer
	}
	return fmt.Errorf("read state record %s: %w", key, err)
}

func jumpPoints(js []model.Jump) []point {
	out := make([]point, len(js))
	for i, j := range js {
		out[i] = point{j.Count, j.Src}
	}
	return out
}

func landPoints(ls []model.Landing) []point {
	out := make([]point, len(ls))
	for i, l := range ls {
		out[i] = point{l.Count, l.Dst}
	}
	return out
}

func jumps(pts []point) []model.Jump {
	out := make([]model.Jump, len(pts))
	for i, p := range pts {
		out[i] = model.Jump{Count: p.Count, Src: p.Off}
	}
	return out
}

func landings(pts []point) []model.Landing {
	out := make([]model.Landing, len(pts))
	for i, p := range pts {
		out[i] = model.Landing{Count: p.Count, Dst: p.Off}
	}
	return out
}
