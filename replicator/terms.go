package replicator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// terms hands out the link's terms. A term serves all lanes that need one newer than theirs.
type terms struct {
	link *link
	gate chan struct{} // held while a term is requested
	// request gets the term after last from the transaction coordinator.
	request func(ctx context.Context, last model.Term) (model.Term, error)
}

func newTerms(lk *link) *terms {
	t := &terms{link: lk, gate: make(chan struct{}, 1)}
	t.request = t.take
	return t
}

// above returns the newest term of this owner if it is newer than n, else takes the next one and makes it durable
// before it is used.
func (t *terms) above(ctx context.Context, n uint64) (model.Term, error) {
	if !t.lock(ctx) {
		return model.Term{}, ctx.Err()
	}
	defer t.unlock()
	last := t.newest()
	if last.Owner == t.link.opt.Owner && last.N > n {
		return last, nil
	}
	for {
		next, err := t.request(ctx, last)
		if err != nil {
			return model.Term{}, err
		}
		failpoint.Pass("after_take")
		if err := t.announce(ctx, next); err != nil {
			return model.Term{}, err
		}
		last = t.newest()
		if last == next && next.N > n { // a truncated state topic may lack terms that lanes have used
			return next, nil
		}
		// Another worker took a term at the same moment. With different producer ids it is unknown which came first, so neither may be
		// sealed as the older one. Take another.
	}
}

// forOpening is above, but fails the link if another instance has taken it or a failover has stopped it.
func (t *terms) forOpening(ctx context.Context, n uint64) (model.Term, error) {
	next, err := t.above(ctx, n)
	if err != nil {
		return next, err
	}
	if err := t.link.superseded(); err != nil {
		t.link.fail(err)
		return model.Term{}, err
	}
	return next, nil
}

func (t *terms) lock(ctx context.Context) bool {
	select {
	case t.gate <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (t *terms) unlock() { <-t.gate }

// announce stores a term, and then reads the state topic to its end. An instance stores its claim or stop before it requests
// an epoch, so of two instances the one with the higher epoch sees the other's record now. Where the coordinator does not
// order terms, only this read does.
func (t *terms) announce(ctx context.Context, next model.Term) error {
	if err := t.link.store.PutTerm(ctx, next); err != nil {
		return fmt.Errorf("store term %d: %w", next.N, err)
	}
	if err := t.link.view.Barrier(ctx); err != nil {
		return err
	}
	t.link.log.Info("started a term", "term", next.N, "producer_id", next.PID, "epoch", next.Epoch)
	return nil
}

// take requests the next term from the coordinator. A target without the transactional id gives plain terms, which only the
// claims in the state topic order. The coordinator may delay its response, as for a hanging transaction; the timeout lets the
// waiting lanes report that.
func (t *terms) take(ctx context.Context, last model.Term) (model.Term, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return term.Next(ctx, t.link.opt.Target, t.link.opt.Link, last, t.link.opt.Owner, term.Options{Logger: t.link.log, Way: t.link.sealWay()})
}

// newest returns the newest term that was read from the state topic, of any owner, or the zero term.
func (t *terms) newest() model.Term {
	all := t.link.view.Terms()
	if len(all) == 0 {
		return model.Term{}
	}
	return all[len(all)-1]
}

const (
	// renewFirst and renewEvery are how long after the start, and how often from then on, the transactional id is used.
	// The coordinator expires an id after a week without use and then assigns another producer id, whose markers fence no
	// older term. The first use comes early because a process may be restarted every day.
	renewFirst = time.Hour
	renewEvery = 24 * time.Hour
)

// renewDaily uses the transactional id once a day. No lane has to move to the terms that this takes.
func (t *terms) renewDaily(ctx context.Context) {
	for wait := renewFirst; pause.For(ctx, wait); {
		wait = renewEvery
		if err := t.renew(ctx); err != nil && ctx.Err() == nil {
			t.link.log.Warn("start the daily term", "error", err)
			wait = renewFirst
		}
	}
}

// renew takes a term only to use the transactional id. If that id cannot be used, there is nothing to renew.
func (t *terms) renew(ctx context.Context) error {
	if !t.lock(ctx) {
		return ctx.Err()
	}
	defer t.unlock()
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout) // lanes that need a term wait meanwhile
	defer cancel()
	next, err := term.Take(reqCtx, t.link.opt.Target, t.link.opt.Link, t.newest(), t.link.opt.Owner)
	if errors.Is(err, term.ErrDenied) || errors.Is(err, term.ErrNoTransactions) {
		return nil
	}
	if err != nil {
		return err
	}
	return t.announce(ctx, next)
}
