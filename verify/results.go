package verify

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Results are what a link's state topic holds of its verifications. Many goroutines and processes may use them at once.
type Results struct {
	// SourceStarts returns the last known log start offsets of the source. It is optional, and set before the view runs.
	SourceStarts func() map[model.Lane]int64

	view *offsetsync.View
	log  *statelog.Log

	mu         sync.Mutex // guards the fields below; the view calls read under its own lock, so never call the view under mu
	reads      uint64
	last       LastRun
	positions  map[model.Lane]positionValue
	mismatches map[mismatchKey]Mismatch
	acks       map[mismatchKey]Ack
}

type mismatchKey struct {
	lane model.Lane
	id   string
}

// NewResults must be called before the view runs. The results are complete after its first Barrier.
func NewResults(view *offsetsync.View, log *statelog.Log) *Results {
	r := &Results{view: view, log: log, positions: map[model.Lane]positionValue{}, mismatches: map[mismatchKey]Mismatch{}, acks: map[mismatchKey]Ack{}}
	view.Handle(keyVerify, r.read)
	return r
}

// read applies a record of the state topic. It returns no error, which would stop the link.
func (r *Results) read(e statelog.Entry) error {
	parts, _ := statelog.SplitKey(e.Key)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads++
	if len(parts) == 2 && parts[1] == keyRun {
		var v runValue
		if r.last = (LastRun{}); decodes(e, &v) {
			r.last = v.LastRun
		}
	}
	if len(parts) < 4 {
		return nil
	}
	if partition, err := strconv.ParseInt(parts[3], 10, 32); err == nil {
		r.readLaneLocked(e, model.Lane{Link: r.log.Link(), Topic: parts[2], Partition: int32(partition)}, parts[1], parts[4:])
	}
	return nil
}

func (r *Results) readLaneLocked(e statelog.Entry, l model.Lane, kind string, id []string) {
	switch {
	case kind == keyPosition && len(id) == 0:
		var v positionValue
		if delete(r.positions, l); decodes(e, &v) {
			r.positions[l] = v
		}
	case kind == keyAck && len(id) == 1:
		var v ackValue
		if delete(r.acks, mismatchKey{l, id[0]}); decodes(e, &v) {
			r.acks[mismatchKey{l, id[0]}] = v.Ack
		}
	case kind == keyMismatch && len(id) == 1 && e.Value == nil:
		delete(r.mismatches, mismatchKey{l, id[0]})
	case kind == keyMismatch && len(id) == 1:
		m := decodeMismatch(e)
		m.Lane, m.id, m.read = l, id[0], r.reads
		r.mismatches[mismatchKey{l, m.id}] = m
	}
}

func decodes[V ackValue | positionValue | runValue](e statelog.Entry, v *V) bool {
	return e.Value != nil && offsetsync.DecodeJSON(e.Key, e.Value, v) == nil
}

// stored returns all mismatches in order, also the void ones, together with the given ones.
func (r *Results) stored(out ...Mismatch) []Mismatch {
	r.mu.Lock()
	defer r.mu.Unlock()
	out = slices.AppendSeq(append([]Mismatch{}, out...), maps.Values(r.mismatches))
	for i, m := range out {
		if ack, ok := r.acks[mismatchKey{m.Lane, m.id}]; ok {
			out[i].Ack = &ack
		}
	}
	slices.SortFunc(out, Mismatch.compare)
	return out
}

// void reports whether a mismatch no longer applies. A failback has dealt with what other producers wrote before it.
func (r *Results) void(m Mismatch) bool {
	if m.Foreign {
		if st, _ := r.view.Lane(m.Lane); m.Target.From < st.Turned.Dst {
			return true
		}
	}
	return !r.view.Holds(m.Lane, m.Opening)
}

// Mismatches returns the open and the acknowledged mismatches, by lane and offset.
func (r *Results) Mismatches() []Mismatch { return slices.DeleteFunc(r.stored(r.holes()...), r.void) }

