package rules

import (
	"context"
	"errors"
	"runtime/debug"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// PanicError is a panic in a rule. Neither field has a record's content.
type PanicError struct{ What, Stack string }

func (e *PanicError) Error() string { return "bug in Lockstep while applying a rule: " + e.What }

// ApplyGuarded is ApplyMatching, and returns a panic as a *PanicError, since the process may run other links too.
func (t *Topic) ApplyGuarded(ctx context.Context, r batch.Record, found *Found) (_ batch.Record, _ Outcome, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &PanicError{phrase.Panic(p), string(debug.Stack())}
		}
	}()
	return t.ApplyMatching(ctx, r, found)
}

// RegistryTimeout bounds the wait for a schema where other lanes wait too.
const RegistryTimeout = 5 * time.Second

// Temporary reports whether an error of ApplyGuarded may go away, as when a registry is down.
func Temporary(err error) bool {
	_, panicked := errors.AsType[*PanicError](err)
	return err != nil && !panicked && !mask.IsUnreadable(err)
}
