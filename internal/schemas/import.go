package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/pause"
)

const (
	// subjectsPerRecord bounds the subjects that the state topic names as being imported. After a crash, each costs a request.
	subjectsPerRecord = 64
	// fewImports is how many subjects are in IMPORT mode at a time at first, and again when the target's rate limit is reached.
	fewImports = 2
	// restoreTimeout is how long a sync still tries to take a subject out of IMPORT mode when it is stopped or the target fails.
	restoreTimeout = 10 * time.Second
	// modeTimeout is how long a change of mode is awaited at first, so that one lost request does not use up restoreTimeout.
	modeTimeout = 2 * time.Second
)

// importAll stores which subjects it is going to put in IMPORT mode before it does, so that a crash leaves none there for good.
func (p *pass) importAll(ctx context.Context, writes []*write) error {
	inherited := map[string]string{"": p.globalMode}
	for _, w := range writes {
		prefix := contextOf(w.subject)
		if _, known := inherited[prefix]; !known {
			mode, err := p.dst.mode(ctx, prefix)
			if err != nil && !rejected(err) {
				return err
			}
			inherited[prefix] = mode
		}
		w.inheritedMode = inherited[prefix]
	}
	atOnce := fewImports
	for batch := range slices.Chunk(writes, subjectsPerRecord) {
		if err := each(ctx, batch, p.readMode); err != nil {
			return err
		}
		for _, w := range batch {
			if w.switchesMode() {
				p.importing[w.subject] = w.ownMode
			}
		}
		err := p.journal.store(ctx, p.status())
		if err == nil {
			err = p.importBatch(ctx, batch, &atOnce)
		}
		for _, w := range batch {
			if !w.mayImport {
				delete(p.importing, w.subject)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// importBatch imports more subjects at once for as long as the target keeps up. After an error it finishes those that it has begun.
func (p *pass) importBatch(ctx context.Context, writes []*write, atOnce *int) (err error) {
	done := make(chan error)
	for running, since := 0, time.Now(); ; {
		for ; err == nil && ctx.Err() == nil && len(writes) > 0 && running < *atOnce; writes = writes[1:] {
			running++
			go func(w *write) { done <- p.importSubject(ctx, w) }(writes[0])
		}
		if running == 0 {
			return cmp.Or(err, context.Cause(ctx))
		}
		if next := <-done; err == nil || errors.Is(next, errStillImporting) {
			err = next
		}
		running, *atOnce = running-1, min(*atOnce+1, concurrency)
		if p.dst.writes.pausedSince(since) || p.dst.reads.pausedSince(since) {
			*atOnce = fewImports
		}
		since = time.Now()
	}
}

func (w *write) switchesMode() bool {
	return w.noImport == nil && cmp.Or(w.ownMode, w.inheritedMode) != modeImport
}

func (p *pass) readMode(ctx context.Context, w *write) (err error) {
	w.noImport = p.importRefusal()
	if w.noImport != nil {
		return nil
	}
	w.ownMode, err = p.dst.mode(ctx, w.subject)
	switch {
	case rejected(err):
		w.noImport = err
	case err != nil:
		return err
	case strings.HasPrefix(w.ownMode, "READONLY"):
		w.noImport = fmt.Errorf("subject %q is in %s mode", w.subject, w.ownMode)
	}
	return nil
}

func (p *pass) importRefusal() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.noImport
}

func (p *pass) rejectImport(w *write, err error) {
	w.noImport = err
	if !hasStatus(err, http.StatusForbidden) { // which may concern only this subject
		p.mu.Lock()
		defer p.mu.Unlock()
		p.noImport = err
	}
}

// importSubject copies versions with their ids and numbers. It leaves an item absent if it is rewritable or w.noImport is set.
func (p *pass) importSubject(ctx context.Context, w *write) error {
	w.noImport = cmp.Or(w.noImport, p.importRefusal())
	if w.noImport != nil || !w.items[0].keepID {
		return nil
	}
	if err := p.suspendConfig(ctx, w.items[0], true); err != nil {
		return w.failIfOwn(err)
	}
	if !w.switchesMode() {
		return p.importVersions(ctx, w)
	}
	restoring, cancel := outlasting(ctx, restoreTimeout)
	defer cancel()
	changed, startErr := p.dst.startImport(ctx, w.subject)
	err := startErr
	if err == nil {
		err = p.importVersions(ctx, w)
	} else if rejected(err) {
		p.rejectImport(w, err)
		err = nil
	}
	if !changed {
		return err
	}
	endErr := p.endImport(restoring, w)
	w.mayImport = endErr != nil || startErr != nil // a request without a clear response may still take effect
	return cmp.Or(endErr, err)
}

// outlasting returns a context that ends some time after the sync is stopped.
func outlasting(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	return pause.Outlast(ctx, by, fmt.Errorf("not done %s after the sync was stopped", by))
}

func (p *pass) importVersions(ctx context.Context, w *write) error {
	// An import overwrites a version. These are listed now that no application can add one.
	taken, err := p.dst.versions(ctx, w.subject, true)
	if err != nil {
		return w.failIfOwn(err)
	}
	for _, it := range w.items {
		free := it.restores || !slices.Contains(taken, it.Version)
		if it.rewritable && (!it.keepID || !it.restores && len(taken) > 0 && it.Version <= slices.Max(taken)) {
			return nil
		}
		if !free {
			it.fail("that version was registered on the target during the sync", "")
		} else if err := p.importItem(ctx, it); err != nil || it.state == absent {
			return err
		}
		if it.state == present && !it.restores {
			if taken, err = p.noteNumber(ctx, it, taken); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteNumber adds an imported version to those that its subject had. Apicurio accepts an import, but gives it the next number.
func (p *pass) noteNumber(ctx context.Context, it *item, taken []int) ([]int, error) {
	if it.Version == slices.Max(append(taken, 0))+1 {
		return append(taken, it.Version), nil
	}
	taken, err := p.dst.versions(ctx, it.target, true)
	if len(taken) > 0 && !slices.Contains(taken, it.Version) {
		it.copy.Version = slices.Max(taken)
	}
	return taken, err
}

func (p *pass) importItem(ctx context.Context, it *item) error {
	switch id, err := p.dst.register(ctx, it.target, it.schema, it.ID, it.Version); {
	case rejected(err) && it.rewritable:
	case err != nil:
		return it.failIfOwn(err)
	case id != it.ID && !it.rewritable:
		it.refuse(fmt.Sprintf("the target has registered it with id %d in place of %d", id, it.ID), it.askForRewrite())
	default:
		p.written(it, targetItem{versionKey: versionKey{it.target, it.Version}, id: id})
	}
	return nil
}

var errStillImporting = errors.New("it rejects producers' new schemas until the next sync or a failover ends that mode")

// endImport gives a subject its mode back. It tries for longer than other requests do.
func (p *pass) endImport(ctx context.Context, w *write) error {
	for began, timeout := time.Now(), modeTimeout; ; timeout *= 2 {
		err := p.dst.restoreMode(ctx, w.subject, w.ownMode, timeout)
		if err == nil {
			return nil
		}
		if rejected(err) || time.Since(began) >= restoreTimeout || !pause.For(ctx, retryBackoff.Max) {
			return fmt.Errorf("%w; %w", err, errStillImporting)
		}
	}
}

// release takes the subjects out of IMPORT mode that an interrupted sync has left there. One that fails does not stop the others.
func (p *pass) release(ctx context.Context) error {
	var failed error
	before := maps.Clone(p.importing)
	err := each(ctx, slices.Sorted(maps.Keys(before)), func(ctx context.Context, subject string) error {
		mode, err := p.dst.mode(ctx, subject)
		if err != nil && !rejected(err) {
			return err
		}
		if mode == modeImport {
			err = p.endImport(ctx, &write{subject: subject, ownMode: before[subject]})
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if failed = cmp.Or(failed, err); err == nil {
			delete(p.importing, subject)
		}
		return nil
	})
	return cmp.Or(failed, err)
}
