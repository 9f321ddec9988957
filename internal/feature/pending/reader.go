package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

const (
	// activeFor is how long after its last record a partition is polled. Later, a survey has to show that there are more.
	activeFor  = 5 * time.Second
	fetchBytes = 2 << 20
	// maxUnread bounds a backlog that goes through the pending topic. Lanes copy a larger one sooner without cuts.
	maxUnread = 128 << 20
)

// reader is how far a search has read one partition.
type reader struct {
	part     kafka.Part
	probes   bool  // see probe.go
	from     int64 // see [Partition]
	next     int64
	epoch    int32 // the leader epoch before next; -1 if it is not known
	readable int64 // the highest known last stable offset; in __consumer_offsets, high watermark
	backlog  int64 // about the bytes between next and readable
	activeAt time.Time
	err      error // of the last fetch
	retryAt  time.Time

	uncut     int64 // transactional records after the stored cut's end
	countFrom int64 // that end, when the reader began
}

func newReader(part kafka.Part, from int64) *reader {
	return &reader{part: part, from: from, next: from, epoch: -1, activeAt: time.Now()}
}

// reaches takes a last stable offset and a high watermark.
func (r *reader) reaches(stable, high int64) {
	r.readable = max(r.readable, stable)
	if isOffsets(r.part) {
		r.readable = max(r.readable, high)
	}
}

// allReaders yields the probes too.
func (s *search) allReaders() iter.Seq2[cut.Partition, *reader] {
	return func(yield func(cut.Partition, *reader) bool) {
		for _, readers := range []map[cut.Partition]*reader{s.readers, s.probes} {
			for p, r := range readers {
				if !yield(p, r) {
					return
				}
			}
		}
	}
}

// read fetches once, and writes the batches to the pending topic. behind says that there is more to fetch at once.
func (s *search) read(ctx context.Context) (behind bool, _ error) {
	reads := make(map[kafka.Part]kafka.Read)
	for p, r := range s.allReaders() {
		due := r.next < r.readable || r.err != nil || time.Since(r.activeAt) < activeFor
		if due && !s.scope.paused(p.Topic) && !time.Now().Before(r.retryAt) {
			reads[r.part] = kafka.Read{Offset: r.next, MaxBytes: fetchBytes}
		}
	}
	if len(reads) == 0 || errors.Is(s.surveyErr, errOtherCluster) {
		return false, nil
	}
	var fetched []extent
	for part, f := range s.Source.ReadCommittedExcept(kafka.SkipSilent(ctx), reads, cut.OffsetsTopic) {
		r := s.readerOf(nameOf(part))
		e := extent{Topic: part.Topic, ID: part.ID, Number: part.Partition, From: r.next}
		r.err = s.take(kafka.SkipSilent(ctx), r, f, &e)
		if _, gaveUp := errors.AsType[giveUpError](r.err); gaveUp && !r.probes || r.err != nil && !s.stored.Promised() {
			s.blockedBy.stopped = errors.Is(r.err, errNotPlain)
			return false, giveUpError{r.err}
		}
		if r.err != nil {
			r.retryAt = time.Now().Add(retryAfter)
		}
		if errors.Is(r.err, errNotPlain) {
			r.retryAt = time.Now().Add(time.Hour)
		}
		e.To = r.next
		behind = behind || e.To > e.From && r.next < r.readable
		if isOffsets(part) && len(e.batches) > fetchBytes/2 {
			s.skimmedAt = time.Now()
		}
		if e.To > e.From && !isOffsets(part) && !r.probes {
			fetched = append(fetched, e)
		}
	}
	return behind, s.writePending(ctx, fetched)
}

func (s *search) writePending(ctx context.Context, fetched []extent) error {
	if len(fetched) == 0 {
		return nil
	}
	var unread int64
	for _, r := range s.readers {
		unread += r.backlog
	}
	if unread > maxUnread {
		return giveUp("the link fell more than %d MiB behind in topics with transactions", maxUnread>>20)
	}
	if err := s.writer.write(ctx, fetched); err != nil {
		return err
	}
	failpoint.Pass("after_pending")
	s.written.From = s.writer.end
	s.written.To = s.writer.end
	return nil
}

