package pending

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// portionBytes bounds the batches that a [Completion] has in memory.
const portionBytes = 32 << 20

// Completion finds the pending records that the mirrors lack. It needs only the target.
type Completion struct {
	Target *kafka.Cluster
	Link   string
	Cut    *Cut
	All    bool // take every pending record that continues a lane, not only those of the cut
	Lanes  map[model.Lane]offsetsync.LaneState
}

// Remainder is what a completion adds.
type Remainder struct {
	Records int64
	Lanes   map[model.Lane]int64 // those that get records, and by how many source offsets each is then less behind
	// Fault says why the mirrors would not be at the cut afterwards. It does not repeat [Cut.Fault].
	Fault string
}

// walk is one lane's way through the pending records.
type walk struct {
	Partition
	id      model.Lane
	state   offsetsync.LaneState
	covered int64       // the extents so far reach this offset
	skipped []model.Gap // since the last batch of rest
	rest    Rest
	records int64 // to append
	leftOut int64 // records before those
	fault   string
}

// Read passes what the mirrors lack to add, in portions. add is nil in a plan.
func (c Completion) Read(ctx context.Context, add func(map[model.Lane]Rest) error) (Remainder, error) {
	log, span, err := c.locate(ctx)
	if err != nil {
		return Remainder{}, fmt.Errorf("read topic %s: %w", Topic(c.Link), err)
	}
	walks, size := c.walks(), 0
	for e, err := range extents(ctx, log, span.From, span.To) {
		if err != nil {
			return Remainder{}, err
		}
		if w := walks[cut.Partition{Topic: e.Topic, Number: e.Number}]; w != nil && (c.All || e.Writer == span.Writer) {
			w.pass(e)
			size += len(e.batches)
		}
		if size >= portionBytes {
			size = 0
			if err := handOver(walks, add); err != nil {
				return Remainder{}, err
			}
		}
	}
	return c.sum(walks), handOver(walks, add)
}

// locate returns the offsets to read, of those that the pending topic still has.
func (c Completion) locate(ctx context.Context) (logscan.Log, Span, error) {
	span := c.Cut.Pending
	if !c.All && span.From == span.To {
		return logscan.Log{}, span, nil
	}
	part, start, end, err := bounds(ctx, c.Target, c.Link)
	neverUsed := span == Span{} && errors.Is(err, kerr.TopicAuthorizationFailed)
	if neverUsed || errors.Is(err, kerr.UnknownTopicOrPartition) {
		return logscan.Log{}, Span{}, nil
	}
	if part.ID.Differs(span.ID) {
		span = Span{}
	}
	span.From = max(span.From, start)
	if c.All || span.To > end {
		span.To = end
	}
	codecs, codecsErr := batch.NewCodecs(batch.MaxDecompressed)
	return logscan.Log{Cluster: c.Target, Part: part, Codecs: codecs, Isolation: logscan.Uncommitted}, span, errors.Join(err, codecsErr)
}

func (c Completion) walks() map[cut.Partition]*walk {
	out, inCut := make(map[cut.Partition]*walk), c.Cut.byName()
	for id, st := range c.Lanes {
		name := cut.Partition{Topic: id.Topic, Number: id.Partition}
		p := inCut[name]
		if c.All {
			p = Partition{From: st.Cursor.Src, End: math.MaxInt64}
		}
		if p.From < p.End {
			out[name] = &walk{Partition: p, id: id, state: st, covered: p.From}
		}
	}
	return out
}

func handOver(walks map[cut.Partition]*walk, add func(map[model.Lane]Rest) error) error {
	portion := make(map[model.Lane]Rest)
	for _, w := range walks {
		if w.records > 0 {
			portion[w.id] = w.rest
		}
		w.rest = Rest{Next: w.rest.Next}
	}
	if add == nil || len(portion) == 0 {
		return nil
	}
	return add(portion)
}

func (c Completion) sum(walks map[cut.Partition]*walk) Remainder {
	out := Remainder{Lanes: make(map[model.Lane]int64)}
	for name, w := range walks {
		if w.records > 0 {
			out.Records += w.records
			out.Lanes[w.id] = w.rest.Next - w.state.Cursor.Src - w.leftOut
		}
		if w.covered < w.End && !c.All {
			w.fault = fmt.Sprintf("topic %s has lost records of %s", Topic(c.Link), name)
		}
		out.Fault = max(out.Fault, w.fault) // the same one each time
	}
	return out
}

// pass takes the part of an extent that continues those before.
func (w *walk) pass(e extent) {
	if e.ID.Differs(w.state.Opening.Identity.Src) || e.From > w.covered || e.To <= w.covered {
		return
	}
	if e.Lost {
		w.skip(model.Gap{From: max(w.covered, w.state.Cursor.Src), To: e.To, Reason: model.GapRetention})
	}
	var damage error
	for h, raw := range batch.SplitErr(e.batches, &damage) {
		prior := w.state.Opening.Prior
		if h.Next() > w.covered && (prior == nil || !slices.Contains(prior.Producers, h.PID)) {
			w.passBatch(h, raw)
			w.covered = h.Next()
		}
	}
	if damage == nil {
		w.covered = e.To
	}
	if len(w.skipped) == 0 {
		w.rest.Next = w.covered
	}
}

func (w *walk) passBatch(h batch.Header, raw []byte) {
	for len(w.LeftOut) > 0 && w.LeftOut[0].To <= h.BaseOffset {
		w.LeftOut = w.LeftOut[1:]
	}
	cursor := w.state.Cursor.Src
	switch {
	case len(w.LeftOut) > 0 && w.LeftOut[0].From <= h.BaseOffset:
		if r := w.LeftOut[0]; r.From == h.BaseOffset {
			w.skip(model.Gap{From: r.From, To: r.To, Records: r.Records, Reason: model.GapLeftOut})
		}
	case h.Next() > cursor:
		for _, g := range w.skipped {
			w.leftOut += g.Records
		}
		w.rest.Gaps = append(w.rest.Gaps, w.skipped...)
		w.rest.Batches = append(w.rest.Batches, raw)
		w.rest.Next = h.Next()
		w.skipped = nil
		w.records += min(int64(max(h.Count, 1)), h.Next()-cursor)
	case !w.copied(h):
		w.fault = fmt.Sprintf("the mirror of %s lacks records at source offset %d", w.name(), h.BaseOffset)
	}
}

// skip notes a range that becomes a gap if a later batch is appended.
func (w *walk) skip(g model.Gap) {
	if g.To <= w.state.Cursor.Src {
		return
	}
	if len(w.skipped) == 0 {
		w.rest.Next = g.From
	}
	g.Lane = w.id
	g.At = time.Now().UTC()
	w.skipped = append(w.skipped, g)
}

// copied reports whether the lane has copied a batch that it has passed. The source may have removed it between the two reads.
func (w *walk) copied(h batch.Header) bool {
	m := w.state.Map
	start, _ := m.Start() // earlier copies are trimmed
	return h.BaseOffset < max(start, w.From) || m.Records(m.Translate(h.BaseOffset).Offset, m.Translate(h.Next()).Offset) >= int64(h.Count)
}
