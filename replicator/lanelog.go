package replicator

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/loglimit"
	"lockstep/internal/model"
)

// An error of a broker or a topic affects thousands of lanes at once. The first logBurst occurrences of an event are logged,
// and the others within logWindow are only counted.
const (
	logBurst  = 10
	logWindow = 10 * time.Second
)

// event is a log message that many lanes may share, with the attribute that distinguishes its causes.
type event struct {
	level           slog.Level
	msg, key, value string
}

type logLimiter = loglimit.Limiter[event]

// logLimited logs an event with a lane's attributes, or only counts it.
func (lk *link) logLimited(e event, attrs ...any) {
	if lk.logLimit.Count(e, lk.now()) <= logBurst {
		lk.log.Log(context.Background(), e.level, e.msg, attrs...) //nolint:sloglint // the event's message is a constant at every call
	}
}

// logSuppressed logs the counts of bursts that started before a time.
func (lk *link) logSuppressed(before time.Time) {
	ended := lk.logLimit.Expire(before)
	byText := func(a, b event) int { return cmp.Or(cmp.Compare(a.msg, b.msg), cmp.Compare(a.value, b.value)) }
	for _, e := range slices.SortedFunc(maps.Keys(ended), byText) {
		if more := ended[e] - logBurst; more > 0 {
			lk.log.Log(context.Background(), e.level, e.msg, "more", more, e.key, e.value) //nolint:sloglint // as above
		}
	}
}

func (lk *link) logStateLocked(l *lane, from model.State) {
	attrs := []any{"topic", l.id.Topic, "partition", l.id.Partition, "state", l.state, "was", from,
		"src_next", l.landing.cursor.Src, "dst_next", l.landing.cursor.Dst}
	if l.reason != model.ReasonNone {
		attrs = append(attrs, "reason", l.reason, "detail", l.detail, "remedy", l.adviceLocked(0).String())
	}
	logEvent := func(level slog.Level, msg string) {
		lk.logLimited(event{level, msg, "reason", string(l.reason)}, attrs...)
	}
	switch {
	case l.phase.stopped():
		logEvent(slog.LevelError, "lane stopped")
	case l.state == model.StateRetrying:
		logEvent(slog.LevelWarn, "lane in trouble")
	case l.state == model.StateFinished:
		logEvent(slog.LevelInfo, "lane reached stop_at")
	case l.reason == model.ReasonPadding:
		logEvent(slog.LevelInfo, "lane pads its mirror")
	case from == model.StateRetrying:
		logEvent(slog.LevelInfo, "lane recovered")
	default:
		lk.log.Debug("lane state", attrs...)
	}
}