// take moves a reader over a fetch response, and fills in the extent's content.
func (s *search) take(ctx context.Context, r *reader, f kafka.Fetched, e *extent) error {
	if errors.Is(f.Err, kerr.OffsetOutOfRange) {
		e.Lost = true
		return s.skipDeleted(ctx, r)
	}
	err := f.Err
	if err == nil {
		err = s.takeBatches(ctx, r, f.Partition, e)
	}
	corrupt := errors.Is(err, batch.ErrCorrupt) || errors.Is(err, kerr.CorruptMessage)
	if corrupt && !isOffsets(r.part) { // the lane has to get there, so that it stops and an operator can skip the batch
		return giveUpError{err}
	}
	return err
}

func (s *search) skipDeleted(ctx context.Context, r *reader) error {
	starts, err := list(ctx, s.Source, []kafka.Part{r.part}, kafka.AtStart, false)
	if err != nil {
		return err
	}
	if start := starts[nameOf(r.part)]; start > r.next {
		r.next = start
		r.epoch = -1
		s.cutter.Restart(fmt.Sprintf("the source deleted records of %s before they were read", r.part))
		return nil
	}
	ends, err := list(ctx, s.Source, []kafka.Part{r.part}, kafka.AtEnd, false)
	if err == nil && ends[nameOf(r.part)] < r.next {
		return truncated(r.part)
	}
	return err
}

func truncated(p kafka.Part) error { return giveUp("the source has lost records of %s", p) }

// takeBatches passes the committed batches and the markers to the cutter. The extent reuses the response's memory.
func (s *search) takeBatches(ctx context.Context, r *reader, f kmsg.FetchResponseTopicPartition, e *extent) (fault error) {
	r.reaches(f.LastStableOffset, f.HighWatermark)
	if len(f.RecordBatches) == 0 && f.LastStableOffset > r.next { // ReadMany has proved that it is compacted
		r.next = f.LastStableOffset
		s.restartForCompaction(r)
	}
	e.batches = f.RecordBatches[:0]
	aborted := batch.NewAborted(f.AbortedTransactions)
	for h, raw := range batch.SplitErr(f.RecordBatches, &fault) {
		keep := aborted.Keep(h, raw) && h.Count != 0
		if h.Next() <= r.next {
			continue
		}
		if err := s.takeBatch(ctx, r, h, raw, keep); err != nil {
			return fmt.Errorf("read %s at %d: %w", r.part, r.next, err)
		}
		if keep {
			e.batches = append(e.batches, raw...)
		}
	}
	r.backlog = 0
	if r.next > e.From && !isOffsets(r.part) {
		r.backlog = int64(float64(max(0, r.readable-r.next)) * float64(len(e.batches)) / float64(r.next-e.From))
	}
	return fault
}

func (s *search) takeBatch(ctx context.Context, r *reader, h batch.Header, raw []byte, keep bool) (err error) {
	if err := cmp.Or(batch.VerifyCRC(h, raw), s.checkEpoch(ctx, r, h.LeaderEpoch)); err != nil {
		return err
	}
	switch {
	case isOffsets(r.part):
		err = s.cutter.AddOffsets(s.codecs, nameOf(r.part), h, raw)
	case r.probes:
		err = r.checkPlain(h, keep)
	case (keep || h.Control()) && s.cutter.Add(nameOf(r.part), h):
		s.addUncovered(r.part.Topic, h.PID)
	}
	if err != nil {
		return err
	}
	if h.BaseOffset > r.next || !h.Dense() {
		s.restartForCompaction(r)
	}
	r.next = h.Next()
	r.epoch = h.LeaderEpoch
	r.activeAt = time.Now()
	if keep && h.Transactional() && !isOffsets(r.part) && h.BaseOffset >= r.countFrom {
		r.uncut += int64(h.Count)
		s.readAt = r.activeAt.UTC()
	}
	return nil
}

func (s *search) restartForCompaction(r *reader) {
	s.cutter.Restart(fmt.Sprintf("the source compacted records of %s before they were read", r.part))
}

// checkEpoch makes sure that a new leader has kept what was read from the old one.
func (s *search) checkEpoch(ctx context.Context, r *reader, epoch int32) error {
	if r.epoch < 0 || epoch == r.epoch {
		return nil
	}
	end := s.Source.EpochEnds(ctx, map[kafka.Part]int32{r.part: r.epoch})[r.part]
	if end.Err == nil && end.End < r.next {
		return truncated(r.part)
	}
	return end.Err
}
