package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// Rest is source batches that continue a lane after a failover has ended it.
type Rest struct {
	Batches [][]byte
	Gaps    []model.Gap // before or between them
	Next    int64       // the lane's next source offset afterwards
}

// appendOwner starts the owner of a term in which an [Appender] writes.
const appendOwner = "complete/"

// AppendOwner returns the owner of the term that a run takes for an [Appender].
func AppendOwner(run string) string { return appendOwner + run }

// Appending reports whether an [Appender] has opened a lane, which then has to be ended again.
func Appending(st offsetsync.LaneState) bool {
	return strings.HasPrefix(st.Opening.Term.Owner, appendOwner)
}

// ErrInUse says that nothing is appended to a mirror, because older records would follow newer ones.
var ErrInUse = errors.New("another producer has written to its mirror")

// Appender continues ended lanes as a node would: with an opening, a plan and sequences. So after an error or a crash, a seal and
// [replicator.Final] find how far it got. It retries nothing.
type Appender struct {
	Target *kafka.Cluster
	Store  *offsetsync.Store
	View   *offsetsync.View
	Codecs *batch.Codecs
	Term   model.Term              // the newest, in which nothing was written
	Limits map[string]batch.Limits // by mirror
	Fills  bool                    // holes get markers, as with offsets: preserve
	AtCut  bool                    // the batches are those of a cut

	lanes map[model.Lane]*appending
}

// appending is a lane of an Appender.
type appending struct {
	offsetsync.Progress
	part    kafka.Part
	leader  int32
	planned model.Cursor // after the last planned record
	fills   bool
	err     error
}

const (
	appendsAtOnce = 64
	// appendBytes bounds a merged batch, as batch.size does by default.
	appendBytes = 16 << 10
)

// Add appends the next portion. Its error is that of the state topic; a lane that fails is skipped from then on.
func (a *Appender) Add(ctx context.Context, portion map[model.Lane]Rest) error {
	ids := slices.Collect(maps.Keys(portion))
	if err := a.open(ctx, xslices.Filter(ids, func(id model.Lane) bool { return a.lanes[id] == nil })); err != nil {
		return err
	}
	parallel.For(len(ids), appendsAtOnce, func(i int) {
		if l := a.lanes[ids[i]]; l.err == nil {
			l.err = a.append(ctx, l, portion[ids[i]])
		}
	})
	return ctx.Err()
}

// Close stores the clean ends, and returns the errors of the other lanes.
func (a *Appender) Close(ctx context.Context) (map[model.Lane]error, error) {
	failed := make(map[model.Lane]error)
	var ends []offsetsync.Progress
	for id, l := range a.lanes {
		if l.err != nil {
			failed[id] = l.err
			continue
		}
		l.Clean = true
		ends = append(ends, l.Progress)
	}
	return failed, a.Store.Save(ctx, ends)
}

func (a *Appender) open(ctx context.Context, ids []model.Lane) error {
	if len(ids) == 0 {
		return nil
	}
	if a.lanes == nil {
		a.lanes = make(map[model.Lane]*appending)
	}
	states := xslices.Map(ids, func(id model.Lane) offsetsync.LaneState { st, _ := a.View.Lane(id); return st })
	parts := xslices.Map(states, func(st offsetsync.LaneState) kafka.Part {
		return kafka.Part{Topic: st.Opening.Identity.DstTopic, ID: st.Opening.Identity.Dst, Partition: st.Opening.Lane.Partition}
	})
	meta, metaErr := a.Target.Metadata(ctx, xslices.SortedKeys(parts, func(p kafka.Part) string { return p.Topic })...)
	ends := a.Target.ListOffsets(kafka.SkipSilent(ctx), parts, kafka.AtEnd, false)
	var openings []offsetsync.Opening
	for i, st := range states {
		described, _ := meta.Topics[parts[i].Topic].Part(parts[i].Partition)
		o := a.openingAfter(st, ends[parts[i]].Offset)
		l := &appending{Progress: offsetsync.Progress{Lane: o.Lane, Opening: o.N, Cursor: o.Origin, Epochs: st.Epochs, CaughtUp: st.CaughtUp},
			part: parts[i], leader: described.Leader, planned: o.Origin, fills: o.Fills, err: cmp.Or(metaErr, ends[parts[i]].Err)}
		if l.err == nil {
			l.err = a.checkUnused(ctx, l, st)
		}
		if l.err == nil {
			openings = append(openings, o)
		}
		a.lanes[ids[i]] = l
	}
	won, err := a.Store.Open(ctx, openings)
	if err == nil && slices.Contains(won, false) {
		return offsetsync.ErrForestalled
	}
	return err
}

func (a *Appender) openingAfter(st offsetsync.LaneState, end int64) offsetsync.Opening {
	last := st.Opening
	o := offsetsync.Opening{Lane: last.Lane, N: last.N + 1, Prev: last.Nonce, Term: a.Term, Identity: last.Identity, Assigned: last.Assigned, Prior: last.Prior,
		ShiftCause: last.ShiftCause, Epochs: st.Epochs, Closed: &offsetsync.Closed{Cursor: st.Cursor},
		Origin: model.Cursor{Src: st.Cursor.Src, Dst: max(end, st.Cursor.Dst), SrcEpoch: st.Cursor.SrcEpoch}}
	o.Fills = a.Fills && last.ShiftCause != "" && o.Origin.Src-o.Origin.Dst <= model.MaxMarkers
	if a.AtCut {
		o.HeldFrom = &st.Cursor.Src
	}
	return o
}

