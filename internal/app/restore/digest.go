package restore

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// Package verify reads a few partitions at a time, and would load an archive block again for each of the thousands that share
// it. So archive and target are first read once, all partitions together, and only topics whose digests differ go to verify,
// which names the difference or finds that compaction explains it.

// digest is the count and an order-dependent hash of a partition's records.
type digest struct {
	records int64
	hash    uint64
}

// logDigest is the digest of one partition up to the offset next.
type logDigest struct {
	digest
	part      kafka.Part
	next, end int64
	err       error
}

const (
	digestFetchBytes         = 1 << 20
	targetPartitionsPerFetch = 500
)

// compareDigests returns the number of records in the topics that are equal in archive and target, and the names of the other
// topics. Topics with rules or rewritten schema ids are always unconfirmed, since their records are meant to differ.
func (r *Restore) compareDigests(ctx context.Context) (records int64, unconfirmed []string, _ error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return 0, nil, err
	}
	src, err := kafka.Dial(r.cfg.Clusters[r.link().Source], kafka.Options{Logger: r.o.Log})
	if err != nil {
		return 0, nil, err
	}
	defer src.Close()
	var srcParts, dstParts []kafka.Part
	var copied []Topic
	for _, t := range r.Plan.Topics {
		if r.Plan.gone(t) {
			continue
		}
		if t.Ruled || r.o.rewrites() {
			unconfirmed = append(unconfirmed, t.Name)
			continue
		}
		copied = append(copied, t)
		for p := range int32(t.Partitions) {
			srcParts = append(srcParts, kafka.Part{Topic: t.Name, Partition: p})
			dstParts = append(dstParts, kafka.Part{Topic: t.As, Partition: p})
		}
	}
	d := &digester{codecs: codecs}
	r.progress.Store(new(func() Progress {
		return Progress{Step: "verifying", Done: d.done.Load() / 2, Total: d.total.Load() / 2, Bytes: d.bytes.Load() / 2}
	}))
	var archived []*logDigest
	var wg sync.WaitGroup
	wg.Go(func() { archived = d.read(ctx, src, srcParts, len(srcParts)) })
	restored := d.read(ctx, r.dst, dstParts, targetPartitionsPerFetch)
	wg.Wait()
	for _, t := range copied {
		n := t.Partitions
		if slices.EqualFunc(archived[:n], restored[:n], func(a, b *logDigest) bool { return a.err == nil && b.err == nil && a.digest == b.digest }) {
			for _, l := range archived[:n] {
				records += l.records
			}
		} else {
			unconfirmed = append(unconfirmed, t.Name)
		}
		archived, restored = archived[n:], restored[n:]
	}
	return records, unconfirmed, context.Cause(ctx)
}

// digester reads logs, and counts its progress in offsets and bytes.
type digester struct {
	codecs             *batch.Codecs
	done, total, bytes atomic.Int64
}

// read returns the digests of partitions, in the same order. A transient error is retried until ctx ends.
func (d *digester) read(ctx context.Context, c *kafka.Cluster, parts []kafka.Part, perFetch int) (logs []*logDigest) {
	for _, s := range logscan.Spans(ctx, c, parts, false) {
		logs = append(logs, &logDigest{part: s.Part, next: s.Start, end: s.End, err: s.Err})
		d.total.Add(s.End - s.Start)
	}
	finished := func(l *logDigest) bool { return l.err != nil || l.next >= l.end }
	for pending := slices.DeleteFunc(slices.Clone(logs), finished); len(pending) > 0 && ctx.Err() == nil; pending = slices.DeleteFunc(pending, finished) {
		requested := pending[:min(len(pending), perFetch)]
		reads := make(map[kafka.Part]kafka.Read)
		for _, l := range requested {
			reads[l.part] = kafka.Read{Offset: l.next, MaxBytes: digestFetchBytes}
		}
		got := c.ReadMany(ctx, reads, false)
		wait := time.Second
		for _, l := range requested {
			if f, ok := got[l.part]; ok && !kafka.Transient(f.Err) {
				l.err = f.Err
				wait = 0
				if l.err == nil {
					l.err = d.add(l, f)
				}
			}
		}
		pause.For(ctx, wait)
	}
	return logs
}

var digestSeed = maphash.MakeSeed()

func (d *digester) add(l *logDigest, f kafka.Fetched) error {
	log := logscan.Log{Codecs: d.codecs, Isolation: logscan.Uncommitted}
	next, err := log.Decode(f.Partition, l.next, func(r batch.Record) {
		l.records++
		l.hash = maphash.Comparable(digestSeed, [2]uint64{l.hash, logscan.DigestOf(r).Fingerprint(true)})
	})
	if err != nil || next == l.next {
		return cmp.Or(err, kafka.ErrEmpty)
	}
	d.done.Add(next - l.next)
	d.bytes.Add(int64(len(f.Partition.RecordBatches)))
	l.next = next
	return nil
}
