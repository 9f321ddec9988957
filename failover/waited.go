package failover

import "time"

// clockSkew is how far a producer's clock may be ahead before its timestamps count as wrong.
const clockSkew = 5 * time.Second

// earliestArrival returns a time after which all uncopied records were written, the zero time if none is known.
func (s Sighting) earliestArrival() time.Time {
	switch {
	case s.AtLeast:
		return s.ArrivedAfter
	case s.End < 0 || s.At.IsZero():
		return time.Time{}
	}
	return s.At.Add(-time.Duration(s.Lag * float64(time.Second)))
}

// lagAt returns for how many seconds the oldest uncopied record has waited at most, -1 if that is not known.
func (s Sighting) lagAt(at time.Time) float64 {
	if s.AtLeast && s.ArrivedAfter.IsZero() {
		return -1
	}
	lag := s.Lag
	if s.AtLeast {
		lag = max(lag, s.At.Sub(s.ArrivedAfter).Seconds())
	}
	return lag + max(0, at.Sub(s.At).Seconds())
}

// leastLag returns Lag or, if that is not known, the lower bound from a node's last report.
func (l *Lane) leastLag() float64 {
	if l.Lag < 0 && l.Seen.End > l.State.Cursor.Src {
		return l.Seen.Lag + max(0, l.AsOf.Sub(l.Seen.At).Seconds())
	}
	return l.Lag
}

// waited returns for how many seconds the record at a source offset has waited, -1 if that is not known. If no node saw it arrive,
// its timestamp decides, but only within the period in which it can have been written: producers choose timestamps.
// timestamp returns the zero time if there is none.
func (s Sighting) waited(src int64, at time.Time, timestamp func() time.Time) float64 {
	least, most := 0.0, -1.0 // bounds in seconds; -1 is no upper bound
	switch sinceSeen := max(0, at.Sub(s.At).Seconds()); {
	case s.End > src: // the record existed at the last report
		least, most = s.Lag+sinceSeen, s.lagAt(at)
		if !s.AtLeast || most < 0 {
			return most
		}
	case s.End >= 0 && !s.At.IsZero(): // the record arrived after the last report
		most = sinceSeen
	}
	written := timestamp()
	age := at.Sub(written).Seconds()
	switch {
	case written.IsZero(), age < least-clockSkew.Seconds():
		return most
	case most >= 0:
		age = min(age, most)
	}
	return max(age, least)
}
