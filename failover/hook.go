package failover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// hook returns the step that runs an operator's program. The last line of output is the step's detail. The plan omits the
// arguments, which may be secret. undo says that the run can still be aborted afterwards; the program's effects are never undone.
func (j *job) hook(name string, args []string, undo bool) Action {
	return Action{Name: name, Does: "runs " + args[0], CanUndo: undo, Once: true,
		Do: func(ctx context.Context, run *model.FailoverRun) (Result, error) {
			out, err := runHook(ctx, args, *run, time.Duration(j.Hooks.Timeout))
			return Result{Detail: out}, err
		}}
}

// hookGrace bounds waiting for a hook's output pipes to close after it has exited or was killed.
const hookGrace = 5 * time.Second

// runHook gives the run to a program as JSON on its standard input and returns the last line that it prints. No shell reads the
// arguments.
func runHook(ctx context.Context, args []string, run model.FailoverRun, timeout time.Duration) (string, error) {
	in, err := json.Marshal(run)
	if err != nil {
		return "", err
	}
	timedOut := fmt.Errorf("%s did not finish within %s (hooks.timeout)", args[0], timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, timedOut)
	defer cancel()
	defer waiting.BeginUnlimited(ctx, "the hook "+args[0]).End(ctx)
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdin = bytes.NewReader(in)
	cmd.Stdout = &out
	cmd.Stderr = &out
	cmd.WaitDelay = hookGrace
	err = cmd.Run()
	line := lastLine(out.String())
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // exit code 0, though a background process may still have the output open
		return line, nil
	case errors.Is(context.Cause(ctx), timedOut):
		return line, timedOut
	case errors.Is(ctx.Err(), context.DeadlineExceeded): // the caller's deadline
		return line, fmt.Errorf("%s: %w", args[0], context.Cause(ctx))
	case line != "":
		return line, fmt.Errorf("%s: %w: %s", args[0], err, line)
	}
	return line, fmt.Errorf("%s: %w", args[0], err)
}

func lastLine(text string) string {
	const maxBytes = 200
	text = strings.TrimSpace(text)
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		text = text[i+1:]
	}
	return text[:min(len(text), maxBytes)]
}
