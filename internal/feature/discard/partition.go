package discard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/feature/quiet"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// keptPartitions is the name under which a run keeps its list of [partition].
const keptPartitions = "partitions"

// partition is a partition of a mirror, and what the discard does with it.
type partition struct {
	Topic     string `json:"topic"` // on the source
	Partition int32  `json:"partition"`
	Mirror    string `json:"mirror"`
	// Start and End are the offsets of the mirror's log. Clients have written from Written on, which is End if they have not.
	Start   int64 `json:"start"`
	Written int64 `json:"written"`
	End     int64 `json:"end"`
	// SrcStart is the source's log start; -1 if the link cannot copy the partition again.
	SrcStart int64 `json:"src_start"`

	Empty    bool `json:"empty,omitempty"`    // its records are deleted, and its lane starts again at SrcStart
	Missing  bool `json:"missing,omitempty"`  // it was deleted, and is created again
	Replaced bool `json:"replaced,omitempty"` // it is or will be of another topic than the lane copied to

	older int64 // copies of records that the source has deleted
	lost  bool  // the source lacks later records too
	open  bool  // the failover has not ended its lane
}

func (p partition) dst() kafka.Part { return kafka.Part{Topic: p.Mirror, Partition: p.Partition} }
func (p partition) src() kafka.Part { return kafka.Part{Topic: p.Topic, Partition: p.Partition} }
func (p partition) String() string  { return p.src().String() }

func (p partition) key() checkpoint.Key {
	return checkpoint.Key{Topic: p.Topic, Partition: p.Partition}
}

func (j *job) lane(p partition) model.Lane {
	return model.Lane{Link: j.Link.Name, Topic: p.Topic, Partition: p.Partition}
}

func (j *job) emptied() []partition {
	return xslices.Filter(j.parts, func(p partition) bool { return p.Empty && !p.Missing })
}

// onlyCopies returns the records that only the partitions to empty have, apart from copies of those that the source has expired.
func (j *job) onlyCopies() []difference.Listed {
	account := j.Differences.Account()
	return xslices.Map(j.emptied(), func(p partition) difference.Listed {
		st, _ := j.View.Lane(j.lane(p))
		l := account.Lane(j.lane(p), st)
		l.Mirror, l.Ended, l.DstGone = p.Mirror, true, p.Replaced
		l.DstStart, l.DstEnd = p.Start, p.End
		return difference.Listed{Lane: l, List: l.OnlyCopies()}
	})
}

// countOnlyCopies is onlyCopies with the numbers of records, as far as they can be read within a few seconds.
func (j *job) countOnlyCopies(ctx context.Context) []difference.Listed {
	ctx, done := waiting.Optional(ctx, countTimeout)
	defer done()
	lanes := j.onlyCopies()
	j.Reader().Count(ctx, lanes)
	return lanes
}

const countTimeout = 5 * time.Second

// readAtOnce is how many logs are read at a time.
const readAtOnce = 32

// measure finds out what has become of each partition since the failover.
func (j *job) measure(ctx context.Context) error {
	lanes := j.gather()
	if err := j.listOffsets(ctx, lanes); err != nil {
		return err
	}
	j.parts = slices.DeleteFunc(j.parts, j.endedEarlier)
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	frozen := j.Journal.Frozen(j.Link.Name, j.failover.ID)
	var g errgroup.Group
	g.SetLimit(readAtOnce)
	for i := range j.parts {
		p := &j.parts[i]
		l := lanes[j.lane(*p)]
		switch {
		case p.Missing:
			p.Empty = p.SrcStart >= 0
		case !l.Found:
			p.Written, p.Empty = p.Start, p.Start < p.End // a lane does not start after a seal either
		case p.Replaced:
			p.Written, p.Empty = p.Start, p.SrcStart >= 0
		default:
			g.Go(func() error { return j.compare(ctx, p, l, frozen, codecs) })
		}
	}
	return g.Wait()
}

// endedEarlier reports whether a lane has not copied since an earlier failover, and cannot now. It stays as it is.
func (j *job) endedEarlier(p partition) bool {
	st, found := j.View.Lane(j.lane(p))
	return found && p.SrcStart < 0 && replicator.Ended(st) && st.Opening.Term.Owner != replicator.EndOwner(j.failover.ID)
}

