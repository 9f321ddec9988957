package recovery

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// stepReporter shows the progress of a run's current step. Unless short, it prints a line when a step starts.
type stepReporter struct {
	short    bool
	progress *ui.Progress
	w        io.Writer
	last     map[string]model.RunState

	mu      sync.Mutex // guards current
	current ui.Work
}

func newStepReporter(w io.Writer, short bool) *stepReporter {
	p := ui.NewProgress(w)
	return &stepReporter{short: short, progress: p, w: p.LogWriter(), last: make(map[string]model.RunState)}
}

func (r *stepReporter) report(run model.FailoverRun) {
	for i, s := range run.Plan.Steps {
		was := r.last[s.Name]
		if was == s.State {
			continue
		}
		r.last[s.Name] = s.State
		if s.State == model.RunRunning {
			r.begin(s, i+1, len(run.Plan.Steps))
		}
		switch now := time.Now().UTC().Format(time.RFC3339) + "  "; {
		case r.short:
		case s.State == model.RunRunning:
			ui.WriteHanging(r.w, now, s.Name+": "+s.Does)
		case s.State == model.RunAborted:
			ui.WriteHanging(r.w, now, phrase.Clauses(s.Name+": aborted", s.Warning))
		case was == model.RunRunning && stepOutcome(s) != "":
			ui.WriteHanging(r.w, strings.Repeat(" ", len(now)+2), stepOutcome(s))
		}
	}
}

func (r *stepReporter) begin(s model.FailoverStep, n, of int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = ui.Work{Label: fmt.Sprintf("step %d of %d: %s", n, of, s.Name), Unit: "records"}
	if r.short {
		r.current.Label = fmt.Sprintf("%d/%d %s", n, of, s.Does)
	}
}

// stepOutcome returns what a finished step adds to its first line, if anything. The command's error explains a failure.
func stepOutcome(s model.FailoverStep) string {
	switch {
	case s.State == model.RunPartly:
		return "partly: " + s.Detail
	case s.State != model.RunDone && s.State != model.RunSkipped:
		return string(s.State)
	case strings.Contains(" "+s.Does, " "+s.Detail):
		return ""
	}
	return s.Detail
}

// count adds to the records that the running step has handled, and to those that it has to handle.
func (r *stepReporter) count(done, total int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current.Done += done
	r.current.Total += total
}

func (r *stepReporter) work() ui.Work {
	r.mu.Lock()
	defer r.mu.Unlock()
	work := r.current
	room := ui.DefaultWidth - len("  1m10s")
	if work.Total > 0 {
		room = ui.DefaultWidth / 3 // the rest is for the counts
	}
	work.Label = ui.Clip(work.Label, room)
	return work
}
