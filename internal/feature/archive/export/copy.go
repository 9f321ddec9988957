package export

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"lockstep/internal/feature/archive"
	"lockstep/replicator/batch"
)

const (
	fetchBytes   = 4 << 20
	writesAtOnce = 8
	// About the memory of a record and of a header, without their bytes.
	recordBytes = 160
	headerBytes = 48
)

// stream is a run while it is exported. The records of the offsets [written, next) are in memory.
type stream struct {
	topic     string
	partition int32
	run       archive.RunID
	exported  exported
	restored  []int64 // the producers whose batches repeat earlier records
	doubtful  []int64 // those whose batches may

	written, next, end int64
	records            map[day][]batch.Record
	bytes              int
	partial            bool // earlier files have some of these records
	repeatDay          *day // of a record among those offsets that is left out as a repeat, or nil
}

func (s *stream) String() string { return fmt.Sprintf("%s/%d", s.topic, s.partition) }

// copier reads streams together, so that a block which they share is read once.
type copier struct {
	*exporter
	streams []*stream
	held    int // bytes of all streams

	writes  *errgroup.Group
	writing *semaphore.Weighted // bytes of records
}

func (e *exporter) copy(ctx context.Context, reader *archive.Reader, streams []*stream) error {
	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(writesAtOnce + 1)
	c := &copier{exporter: e, streams: streams, writes: writes, writing: semaphore.NewWeighted(int64(e.fileBytes()))}
	writes.Go(func() error { return c.read(ctx, reader) })
	return writes.Wait()
}

func (c *copier) read(ctx context.Context, reader *archive.Reader) error {
	for {
		for _, s := range c.streams {
			if next := s.exported.whole.skip(s.next); next > s.next || next >= s.end {
				if err := c.jump(ctx, s, next); err != nil {
					return err
				}
			}
		}
		c.streams = slices.DeleteFunc(c.streams, func(s *stream) bool { return s.next >= s.end })
		if len(c.streams) == 0 {
			return nil
		}
		reads := make([]*archive.Read, len(c.streams))
		for i, s := range c.streams {
			reads[i] = &archive.Read{Run: s.run, Offset: s.next, MaxBytes: fetchBytes}
		}
		reader.Fetch(ctx, reads, fetchBytes)
		for i, read := range reads {
			if err := cmp.Or(ctx.Err(), c.take(ctx, c.streams[i], read)); err != nil {
				return err
			}
		}
	}
}

func (c *copier) take(ctx context.Context, s *stream, read *archive.Read) error {
	if archive.Unusable(read.Err) {
		if read.Intact <= s.next {
			read.Intact = s.end
		}
		return c.leaveOut(ctx, s, read.Intact, read.Err)
	}
	for _, chunk := range read.Chunks {
		var fault error
		for h, b := range batch.SplitErr(chunk.Batches, &fault) {
			if err := c.takeBatch(ctx, s, h, b); err != nil {
				return err
			}
		}
		if fault != nil {
			return c.leaveOut(ctx, s, chunk.To, fault)
		}
		c.advance(s, chunk.To)
	}
	return read.Err
}

func (c *copier) takeBatch(ctx context.Context, s *stream, h batch.Header, b []byte) error {
	if h.Next() <= s.next || s.next >= s.end {
		return nil
	}
	if slices.Contains(s.restored, h.PID) {
		s.leaveOutRepeat(h.Next(), dayOf(h.MaxTimestamp))
		c.advance(s, h.Next())
		return nil
	}
	records, err := c.codecs.AppendRecords(nil, slices.Clone(b), s.next) // records point into their batch, and must not keep its chunk
	if err != nil {
		return c.leaveOut(ctx, s, h.Next(), err)
	}
	for _, r := range records {
		d := dayOf(r.Timestamp)
		if r.Offset >= s.end {
			break
		}
		if s.exported.whole.skip(r.Offset) > r.Offset || s.exported.ofDay[d].skip(r.Offset) > r.Offset {
			s.partial = true
			continue
		}
		if slices.Contains(s.doubtful, h.PID) {
			c.mayRepeat[s.topic] = true
		}
		if s.records == nil {
			s.records = make(map[day][]batch.Record)
		}
		size := sizeOf(r)
		s.records[d], s.bytes, c.held = append(s.records[d], r), s.bytes+size, c.held+size
	}
	if c.advance(s, h.Next()); s.bytes >= c.fileBytes() {
		return c.flush(ctx, s)
	}
	for c.held > c.Memory {
		if err := c.flush(ctx, slices.MaxFunc(c.streams, func(a, b *stream) int { return cmp.Compare(a.bytes, b.bytes) })); err != nil {
			return err
		}
	}
	return nil
}

func (e *exporter) fileBytes() int { return e.Memory / 2 }

func sizeOf(r batch.Record) int {
	n := recordBytes + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += headerBytes + len(h.Key) + len(h.Value)
	}
	return n
}

func (c *copier) advance(s *stream, to int64) {
	to = max(s.next, min(to, s.end))
	c.progress.Done.Add(to - s.next)
	s.next = to
}

// leaveOut skips offsets that cannot be read. No file's name has them, so an export after a repair adds them.
func (c *copier) leaveOut(ctx context.Context, s *stream, to int64, why error) error {
	c.lackf("%s: offsets %d to %d are left out: %v", s, s.next, min(to, s.end)-1, why)
	return c.jump(ctx, s, to)
}

// jump ends the stream's files, and starts the next ones at an offset.
func (c *copier) jump(ctx context.Context, s *stream, to int64) error {
	err := c.flush(ctx, s)
	c.advance(s, to)
	s.written = s.next
	return err
}

// flush starts to write the records that a stream has in memory.
func (c *copier) flush(ctx context.Context, s *stream) error {
	if len(s.records) == 0 && s.repeatDay != nil && c.Format == Parquet { // pyarrow rejects an empty file of JSON
		s.records = map[day][]batch.Record{*s.repeatDay: nil}
	}
	s.repeatDay = nil
	for d, records := range s.records {
		weight := 0
		for _, r := range records {
			weight = min(weight+sizeOf(r), c.fileBytes())
		}
		if err := c.writing.Acquire(ctx, int64(weight)); err != nil {
			return err
		}
		f := file{s.topic, d, s.partition, c.id, s.run, span{s.written, s.next}, len(s.records)}
		if s.partial {
			f.days = 0
		}
		c.writes.Go(func() error {
			defer c.writing.Release(int64(weight))
			return c.write(ctx, f, records)
		})
	}
	c.held -= s.bytes
	s.records, s.bytes, s.partial, s.written = nil, 0, false, s.next
	return nil
}

func (c *copier) write(ctx context.Context, f file, records []batch.Record) error {
	data, contentType, err := c.Format.encode(f.topic, f.partition, records, cmp.Or(c.TopicColumn, TopicDictionary))
	if err != nil {
		return fmt.Errorf("encode %s: %w", f.name(c.Format), err)
	}
	if err := c.Into.Put(ctx, f.name(c.Format), contentType, data); err != nil {
		return err
	}
	atomic.AddInt64(&c.result.Records, int64(len(records)))
	atomic.AddInt64(&c.result.Files, 1)
	atomic.AddInt64(&c.result.Bytes, int64(len(data)))
	return nil
}