// gather lists the partitions, and returns the lanes of those that the target has. A topic that the link neither created nor
// copied to is not its to empty.
func (j *job) gather() map[model.Lane]*failover.Lane {
	covers, all := j.covers(), j.promoted.Picture.Lanes
	copied := xslices.Set(j.View.Lanes(), func(id model.Lane) string { return id.Topic })
	lanes := make(map[model.Lane]*failover.Lane)
	j.parts = nil
	for i := range all {
		l := &all[i]
		if covers(l.Topic) && (copied[l.Topic] || j.o.Configs.Made(l.Topic, l.Part.ID)) {
			lanes[l.Lane] = l
			j.parts = append(j.parts, partition{Topic: l.Topic, Partition: l.Partition, Mirror: l.Part.Topic, Replaced: l.Found && l.Seen.Reason == model.ReasonTargetLost})
		}
	}
	for id, m := range j.View.Maps() {
		if covers(id.Topic) && lanes[id] == nil {
			j.parts = append(j.parts, partition{Topic: id.Topic, Partition: id.Partition, Mirror: m.Identity.DstTopic, Missing: true, Replaced: true})
		}
	}
	slices.SortFunc(j.parts, func(a, b partition) int { return j.lane(a).Compare(j.lane(b)) })
	return lanes
}

func (j *job) listOffsets(ctx context.Context, lanes map[model.Lane]*failover.Lane) error {
	meta, err := j.Src.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("describe the topics of cluster %s: %w", j.Src.Name(), err)
	}
	target, err := j.Dst.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("describe the topics of cluster %s: %w", j.Dst.Name(), err)
	}
	j.strangers = j.findStrangers(meta, target)
	copiable := xslices.Filter(j.parts, func(p partition) bool {
		t, l := meta.Topics[p.Topic], lanes[j.lane(p)]
		_, exists := t.Part(p.Partition)
		selected, _ := j.Link.Selects(p.Topic)
		return exists && selected && j.Link.TargetTopic(p.Topic) == p.Mirror && !j.View.Mapped(j.lane(p)).Identity.Src.Differs(t.ID) &&
			(l == nil || l.Seen.Reason != model.ReasonRecreated)
	})
	srcStarts := j.Src.ListOffsets(ctx, xslices.Map(copiable, partition.src), kafka.AtStart, false)
	starts, ends := j.Dst.ListOffsets(ctx, j.existing(), kafka.AtStart, false), j.Dst.ListOffsets(ctx, j.existing(), kafka.AtEnd, false)
	for i := range j.parts {
		p := &j.parts[i]
		srcStart, ok := srcStarts[p.src()]
		if err := cmp.Or(srcStart.Err, starts[p.dst()].Err, ends[p.dst()].Err); err != nil {
			return fmt.Errorf("list the offsets of %s: %w", p, err)
		}
		p.Start, p.End, p.SrcStart = starts[p.dst()].Offset, ends[p.dst()].Offset, srcStart.Offset
		if !ok {
			p.SrcStart = -1
		}
	}
	return nil
}

// findStrangers returns the target's topics that have a mirror's name, and that the link neither created nor copied to.
func (j *job) findStrangers(source, target kafka.Meta) (names []string) {
	covers, known := j.covers(), xslices.Set(j.parts, func(p partition) string { return p.Topic })
	for _, topic := range slices.Sorted(maps.Keys(source.Topics)) {
		mirror := j.Link.TargetTopic(topic)
		_, exists := target.Topics[mirror]
		if selected, _ := j.Link.Selects(topic); selected && exists && covers(topic) && !known[topic] {
			names = append(names, mirror)
		}
	}
	return names
}

// existing returns the partitions that the target has.
func (j *job) existing() []kafka.Part {
	return xslices.Map(xslices.Filter(j.parts, func(p partition) bool { return !p.Missing }), partition.dst)
}

