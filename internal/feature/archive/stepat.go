package archive

import (
	"context"
	"time"
)

// StepAt is one interval of Run by the caller's clock, for a test that lets days pass. backlog says that Run would not pause after it.
func (w *Writer) StepAt(ctx context.Context, now time.Time) (backlog bool, err error) {
	w.source.now = func() time.Time { return now }
	return w.step(ctx)
}
