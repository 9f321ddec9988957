package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
)

// Copy is a second pass over a run's offsets below Until, which lets the commits that first held them expire. Its extents have its
// own ID. It has what the source held by then, so compaction and retention have thinned it.
type Copy struct {
	ID      RunID     `json:"id"`
	Start   int64     `json:"start"` // the source's log start offset when it was last read
	Next    int64     `json:"next"`
	Until   int64     `json:"until"`
	Records int64     `json:"records,omitempty"`
	Bytes   int64     `json:"bytes,omitempty"`
	Began   time.Time `json:"began"`
}

// Copies are the copy that readers use and the one that is being made. Each may be zero.
type Copies struct {
	Done Copy `json:"done,omitzero"`
	Open Copy `json:"open,omitzero"`
}

func (c Copies) valid(r *Run) bool {
	return c.Done.Until <= min(c.Done.Next, r.Next) && c.Done.Start <= r.Start && min(c.Done.Start, c.Open.Start, c.Open.Next) >= 0 && c.Open.Until <= r.Next
}

// copyReason says why a run is copied although expiry does not need that. The empty one says that it is not.
type copyReason string

const (
	forDamage copyReason = "damage" // the run is behind until then
	forKeys   copyReason = "keys"
)

// markCopies carries the runs that need a copy over to the commit, with the changes that the writer has decided.
func (r *round) markCopies(changed map[RunID]copyReason) {
	for _, l := range r.lanes {
		why, isChanged := changed[l.id]
		if !isChanged {
			why = r.state.Again[l.id]
		} else if why != "" { // an open copy may have the fault too
			r.setCopies(l, Copies{Done: l.Copies.Done})
		}
		if why != "" {
			r.commit.Again[l.id] = why
		}
	}
}

// copiesAtOnce is low so that each copy is short: tombstones must not expire while it is made.
const copiesAtOnce = 32

var errSlowCopy = errors.New("reading it took longer than its delete.retention.ms, so a tombstone may have expired unread; raise that config")

// readCopies finishes, continues and begins copies, with the time that new records have left of the interval.
func (r *round) readCopies(ctx context.Context, p *packer, deadline time.Time) error {
	var open, due []*lane
	for _, l := range r.lanes {
		switch c, again := l.Copies.Open, r.commit.Again[l.id] != ""; {
		case c.ID != 0 && r.commit.KeepFor == 0 && !again:
			r.setCopies(l, Copies{Done: l.Copies.Done})
		case l.err != nil || l.Next < l.stable:
		case c.ID != 0 && c.Next >= c.Until:
			// It was read in an earlier round, so this commit has every record that made compaction remove one from it.
			r.setCopies(l, Copies{Done: c})
			delete(r.commit.Again, l.id)
		case c.ID != 0:
			open = append(open, l)
		case again || r.aging != nil && l.needs(l.id, r.aging):
			due = append(due, l)
		}
	}
	for lanes := range slices.Chunk(append(open, due...), copiesAtOnce) {
		if err := r.copyLanes(ctx, p, lanes, deadline); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			break
		}
	}
	r.backlog = r.backlog || len(r.commit.Copies) > 0
	return nil
}

func (r *round) copyLanes(ctx context.Context, p *packer, lanes []*lane, deadline time.Time) error {
	passes := make([]*lane, len(lanes))
	for i, l := range lanes {
		c, start := l.Copies.Open, l.Start
		if c.ID == 0 {
			c = Copy{ID: r.newID(), Next: start, Until: l.Next, Began: r.commit.Time}
			r.setCopies(l, Copies{l.Copies.Done, c})
		}
		passes[i] = &lane{id: c.ID, isCopy: true, part: l.part, leaderEpoch: l.leaderEpoch, stable: c.Until,
			Run: Run{Start: start, Next: c.Next, Records: c.Records, Bytes: c.Bytes, Began: c.Began}}
		if start > c.Next {
			r.skipTo(passes[i], start)
		}
	}
	if _, err := r.fetchLanes(ctx, p, slices.DeleteFunc(slices.Clone(passes), (*lane).done), deadline); err != nil {
		return err
	}
	for i, pass := range passes {
		l, c := lanes[i], lanes[i].Copies.Open
		c.Start, c.Next, c.Records, c.Bytes = pass.Start, pass.Next, pass.Records, pass.Bytes
		if errors.Is(pass.err, errSlowCopy) {
			c = Copy{} // the next round begins another
		}
		r.setCopies(l, Copies{l.Copies.Done, c})
		r.noteCopy(l, pass)
	}
	return nil
}

// copyFailure is the state of a run whose copy fails.
type copyFailure struct {
	since time.Time
	err   error // nil while it may be a change of leader
}

func (r *round) noteCopy(l, pass *lane) {
	f := r.source.copyErrs[l.id]
	if pass.err == nil {
		if pass.done() || !errors.Is(f.err, errSlowCopy) { // a slow copy fails again only at its end
			delete(r.source.copyErrs, l.id)
		}
		return
	}
	transient := kafka.Retriable(pass.err) && !errors.Is(pass.err, errSlowCopy)
	f.since = cmp.Or(f.since, r.commit.Time)
	if !transient || r.commit.Time.Sub(f.since) >= expiryRetry {
		f.err = fmt.Errorf("%s: %w", l.part, pass.err)
	}
	r.source.copyErrs[l.id] = f
}

func (r *round) setCopies(l *lane, c Copies) {
	if c != l.Copies {
		l.Copies, r.commit.Copies[l.id] = c, c
	}
}
