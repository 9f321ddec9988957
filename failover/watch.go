package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// Intruder is a record that was produced to the old source after a failover, which means that both clusters are in use.
type Intruder struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	At        time.Time `json:"at,omitzero"` // the batch's max timestamp; zero if not known
}

// String describes the record in one line.
func (i Intruder) String() string {
	text := fmt.Sprintf("a producer wrote to %s/%d at offset %d of the old source", i.Topic, i.Partition, i.Offset)
	if !i.At.IsZero() {
		text += " (record of " + i.At.UTC().Format(time.RFC3339) + ")"
	}
	return text
}

// Watch detects producers that still write to the old source after a failover. It is for one goroutine.
type Watch struct {
	// Ignores reports whether a topic may still be written to. Optional.
	Ignores func(topic string) bool

	src  *kafka.Cluster
	view *offsetsync.View
	runs *Journal
	link string
	// firstEnds are the high watermarks at the first poll for a stop. A record beyond them is new, whatever its timestamp.
	firstEnds map[stoppedPart]int64
	// emptyRanges are offset ranges [from, to) in which firstRecord found nothing. They are not read again.
	emptyRanges map[kafka.Part][2]int64
}

// stoppedPart is a partition under one stop. After a discard, another stop can cover it.
type stoppedPart struct {
	stop string
	kafka.Part
}

// NewWatch returns a Watch for the source of a link.
func NewWatch(src *kafka.Cluster, view *offsetsync.View, runs *Journal, link string) *Watch {
	return &Watch{src: src, view: view, runs: runs, link: link, firstEnds: make(map[stoppedPart]int64), emptyRanges: make(map[kafka.Part][2]int64)}
}

func (s *Standby) newWatch() *Watch {
	w := NewWatch(s.Src, s.View, s.Journal, s.Link.Name)
	w.Ignores = s.State().Excludes
	return w
}

// Look polls the old source, and returns a record that was written to one of the stop's topics after the stop. It returns nil
// if there is none, or if a failback has reversed the link. An unreachable source is an error.
func (w *Watch) Look(ctx context.Context, stop offsetsync.Stop) (*Intruder, error) {
	if run, ok := w.runs.Run(stop.ID); ok && run.Plan.Kind == model.KindFailback {
		return nil, nil // a failback writes to the deleted topics that it restores
	}
	cursors := w.cursors(stop)
	unstarted := w.unstarted(stop)
	if len(cursors)+len(unstarted) == 0 || w.runs.Returning(stop) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	if err := w.src.Reachable(ctx); err != nil {
		return nil, err
	}
	if err := w.addUnstarted(ctx, cursors, unstarted); err != nil {
		return nil, err
	}
	since := w.firstOffsetsAfter(ctx, stop, cursors)
	for p, end := range w.src.ListOffsets(ctx, slices.Collect(maps.Keys(cursors)), kafka.AtEnd, false) {
		if end.Err != nil {
			continue
		}
		key := stoppedPart{stop.ID, p}
		from, known := w.firstEnds[key]
		if !known {
			from = end.Offset
			w.firstEnds[key] = end.Offset
		}
		if at, ok := since[p]; ok {
			from = min(from, at)
		}
		if i := w.firstRecord(ctx, p, from, end.Offset); i != nil {
			return i, nil
		}
	}
	return nil, ctx.Err()
}

// cursors returns the source offsets at which a stop's lanes have ended.
func (w *Watch) cursors(stop offsetsync.Stop) map[kafka.Part]int64 {
	scope := linkstate.Scope{Topics: stop.Topics}
	out := make(map[kafka.Part]int64)
	for _, id := range w.view.Lanes() {
		if st, ok := w.view.Lane(id); ok && scope.Has(id.Topic) && w.watches(id.Topic) && replicator.Ended(st) {
			out[kafka.Part{Topic: id.Topic, Partition: id.Partition}] = st.Cursor.Src
		}
	}
	return out
}

func (w *Watch) watches(topic string) bool { return w.Ignores == nil || !w.Ignores(topic) }

// unstarted returns the topics that a stop's run has failed over before any of their lanes had started.
func (w *Watch) unstarted(stop offsetsync.Stop) (topics []string) {
	run, ok := w.runs.Run(stop.ID)
	if !ok || !run.Started(StepGroups) {
		return nil
	}
	scope := linkstate.Scope{Topics: stop.Topics}
	for _, r := range run.Plan.RPO {
		if w.view.Mapped(model.Lane{Link: w.link, Topic: r.Topic}).Map == nil && scope.Has(r.Topic) && w.watches(r.Topic) {
			topics = append(topics, r.Topic)
		}
	}
	return topics
}

// addUnstarted adds the partitions of those topics to cursors.
func (w *Watch) addUnstarted(ctx context.Context, cursors map[kafka.Part]int64, topics []string) error {
	if len(topics) == 0 {
		return nil // a metadata request without names would return all topics
	}
	meta, err := w.src.Metadata(ctx, topics...)
	for name, t := range meta.Topics {
		for _, p := range t.Parts {
			part := kafka.Part{Topic: name, Partition: p.Partition}
			cursors[part] = max(cursors[part], 0)
		}
	}
	return err
}

// firstOffsetsAfter returns each partition's first uncopied offset that was written after the stop, found by timestamp. It
// omits a partition in which a record from before the stop has a later timestamp, because that producer's clock is ahead.
func (w *Watch) firstOffsetsAfter(ctx context.Context, stop offsetsync.Stop, cursors map[kafka.Part]int64) map[kafka.Part]int64 {
	out := make(map[kafka.Part]int64)
	if len(cursors) == 0 {
		return out
	}
	frozen := w.runs.Frozen(w.link, stop.ID)
	for p, o := range w.src.ListOffsets(ctx, slices.Collect(maps.Keys(cursors)), stop.At.UnixMilli(), false) {
		f := frozen[model.Lane{Link: w.link, Topic: p.Topic, Partition: p.Partition}]
		if o.Err == nil && o.Timestamp >= stop.At.UnixMilli() && o.Offset >= max(f.Src, f.Readable) {
			out[p] = max(o.Offset, cursors[p])
		}
	}
	return out
}

// firstRecord returns the first record at offsets [from, to), or nil if none can be read. It skips transaction markers, since
// a restarted cluster ends its open transactions, and the NOOP record that a restarted schema registry writes.
func (w *Watch) firstRecord(ctx context.Context, p kafka.Part, from, to int64) *Intruder {
	if w.emptyRanges[p] == [2]int64{from, to} {
		return nil
	}
	var noops logscan.Noops
	for h, b := range replicator.Batches(ctx, w.src, p, from, to) {
		if b.Err != nil {
			return nil // the next poll reads again
		}
		if h.Control() || noops.Only(h, b.Raw) {
			continue
		}
		i := &Intruder{Topic: p.Topic, Partition: p.Partition, Offset: max(from, h.BaseOffset)}
		if h.MaxTimestamp > 0 {
			i.At = time.UnixMilli(h.MaxTimestamp)
		}
		return i
	}
	w.emptyRanges[p] = [2]int64{from, to}
	return nil
}

// watchTimeout bounds one poll of the old source, and counting the lost records there.
const watchTimeout = 5 * time.Second

// Returning reports whether a failback has started to release the reverse link since the stop. From then on the reverse link
// writes to the old source, and reports other producers there itself.
func (j *Journal) Returning(stop offsetsync.Stop) bool { return linkstate.Returning(j.Runs(), stop) }
