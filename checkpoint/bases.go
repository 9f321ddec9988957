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

// Bases keep what lockstep wrote for every position, in the state topic of a link. They show what the view has read, and
// what was saved since. Their methods may be called by many goroutines at once.
type Bases struct {
	log statelog.Writer
	now func() time.Time

	writeToken chan struct{} // holds an element while nobody writes

	mu            sync.Mutex              // guards the fields below
	byGroup       map[string]map[Key]Base // by group; the inner maps are never changed
	live, expired map[string]map[Key]Base // of, split by whether the offset expired on the source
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

// Save stores the bases of rows that want it, and forgets those of rows that want that. They are durable when it returns;
// after an error each of them may be or may not be, so nothing must be committed that builds upon them.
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

// put makes changes durable, and then shows them. A nil base is one to forget. Whoever finds an earlier put without an
// answer waits for that first, so that a state topic which takes nothing does not fill the memory with repetitions.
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

// store is put for the one who has the turn.
func (b *Bases) store(ctx context.Context, changes map[string]map[Key]*Base) error {
	all, entries := b.withExpired(), []statelog.Entry(nil)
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

// withChanges returns a group's bases with changes made.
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

// entriesOf returns the records in which something changed, with all of the group's positions in them.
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

// applyRecord takes a record of the state topic. What an older record of the key said stays known for a while: a commit that
// builds upon it may still be on its way, also one of another process.
func (b *Bases) applyRecord(e statelog.Entry) error {
	group, s, ok := splitBaseKey(e.Key)
	if !ok {
		return nil // of a release that stores something else under this name; nothing here builds upon it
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
