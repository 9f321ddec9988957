package recovery

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

// stepReporter prints a line when a step of a run starts, and shows the progress of the running one.
type stepReporter struct {
	progress *ui.Progress
	w        io.Writer
	last     map[string]model.RunState

	mu      sync.Mutex // guards current
	current ui.Work
}

func newStepReporter(w io.Writer) *stepReporter {
	p := ui.NewProgress(w)
	return &stepReporter{progress: p, w: p.LogWriter(), last: make(map[string]model.RunState)}
}

func (r *stepReporter) report(run model.FailoverRun) {
	for i, s := range run.Plan.Steps {
		was := r.last[s.Name]
		if was == s.State {
			continue
		}
		r.last[s.Name] = s.State
		switch now := time.Now().UTC().Format(time.RFC3339) + "  "; {
		case s.State == model.RunRunning:
			r.mu.Lock()
			r.current = ui.Work{Label: fmt.Sprintf("step %d of %d: %s", i+1, len(run.Plan.Steps), s.Name), Unit: "records"}
			r.mu.Unlock()
			ui.WriteHanging(r.w, now, s.Name+": "+s.Does)
		case s.State == model.RunAborted:
			ui.WriteHanging(r.w, now, s.Name+": aborted")
		case was == model.RunRunning && stepOutcome(s) != "":
			ui.WriteHanging(r.w, strings.Repeat(" ", len(now)+2), stepOutcome(s))
		}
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
	return r.current
}
