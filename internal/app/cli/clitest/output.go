package clitest

import (
	"strings"
	"testing"

	"lockstep/internal/app/ui"
)

// Output is what a command printed. Its checks report to T, and let the test continue.
type Output struct {
	T              testing.TB
	Stdout, Stderr string
}

// Text returns standard output, then standard error.
func (o Output) Text() string { return o.Stdout + o.Stderr }

// Contains checks that Text has each of the texts, with exactly its white space.
func (o Output) Contains(texts ...string) Output {
	o.T.Helper()
	return o.check("the output", o.Text(), texts)
}

// Says checks that Text has each of the phrases, however its lines are wrapped.
func (o Output) Says(phrases ...string) Output {
	o.T.Helper()
	return o.check("the output", ui.OneLine(o.Text()), phrases)
}

// ErrorSays is Says for the error with which the command exited.
func (o Output) ErrorSays(phrases ...string) Output {
	o.T.Helper()
	last := o.Stderr[max(strings.LastIndex(o.Stderr, "lockstep: "), 0):]
	return o.check("the error", ui.OneLine(last), phrases)
}

func (o Output) check(what, got string, texts []string) Output {
	o.T.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			o.T.Errorf("%s lacks %q:\n%s%s", what, text, o.Stderr, o.Stdout)
		}
	}
	return o
}
