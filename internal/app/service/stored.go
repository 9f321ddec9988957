package service

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/waiting"
)

// withState calls use with a link's state, as the state topic has it now. It is the link's own, unless the link does not follow
// that topic: while it waits for its source at startup, for a moment in a failover, or after it has stopped.
func (b *nodeBackend) withState(ctx context.Context, r *running, use func(*standby.State) error) error {
	ctx, cancel := context.WithTimeout(ctx, stateWait)
	defer cancel()
	return limitWaits(ctx, requestStall, func(ctx context.Context) error { return b.useState(ctx, r, use) })
}

func (b *nodeBackend) useState(ctx context.Context, r *running, use func(*standby.State) error) error {
	if l := r.link; l != nil && l.followed.Load() && !r.over() {
		if err := l.View.Barrier(ctx); err == nil {
			return use(&l.State)
		} else if ctx.Err() != nil {
			return err
		}
	}
	return b.n.stored.with(ctx, b.n.links.config(), r.cfg.Name, b.n.log, use)
}

const (
	// stateWait is less than the time limit of a request.
	stateWait = 50 * time.Second
	// storedIdle is how long a storedReader stays open after its last use.
	storedIdle = 15 * time.Second
)

// storedReader follows state topics with clients of its own while requests need them, so that polling reads each topic once.
type storedReader struct {
	mu   parallel.Mutex // guards the fields below; held during a use, which ends with its request
	off  *standby.Offline
	stop context.CancelFunc
	cfg  *config.Config // of off
	idle *time.Timer
}

func (s *storedReader) with(ctx context.Context, cfg *config.Config, link string, log *slog.Logger, use func(*standby.State) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if s.off == nil || s.cfg != cfg {
		s.closeLocked()
		following, stop := context.WithCancel(waiting.Untracked(context.WithoutCancel(ctx)))
		s.off, s.stop, s.cfg, s.idle = standby.NewOffline(following, cfg, log), stop, cfg, time.AfterFunc(storedIdle, s.close)
	}
	s.idle.Stop()
	keep := context.AfterFunc(ctx, s.stop) // the first read of a topic ends only with the reader
	state, err := s.off.Open(ctx, link)
	if !keep() || err != nil {
		s.closeLocked()
		return cmp.Or(err, context.Cause(ctx))
	}
	defer s.idle.Reset(storedIdle)
	return use(state)
}

func (s *storedReader) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeLocked()
}

func (s *storedReader) closeLocked() {
	if s.off != nil {
		s.idle.Stop()
		s.stop()
		s.off.Close()
		s.off = nil
	}
}
