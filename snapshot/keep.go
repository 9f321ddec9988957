package snapshot

import "time"

// Keep is the retention of a cluster's snapshots: the newest Last good ones however old they are, and all that are younger
// than For. The newest good one is always retained.
type Keep struct {
	Last int
	For  time.Duration
}

// Surplus returns the snapshots to delete. es are one cluster's snapshots, newest first. It is pure.
func (k Keep) Surplus(es []Entry, now time.Time) (out []Entry) {
	good := make(map[string]int) // by cluster id: a cluster that was rebuilt under its old name counts separately
	for _, e := range es {
		id := e.Summary.ClusterID
		if e.Good() {
			good[id]++
		}
		switch {
		case e.Summary.Schema > Schema: // written by a newer Lockstep, so this version cannot judge it
		case e.Good() && good[id] <= max(k.Last, 1):
		case now.Sub(e.TakenAt) < k.For:
		default:
			out = append(out, e)
		}
	}
	return out
}
