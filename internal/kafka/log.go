package kafka

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// logEvery is how often the same message of one client is logged: a cluster that is down would fill the log.
const logEvery = time.Minute

// logAdapter passes the client library's messages to slog, one level lower. Its info messages ("metadata update triggered")
// are details to an operator, and the errors that it warns of also reach the callers.
type logAdapter struct {
	log *slog.Logger
	now func() time.Time

	mu   sync.Mutex           // guards seen
	seen map[string]*repeated // by message; the library has few
}

// repeated records when a message was last logged, and how often it has been suppressed since.
type repeated struct {
	at      time.Time
	dropped int
}

func newLogAdapter(log *slog.Logger) *logAdapter {
	return &logAdapter{log: log, now: time.Now, seen: map[string]*repeated{}}
}

// Level implements kgo.Logger. It never returns the library's debug level, which logs every request.
func (a *logAdapter) Level() kgo.LogLevel {
	ctx := context.Background()
	switch {
	case a.log.Enabled(ctx, slog.LevelDebug):
		return kgo.LogLevelInfo
	case a.log.Enabled(ctx, slog.LevelInfo):
		return kgo.LogLevelWarn
	case a.log.Enabled(ctx, slog.LevelWarn):
		return kgo.LogLevelError
	}
	return kgo.LogLevelNone
}

// Log implements kgo.Logger.
func (a *logAdapter) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level == kgo.LogLevelError && lostConnection(msg, keyvals) {
		level = kgo.LogLevelWarn
	}
	if guessesCause(msg, keyvals) {
		level = kgo.LogLevelInfo
	}
	dropped, due := a.due(msg)
	if !due {
		return
	}
	if dropped > 0 {
		keyvals = append(keyvals[:len(keyvals):len(keyvals)], "repeated", dropped)
	}
	//nolint:sloglint // the library's messages are passed on as they are
	a.log.Log(context.Background(), slogLevel(level), msg, keyvals...)
}

// lostConnection reports whether the library failed to set up a connection because it broke or timed out, as it does to a broker
// that is stopping or starting.
func lostConnection(msg string, keyvals []any) bool {
	return strings.HasPrefix(msg, "unable to ") && slices.ContainsFunc(keyvals, func(v any) bool {
		err, ok := v.(error)
		return ok && Transient(err)
	})
}

// guessesCause reports whether the library blames SASL for a closed connection. A broker that is starting closes connections
// too; Cluster.diagnose can tell the two apart.
func guessesCause(msg string, keyvals []any) bool {
	return strings.HasSuffix(msg, "(is SASL missing?)") ||
		slices.ContainsFunc(keyvals, func(v any) bool {
			err, _ := v.(error)
			_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
			return closed
		})
}

// due reports whether a message may be logged now, and how often it was suppressed since it was last logged.
func (a *logAdapter) due(msg string) (dropped int, due bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	r := a.seen[msg]
	if r == nil {
		r = &repeated{}
		a.seen[msg] = r
	}
	if now.Sub(r.at) < logEvery {
		r.dropped++
		return 0, false
	}
	dropped = r.dropped
	r.at, r.dropped = now, 0
	return dropped, true
}

func slogLevel(level kgo.LogLevel) slog.Level {
	switch level {
	case kgo.LogLevelError:
		return slog.LevelWarn
	case kgo.LogLevelWarn:
		return slog.LevelInfo
	}
	return slog.LevelDebug
}
