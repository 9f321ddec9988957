package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// Without topic ids only its records show that a topic was deleted and created again. A source partition is the one that was copied
// if it has the mirror's record at the offset that the map names. A mirror is the link's if the link's producer wrote the batch there.

// Copy is a source partition, its mirror, and what is stored of them.
type Copy struct {
	Src, Dst kafka.Part
	Map      *offsetsync.Map
	Epochs   []model.EpochStart // the source's leader epochs of what was copied, if they are known
	Rules    *rules.Set         // the link's present rules; copies that were made under others are not compared
}

// CopyOf returns the Copy of a lane's stored state, by topic names.
func CopyOf(id model.Lane, st offsetsync.LaneState) Copy {
	return Copy{Src: kafka.Part{Topic: id.Topic, Partition: id.Partition}, Dst: kafka.Part{Topic: st.Opening.Identity.DstTopic, Partition: id.Partition},
		Map: st.Map, Epochs: logread.History(st.Cursor, st.Epochs)}
}

// Under returns c with the link's current rules.
func (c Copy) Under(set *rules.Set) Copy {
	c.Rules = set
	return c
}

// Comparison is the result of comparing a partition with what is stored of it.
type Comparison struct {
	// Recreated says what shows that the partition belongs to another topic of the same name. It is empty if nothing does.
	Recreated string
	Err       error

	rewritten bool          // despite Recreated an older record is the same: the log has lost its end without an election
	matched   *batch.Header // of the source batch whose record the mirror has; nil if no record could be compared
}

// CompareSources returns, for each copy, whether its source topic was recreated. It is for topics without ids.
func CompareSources(ctx context.Context, src, dst *kafka.Cluster, copies []Copy) []Comparison {
	out := make([]Comparison, len(copies))
	if len(copies) == 0 {
		return out
	}
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return slices.Repeat([]Comparison{{Err: err}}, len(copies))
	}
	logread.InRounds(ctx, src, dst, lanesPerRound, len(copies), func(i int, src, dst logread.Cluster) {
		out[i] = sourceComparer{copies[i], src, dst, codecs}.compare(ctx)
	})
	return out
}

// sourceComparer compares one source partition with its mirror.
type sourceComparer struct {
	Copy
	src, dst logread.Cluster
	codecs   *batch.Codecs
}

// compareWindow is how many source offsets are searched for a record that both sides have, when compaction removed the newest one.
const compareWindow = 256

// compare checks the newest copied record first, which settles the usual case with one read on each cluster. Otherwise an
// unclean election may have replaced the end of the log, so the records below the offset at which the logs diverge decide.
func (c sourceComparer) compare(ctx context.Context) Comparison {
	if c.Map == nil {
		return Comparison{}
	}
	top, _ := c.Map.End()
	if last, ok := c.Map.Newest(top - 1); ok {
		if got := c.between(ctx, last.Src, last, 0); got.Err != nil || got.matched != nil {
			return got
		}
	}
	log, mirror := logread.ListBounds(ctx, c.src, []kafka.Part{c.Src})[c.Src], logread.ListBounds(ctx, c.dst, []kafka.Part{c.Dst})[c.Dst]
	fork, err := logread.Fork{Common: min(top, log.End), Split: log.End < top, Leader: -1, Last: -1}, cmp.Or(log.Err, mirror.Err)
	if err == nil && len(c.Epochs) > 0 {
		if byEpochs, ferr := logread.FindFork(ctx, c.src, c.Src, c.Epochs, top); !kafka.Unsupported(ferr) {
			fork, err = byEpochs, ferr
		}
	}
	if err != nil {
		return Comparison{Err: err}
	}
	if last, ok := c.Map.Newest(fork.Common - 1); ok {
		if got := c.between(ctx, max(log.Start, last.Src+1-compareWindow), last, mirror.Start); got != (Comparison{}) {
			got.rewritten = got.Recreated != "" && c.startsAlike(ctx, log.Start, mirror.Start)
			return got
		}
	}
	if truncated := fork.Leader > fork.Last && fork.Common > log.Start; fork.Split && !truncated {
		if last, ok := c.Map.Newest(top - 1); ok { // after a crash, the epochs of the last copies may be unknown
			if got := c.between(ctx, max(log.Start, last.Src+1-compareWindow), last, mirror.Start); got.Err != nil || got.matched != nil {
				return got
			}
		}
		return Comparison{Recreated: fmt.Sprintf("%s was copied up to source offset %d, but now has offsets %d to %d and none of the copied records",
			c.Src, top, log.Start, log.End)}
	}
	return Comparison{}
}

// startsAlike reports whether the oldest copied record within both logs is the same in them.
func (c sourceComparer) startsAlike(ctx context.Context, srcStart, dstStart int64) bool {
	first, ok := c.Map.Newest(c.Map.Invert(max(dstStart, c.Map.Translate(srcStart).Offset)).Offset)
	return ok && c.between(ctx, first.Src, first, dstStart).matched != nil
}

