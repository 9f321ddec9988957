package oracle

import (
	"maps"
	"slices"
	"time"

	"lockstep/internal/test/soakcheck"
)

// AtRest returns an oracle for the committed records of two clusters that nothing writes to, without their history. It is for the
// soak, whose compaction and unclean elections [Oracle.Observe] would take for losses. exported tells which records a command has saved.
func AtRest(source Cluster, logs [2]map[Lane][]soakcheck.Record, exported func(id int) bool) *Oracle {
	o, byID := New(), map[int]*record{}
	o.now = Moment{At: time.Now(), Logs: logs, Source: source, Topics: map[string]Topic{}}
	for c, lanes := range logs {
		for lane, log := range lanes {
			o.now.Topics[lane.Topic] = Topic{Home: source, Selected: true}
			for _, stored := range log {
				r := byID[stored.ID]
				if r == nil {
					r = &record{Write: Write{Cluster: source, Origin: Ordinary}, id: stored.ID, lane: lane, acked: o.now.At, offset: [2]int64{-1, -1}, exported: exported(stored.ID)}
					byID[r.id] = r
				}
				r.offset[c] = stored.Offset
				r.present[c] = true
				r.was[c] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		o.records = append(o.records, byID[id])
	}
	return o
}
