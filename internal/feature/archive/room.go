package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/snapshot"
)

// Expiry deletes only what a commit has declared expired, and a full store takes no commit. So the writer keeps a spare object,
// and gives its room to a commit that has a window and no records.

const (
	spareObject = "spare"
	// spareBytes holds a probe, and a state and a commit of some ten thousand partitions.
	spareBytes = 1 << 20
)

// room is what a writer knows of a full store.
type room struct {
	spared bool  // the spare exists, or cannot be had
	full   bool  // the last write found no room
	need   int64 // about the bytes of the round that is not committed
	plan   *roomPlan
}

// writeWithRoom is write that expires old commits first if the store is full.
func (w *Writer) writeWithRoom(ctx context.Context) (backlog bool, err error) {
	if !w.room.full {
		if w.keepSpare(ctx) {
			backlog, err = w.write(ctx)
			if !errors.Is(err, bucket.ErrFull) {
				return backlog, err
			}
		}
		w.room.full = true
	}
	roomErr := w.makeRoom(ctx)
	switch {
	case errors.Is(roomErr, bucket.ErrFull):
		return false, fmt.Errorf("%w; expiry needs about %s to record what it will delete: add that much room", roomErr, mebibytes(spareBytes))
	case errors.Is(roomErr, bucket.ErrExists) || w.state == nil:
		return false, roomErr
	}
	w.keepSpare(ctx)
	backlog, err = w.write(ctx)
	w.room.full = errors.Is(err, bucket.ErrFull)
	if !w.room.full {
		return backlog, err
	}
	err = fmt.Errorf("%w; the next commit needs about %s", err, mebibytes(w.room.need+spareBytes))
	if roomErr != nil {
		return false, fmt.Errorf("%w: add room, since expiry fails: %s", err, roomErr.Error())
	}
	return false, fmt.Errorf("%w: %s", err, w.room.plan.advice)
}

func mebibytes(bytes int64) string { return phrase.Grouped((bytes+1<<20-1)>>20) + " MiB" }

// keepSpare creates the spare if it is absent, and returns false if there is no room for it. An archive does without a spare that
// fails otherwise.
func (w *Writer) keepSpare(ctx context.Context) bool {
	if w.room.spared {
		return true
	}
	_, err := w.archive.bucket.Size(ctx, spareObject)
	if errors.Is(err, bucket.ErrNotFound) {
		filler := make([]byte, spareBytes)
		rand.Read(filler) // a file system may compress
		err = w.archive.bucket.Create(ctx, spareObject, filler)
	}
	w.room.spared = !errors.Is(err, bucket.ErrFull)
	return w.room.spared
}

// makeRoom deletes what has expired, and records a later window first if there is one. It returns bucket.ErrExists if another writer
// has made a commit.
func (w *Writer) makeRoom(ctx context.Context) error {
	if err := w.checkLastCommit(ctx); err != nil {
		return err
	}
	if _, err := w.archive.bucket.Size(ctx, objectName(commitFolder, w.state.Number+1)); !errors.Is(err, bucket.ErrNotFound) {
		return cmp.Or(err, bucket.ErrExists)
	}
	if err := w.deleteAllExpired(ctx); err != nil {
		return err
	}
	if err := w.planRoom(ctx); err != nil || w.room.plan.oldest == nil {
		return err
	}
	if err := w.checkCluster(ctx, w.state); err != nil {
		return err
	}
	// Failed rounds have left these. They are listed before the commit exists, since a patch of it could have packs too.
	var unused []string
	for o, err := range w.archive.bucket.List(ctx, packName(w.state.Number+1, ""), "") {
		if err != nil {
			return err
		}
		unused = append(unused, o.Key)
	}
	err := w.commitWindow(ctx, w.room.plan)
	if errors.Is(err, bucket.ErrFull) && w.room.spared {
		if err := w.archive.bucket.Delete(ctx, spareObject); err != nil {
			return err
		}
		w.room.spared = false
		err = w.commitWindow(ctx, w.room.plan)
	}
	if err != nil {
		return err
	}
	w.log.Warn("the store is full, so old commits expire before further records are archived", "restorable_from", TimeText(w.state.Kept.From))
	if err := cmp.Or(w.archive.deleteObjects(ctx, unused), w.deleteAllExpired(ctx)); err != nil {
		return err
	}
	return w.planRoom(ctx)
}

func (w *Writer) deleteAllExpired(ctx context.Context) error {
	kept := w.state.Kept
	if w.cfg.KeepFor == 0 || w.expiry.deleted == kept.After {
		return nil
	}
	_, err := w.archive.deleteExpired(ctx, kept, math.MaxInt64)
	if err == nil {
		w.expiry.deleted = kept.After
	}
	return err
}

// commitWindow stores the state with which a window begins, and then a commit that reads nothing from the source.
func (w *Writer) commitWindow(ctx context.Context, plan *roomPlan) error {
	const why = "the store was full, so this commit only lets old ones expire"
	if err := w.probe(ctx, w.archive.bucket); err != nil {
		return err
	}
	if err := w.archive.ensureState(ctx, plan.oldest); err != nil {
		return err
	}
	s := w.state
	c := &commit{Head: s.Head, Previous: s.Hash, LastState: s.lastState}
	c.Number++
	c.Every, c.KeepFor, c.Kept = w.source.every, w.source.keepFor, plan.window
	c.Writer, c.Keys, c.ByRepair = w.source.process, w.key.names, w.repairs
	c.Unread = []Unread{{Part: snapshot.Topics, Why: why}, {Part: snapshot.Groups, Why: why}}
	c.Behind = make(map[RunID]string, len(s.Runs))
	for id := range s.Runs {
		c.Behind[id] = why
	}
	if s.Transactions != nil {
		c.Transactions = s.Transactions.next(c.Tolerance())
		c.Transactions.HeldBy = why
	}
	c.SetBack = xslices.Filter(s.SetBack, func(step ClockStep) bool { return step.Commit > c.Kept.After })
	c.date(w.source.now(), s.Time)
	return w.extend(ctx, c, nil)
}

// dropPacks deletes the packs of a commit that was given up for lack of room, which would take the room of the next attempt.
func (w *Writer) dropPacks(ctx context.Context, c *commit, cause error) {
	if w.cfg.KeepFor == 0 || !errors.Is(cause, bucket.ErrFull) {
		return
	}
	var packs []string
	for _, b := range c.Blocks {
		if b.Pack != "" && b.At == 0 {
			packs = append(packs, packName(c.Number, b.Pack))
		}
	}
	_ = w.archive.deleteObjects(ctx, packs) // they expire with their number otherwise
}

// neededBytes estimates the size of the round's records, with those that it has not read.
func (r *round) neededBytes() int64 {
	var stored, read, left float64
	for _, b := range r.commit.Blocks {
		stored += float64(b.Size)
	}
	for _, e := range r.commit.Extents {
		if int(e.Block) < len(r.commit.Blocks) {
			read += float64(e.Records)
		} else {
			left += float64(e.Records)
		}
	}
	for _, l := range r.lanes {
		left += float64(max(l.stable-l.Next, 0))
	}
	return int64(stored + left*stored/max(read, 1))
}