// compare decides about a partition that the link has copied to.
func (j *job) compare(ctx context.Context, p *partition, l *failover.Lane, frozen map[model.Lane]failover.Frozen, codecs *batch.Codecs) (err error) {
	st, _ := j.View.Lane(l.Lane)
	p.open = st.Fault != nil || !replicator.Ended(st) && !strings.HasPrefix(st.Opening.Term.Owner, offsetsync.DiscardOwner)
	if p.open {
		return nil
	}
	from := st.Cursor.Dst
	if f, ok := frozen[l.Lane]; ok && replicator.Ended(st) {
		if from, err = j.FirstStranger(ctx, l.Part, st, max(f.Dst, p.Start)); err != nil {
			return fmt.Errorf("read %s on cluster %s: %w", l.Part, j.Dst.Name(), err)
		}
	}
	p.Written, err = j.firstRecord(ctx, l.Part, max(from, p.Start), p.End)
	if err != nil {
		return fmt.Errorf("read %s on cluster %s: %w", l.Part, j.Dst.Name(), err)
	}
	leftOut := slices.ContainsFunc(difference.Lane{State: st}.LeftOut(), func(d model.Difference) bool { return d.To > p.SrcStart }) // the lane has passed them
	p.Empty = p.SrcStart >= 0 && (leftOut || p.Written < p.End || p.End < st.Cursor.Dst || p.Start > st.Cursor.Dst || j.lacksHead(*p, l, st))
	if !p.Empty {
		return nil
	}
	p.older = difference.Lane{State: st, SrcStart: p.SrcStart, DstStart: p.Start}.ExpiredCopies()
	if st.Map.Unmapped(st.Map.Invert(p.Start)) {
		p.older = max(p.older, 1)
	}
	end := j.Src.ListOffsets(ctx, []kafka.Part{p.src()}, kafka.AtEnd, false)[p.src()]
	common, err := replicator.CommonUnder(ctx, j.Rules, j.Src, j.Dst, codecs, p.src(), l.Part, st, p.SrcStart, end.Offset)
	if err = cmp.Or(end.Err, err); err != nil {
		return fmt.Errorf("compare %s on both clusters: %w", p, err)
	}
	last, copied := st.Map.Newest(st.Cursor.Src - 1)
	p.lost = copied && last.Src >= common && last.Dst >= p.Start
	return nil
}

// firstRecord returns the offset of the first batch in [from, to) that is no marker, or to.
func (j *job) firstRecord(ctx context.Context, p kafka.Part, from, to int64) (int64, error) {
	for h, err := range replicator.Headers(ctx, j.Dst, p, from, to) {
		if err != nil || !h.Control() {
			return max(from, h.BaseOffset), err
		}
	}
	return to, nil
}

// lacksHead reports whether a mirror that is to keep all records of the source has deleted some.
func (j *job) lacksHead(p partition, l *failover.Lane, st offsetsync.LaneState) bool {
	head, known := st.Head(p.Start, j.Link.StartsEarliest())
	keepsAll := !l.Expires || j.Link.Configs.Trims() && j.o.Configs.Made(p.Topic, l.Part.ID)
	return keepsAll && known && head.Deleted && !head.AsSource && p.SrcStart < head.From
}

// stillWritten watches the mirrors for a time. It returns a refusal if a client writes to one, or has a transaction open in it.
func (j *job) stillWritten(ctx context.Context, period time.Duration) error {
	for until := time.Now().Add(period); ; {
		if err := j.unchanged(ctx); err != nil || !time.Now().Before(until) {
			return err
		}
		if !pause.For(ctx, min(time.Second, time.Until(until))) {
			return context.Cause(ctx)
		}
	}
}

// unchanged returns a refusal if a mirror does not end where it was measured.
func (j *job) unchanged(ctx context.Context) error {
	measured := make(map[kafka.Part]int64, len(j.parts))
	for _, p := range j.parts {
		measured[p.dst()] = p.End
	}
	poll := quiet.List(ctx, j.Dst, j.existing())
	switch written := poll.WrittenSince(measured); {
	case poll.Err != nil:
		return poll.Err
	case written != "":
		return model.Refused(fmt.Errorf("a client still writes to cluster %s: %s; stop it first", j.Dst.Name(), written))
	case len(poll.Open) > 0:
		return model.Refused(opentxn.Describe(ctx, j.Dst, poll.Open).Err())
	}
	return nil
}
