package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
)

var (
	errUnreachable = errors.New("the store is unreachable")
	errIncomplete  = errors.New("the response is incomplete")
)

// statusError is a response that has no meaning of its own here.
type statusError struct {
	status        int
	code, message string
}

func (e statusError) Error() string {
	if e.message == "" {
		return fmt.Sprintf("HTTP %d %.60s", e.status, e.code)
	}
	return fmt.Sprintf("HTTP %d %.60s: %.200s", e.status, e.code, e.message)
}

// request runs a request, and reports it as a wait. The clients give up after three attempts, which a job of a million requests
// would not survive, so it repeats them for as long as retryFor says.
func (b *Bucket) request(ctx context.Context, verb, key string, do func(ctx context.Context, progress func()) error) (err error) {
	if !fs.ValidPath(key) { // keys are also read from stored objects, and must not lead out of the place
		return b.wrap(verb, key, errors.New("invalid key"))
	}
	if err := ctx.Err(); err != nil {
		return b.wrap(verb, key, err)
	}
	wait := waiting.Begin(ctx, "the store "+b.name, nil)
	defer wait.End(ctx)
	b.requests.begin()
	defer func() { b.requests.end(err) }()
	backoff := pause.Backoff{First: b.timeout / 200, Max: b.timeout / 10, Jitter: 0.5}
	for began := time.Now(); ; {
		err := b.attempt(ctx, wait.Progress, do)
		if err == nil {
			b.responded.Store(true)
			return nil
		}
		b.requests.failed(err)
		if _, known := b.unreadable.Load(key); known || time.Since(began) >= b.retryFor(err) {
			return b.wrap(verb, key, err)
		}
		wait.Because(err.Error())
		if !backoff.Wait(ctx) {
			return b.wrap(verb, key, ctx.Err())
		}
	}
}

// attempt cancels a request when it makes no progress.
func (b *Bucket) attempt(ctx context.Context, progress func(), do func(ctx context.Context, progress func()) error) error {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(b.timeout, cancel)
	defer timer.Stop()
	err := do(limited, func() {
		timer.Reset(b.timeout)
		b.requests.progress()
		progress()
	})
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("%w: no response for %s", errUnreachable, b.timeout)
	case full(err):
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}

// mayBeTheObjects reports whether a read's error can be the fault of an object that exists.
func (b *Bucket) mayBeTheObjects(err error) bool {
	return !errors.Is(err, ErrNotFound) && (!b.writer || !errors.Is(err, errUnreachable))
}

// servesOthers reports whether a failed read is the object's fault. Stores have too many reasons for a list of them: cold storage,
// a disabled key, an ACL, a bad sector.
func (b *Bucket) servesOthers(ctx context.Context, key string) bool {
	return fs.ValidPath(key) && b.responded.Load() && b.attempt(ctx, func() {}, func(ctx context.Context, progress func()) error {
		if last := b.lastRead.Load(); last != nil && *last != key {
			if _, err := b.backend.read(ctx, *last, 0, 1, progress); err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
		}
		_, _, err := b.backend.list(key, "")(ctx)
		return err
	}) == nil
}

// readLastTime repeats a read after servesOthers, since an outage may have ended between the two.
func (b *Bucket) readLastTime(ctx context.Context, key string, read func(ctx context.Context, progress func()) error) error {
	switch err := b.attempt(ctx, func() {}, read); {
	case err == nil:
		return nil
	case ctx.Err() != nil || !b.mayBeTheObjects(err):
		return b.wrap("read", key, err)
	default:
		b.unreadable.Store(key, true)
		return fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
}
