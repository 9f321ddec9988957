// Package clitest runs Lockstep's commands inside a test, and checks their output. servicetest provides the node that they reach.
package clitest

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// Runner runs commands in process. A method that returns a Runner leaves its receiver unchanged.
type Runner struct {
	t       testing.TB
	program func(*command.Env, []string) int
	flags   []string
	changes []func(*command.Env)
	node    *servicetest.Node // its log is shown after a wrong exit code
}

// New returns a runner whose commands have no terminal and an empty input. Pass cli.Run, which this package cannot import
// because the tests inside package cli use it.
func New(t testing.TB, program func(*command.Env, []string) int) Runner {
	return Runner{t: t, program: program}
}

// With appends flags to each command line.
func (r Runner) With(flags ...string) Runner {
	r.flags = slices.Concat(r.flags, flags)
	return r
}

// For passes a node's configuration file with -c.
func (r Runner) For(node *servicetest.Node) Runner {
	r.node = node
	return r.With("-c", node.File)
}

// Through passes a node's address with --server, and its token with --token-file.
func (r Runner) Through(node *servicetest.Node) Runner {
	r.node = node
	return r.With("--server", "http://"+node.Listen, "--token-file", node.TokenFile())
}

// WithEnv changes each command's environment. What goes to a replaced writer is missing from the returned output.
func (r Runner) WithEnv(change func(*command.Env)) Runner {
	r.changes = append(slices.Clip(r.changes), change)
	return r
}

// Piping passes text as standard input.
func (r Runner) Piping(text string) Runner {
	return r.WithEnv(func(e *command.Env) { e.Stdin = strings.NewReader(text) })
}

// Typing makes standard input a terminal at which an operator types text.
func (r Runner) Typing(text string) Runner {
	return r.Piping(text).WithEnv(func(e *command.Env) { e.Interactive = true })
}

// OnScreen makes the output a terminal of 80 columns.
func (r Runner) OnScreen() Runner {
	return r.With("--width", "80").WithEnv(func(e *command.Env) { e.Screen = true })
}

// WithStderr replaces standard error, so that a test can act when a step is reported.
func (r Runner) WithStderr(w io.Writer) Runner {
	return r.WithEnv(func(e *command.Env) { e.Stderr = w })
}

// Run runs a command, and checks nothing. Any goroutine may call it.
func (r Runner) Run(args ...string) (stdout, stderr string, code int) {
	var out, errs strings.Builder
	env := command.NewEnv(&out, &errs)
	env.Stdin = strings.NewReader("")
	env.Interactive = false
	for _, change := range r.changes {
		change(env)
	}
	simnet.Tick()
	code = r.program(env, slices.Concat(args, r.flags))
	return out.String(), errs.String(), code
}

// Want runs a command, and stops the test unless it exits with code.
func (r Runner) Want(code int, args ...string) Output {
	r.t.Helper()
	out, errs, got := r.Run(args...)
	if got != code {
		if r.node != nil {
			r.t.Logf("the node's log:\n%s", r.node.Log())
		}
		r.t.Fatalf("lockstep %s: exit code %d, want %d:\n%s%s", strings.Join(args, " "), got, code, errs, out)
	}
	return Output{r.t, out, errs}
}

// Line is Want and Says for a command line whose arguments have no spaces. It logs the output.
func (r Runner) Line(code int, line string, says ...string) Output {
	r.t.Helper()
	out := r.Want(code, strings.Fields(line)...)
	r.t.Logf("$ lockstep %s\n%s%s", line, out.Stderr, out.Stdout)
	return out.Says(says...)
}

// Await repeats a command line, whatever its exit code, until done accepts its output.
func (r Runner) Await(timeout time.Duration, line string, done func(Output) bool) Output {
	r.t.Helper()
	out := Output{T: r.t}
	kafkatest.Eventually(r.t, timeout, func() (bool, string) {
		out.Stdout, out.Stderr, _ = r.Run(strings.Fields(line)...)
		return done(out), "$ lockstep " + line + "\n" + out.Text()
	})
	return out
}

// JSON runs a command with -o json, whatever its exit code, and decodes its standard output.
func JSON[T any](r Runner, args ...string) (decoded T) {
	r.t.Helper()
	out, errs, code := r.With("-o", "json").Run(args...)
	if err := json.Unmarshal([]byte(out), &decoded); err != nil {
		r.t.Fatalf("lockstep %s: exit code %d, %v:\n%s%s", strings.Join(args, " "), code, err, errs, out)
	}
	return decoded
}
