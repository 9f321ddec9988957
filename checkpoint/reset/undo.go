package reset

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/statelog"
)

// Kept is the undo record of one change: the committed offsets that it overwrote. It is stored in the state topic, in one or
// more parts.
type Kept struct {
	ID        string
	At        time.Time
	By        string // who requested the change
	Reason    string // why, in that person's words
	Does      string // a description of the change
	Cluster   string // the groups' cluster
	Positions []KeptPosition
	// Whole is false if parts are missing: Keep was interrupted while writing them, before any offset changed, or while deleting them.
	Whole bool

	storedParts []int // numbers of the parts that are in the state topic
}

// KeptPosition is one committed offset before and after a change; -1 means none.
type KeptPosition struct {
	Group string
	checkpoint.Key
	Was      int64
	Metadata string // of Was
	Became   int64
}

const (
	kindUndo = "undo" // of the keys: undo/ID/PART
	// KeepNewest is how many undo records a link retains.
	KeepNewest = 20
	// partBytes limits the size of one part, by an estimate that errs on the high side. A topic accepts records of a megabyte by
	// default, and a single offset with the longest names and metadata takes a quarter of that.
	partBytes  = 256 << 10
	keptFormat = 1
)

// keptValue is the stored form of one part. Later releases may add fields, which this one ignores.
type keptValue struct {
	V         int            `json:"v"`
	At        time.Time      `json:"at"`
	By        string         `json:"by"`
	Reason    string         `json:"reason,omitempty"`
	Does      string         `json:"does"`
	Cluster   string         `json:"cluster"`
	Parts     int            `json:"parts"`
	Positions []keptPosition `json:"positions"`
}

type keptPosition struct {
	Group     string `json:"g"`
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Was       int64  `json:"was"`
	Metadata  string `json:"m,omitempty"`
	Became    int64  `json:"now"`
}

// writer and follower write and consume the link's state topic. [statelog.Log] implements both.
type writer interface {
	Put(context.Context, ...statelog.Entry) error
}

type follower interface {
	Follow(context.Context, func([]statelog.Entry)) error
	Barrier(context.Context) error
}

// NewID returns an id for a change. Ids sort by time, to the second.
func NewID(now time.Time) string {
	return now.UTC().Format("20060102-150405") + fmt.Sprintf("-%04x", rand.Uint32N(1<<16))
}

// KeptOf returns the offsets to store before moves are applied.
func KeptOf(moves []Move) []KeptPosition {
	out := make([]KeptPosition, len(moves))
	for i, m := range moves {
		out[i] = KeptPosition{Group: m.Group, Key: m.Key, Was: m.Old, Metadata: m.OldMetadata, Became: m.New}
	}
	return out
}

// Keep durably stores the undo record k, then deletes the oldest records beyond KeepNewest. before is the result of ReadKept.
func Keep(ctx context.Context, log writer, k Kept, before []Kept) error {
	entries, err := k.entries()
	if err != nil {
		return err
	}
	if err := log.Put(ctx, entries...); err != nil {
		return err
	}
	var old []statelog.Entry
	for _, o := range before[:max(0, len(before)+1-KeepNewest)] {
		for _, part := range o.storedParts {
			old = append(old, statelog.Entry{Partition: partitionOf(o.ID), Key: keptKey(o.ID, part)})
		}
	}
	if len(old) == 0 {
		return nil
	}
	return log.Put(ctx, old...)
}

// splitIntoParts splits ps into parts of about partBytes at most. It returns at least one part.
func splitIntoParts(ps []KeptPosition) (out [][]KeptPosition) {
	from, size := 0, 0
	for i, p := range ps {
		n := 100 + 6*(len(p.Group)+len(p.Topic)+len(p.Metadata)) // JSON escapes some characters as six bytes
		size += n
		if size > partBytes && i > from {
			out = append(out, ps[from:i])
			from = i
			size = n
		}
	}
	return append(out, ps[from:])
}

func (k Kept) entries() ([]statelog.Entry, error) {
	var out []statelog.Entry
	parts := splitIntoParts(k.Positions)
	for part, ps := range parts {
		v := keptValue{V: keptFormat, At: k.At.UTC(), By: k.By, Reason: k.Reason, Does: k.Does, Cluster: k.Cluster, Parts: len(parts)}
		for _, p := range ps {
			v.Positions = append(v.Positions, keptPosition{p.Group, p.Topic, p.Partition, p.Was, p.Metadata, p.Became})
		}
		b, err := json.Marshal(v)
		if err != nil {
			return nil, err
		}
		out = append(out, statelog.Entry{Partition: partitionOf(k.ID), Key: keptKey(k.ID, part), Value: b})
	}
	return out, nil
}