// checkUnused makes sure that the lane is ended, and that only markers follow its end.
func (a *Appender) checkUnused(ctx context.Context, l *appending, st offsetsync.LaneState) error {
	if !replicator.Ended(st) {
		return errors.New("it is not sealed yet")
	}
	for h, err := range replicator.Headers(ctx, a.Target, l.part, st.Cursor.Dst, l.Cursor.Dst) {
		if err != nil || !h.Control() {
			return cmp.Or(err, ErrInUse)
		}
	}
	return nil
}

func (a *Appender) append(ctx context.Context, l *appending, rest Rest) error {
	for _, g := range rest.Gaps {
		if err := a.Store.Gap(ctx, g); err != nil {
			return err
		}
	}
	built, err := a.build(l, rest.Batches)
	if err != nil {
		return err
	}
	if err := a.Store.Plan(ctx, map[model.Lane]offsetsync.PlanAdd{l.Lane: {Opening: l.Opening, Jumps: l.plan(built)}}); err != nil {
		return err
	}
	for len(built) > 0 {
		b, n := a.mergeFront(l, built)
		if err := a.send(ctx, l, b); err != nil {
			return err
		}
		failpoint.Pass("after_append")
		built = built[n:]
	}
	l.Cursor.Src = rest.Next
	return nil
}

// build returns the batches in a form that the target accepts.
func (a *Appender) build(l *appending, batches [][]byte) (built []batch.Built, _ error) {
	limits := a.Limits[l.part.Topic]
	for _, raw := range batches {
		h, err := batch.Parse(raw)
		parts := []batch.Built{{Bytes: raw, Runs: []model.Run{{Src: h.BaseOffset, N: int64(h.Count)}}}}
		if err == nil && (!h.Passable(l.Cursor.Src) || !limits.Admit(h)) {
			parts, err = a.Codecs.Trim(raw, l.Cursor.Src, limits.MaxBytes)
		}
		if err != nil {
			return nil, err
		}
		built = append(built, parts...)
		l.Epochs = model.AppendEpoch(l.Epochs, h.LeaderEpoch, max(h.BaseOffset, l.Cursor.Src))
		l.Cursor.SrcEpoch = h.LeaderEpoch
	}
	return built, nil
}

func (l *appending) plan(built []batch.Built) (jumps []model.Jump) {
	for _, b := range built {
		for _, r := range b.Runs {
			if r.Src != l.planned.Src {
				jumps = append(jumps, model.Jump{Count: l.planned.Count, Src: r.Src})
			}
			l.planned.Src = r.Src + r.N
			l.planned.Count += r.N
		}
	}
	return jumps
}

// mergeFront returns the first n batches as one, since each takes a round trip.
func (a *Appender) mergeFront(l *appending, built []batch.Built) (merged batch.Built, n int) {
	var small [][]byte
	size := 0
	for _, b := range built {
		size += len(b.Bytes)
		if size > appendBytes || l.fills {
			break
		}
		small = append(small, b.Bytes)
	}
	if len(small) > 1 {
		merged.Bytes, n = a.Codecs.Merge(small, a.Limits[l.part.Topic])
	}
	if n == 0 {
		return built[0], 1
	}
	for _, b := range built[:n] {
		merged.Runs = append(merged.Runs, b.Runs...)
	}
	return merged, n
}

func (a *Appender) send(ctx context.Context, l *appending, b batch.Built) error {
	last := b.Runs[len(b.Runs)-1]
	lowest := last.Src + last.N - b.Count() // from here on, no record lands below its source offset
	m := kafka.Marking{Part: l.part, Marker: kafka.Marker{PID: a.Term.PID, Epoch: a.Term.Epoch}, End: l.Cursor.Dst}
	for l.fills && m.End < lowest && lowest-m.End <= model.MaxMarkers {
		m.Wanted = lowest - m.End
		a.Target.WriteMarkers(ctx, l.leader, []*kafka.Marking{&m})
		if kafka.TopicRejectsMarkers(m.Err) {
			break // the records matter more than their offsets
		}
		if m.Err != nil || m.End < lowest-m.Wanted+m.Sent {
			return fmt.Errorf("write markers: %w", cmp.Or(m.Err, errors.New("the log lacks some")))
		}
	}
	batch.Stamp(b.Bytes, a.Term.PID, a.Term.Epoch, model.Seq(l.Cursor.Count))
	base, err := kafka.ProduceBatch(ctx, a.Target, l.leader, l.part, b.Bytes)
	if err != nil || base < l.Cursor.Dst {
		return cmp.Or(err, errors.New("the mirror has lost records"))
	}
	if base > l.Cursor.Dst {
		l.Landings = append(l.Landings, model.Landing{Count: l.Cursor.Count, Dst: base})
	}
	l.Cursor.Dst = base + b.Count()
	l.Cursor.Count += b.Count()
	return nil
}
