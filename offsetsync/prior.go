package offsetsync

import (
	"slices"

	"lockstep/internal/model"
)

// Prior describes source records that the target already has, although they come after records that it lacks. This happens at
// a failback (see Turned): the records originated on the new target, and reached the new source late, among the applications'
// records. The lane's spans cannot hold them, because spans ascend on both clusters.
type Prior struct {
	// Producers are the producer ids of these records' batches on the source. Such batches are not copied.
	Producers []int64
	// Where maps these records. It starts at the source offset from which the two logs' order differs, and ends after the last record.
	Where *Map
	// Earlier is the Prior of the previous failback, or nil. The lane has already passed its records.
	Earlier *Prior
}

// NewPrior returns the Prior for the records in spans, for a lane that resumes at source offset from. It returns nil without
// spans, and an error unless they ascend on both source and target.
func NewPrior(producers []int64, from int64, spans []model.Span) (*Prior, error) {
	if len(spans) == 0 {
		return nil, nil
	}
	m := NewMap(from, spans[0].Dst)
	for _, s := range spans {
		if err := m.Append(s); err != nil {
			return nil, err
		}
	}
	return &Prior{Producers: producers, Where: m}, nil
}

// translate maps an offset within a Prior's range to the next prior record. A consumer that resumes there skips nothing, but
// reads again the records that precede the prior record on the source and follow it on the target.
func (p *Prior) translate(src int64) (Translation, bool) {
	for ; p != nil; p = p.Earlier {
		if p.Where.start.Src <= src && src < p.Where.end.Src {
			return p.Where.Translate(src), true
		}
	}
	return Translation{}, false
}

// Reorders reports whether a source offset is among records that the target has in another order.
func (m *Map) Reorders(src int64) bool {
	_, ok := m.prior.translate(src)
	return ok
}

// PriorSpans returns the records of the newest Prior, in ascending order. The lane has passed those of earlier ones.
func (m *Map) PriorSpans() []model.Span {
	if m.prior == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(m.prior.Where.Spans()), func(s model.Span) bool { return s.N == 0 })
}

// PriorRecords is [Map.Records] for the records of all Priors, which that omits.
func (m *Map) PriorRecords(dstFrom, dstTo int64) (n int64) {
	for p := m.prior; p != nil; p = p.Earlier {
		n += p.Where.Records(dstFrom, dstTo)
	}
	return n
}

// Copies counts the records at the target offsets [dstFrom, dstTo) that both clusters have, including those of Priors and late ones.
func (m *Map) Copies(dstFrom, dstTo int64) int64 {
	n := m.Records(dstFrom, dstTo) + m.PriorRecords(dstFrom, dstTo)
	if m.late != nil {
		n += m.late.Records(dstFrom, dstTo)
	}
	return n
}

// findByDst returns the Prior that has the record at target offset dst, or nil, and that record's source offset.
func (p *Prior) findByDst(dst int64) (part *Prior, src int64) {
	for ; p != nil; p = p.Earlier {
		if src, ok := p.Where.Original(dst); ok {
			return p, src
		}
	}
	return nil, 0
}

// invert translates the target offset of a prior record. Records that precede the prior record on the source but follow it on
// the target are still unread, so the result is the first of those in m, if there are any.
func (p *Prior) invert(dst int64, m *Map) (Translation, bool) {
	part, src := p.findByDst(dst)
	if part == nil {
		return Translation{}, false
	}
	if unread := m.spanAtOrAfter(part.Where.start.Src).Src; unread < src {
		return Translation{Offset: unread, Kind: Hole}, true
	}
	return Translation{Offset: src}, true
}

// withEarlier chains earlier to p, unless earlier extends beyond from, the source offset at which the lane resumes. Either may be nil.
func (p *Prior) withEarlier(earlier *Prior, from int64) *Prior {
	switch {
	case earlier == nil || earlier.Where.end.Src > from:
		return p
	case p == nil:
		return earlier
	}
	return &Prior{Producers: p.Producers, Where: p.Where, Earlier: earlier}
}

// priorValue is the stored form of a Prior.
type priorValue struct {
	Producers []int64     `json:"producers"`
	Where     []byte      `json:"where"`
	Earlier   *priorValue `json:"earlier,omitempty"`
}

func (p *Prior) value() *priorValue {
	if p == nil {
		return nil
	}
	return &priorValue{p.Producers, p.Where.Encode(nil), p.Earlier.value()}
}

func (v *priorValue) prior() (*Prior, error) {
	if v == nil {
		return nil, nil
	}
	m, err := DecodeMap(v.Where)
	if err != nil {
		return nil, err
	}
	earlier, err := v.Earlier.prior()
	return &Prior{v.Producers, m, earlier}, err
}