func keptKey(id string, part int) string { return statelog.Key(kindUndo, id, strconv.Itoa(part)) }

// partitionOf returns the state topic's partition for all parts of a change.
func partitionOf(id string) int32 { return statelog.PartitionOf(kindUndo+"/"+id, 0) }

// ReadKept returns the undo records, oldest first. No other Follow may run on log meanwhile.
func ReadKept(ctx context.Context, log follower) ([]Kept, error) {
	following, stop := context.WithCancel(ctx)
	r := keptReader{values: make(map[string]map[int]keptValue)}
	ended, read := make(chan error, 1), make(chan error, 1)
	var wg sync.WaitGroup
	wg.Go(func() { ended <- log.Follow(following, r.apply) })
	wg.Go(func() { read <- log.Barrier(following) })
	var err error
	select {
	case err = <-read:
	case err = <-ended:
	}
	stop()
	wg.Wait()
	if err = errors.Join(err, r.err); err != nil {
		return nil, err
	}
	return r.all(), nil
}

// keptReader collects the parts of undo records, by id and part number. Only Follow's goroutine uses it until Follow returns.
type keptReader struct {
	values map[string]map[int]keptValue
	err    error
}

func (r *keptReader) apply(entries []statelog.Entry) {
	for _, e := range entries {
		parts, ok := statelog.SplitKey(e.Key)
		if !ok || len(parts) != 3 || parts[0] != kindUndo {
			continue
		}
		part, err := strconv.Atoi(parts[2])
		if err != nil || part < 0 {
			continue
		}
		if e.Value == nil {
			delete(r.values[parts[1]], part)
			continue
		}
		var v keptValue
		if err := json.Unmarshal(e.Value, &v); err != nil || v.V < 1 {
			r.err = fmt.Errorf("entry %s is not what lockstep writes: %w", e.Key, cmp.Or(err, errors.New("it has no version")))
			continue
		}
		if v.V > keptFormat {
			r.err = fmt.Errorf("entry %s was written by a newer lockstep (format %d)", e.Key, v.V)
			continue
		}
		xslices.PutIn(r.values, parts[1], part, v)
	}
}

func (r *keptReader) all() []Kept {
	var out []Kept
	for id, parts := range r.values {
		if len(parts) == 0 {
			continue
		}
		k := Kept{ID: id, Whole: true}
		for part := range maxPart(parts) + 1 {
			v, ok := parts[part]
			if !ok {
				k.Whole = false
				continue
			}
			k.storedParts = append(k.storedParts, part)
			k.At = v.At
			k.By = v.By
			k.Reason = v.Reason
			k.Does = v.Does
			k.Cluster = v.Cluster
			k.Whole = k.Whole && v.Parts == maxPart(parts)+1
			for _, p := range v.Positions {
				k.Positions = append(k.Positions, KeptPosition{p.Group, checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, p.Was, p.Metadata, p.Became})
			}
		}
		out = append(out, k)
	}
	slices.SortFunc(out, func(a, b Kept) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) })
	return out
}

func maxPart(parts map[int]keptValue) (out int) {
	for p := range parts {
		out = max(out, p)
	}
	return out
}

// Targets returns the targets that undo the change. Offsets that did not exist before it are deleted.
func (k Kept) Targets() []Target {
	out := make([]Target, len(k.Positions))
	for i, p := range k.Positions {
		out[i] = Target{Group: p.Group, Key: p.Key, Spec: Spec{Kind: Delete}}
		if p.Was >= 0 {
			out[i].Spec = Spec{Kind: ToOffset, N: p.Was}
			out[i].Metadata = &p.Metadata
		}
	}
	return out
}

// Mention adds a note to each move of an undo plan whose committed offset has changed again since k. The undo overwrites that
// later commit too.
func (k Kept) Mention(p *Plan) {
	became := make(map[groupKey]int64, len(k.Positions))
	for _, q := range k.Positions {
		became[groupKey{q.Group, q.Key}] = q.Became
	}
	for i := range p.Moves {
		m := &p.Moves[i]
		if b, ok := became[groupKey{m.Group, m.Key}]; ok && b != m.Old && m.Refused == "" {
			m.Note = phrase.Clauses(m.Note, "the offset has changed since; that change had set it to "+offsetText(b))
		}
	}
}
