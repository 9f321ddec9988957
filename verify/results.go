package verify

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"lockstep/internal/base/xslices"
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

	mu         sync.Mutex // guards reads, and joins mismatches with acks; the view calls read under its own lock, so never call the view under mu
	reads      uint64
	last       *statelog.Table[statelog.Only, storedRun]
	positions  *statelog.Table[laneKey, positionValue]
	mismatches *statelog.Table[laneKey, Mismatch]
	acks       *statelog.Table[laneKey, Ack]
}

// NewResults must be called before the view runs. The results are complete after its first Barrier.
func NewResults(view *offsetsync.View, log *statelog.Log) *Results {
	r := &Results{view: view, log: log,
		last:      statelog.NewTable(statelog.Single(keyVerify, keyRun), statelog.Lenient[storedRun]),
		positions: statelog.NewTable(laneKeys(log.Link(), keyPosition), statelog.Lenient[positionValue]),
		acks:      statelog.NewTable(laneKeys(log.Link(), keyAck), statelog.Lenient[Ack])}
	r.mismatches = statelog.NewTable(laneKeys(log.Link(), keyMismatch), r.decodeMismatch)
	view.Handle(keyVerify, r.read)
	return r
}

// read applies a record of the state topic. No decoder returns an error, which would stop the link.
func (r *Results) read(e statelog.Entry) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads++
	return cmp.Or(r.last.Read(e), r.positions.Read(e), r.mismatches.Read(e), r.acks.Read(e))
}

// stored returns all mismatches in order, also the void ones, together with the given ones.
func (r *Results) stored(given ...Mismatch) []Mismatch {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := append([]Mismatch{}, given...)
	for key, m := range r.mismatches.All() {
		m.Lane, m.id = key.lane, key.id
		out = append(out, m)
	}
	for i, m := range out {
		if ack, ok := r.acks.Get(m.key()); ok {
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
func (r *Results) Mismatches() []Mismatch {
	all := slices.DeleteFunc(r.stored(r.holes()...), r.void)
	for i, m := range all {
		if st, _ := r.view.Lane(m.Lane); m.Kind == Extra && m.Target.To <= st.Opening.Emptied() {
			all[i].emptied = st.Opening.Emptied()
		}
	}
	return all
}

// Open returns the open mismatches of the topics that patterns select, as [Options.Topics] does.
func (r *Results) Open(patterns []string) (_ []Mismatch, err error) {
	topics := xslices.Set(r.view.Lanes(), func(l model.Lane) string { return l.Topic })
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
	for key, m := range r.mismatches.All() {
		if key.lane == l {
			newest = max(newest, m.Opening)
		}
	}
	st, _ := r.view.Lane(l)
	return newest > 0 && r.view.Holds(l, newest) || len(st.Holes(0)) > 0
}

// LastRun returns the zero value before the first run over all lanes.
func (r *Results) LastRun() LastRun {
	last, _ := r.last.Get(statelog.Only{})
	return last.LastRun
}

// Positions returns how far each lane has been compared, for [Options.Resume].
func (r *Results) Positions() map[model.Lane]Position {
	out := make(map[model.Lane]Position)
	for key, p := range r.positions.All() {
		if r.view.Holds(key.lane, p.Opening) {
			out[key.lane] = p.Position
		}
	}
	return out
}

// Acknowledge stores that an operator accepts these mismatches.
func (r *Results) Acknowledge(ctx context.Context, ms []Mismatch, a Ack) error {
	entries := xslices.Map(ms, func(m Mismatch) statelog.Change { return r.acks.Set(m.key(), a) })
	return statelog.Commit(ctx, r.log, r.view, "the acknowledgement", entries...)
}

// Expire removes the void mismatches, and those that the mirrors have deleted, given their log start offsets.
func (r *Results) Expire(ctx context.Context, targetStarts map[model.Lane]int64) error {
	var entries []statelog.Change
	for _, m := range r.stored() {
		if m.Deleted(targetStarts[m.Lane]) || r.void(m) {
			entries = append(entries, r.tombstones(m)...)
		}
	}
	return statelog.Commit(ctx, r.log, r.view, "the removal of mismatches", entries...)
}

func (r *Results) tombstones(m Mismatch) []statelog.Change {
	return []statelog.Change{r.mismatches.Delete(m.key()), r.acks.Delete(m.key())}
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
	run, _ := r.last.Get(statelog.Only{})
	s := Summary{LastRun: run.of(selected), Mismatches: slices.DeleteFunc(r.Mismatches(), func(m Mismatch) bool { return !selected(m.Lane.Topic) })}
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
	return r.LastRun().At.IsZero() && r.positions.Len()+r.mismatches.Len() == 0 && len(r.holes()) == 0
}
