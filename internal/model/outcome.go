package model

import "errors"

// OutcomeError is an error that also says how much of an operation was done.
type OutcomeError struct {
	Partial bool // some of it was done; otherwise it was rejected, and a retry would be rejected too
	Err     error
}

func (e *OutcomeError) Error() string { return e.Err.Error() }
func (e *OutcomeError) Unwrap() error { return e.Err }

// Refused marks err as the reason for which an operation was rejected.
func Refused(err error) error { return &OutcomeError{Err: err} }

// Partial marks err as the reason for which an operation was done only in part.
func Partial(err error) error { return &OutcomeError{Partial: true, Err: err} }

// IsRefused reports whether err was marked by Refused.
func IsRefused(err error) bool {
	e, ok := errors.AsType[*OutcomeError](err)
	return ok && !e.Partial
}

// IsPartial reports whether err was marked by Partial.
func IsPartial(err error) bool {
	e, ok := errors.AsType[*OutcomeError](err)
	return ok && e.Partial
}
