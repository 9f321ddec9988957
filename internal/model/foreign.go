package model

// Foreign describes records that other producers wrote to a mirror partition, within target offsets [From, To).
type Foreign struct {
	From, To int64
	Records  int64
}

// Join returns the records of both.
func (f Foreign) Join(o Foreign) Foreign {
	switch {
	case f.Records == 0:
		return o
	case o.Records == 0:
		return f
	}
	return Foreign{min(f.From, o.From), max(f.To, o.To), f.Records + o.Records}
}

// After returns the part at or after an offset. The count of a part is an upper bound.
func (f Foreign) After(offset int64) Foreign {
	from := max(f.From, offset)
	return Foreign{from, f.To, max(0, min(f.Records, f.To-from))}
}
