package replicator

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/orders"
)

// A refresh replaces the records of a staging link's mirrors. It is a rebuild (empty the mirror, then copy again) that starts
// at the topic's configured start, records no gap, and needs no stopped lane. The caller has checked that the link is a
// staging link, has stored the command's time range, and has made compacted mirrors accept DeleteRecords.

// refreshSubjects returns this process's lanes of a command's topics.
func (cs *commands) refreshSubjects(o model.Order) []*lane {
	return cs.lanesWhere(func(p orders.Snapshot) bool {
		return slices.Contains(o.Topics, p.Lane.Topic) && p.State != model.StateClosed
	})
}

// giveRefresh hands a lane the intent to be refreshed, as soon as it can take one. needsTopic is as in giveIntent.
func (cs *commands) giveRefresh(ctx context.Context, l *lane, it *intent, needsTopic bool) error {
	for !l.interrupt(it) {
		switch phase := l.currentPhase(); {
		case phase.stopped() && l.atRest():
			return cs.handOver(l, it, needsTopic)
		case phase.released():
			return errReleased
		case !cs.pause(ctx, drainPollEvery):
			return fmt.Errorf("the lane is still being opened or repaired: %w", context.Cause(ctx))
		}
	}
	return nil
}

// interrupt gives an intent to a lane that is running or queued for the opener. A running one is reopened once its requests have
// their responses.
func (l *lane) interrupt(it *intent) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.control.intent != nil || l.draining || l.opening.groups > 0:
		return false
	case l.phase == phaseOpening:
		l.control.intent = it
	case l.phase == phaseCopying:
		l.control.intent = it
		l.reopenLocked()
	default:
		return false
	}
	return true
}

// refreshes reports whether the intent is a refresh. it may be nil.
func (it *intent) refreshes() bool { return it != nil && it.refresh }

// carriedOutBy reports whether an opening has carried out the intent. A lane that is refreshed may have had an ordinary
// opening since the command.
func (it *intent) carriedOutBy(o offsetsync.Opening) bool {
	return o.N > it.opening && (o.Anew || !it.refresh)
}