// between compares the newest record that both logs have, from a source offset up to the copied record last. It returns the zero
// value if there is none.
func (c sourceComparer) between(ctx context.Context, from int64, last model.Span, dstStart int64) Comparison {
	originals, err := c.read(ctx, c.src, c.Src, from, last.Src+1, recovery.RulesOf(c.Rules, c.Src.Topic, c.Map))
	if err != nil || len(originals) == 0 {
		return Comparison{Err: err}
	}
	copies, err := c.read(ctx, c.dst, c.Dst, max(dstStart, min(c.Map.Translate(from).Offset, last.Dst)), last.Dst+1, recovery.Rules{})
	if err != nil {
		return Comparison{Err: err}
	}
	for at, ok := last, true; ok && at.Src >= from; at, ok = c.Map.Newest(at.Src - 1) {
		original, inSource := originals[at.Src]
		mirrored, inMirror := copies[at.Dst]
		switch {
		case !inSource || !inMirror || mirrored.batch.Control():
		case original.equal(mirrored):
			return Comparison{matched: &original.batch}
		default:
			return Comparison{Recreated: fmt.Sprintf("offset %d of %s holds another record than was copied from there to target offset %d", at.Src, c.Src, at.Dst)}
		}
	}
	return Comparison{}
}

// logRecord is a record or a transaction marker, as far as it is compared.
type logRecord struct {
	batch     batch.Header
	digest    logscan.Digest
	timestamp int64
}

// equal compares timestamps too, unless a broker has set one: a topic is often refilled with the same values.
func (r logRecord) equal(o logRecord) bool {
	return r.digest == o.digest && (r.timestamp == o.timestamp || r.timestamp < 0 || r.batch.LogAppend() || o.batch.LogAppend())
}

// read returns what a log holds at offsets [from, to), after rules. Offsets outside the log and damaged batches are left out.
func (c sourceComparer) read(ctx context.Context, cl logread.Cluster, p kafka.Part, from, to int64, under recovery.Rules) (map[int64]logRecord, error) {
	out := make(map[int64]logRecord)
	for h, b := range logread.Batches(ctx, cl, p, from, to) {
		err := b.Err
		switch {
		case err != nil:
		case h.Control():
			out[h.BaseOffset] = logRecord{batch: h}
		default:
			err = c.codecs.Decode(b.Raw, func(r batch.Record) error {
				if r.Offset < from || r.Offset >= to {
					return nil
				}
				d, ok, err := under.Digest(ctx, r)
				if ok {
					out[r.Offset] = logRecord{h, d, r.Timestamp}
				}
				return err
			})
		}
		if err != nil && !logread.Outside(err) && !errors.Is(err, batch.ErrCorrupt) {
			return nil, fmt.Errorf("read a record of %s: %w", cl.Name(), err)
		}
	}
	return out, nil
}

// CompareMirrors returns, for each lane, whether its mirror was recreated. It is for topics without ids. terms are the link's.
func CompareMirrors(ctx context.Context, dst *kafka.Cluster, terms []model.Term, lanes []offsetsync.LaneState) []Comparison {
	parts, out := make([]kafka.Part, len(lanes)), make([]Comparison, len(lanes))
	for i, st := range lanes {
		parts[i] = dstPartOf(st.Opening.Lane, st)
	}
	logs := logread.ListBounds(ctx, dst, parts)
	logread.InRounds(ctx, nil, dst, lanesPerRound, len(lanes), func(i int, _, dst logread.Cluster) {
		out[i] = compareMirror(ctx, dst, parts[i], logs[parts[i]], terms, lanes[i])
	})
	return out
}

// compareMirror checks the producer of the newest copied record below the mirror's high watermark. A mirror that was only
// truncated still has that record.
func compareMirror(ctx context.Context, dst logread.Cluster, p kafka.Part, log logread.Bounds, terms []model.Term, st offsetsync.LaneState) Comparison {
	if log.Err != nil || st.Map == nil {
		return Comparison{Err: log.Err}
	}
	at, ok := st.Map.Newest(st.Cursor.Src - 1)
	if ok && at.Dst >= log.End {
		if at, ok = st.Map.Newest(st.Map.Invert(log.End).Offset - 1); !ok {
			return Comparison{Recreated: fmt.Sprintf("the lane copied up to target offset %d, but %s ends at offset %d and has none of the copied records", st.Cursor.Dst, p, log.End)}
		}
	}
	if !ok || at.Dst < log.Start {
		return Comparison{}
	}
	h, ok, err := logread.HeaderAt(ctx, dst, p, at.Dst)
	if err != nil || !ok || copiedBy(h, at.Dst, terms, st) {
		return Comparison{Err: err}
	}
	return Comparison{Recreated: fmt.Sprintf("offset %d of %s holds a batch of producer %d, not the record that was copied there", at.Dst, p, h.PID)}
}

// copiedBy reports whether h can be the batch that holds a lane's record at target offset off, which is below the stored cursor.
func copiedBy(h batch.Header, off int64, terms []model.Term, st offsetsync.LaneState) bool {
	t := st.Opening.Term
	switch {
	case h.Control():
		return false
	case h.PID == t.PID && h.Epoch == t.Epoch: // a later count means that the lane has already written into a new topic
		return model.Unwrap(h.BaseSeq, st.Cursor.Count) < st.Cursor.Count
	case off >= st.Opening.Origin.Dst:
		return false
	}
	if to, adopted := st.Map.AdoptedTo(); adopted && off < to { // another program wrote it, under a producer id that is not stored
		return true
	}
	// After a failback the map also covers records that applications wrote.
	return slices.ContainsFunc(terms, func(t model.Term) bool { return t.PID == h.PID || strings.HasPrefix(t.Owner, FailbackOwner) })
}

// FailbackOwner starts the owner of a term in which a failback stored the offset map of the other direction.
const FailbackOwner = offsetsync.FailbackOwner
