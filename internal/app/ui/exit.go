package ui

import (
	"context"
	"errors"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/model"
)

// Exit codes.
const (
	ExitOK      = 0
	ExitFailed  = 1
	ExitUsage   = 2
	ExitRefused = 3
	ExitTimeout = 4
	ExitPartial = 5
)

// exitError is an error with its own exit code.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }

func (e *exitError) Unwrap() error { return e.err }

// WithExitCode gives err an exit code.
func WithExitCode(code int, err error) error { return &exitError{code, err} }

// Refused gives err the exit code of an operation that was rejected.
func Refused(err error) error { return &exitError{ExitRefused, err} }

// Usage gives err the exit code of a wrong command line.
func Usage(err error) error { return &exitError{ExitUsage, err} }

// ExitCode returns the exit code of a command that failed with err.
func ExitCode(err error) int {
	var e *exitError
	var outcome *model.OutcomeError
	var bad *config.Errors
	var answer *api.Error
	switch {
	case errors.As(err, &e):
		return e.code
	case errors.As(err, &outcome) && outcome.Partial:
		return ExitPartial
	case outcome != nil:
		return ExitRefused
	case errors.As(err, &answer) && answer.Code == api.CodeRefused:
		return ExitRefused
	case errors.As(err, &answer) && answer.Code == api.CodeTimeout:
		return ExitTimeout
	case errors.As(err, &answer) && (answer.Code == api.CodeNotFound || answer.Code == api.CodeBadRequest):
		return ExitUsage // a name or a value on the command line
	case errors.As(err, &bad):
		return ExitUsage
	case errors.Is(err, context.DeadlineExceeded):
		return ExitTimeout
	}
	return ExitFailed
}
