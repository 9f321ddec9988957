package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/config"
)

const (
	// A registry is listed again after sweepPause times as long as that took, and at least every sweepEvery.
	sweepPause = 20
	sweepEvery = 5 * time.Minute
	// idsAhead is how many ids after the highest one a poll asks for. Registries skip some.
	idsAhead = 4
)

// Watcher reads a registry for an archive. Its methods are for one goroutine at a time.
type Watcher struct {
	client *client

	last    *sweep // the newest that has succeeded
	running *sweep
	failed  error            // of the newest that has ended
	lastIDs map[string]int32 // the highest that each context is known to have had
	changed time.Time        // when a poll last found something that last lacks
}

// NewWatcher returns nil for a cluster without a registry. It sends no request.
func NewWatcher(cluster config.Cluster) *Watcher {
	if c := newClient(cluster); c != nil {
		return &Watcher{client: c}
	}
	return nil
}

// Reset stops a listing, and forgets what was read. w may be nil.
func (w *Watcher) Reset() {
	if w == nil {
		return
	}
	if w.running != nil {
		w.running.cancel()
		<-w.running.done
	}
	w.client.http.CloseIdleConnections()
	*w = Watcher{client: w.client}
}

// Changes returns what stored lacks, or nil, and notes on what the registry does not show. Without an error, that includes what was
// registered before the call. A listing that outlasts the timeout continues until ctx ends, for a later call.
func (w *Watcher) Changes(ctx context.Context, stored *Backup, timeout time.Duration) (changes *Backup, notes []string, err error) {
	if err = w.catchUp(ctx, stored, timeout); w.last == nil {
		return nil, nil, err
	}
	changes = stored.changesTo(w.last)
	if tooLarge := checkSize(stored, changes); tooLarge != nil {
		return nil, nil, tooLarge
	}
	return changes, w.last.notes, err
}

// maxBackupBytes leaves room for the rest of an archive's state.
const maxBackupBytes = 96 << 20

func checkSize(stored, changes *Backup) error {
	if changes.Len() == 0 {
		return nil
	}
	size := 0
	for _, v := range stored.clone().Apply(changes).Versions {
		if v != nil {
			size += entryWeight + len(v.Schema) + len(v.Metadata) + len(v.RuleSet)
		}
	}
	if size > maxBackupBytes {
		return fmt.Errorf("the schemas take %d MiB, and an archive holds at most %d", size>>20, maxBackupBytes>>20)
	}
	return nil
}

// catchUp lists the registry if that is quick or needed. Otherwise a poll shows that the last listing still has every schema.
func (w *Watcher) catchUp(ctx context.Context, stored *Backup, timeout time.Duration) error {
	began := time.Now()
	brief, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("schema registry of %s: it is still being read", w.client.cluster))
	defer cancel()
	for {
		if s := w.collect(stored); s != nil && !s.started.Before(began) {
			return s.err
		}
		due := w.last == nil || !w.last.started.After(w.changed) || time.Since(w.last.started) > min(sweepPause*w.last.took, sweepEvery)
		if due {
			w.start(ctx, stored)
		}
		if w.last != nil && w.last.started.After(w.changed) && (!due || w.last.took > timeout/2) {
			if w.poll(brief) == nil {
				return nil
			}
			w.changed = time.Now()
			w.start(ctx, stored)
		}
		select {
		case <-w.running.done:
		case <-brief.Done():
			return cmp.Or(w.failed, context.Cause(brief)) // its retries can outlast every timeout
		}
	}
}

func (w *Watcher) start(ctx context.Context, stored *Backup) {
	if w.running == nil {
		w.running = startSweep(ctx, w.client, w.last, stored)
	}
}

// collect returns the listing that has just ended, if any.
func (w *Watcher) collect(stored *Backup) *sweep {
	s := w.running
	if s == nil {
		return nil
	}
	select {
	case <-s.done:
	default:
		return nil
	}
	w.running, w.failed = nil, s.err
	if s.err != nil {
		return s
	}
	w.last = s
	if w.lastIDs == nil {
		w.lastIDs = map[string]int32{"": 0}
		for _, v := range stored.clone().Versions {
			if v != nil {
				w.noteID(v.version)
			}
		}
	}
	for _, v := range s.versions {
		w.noteID(v)
	}
	return s
}

func (w *Watcher) noteID(v version) {
	prefix := contextOf(v.Subject)
	w.lastIDs[prefix] = max(w.lastIDs[prefix], v.ID)
}

var errChanged = errors.New("the registry has changed")

// poll returns nil if the registry has the subjects of the last listing, and none of the next ids.
func (w *Watcher) poll(ctx context.Context) error {
	subjects, err := w.client.subjects(ctx)
	if err != nil || !slices.Equal(subjects, w.last.subjects) {
		return cmp.Or(err, errChanged)
	}
	var next []contextID
	for _, prefix := range slices.Sorted(maps.Keys(w.lastIDs)) {
		for ahead := range int32(idsAhead) {
			next = append(next, contextID{prefix, w.lastIDs[prefix] + 1 + ahead})
		}
	}
	var found atomic.Pointer[contextID]
	err = each(ctx, next, func(ctx context.Context, id contextID) error {
		_, err := w.client.byID(ctx, id.context, id.id)
		if notFound(err) {
			return nil
		} else if err == nil {
			found.Store(&id)
		}
		return cmp.Or(err, errChanged)
	})
	if id := found.Load(); id != nil {
		w.lastIDs[id.context] = id.id // also if no listing shows it to this user
	}
	return err
}
