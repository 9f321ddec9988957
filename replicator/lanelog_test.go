package replicator

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

//lockstep:race
func TestLogLimiter_TellsAFewAndTheNumberOfTheRest(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	begin := time.Unix(1_000, 0)
	m := &link{log: slog.New(slog.NewTextHandler(&out, nil)), now: func() time.Time { return begin }}
	lost := event{slog.LevelError, "lane stopped", "reason", "target_lost"}
	for range 40 {
		m.logLimited(lost)
	}
	m.logLimited(event{slog.LevelError, "lane stopped", "reason", "too_large"})
	m.logSuppressed(begin.Add(-time.Millisecond))
	if n := strings.Count(out.String(), "\n"); n != logBurst+1 {
		t.Errorf("%d lines, want %d for one reason and one for the other", n, logBurst)
	}
	out.Reset()
	m.logSuppressed(begin)
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "more=30 reason=target_lost") {
		t.Errorf("logged %q, want one line with the number of the rest", got)
	}
	out.Reset()
	if m.logLimited(lost); out.Len() == 0 {
		t.Error("a burst that is over hides later events")
	}
}
