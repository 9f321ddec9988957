package cluster

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockstep/internal/base/loglimit"
)

// logRepeatEvery is the least time between equal log lines above Debug: an unreachable node is tried many times a second.
const logRepeatEvery = 15 * time.Second

// hcLog adapts Raft's logger to slog, and limits repeated lines. It lowers Info, Warn and Error by one level, because the node
// logs changes of leader and members itself.
type hcLog struct {
	to      *slog.Logger
	limiter *loglimit.Limiter[string]
	name    string
	args    []any
}

func newHCLog(to *slog.Logger) hclog.Logger {
	return &hcLog{to: to, limiter: &loglimit.Limiter[string]{}}
}

func (l *hcLog) write(level slog.Level, msg string, args []any) {
	if level > slog.LevelDebug && !l.limiter.First(msg+peerOf(args), time.Now(), logRepeatEvery) {
		return
	}
	l.to.Log(context.Background(), level, "raft: "+msg, append(l.args[:len(l.args):len(l.args)], args...)...) //nolint:sloglint // the message is Raft's
}

// peerOf returns the member that a message is about, if it names one.
func peerOf(args []any) string {
	for i := 0; i+1 < len(args); i += 2 {
		if key := args[i]; key == "peer" || key == "target" {
			return fmt.Sprint(" ", args[i+1])
		}
	}
	return ""
}

// Log implements hclog.Logger.
func (l *hcLog) Log(level hclog.Level, msg string, args ...any) {
	switch level {
	case hclog.Error:
		l.Error(msg, args...)
	case hclog.Warn:
		l.Warn(msg, args...)
	default:
		l.Debug(msg, args...)
	}
}

func (l *hcLog) Trace(string, ...any)          {}
func (l *hcLog) Debug(msg string, args ...any) { l.write(slog.LevelDebug, msg, args) }
func (l *hcLog) Info(msg string, args ...any)  { l.write(slog.LevelDebug, msg, args) }
func (l *hcLog) Warn(msg string, args ...any)  { l.write(slog.LevelInfo, msg, args) }
func (l *hcLog) Error(msg string, args ...any) { l.write(slog.LevelWarn, msg, args) }

func (l *hcLog) IsTrace() bool { return false }
func (l *hcLog) IsDebug() bool { return l.to.Enabled(context.Background(), slog.LevelDebug) }
func (l *hcLog) IsInfo() bool  { return l.IsDebug() }
func (l *hcLog) IsWarn() bool  { return true }
func (l *hcLog) IsError() bool { return true }

func (l *hcLog) ImpliedArgs() []any { return l.args }
func (l *hcLog) With(args ...any) hclog.Logger {
	return &hcLog{to: l.to, limiter: l.limiter, name: l.name, args: append(l.args[:len(l.args):len(l.args)], args...)}
}
func (l *hcLog) Name() string { return l.name }
func (l *hcLog) Named(name string) hclog.Logger {
	return &hcLog{to: l.to, limiter: l.limiter, name: strings.TrimPrefix(l.name+"."+name, "."), args: l.args}
}
func (l *hcLog) ResetNamed(name string) hclog.Logger {
	return &hcLog{to: l.to, limiter: l.limiter, name: name, args: l.args}
}
func (l *hcLog) SetLevel(hclog.Level)  {}
func (l *hcLog) GetLevel() hclog.Level { return hclog.Debug }
func (l *hcLog) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(l.to.Handler(), slog.LevelDebug)
}
func (l *hcLog) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	return l.StandardLogger(o).Writer()
}
