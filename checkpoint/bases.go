package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Bases stores each group's [Base] for each partition in the link's state topic, so that lockstep recognises its own commits
// after a restart. Reads see the records that the view (the state topic's reader) has read, and everything saved since. It is
// safe for concurrent use.
type Bases struct {
	log statelog.Writer
	now func() time.Time

	writeToken chan struct{} // a lock: holds an element while no write is running

	mu            sync.Mutex              // guards the fields below
	byGroup       map[string]map[Key]Base // the inner maps are never changed
	live, expired map[string]map[Key]Base // byGroup, split by whether the offset expired on the source
}

// NewBases returns the bases of the view's link. It has to be called before the view runs; they are complete after the
// view's first Barrier.
func NewBases(view *offsetsync.View, log *statelog.Log) *Bases { return newBases(view, log) }

func newBases(view statelog.Handler, log statelog.Writer) *Bases {
	b := &Bases{log: log, now: time.Now, byGroup: map[string]map[Key]Base{}, live: map[string]map[Key]Base{}, expired: map[string]map[Key]Base{}, writeToken: make(chan struct{}, 1)}
	b.writeToken <- struct{}{}
	view.Handle(kindBase, b.applyRecord)
	return b
}

// All returns the bases by group and by the source's topic and partition, without those of offsets that expired on the source.
// The inner maps are not to be changed.
func (b *Bases) All() map[string]map[Key]Base {
	live, _ := b.split()
	return live
}

func (b *Bases) split() (live, expired map[string]map[Key]Base) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.live), maps.Clone(b.expired)
}

func (b *Bases) withExpired() map[string]map[Key]Base {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.byGroup)
}

// Save stores the bases of rows with Save, and removes those of rows with Forget. The changes are durable on success. After an
// error any of them may be lost, so the rows must not be committed.
func (b *Bases) Save(ctx context.Context, rows []Row) error {
	changes := map[string]map[Key]*Base{}
	for i := range rows {
		r := &rows[i]
		if !r.Save && !r.Forget {
			continue
		}
		groupChanges := changes[r.Group]
		if groupChanges == nil {
			groupChanges = map[Key]*Base{}
			changes[r.Group] = groupChanges
		}
		groupChanges[r.Key] = nil
		if !r.Forget {
			groupChanges[r.Key] = &r.Base
		}
	}
	return b.put(ctx, changes)
}

// put makes changes durable, and then visible. A nil base is removed. A write keeps writeToken after its caller has timed out,
// so that retries against an unresponsive state topic do not pile up in memory.
func (b *Bases) put(ctx context.Context, changes map[string]map[Key]*Base) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stateTimeout, errStateTimeout)
	defer cancel()
	select {
	case <-b.writeToken:
	case <-ctx.Done():
		return fmt.Errorf("store the committed offsets of %d groups: %w", len(changes), context.Cause(ctx))
	}
	stored := make(chan error, 1)
	go func() {
		defer func() { b.writeToken <- struct{}{} }()
		stored <- b.store(context.WithoutCancel(ctx), changes)
	}()
	select {
	case err := <-stored:
		return err
	case <-ctx.Done():
		return fmt.Errorf("store the committed offsets of %d groups: %w", len(changes), context.Cause(ctx))
	}
}

// store does the work of put. The caller holds writeToken.
func (b *Bases) store(ctx context.Context, changes map[string]map[Key]*Base) error {
	all := b.withExpired()
	var entries []statelog.Entry
	after := make(map[string]map[Key]Base, len(changes))
	for _, group := range slices.Sorted(maps.Keys(changes)) {
		after[group] = withChanges(all[group], changes[group])
		entries = append(entries, entriesOf(group, changes[group], after[group])...)
	}
	if len(entries) == 0 {
		return nil
	}
	if err := b.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store the committed offsets of %d groups: %w", len(changes), err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for group, of := range after {
		b.setLocked(group, of)
	}
	return nil
}

func (b *Bases) setLocked(group string, bases map[Key]Base) {
	delete(b.byGroup, group)
	delete(b.live, group)
	delete(b.expired, group)
	if len(bases) == 0 {
		return
	}
	b.byGroup[group] = bases
	live, expired := splitExpired(map[string]map[Key]Base{group: bases})
	maps.Copy(b.live, live)
	maps.Copy(b.expired, expired)
}

// withChanges returns a copy of a group's bases with changes applied. A nil change removes the base.
func withChanges(bases map[Key]Base, changes map[Key]*Base) map[Key]Base {
	out := make(map[Key]Base, len(bases)+len(changes))
	maps.Copy(out, bases)
	for k, c := range changes {
		if c == nil {
			delete(out, k)
		} else {
			out[k] = *c
		}
	}
	return out
}

// entriesOf returns a record for each slice with a change. Each holds all of the group's bases in that slice.
func entriesOf(group string, changes map[Key]*Base, bases map[Key]Base) []statelog.Entry {
	records := map[topicSlice]map[int32]Base{}
	for k := range changes {
		records[sliceOf(k)] = map[int32]Base{}
	}
	for k, base := range bases {
		if r, ok := records[sliceOf(k)]; ok {
			r[k.Partition] = base
		}
	}
	out := make([]statelog.Entry, 0, len(records))
	for s, bases := range records {
		out = append(out, encodeBases(group, s, bases))
	}
	return out
}

// applyRecord applies a record of the state topic. The offsets of the record that it replaces stay in Was for a while: their
// commits, by this process or another, may still be in flight.
func (b *Bases) applyRecord(e statelog.Entry) error {
	group, s, ok := splitBaseKey(e.Key)
	if !ok {
		return nil // another release's key format, which nothing here depends on
	}
	decoded, err := decodeBases(e)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.byGroup[group]
	out := make(map[Key]Base, len(old)+len(decoded))
	for k, base := range old {
		if sliceOf(k) != s {
			out[k] = base
		}
	}
	for p, base := range decoded {
		k := Key{s.topic, p}
		if was, known := old[k]; known {
			base.Was = mergePrior(was, base, b.now())
		}
		out[k] = base
	}
	b.setLocked(group, out)
	return nil
}
