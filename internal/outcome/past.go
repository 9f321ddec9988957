package outcome

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// Past is what a group's two offsets in a partition do not show. It is stored with the offset that lockstep committed last.
type Past struct {
	// Read are ascending target offsets that the group has read on the target itself, or that an operator lets it skip.
	Read []model.OffsetRange `json:"read,omitempty"`
	// Jump are the source offsets that the group passed while it had no committed offset.
	Jump model.OffsetRange `json:"jump,omitzero"`
	// Rewound says that an operator has moved the group back on the target, before records that it would skip. The sync leaves it there.
	Rewound bool `json:"rewound,omitempty"`
	// Visit is the commit that members have left on the target since.
	Visit Visit `json:"visit,omitzero"`
}

// Visit tells a test on the target from an application that has moved there and is stopped: after a test, the group reads on at the source.
type Visit struct {
	// Source and Target are the group's offsets when the commit was first seen without members.
	Source int64 `json:"source"`
	Target int64 `json:"target"`
	// Tested is the highest such commit after which the source's offset has advanced.
	Tested int64 `json:"tested,omitempty"`
}

// Seen returns the visit of a group that has these offsets, and no members on the target.
func (v Visit) Seen(source, target int64) Visit {
	switch {
	case target != v.Target:
		v.Source, v.Target = source, target
	case source > v.Source:
		v.Tested = target
	}
	return v
}

// WithMembers returns the past of a group whose members have read the target offsets [from, to). What a test has read does not count.
func (p Past) WithMembers(from, to int64) Past { return p.WithRead(max(from, p.Visit.Tested), to) }

// maxRead bounds the ranges in Past.Read.
const maxRead = 4

// WithRead returns the past of a group that has also read the target offsets [from, to). Beyond maxRead it forgets the lowest
// range but one, so that it may name a skip too many, and never one too few.
func (p Past) WithRead(from, to int64) Past {
	if from >= to {
		return p
	}
	all := append(slices.Clip(p.Read), model.OffsetRange{From: from, To: to})
	slices.SortFunc(all, func(a, b model.OffsetRange) int { return cmp.Compare(a.From, b.From) })
	p.Read = all[:1]
	for _, r := range all[1:] {
		if last := &p.Read[len(p.Read)-1]; r.From <= last.To {
			last.To = max(last.To, r.To)
		} else {
			p.Read = append(p.Read, r)
		}
	}
	if len(p.Read) > maxRead {
		p.Read = slices.Delete(p.Read, 1, 2)
	}
	return p
}

// Below returns the past without the target offsets from end on, which a mirror that was emptied or recreated gives to other records.
func (p Past) Below(end int64) Past {
	if n := len(p.Read); n == 0 || p.Read[n-1].To <= end {
		return p
	}
	read := p.Read
	p.Read = nil
	for _, r := range read {
		p = p.WithRead(r.From, min(r.To, end))
	}
	return p
}

// Equal reports whether both are the same.
func (p Past) Equal(o Past) bool {
	return p.Jump == o.Jump && p.Rewound == o.Rewound && p.Visit == o.Visit && slices.Equal(p.Read, o.Read)
}

// knowsTarget reports whether the group was reading the target when that was the source.
func (p Past) knowsTarget() bool { return len(p.Read) > 0 && p.Read[0].From == 0 }

// unread returns the parts of the target offsets [from, to) that the group has not read.
func (p Past) unread(from, to int64) (parts []model.OffsetRange) {
	for _, r := range p.Read {
		if end := min(r.From, to); from < end {
			parts = append(parts, model.OffsetRange{From: from, To: end})
		}
		from = max(from, r.To)
	}
	if from < to {
		parts = append(parts, model.OffsetRange{From: from, To: to})
	}
	return parts
}
