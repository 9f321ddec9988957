package service

import "sync/atomic"

// latest is the newest value that a task has reported, for any goroutine to read. It starts as the zero value.
type latest[T any] struct{ p atomic.Pointer[T] }

func (l *latest[T]) Store(v T) { l.p.Store(&v) }

func (l *latest[T]) Load() (v T) {
	if p := l.p.Load(); p != nil {
		v = *p
	}
	return v
}
