package command

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/waiting"
)

// TimeoutFlag is the flag that every command has, as its own or from the root.
const TimeoutFlag = "timeout"

// DefaultTimeout is how long a command waits for one thing without progress.
const DefaultTimeout = time.Minute

// Annotations of commands.
const (
	tracksItself  = "tracks-itself"
	keepsExitCode = "keeps-exit-code"
)

// TrackItself exempts a command from TrackWaits. It calls [Env.Waiting], or has waits of another kind.
func TrackItself(cmd *cobra.Command) *cobra.Command { return annotate(cmd, tracksItself) }

// KeepExitCode leaves the error of a running command as it is after a timeout. Monitoring checks have exit codes of their own.
func KeepExitCode(cmd *cobra.Command) { annotate(cmd, keepsExitCode) }

func annotate(cmd *cobra.Command, key string) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[key] = "true"
	return cmd
}

// TrackWaits makes cmd report its waits on standard error, and give up on one after --timeout. A command's own --timeout
// may have a longer default, for a phase that calls [waiting.LiftLimit].
func (e *Env) TrackWaits(cmd *cobra.Command) {
	run := cmd.RunE
	if run == nil || cmd.Annotations[tracksItself] != "" {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		limit := DefaultTimeout
		if cmd.Flags().Changed(TimeoutFlag) {
			limit, _ = cmd.Flags().GetDuration(TimeoutFlag) // every --timeout is a duration
		}
		return e.Waiting(cmd, limit, func() error { return run(cmd, args) })
	}
}

// Waiting calls run with a context in cmd that reports waits on standard error, and ends when one exceeds limit.
func (e *Env) Waiting(cmd *cobra.Command, limit time.Duration, run func() error) error {
	if limit <= 0 {
		return ui.Usage(fmt.Errorf("--timeout: %s is not above 0", limit))
	}
	w := ui.NewProgress(e.Stderr).LogWriter()
	ctx, stop := waiting.Track(cmd.Context(), waiting.Options{Limit: limit, Report: func(what string, waited time.Duration) {
		ui.Printf(w, "waiting %s for %s\n", waited.Round(time.Second), what)
	}, Working: func(progress string, took time.Duration) {
		ui.Printf(w, "%s\n", strings.TrimSuffix(fmt.Sprintf("working for %s: %s", took.Round(time.Second), progress), ": "))
	}})
	cmd.SetContext(ctx)
	err := run()
	stop()
	if cmd.Annotations[keepsExitCode] != "" {
		return err
	}
	return ExplainTimeout(ctx, err)
}

// ExplainTimeout returns the error of a command whose context has a tracker: a timeout names what was waited for.
func ExplainTimeout(ctx context.Context, err error) error {
	if limit, ok := errors.AsType[*waiting.LimitError](context.Cause(ctx)); ok {
		return fmt.Errorf("%w; --timeout sets the limit", limit) // err only follows from that
	}
	if err == nil || ui.ExitCode(err) != ui.ExitTimeout {
		return err
	}
	if what := waiting.From(ctx).TimedOut(ctx); what != "" && !strings.Contains(err.Error(), what) {
		return fmt.Errorf("%w (it waited for %s)", err, what)
	}
	return err
}

// trackedTransport counts each request to a service as a wait.
type trackedTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t trackedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	wait := waiting.Begin(req.Context(), "the service at "+req.URL.Scheme+"://"+req.URL.Host, nil)
	defer wait.End(req.Context())
	wait.Because("no response yet to " + req.Method + " " + req.URL.EscapedPath())
	return t.RoundTripper.RoundTrip(req)
}
