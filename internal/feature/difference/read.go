package difference

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

const (
	readAtOnce = 32
	// After seekAfter copied records in a row, a read skips the following ones with a new fetch.
	seekAfter = 500
	// Of a difference with more than countAtMost records, only the first and the last offsets are read, for their times.
	countAtMost = 200_000
	sampled     = 100
)

// Reader reads the records of differences.
type Reader struct {
	Src, Dst    *kafka.Cluster // Src is nil while the source does not respond
	Uncommitted bool           // the link copies aborted records too
	Producers   []int64        // the ids under which the link writes
	Rules       *rules.Set     // optional; without them, changed copies are not compared
}

// Listed is a lane with some of its differences.
type Listed struct {
	Lane Lane
	List List
}

// Join returns the differences of all lanes.
func Join(lanes []Listed) (all List) {
	for _, l := range lanes {
		all = append(all, l.List...)
	}
	return all
}

func (r Reader) logOf(l Lane, side model.Side) logscan.Log {
	if side == model.SideSource {
		return logscan.Log{Cluster: r.Src, Part: kafka.Part{Topic: l.Topic, Partition: l.Partition}, Isolation: logscan.IsolationOf(!r.Uncommitted)}
	}
	return logscan.Log{Cluster: r.Dst, Part: kafka.Part{Topic: l.Mirror, Partition: l.Partition}, Isolation: logscan.IsolationOf(!r.Uncommitted)}
}

// Compare sets Common in lanes whose stored state may be outdated: a stopped lane has not recorded what a cluster has lost.
// It returns the first error, and leaves the lanes that have one unchanged.
func (r Reader) Compare(ctx context.Context, lanes []*Lane) error {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	errs := make([]error, len(lanes))
	parallel.For(len(lanes), readAtOnce, func(i int) {
		l := lanes[i]
		if !l.describes() {
			return
		}
		st, src, dst := l.State, r.logOf(*l, model.SideSource).Part, r.logOf(*l, model.SideTarget).Part
		st.Cursor.Src = min(st.Cursor.Src, st.Map.Invert(l.DstEnd).Offset) // the mirror may have lost its end
		common, err := replicator.CommonUnder(ctx, r.Rules, r.Src, r.Dst, codecs, src, dst, st, l.SrcStart, l.SrcEnd)
		if err != nil {
			errs[i] = fmt.Errorf("compare %s on both clusters: %w", src, err)
			return
		}
		l.Common = &common
	})
	return cmp.Or(errs...)
}

// Records yields the records of a difference. Their bytes stay valid. An error is yielded last.
func (r Reader) Records(ctx context.Context, codecs *batch.Codecs, l Lane, d model.Difference) iter.Seq2[batch.Record, error] {
	log := r.logOf(l, d.Side)
	log.Codecs = codecs
	return func(yield func(batch.Record, error) bool) {
		for from := d.From; from < d.To; {
			scan, copies := log.Records(ctx, l.pastCopies(d, from), d.To), 0
			from = d.To
			for rec, err := range scan {
				if err == nil && l.hasCopy(d, rec.Offset) {
					if copies++; copies == seekAfter {
						from = rec.Offset + 1
						break
					}
					continue
				}
				copies = 0
				if (err != nil || r.belongs(l, d, rec)) && !yield(rec.Record, err) {
					return
				}
			}
		}
	}
}

// belongs reports whether a record that the map lacks is one of a difference. Among other producers' records, the link's newest copies
// are not, and neither is what a schema registry writes when it starts.
func (r Reader) belongs(l Lane, d model.Difference, rec logscan.Record) bool {
	if !OfOtherProducer(d) {
		return true
	}
	newCopy := d.Side == model.SideTarget && !l.SrcGone && rec.Offset >= l.State.Cursor.Dst && slices.Contains(r.Producers, rec.PID)
	return !newCopy && !logscan.IsNoop(rec.Record)
}

// Count replaces bounds by the numbers and times of the records, for as many differences as it can read until ctx ends. It removes those
// that have no record.
func (r Reader) Count(ctx context.Context, lanes []Listed) {
	type item struct {
		lane *Lane
		d    *model.Difference
	}
	var items []item
	parts := make(map[model.Side][]kafka.Part)
	for i := range lanes {
		l := &lanes[i]
		for k, d := range l.List {
			if r.needsCount(d) {
				items = append(items, item{&l.Lane, &l.List[k]})
				parts[d.Side] = append(parts[d.Side], r.logOf(l.Lane, d.Side).Part)
			}
		}
	}
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if len(items) == 0 || err != nil {
		return
	}
	ends := make(map[model.Side]map[kafka.Part]kafka.Offset)
	for side, c := range map[model.Side]*kafka.Cluster{model.SideSource: r.Src, model.SideTarget: r.Dst} {
		if len(parts[side]) > 0 {
			ends[side] = c.ListOffsets(ctx, slices.Compact(parts[side]), kafka.AtEnd, !r.Uncommitted)
		}
	}
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(a.d.Records, b.d.Records) }) // a long range must not starve the others
	parallel.For(len(items), readAtOnce, func(i int) {
		l, d := *items[i].lane, items[i].d
		if end := ends[d.Side][r.logOf(l, d.Side).Part]; end.Err == nil && ctx.Err() == nil {
			*d = r.count(ctx, codecs, l, *d, end.Offset)
		}
	})
	dropEmpty(lanes)
}

// needsCount reports whether reading a difference can improve its tally. The range of a mismatch, or of merged ones, may hold records that
// both clusters have, and that the map does not tell apart.
func (r Reader) needsCount(d model.Difference) bool {
	known := d.Count == model.CountExact && !d.First.IsZero()
	return !known && d.Reason != model.DiffersByMismatch && d.Reason != model.DiffersSeveral && (r.Src != nil || d.Side == model.SideTarget)
}

// count reads a difference up to the last stable offset, at which a read would wait.
func (r Reader) count(ctx context.Context, codecs *batch.Codecs, l Lane, d model.Difference, stable int64) model.Difference {
	read, readTo := List{d}.Unread(), max(d.From, min(d.To, stable))
	if d.Records > countAtMost {
		first, last := d.Within(d.From, d.From+sampled), d.Within(readTo-sampled, readTo)
		ends := r.count(ctx, codecs, l, first, stable).Plus(r.count(ctx, codecs, l, last, stable).Tally)
		d.First, d.Last = ends.First, ends.Last
		return d
	}
	next := d.From
	for rec, err := range r.Records(ctx, codecs, l, d.Within(d.From, readTo)) {
		if err != nil {
			readTo = next
			break
		}
		read.Add(rec)
		next = rec.Offset + 1
	}
	switch {
	case readTo < d.To && d.Count != model.CountExact:
		d.Records = min(d.Records, read[0].Records+d.To-readTo)
	case readTo < d.To:
	case d.Reason == model.DiffersUnknown || l.State.Opening.Rules != 0 && d.Side == model.SideSource: // some may be forwarded, or dropped by rules
		d.Records, d.Count = read[0].Records, model.CountAtMost
	default:
		d = read[0]
	}
	return d
}

// dropEmpty removes the differences that have no record.
func dropEmpty(lanes []Listed) {
	for i := range lanes {
		lanes[i].List = lanes[i].List.Where(func(d model.Difference) bool { return d.Records > 0 })
	}
}
