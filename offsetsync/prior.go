package offsetsync

import "lockstep/internal/model"

// Prior tells of source records that stand on the target already, although records that the target does not have come before
// them on the source. It comes about when a link is turned round (see Turned): on the source they were appended late, among
// those of applications; on the target they always were.
type Prior struct {
	// Producers are the producer ids of these records' batches on the source. Such batches are not copied.
	Producers []int64
	// Where says where the records stand. It begins at the source offset from on which the order differs, and ends behind the
	// last of them.
	Where *Map
	// Earlier is what was known when the link was turned round before. The copy is behind it.
	Earlier *Prior
}

// NewPrior returns what is to be known of records that stand on the target at spans, in order on both sides, when the copy
// goes on at source offset from; nil for none. A span that goes back is an error.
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

// translate answers for a source offset behind which such records follow: whoever has not read one of them goes on there, and
// reads again what stands on the target behind it and had come before it on the source. Nothing is left out.
func (p *Prior) translate(src int64) (Translation, bool) {
	for ; p != nil; p = p.Earlier {
		if p.Where.start.Src <= src && src < p.Where.end.Src {
			return p.Where.Translate(src), true
		}
	}
	return Translation{}, false
}

// findByDst returns what tells of the record at a target offset, and where that is on the source; nil when nothing does.
func (p *Prior) findByDst(dst int64) (part *Prior, src int64) {
	for ; p != nil; p = p.Earlier {
		if src, ok := p.Where.Original(dst); ok {
			return p, src
		}
	}
	return nil, 0
}

// invert answers for a position in front of such a record. Whoever stands there has not read what came before it on the source
// and was copied behind it: m says where that begins.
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

// withEarlier returns p with what was known before, as far as the copy that goes on at source offset from is behind that.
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
