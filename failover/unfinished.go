package failover

import (
	"slices"

	"lockstep/internal/model"
)

// OpenRuns returns those of a link's runs that can be resumed. Both lists have the newest run first. An unfinished failover
// stays open while later ones move other topics, until it is discarded or a failback reverses the link. A run of another kind
// is open only while it is the newest.
func OpenRuns(runs []model.FailoverRun) (open []model.FailoverRun) {
	for i, r := range runs {
		if !r.State.Over() && (i == 0 || r.Plan.Kind == model.KindFailover && !model.Discarded(runs[:i], r.ID)) {
			open = append(open, r)
		}
		if r.Reverses() {
			break
		}
	}
	return open
}

// unfinished returns the runs that can be resumed, the newest first.
func (j *Journal) unfinished() []model.FailoverRun {
	j.mu.Lock()
	defer j.mu.Unlock()
	var runs []model.FailoverRun
	seen := make(map[string]bool)
	for _, h := range j.holds { // by the order of the log: clocks of machines differ
		if seen[h.Run] || len(j.runs[h.Run]) == 0 {
			continue
		}
		if r, ok := j.runLocked(h.Run); ok {
			runs = append(runs, r)
			seen[h.Run] = true
		}
	}
	slices.Reverse(runs)
	return OpenRuns(runs)
}

// Open returns the link's newest run that can be resumed, if there is one.
func (j *Journal) Open() (model.FailoverRun, bool) {
	if open := j.unfinished(); len(open) > 0 {
		return open[0], true
	}
	return model.FailoverRun{}, false
}
