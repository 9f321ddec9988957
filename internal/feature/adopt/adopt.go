// Package adopt finds out how far another program has copied a partition, by comparing records. It only reads.
//
// It expects what an at-least-once copier leaves: runs of source records in order, where a run may repeat the end of the one
// before. Either log may be compacted, and the target may hold records of aborted source transactions.
//
// Of several copies of a record the last one is mapped. A consumer that starts there finds every later source record after it.
package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

var (
	// ErrNoMatch says that the source does not have the target's last record.
	ErrNoMatch = errors.New("no match")
	// ErrAmbiguous says that the target's last records match at more than one offset of the source.
	ErrAmbiguous = errors.New("ambiguous match")
)

// Cluster is the part of [kafka.Cluster] that a match needs.
type Cluster = logscan.TimeCluster

// Log is a partition with its log start offset and high watermark.
type Log struct {
	Cluster    Cluster
	Part       kafka.Part
	Start, End int64
	// Partitions returns how many partitions the topic has, 0 if that is not known. It is called only for a copy that is not
	// exact, and may be nil.
	Partitions func(context.Context) int
}

// Request describes one partition. List the source's end after the target's, and only once the target's producer has stopped.
type Request struct {
	Source, Target Log
	Codecs         *batch.Codecs
	// From is the oldest source offset to map. The last few records are mapped in any case.
	From int64
	// Compacted says that either topic is compacted, so that either log may lack records.
	Compacted bool
	// Uncommitted says that the link copies aborted records too.
	Uncommitted bool
	// FromStart says that the copy should have begun at the source's log start. A target that has deleted nothing and starts
	// later then has a hole.
	FromStart bool
	// Stored is the last source offset that the other program recorded as copied, or -1. It counts only where records cannot
	// decide: between identical ones, and where either side has deleted the last one that was copied.
	Stored int64
}

// Result says where to resume, and what the target holds.
type Result struct {
	Next  int64           // the source offset after the target's last record
	Map   *offsetsync.Map // of the range that was read; it ends at Next and at the target's end
	Notes []Note          // by kind, then by offset
	// Misplaced names a Missing or Unknown record that was found in another partition, "" if none was.
	Misplaced string
	// Absent counts the records of a compacted topic that have no copy.
	Absent int64
	Bytes  int64 // fetched from both clusters
}

// Match compares the ends of both logs. Timestamps bound the search for the target's last record. Where the target's brokers
// set the timestamps, the entire source partition is read.
func Match(ctx context.Context, req Request) (Result, error) {
	var fetched int64
	res, err := newMatcher(req, true, &fetched).run(ctx)
	if errors.Is(err, errUntimed) {
		res, err = newMatcher(req, false, &fetched).run(ctx)
	}
	if errors.Is(err, ErrNoMatch) {
		err = explainNoMatch(ctx, req, &fetched, err)
	}
	res.Misplaced = newMatcher(req, true, &fetched).misplaced(ctx, res.Notes)
	res.Bytes = fetched
	return res, err
}

// nearby is how many records are always read on either side of the resume offset.
const nearby = 256

type matcher struct {
	req            Request
	source, target *side
	notes          notes
	absent         int64
}

func newMatcher(req Request, timed bool, fetched *int64) *matcher {
	source := newSide(req.Source, req.Codecs, logscan.FlagAborted, fetched)
	if req.Uncommitted {
		source.scan.Isolation = logscan.Uncommitted
	}
	target := newSide(req.Target, req.Codecs, logscan.Committed, fetched)
	source.timed, target.timed, target.isTarget = timed, timed, true
	return &matcher{req: req, source: source, target: target, notes: notes{}}
}

func (m *matcher) run(ctx context.Context) (Result, error) {
	newest, err := m.target.before(ctx, m.target.End, 1)
	if err != nil {
		return Result{}, err
	}
	if len(newest) == 0 { // only markers and aborted records
		return m.withoutRecords(), nil
	}
	last, err := m.findLast(ctx, newest[0])
	if errors.Is(err, ErrNoMatch) {
		return m.afterRetention(ctx, newest[0], err)
	}
	if err != nil {
		return Result{}, err
	}
	ahead, aborted, err := m.source.after(ctx, last.src+1, nearby)
	if err != nil {
		return Result{}, err
	}
	mapped, err := m.align(ctx, last, slices.Concat(ahead, aborted))
	if err != nil {
		return Result{}, err
	}
	if err := m.noteAgain(ctx, ahead, mapped); err != nil {
		return Result{}, err
	}
	return Result{Next: last.src + 1, Map: mapped, Notes: m.notes.list(), Absent: m.absent}, nil
}

// StoredResume returns the source offset after the stored one if a target without records is to resume there, else 0. A target
// that never had records gets all of the source's, unless the copy started later.
func (r Request) StoredResume() int64 {
	if r.Stored < 0 || r.Stored >= r.Source.End || r.FromStart && r.Target.Start == 0 {
		return 0
	}
	return max(r.Stored+1, r.Source.Start)
}

func (m *matcher) withoutRecords() Result {
	next := m.req.StoredResume()
	if next <= m.source.Start {
		return m.fromLogStart()
	}
	m.notes.add(Note{Kind: Stored, Source: Range{next - 1, next}})
	return Result{Next: next, Map: offsetsync.NewMap(next, m.target.End), Notes: m.notes.list()}
}

func (m *matcher) fromLogStart() Result {
	return Result{Next: m.source.Start, Map: offsetsync.NewMap(m.source.Start, m.target.End), Notes: m.notes.list()}
}

// afterRetention handles a source that has deleted everything the target holds, as retention does on quiet partitions. Copying
// from the log start then neither skips nor repeats a record. In any other case it returns noMatch.
func (m *matcher) afterRetention(ctx context.Context, newest entry, noMatch error) (Result, error) {
	start, stored := m.source.Start, m.req.Stored
	if start == 0 || stored >= start {
		return Result{}, noMatch
	}
	oldest, _, err := m.source.after(ctx, start, nearby)
	if err != nil {
		return Result{}, err
	}
	if stored < 0 && len(oldest) > 0 && (!m.source.timed || oldest[0].time < newest.time) {
		return Result{}, noMatch
	}
	if changed, err := m.isChangedCopy(ctx, newest); changed || err != nil {
		return Result{}, cmp.Or(err, noMatch)
	}
	if err := m.noteAgain(ctx, oldest, offsetsync.NewMap(start, m.target.End)); err != nil {
		return Result{}, err
	}
	if len(m.notes[Again]) > 0 {
		return Result{}, fmt.Errorf("%w, although the target holds older records of the source", noMatch)
	}
	m.notes.add(Note{Kind: Expired, Source: Range{stored + 1, start}, Target: Range{m.target.Start, m.target.End}})
	return m.fromLogStart(), nil
}