// Open returns the open mismatches of the topics that patterns select, as [Options.Topics] does.
func (r *Results) Open(patterns []string) (_ []Mismatch, err error) {
	topics := make(map[string]bool)
	for _, l := range r.view.Lanes() {
		topics[l.Topic] = true
	}
	if len(patterns) > 0 {
		if topics, err = matching(r.log.Link(), patterns, topics); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(r.Mismatches(), func(m Mismatch) bool { return m.Ack != nil || !topics[m.Lane.Topic] }), nil
}

// Differs reports whether a lane has an open or an acknowledged mismatch.
func (r *Results) Differs(l model.Lane) bool {
	var newest uint64
	r.mu.Lock()
	for key, m := range r.mismatches {
		if key.lane == l {
			newest = max(newest, m.Opening)
		}
	}
	r.mu.Unlock()
	st, _ := r.view.Lane(l)
	return newest > 0 && r.view.Holds(l, newest) || len(st.Holes(0)) > 0
}

// LastRun returns the zero value before the first run over all lanes.
func (r *Results) LastRun() LastRun {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Positions returns how far each lane has been compared, for [Options.Resume].
func (r *Results) Positions() map[model.Lane]Position {
	r.mu.Lock()
	stored := maps.Clone(r.positions)
	r.mu.Unlock()
	out := make(map[model.Lane]Position, len(stored))
	for l, p := range stored {
		if r.view.Holds(l, p.Opening) {
			out[l] = p.Position
		}
	}
	return out
}

// Acknowledge stores that an operator accepts these mismatches.
func (r *Results) Acknowledge(ctx context.Context, ms []Mismatch, a Ack) error {
	entries := make([]statelog.Entry, len(ms))
	for i, m := range ms {
		entries[i] = withValue(laneEntry(m.Lane, keyAck, m.id), ackValue{storedVersion, a})
	}
	return r.put(ctx, "the acknowledgement", entries)
}

// Expire removes the void mismatches, and those that the mirrors have deleted, given their log start offsets.
func (r *Results) Expire(ctx context.Context, targetStarts map[model.Lane]int64) error {
	var entries []statelog.Entry
	for _, m := range r.stored() {
		if m.Deleted(targetStarts[m.Lane]) || r.void(m) {
			entries = append(entries, m.tombstones()...)
		}
	}
	return r.put(ctx, "the removal of mismatches", entries)
}

// put returns when the entries are durable and have been read back.
func (r *Results) put(ctx context.Context, what string, entries []statelog.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	if err := r.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store %s: %w", what, err)
	}
	return r.view.Barrier(ctx)
}

// Summary is the results of a link's selected topics, for status and metrics.
type Summary struct {
	LastRun    LastRun
	Mismatches []Mismatch
	// Open and Acknowledged are numbers of records.
	Open, Acknowledged int64
	// Unverified counts the copied source offsets that no run has reached.
	Unverified int64
}

// Summary summarizes the results of the topics for which selected is true.
func (r *Results) Summary(selected func(topic string) bool) Summary {
	s := Summary{LastRun: r.LastRun(), Mismatches: slices.DeleteFunc(r.Mismatches(), func(m Mismatch) bool { return !selected(m.Lane.Topic) })}
	for _, m := range s.Mismatches {
		if m.Ack == nil {
			s.Open += m.Records
		} else {
			s.Acknowledged += m.Records
		}
	}
	positions := r.Positions()
	for _, l := range r.view.Lanes() {
		if st, ok := r.view.Lane(l); ok && st.Map != nil && selected(l.Topic) {
			start, _ := st.Map.Start()
			s.Unverified += max(0, st.Cursor.Src-max(start, positions[l].Src))
		}
	}
	return s
}

// Empty reports whether no run has stored anything, and no mismatch is known.
func (r *Results) Empty() bool {
	r.mu.Lock()
	unused := r.last.At.IsZero() && len(r.positions)+len(r.mismatches) == 0
	r.mu.Unlock()
	return unused && len(r.holes()) == 0
}
