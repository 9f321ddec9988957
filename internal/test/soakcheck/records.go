package soakcheck

import "fmt"

// Expect says which of the wanted records a log must hold.
type Expect int

// In every case the log holds no other record, none twice, and all in order.
const (
	All          Expect = iota
	LatestPerKey        // of a compacted topic
	Prefix              // of a topic that was deleted on the source: any number of the first records
)

// Compare checks the log of a lane against the records that it should hold.
func (l *Ledger) Compare(lane Lane, want []Entry, log []Record, expect Expect) []Problem {
	l.mu.Lock()
	defer l.mu.Unlock()
	var p problems
	place := make(map[int]int, len(want))
	for i, e := range want {
		place[e.ID] = i
	}
	found, last := map[int]int64{}, -1
	for _, r := range log {
		e := l.entryLocked(r.ID)
		i, wanted := place[r.ID]
		first, repeated := found[r.ID]
		switch {
		case e == nil || e.Lane != lane:
			p.add(Extra, r.in(lane)+" was not produced to this partition")
			continue
		case repeated:
			p.add(Duplicate, fmt.Sprintf("%s is also at offset %d", r.in(lane), first))
			continue
		case e.Sum != r.Sum:
			p.add(Changed, r.in(lane)+" differs from what was produced")
		case e.Outcome == InDoubt && expect == LatestPerKey: // compaction may have removed it before it could be confirmed
		case !wanted:
			p.add(Extra, r.in(lane)+" was aborted, not acknowledged, or reported as not copied")
		case i < last:
			p.add(Reordered, fmt.Sprintf("%s comes after record %d", r.in(lane), want[last].ID))
		}
		found[r.ID] = r.Offset
		if wanted {
			last = max(last, i)
		}
	}
	for _, e := range required(want, last, expect) {
		if _, ok := found[e.ID]; !ok {
			p.add(Missing, fmt.Sprintf("%s lacks record %d, which was produced at offset %d", lane, e.ID, e.Offset))
		}
	}
	return p.list
}

// CompareLanes checks that a restore has the partitions of its source, empty ones too, and no others.
func CompareLanes(source, restored map[Lane][]Record) []Problem {
	var p problems
	for lane := range source {
		if _, ok := restored[lane]; !ok {
			p.add(Missing, lane.String()+" was not restored")
		}
	}
	for lane := range restored {
		if _, ok := source[lane]; !ok {
			p.add(Extra, lane.String()+" was restored, and the source does not have it")
		}
	}
	return p.list
}

// required returns the records that must be in a log whose last record is want[last].
func required(want []Entry, last int, expect Expect) []Entry {
	switch expect {
	case Prefix:
		return want[:last+1]
	case LatestPerKey:
		latest := map[string]int{}
		for _, e := range want {
			latest[e.Key] = e.ID
		}
		var out []Entry
		for _, e := range want {
			if latest[e.Key] == e.ID {
				out = append(out, e)
			}
		}
		return out
	default:
		return want
	}
}
