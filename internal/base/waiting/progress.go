package waiting

import (
	"context"
	"time"
)

// advancingFor is how long after its latest progress a command counts as working. One fetch from a distant cluster can take seconds.
const advancingFor = 10 * time.Second

// Advanced says that the command's work has progressed. While it does, only waits with a known cause are reported. line describes
// the progress; it is "" if the caller shows that itself.
func Advanced(ctx context.Context, line string) {
	if t := From(ctx); t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.advancedAt, t.progress = time.Now(), line
	}
}

// Receiving says that a part of a large response has arrived. A command that is advancing then continues to.
func (t *Tracker) Receiving() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.advancedAt) < advancingFor {
		t.advancedAt = time.Now()
	}
}

func (t *Tracker) advancing() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.advancedAt) < advancingFor
}

// reportProgress reports the progress as often as a wait would be reported.
func (t *Tracker) reportProgress(began time.Time) {
	t.mu.Lock()
	line := t.progress
	t.mu.Unlock()
	if line != "" && t.advancing() && t.working != nil && time.Since(began) >= reportAfter && !t.isMuted() && t.takeTurn("") {
		t.working(line, time.Since(began))
	}
}
