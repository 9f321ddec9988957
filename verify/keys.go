package verify

import (
	"context"
	"maps"
	"math"
)

const (
	// Every lane may keep fewSuspects keys, and one at a time maxSuspects, which take 20 to 40 MB.
	fewSuspects = 25_000
	maxSuspects = 850_000
	// tailRounds is how often the source's end is read again while suspects remain. Compaction may have replaced the record that
	// clears a suspect by a newer one.
	tailRounds = 3
)

// suspect is a record that only one side has: its offset on that side, and below it three bits for its kind and for live.
type suspect int64

const (
	valueOnSource suspect = iota
	tombstoneOnSource
	valueOnTarget
	// live marks a key that the target was seen to have a value of.
	live     suspect = 1 << 2
	flagBits         = 3
)

func newSuspect(kind suspect, offset int64) suspect { return suspect(offset<<flagBits) | kind }

func (s suspect) kind() suspect { return s & (live - 1) }
func (s suspect) offset() int64 { return int64(s >> flagBits) }

// suspects are the keys of a compacted lane whose latest record so far is on one side only. Each side compacts at its own time,
// so that is no difference if a later record of the key follows. A nil *suspects ignores all records.
//
// Only keys whose hashes lie in [from, to] are kept. When memory is full that range is halved, and later passes take the rest.
type suspects struct {
	run      *run
	byKey    map[uint64]suspect
	from, to uint64
	many     bool // it holds run.manySuspects
}

// judgesKeys reports whether records that only one side of a compacted lane has are judged. A sample does not see the records that
// supersede them, and after a failover the target's own producers do.
func (l *lane) judgesKeys() bool { return l.out.ByKey && l.run.o.Sample == 0 && !l.failedOver }

func (l *lane) compareByKey(ctx context.Context, w *walk) error {
	if !l.judgesKeys() {
		return l.walkSegments(ctx, w)
	}
	k := &suspects{run: l.run, byKey: make(map[uint64]suspect), to: math.MaxUint64}
	defer k.release()
	for w.keys = k; ; w.repeat = true {
		if err := l.walkSegments(ctx, w); err != nil {
			return err
		}
		if err := l.judge(ctx, k); err != nil || k.to == math.MaxUint64 {
			return err
		}
		clear(k.byKey)
		k.from, k.to = k.to+1, k.to+1+min(k.to-k.from, math.MaxUint64-k.to-1)
	}
}

func (k *suspects) remain() bool { return k != nil && len(k.byKey) > 0 }

func (k *suspects) clear(key uint64) { delete(k.byKey, key) }

// clearBatch clears the keys of a batch's records from an offset on.
func (k *suspects) clearBatch(ctx context.Context, log *reader, b batchAt, from int64) error {
	return log.visitKeys(ctx, b, Range{from, math.MaxInt64}, func(_ record, key uint64) { k.clear(key) })
}

func (k *suspects) sourceOnly(ctx context.Context, e *entry) error {
	if e.tombstone() {
		return k.add(ctx, e.Key, newSuspect(tombstoneOnSource, e.offset))
	}
	return k.add(ctx, e.Key, newSuspect(valueOnSource, e.offset))
}

// targetOnly takes the copy of a record that the source has removed. A log removes a tombstone only after the key's older
// records, so both sides agree that such a key is deleted.
func (k *suspects) targetOnly(ctx context.Context, e *entry) error {
	if !e.tombstone() {
		return k.add(ctx, e.Key, newSuspect(valueOnTarget, e.offset))
	}
	if k.remain() {
		k.clear(e.Key)
	}
	return nil
}

func (k *suspects) add(ctx context.Context, key uint64, s suspect) error {
	if k == nil || key < k.from || key > k.to {
		return nil
	}
	k.byKey[key] = s
	if len(k.byKey) > fewSuspects && !k.many {
		select {
		case k.run.manySuspects <- struct{}{}:
			k.many = true
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	for len(k.byKey) > k.run.maxSuspects {
		k.to = k.from + (k.to-k.from)/2
		maps.DeleteFunc(k.byKey, func(key uint64, _ suspect) bool { return key > k.to })
	}
	return nil
}

func (k *suspects) release() {
	if k.many {
		<-k.run.manySuspects
	}
}

// judge reports the suspects that nothing explains. It reads them again, because a cleaner may have removed a record and its
// tombstone while the walk was between the two.
func (l *lane) judge(ctx context.Context, k *suspects) error {
	if err := l.clearSuperseded(ctx, k); err != nil || !k.remain() {
		return err
	}
	l.srcLog.close() // what was fetched before is out of date
	l.dstLog.close()
	if err := l.clearDropped(ctx, k); err != nil || !k.remain() {
		return err
	}
	if err := l.judgeTarget(ctx, k); err != nil {
		return err
	}
	return l.judgeSource(ctx, k)
}

// clearSuperseded clears the keys that the source has newer records of after the cursor.
func (l *lane) clearSuperseded(ctx context.Context, k *suspects) error {
	from := l.whole.to.src
	for round := 0; round < tailRounds && k.remain(); round++ {
		now, err := l.src.refresh(ctx)
		if err != nil || now.To <= from {
			return err
		}
		err = l.srcLog.scan(ctx, Range{from, now.To}, func(b batchAt) error {
			if err := k.clearBatch(ctx, l.srcLog, b, from); err != nil || k.remain() {
				return err
			}
			return errEnough
		})
		if from = now.To; err != nil {
			return err
		}
	}
	return nil
}

// judgeTarget reports keys that have a value on the target and none on the source. It clears keys that the target has newer records
// of after the cursor, among the unmapped records of an adoption or a failback, or from staging's own producers.
func (l *lane) judgeTarget(ctx context.Context, k *suspects) error {
	now, err := l.dst.refresh(ctx)
	if err != nil {
		return err
	}
	from, unmappedTo := l.whole.to.dst, max(l.st.AdoptedTo, l.st.Turned.Dst)
	for _, s := range k.byKey {
		switch s.kind() {
		case tombstoneOnSource: // the target may have removed it, but only after all older values of the key
			from = 0
		case valueOnTarget:
			from = min(from, s.offset())
		case valueOnSource:
			if dst := l.m.SpanFrom(s.offset()).Dst; dst < unmappedTo || l.run.link.Staging {
				from = min(from, dst)
			}
		}
	}
	err = l.dstLog.scanRecords(ctx, Range{from, now.To}, func(r record, key uint64) {
		switch s, ok := k.byKey[key]; {
		case !ok:
		case r.Offset >= l.whole.to.dst, l.run.link.Staging && s.kind() != valueOnTarget && r.Offset > l.m.SpanFrom(s.offset()).Dst:
			k.clear(key)
		case s.kind() == valueOnSource:
			if r.Offset < unmappedTo && r.Offset > l.m.SpanFrom(s.offset()).Dst {
				k.clear(key)
			}
		case r.Value == nil:
			k.byKey[key] = s &^ live
		case s.kind() == tombstoneOnSource || s.offset() == r.Offset:
			k.byKey[key] = s | live
		}
	})
	first := int64(math.MaxInt64)
	_, stops := l.run.link.slice(l.id.Topic)
	for key, s := range k.byKey {
		// After stop_at the source may have deleted a key, and removed its tombstone too.
		if s&live == 0 && s.kind() != valueOnSource || s.kind() == valueOnTarget && stops && l.src.log.To > l.whole.to.src {
			k.clear(key)
		} else if s.kind() == valueOnTarget {
			first = min(first, s.offset())
		}
	}
	if err != nil || first == math.MaxInt64 {
		return err
	}
	return l.reportSuspects(ctx, k, l.dstLog, Range{first, l.whole.to.dst})
}

// judgeSource reports the source's latest values that the target lacks, and tombstones of keys that it still has a value of.
func (l *lane) judgeSource(ctx context.Context, k *suspects) error {
	first := l.whole.to.src
	for _, s := range k.byKey {
		if s.kind() != valueOnTarget {
			first = min(first, s.offset())
		}
	}
	return l.reportSuspects(ctx, k, l.srcLog, Range{first, l.whole.to.src})
}

// reportSuspects reports the suspects that one log still has, unless retention has deleted their counterparts.
func (l *lane) reportSuspects(ctx context.Context, k *suspects, log *reader, offsets Range) error {
	l.found.separate()
	offsets.To = min(offsets.To, log.p.log.To) // a log that lost records ends before the cursor
	return log.scanRecords(ctx, offsets, func(r record, key uint64) {
		s, ok := k.byKey[key]
		if !ok || s.offset() != r.Offset || (s.kind() == valueOnTarget) != (log == l.dstLog) {
			l.found.separate()
		} else if log == l.dstLog {
			if src := l.m.SpanFromTarget(r.Offset).Src; src >= l.src.log.From {
				l.found.extra(newEntry(r), src)
			}
		} else if dst := l.m.SpanFrom(r.Offset).Dst; dst >= l.dst.log.From {
			l.found.missing(newEntry(r), dst)
		}
	})
}

// scanRecords is scan for single records, each with the hash of its key on the target.
func (r *reader) scanRecords(ctx context.Context, offsets Range, fn func(rec record, key uint64)) error {
	return r.scan(ctx, offsets, func(b batchAt) error { return r.visitKeys(ctx, b, offsets, fn) })
}

func (r *reader) visitKeys(ctx context.Context, b batchAt, offsets Range, fn func(rec record, key uint64)) error {
	return r.damaged(r.run.codecs.Visit(b.Raw, func(rec record) error {
		if !offsets.holds(rec.Offset) {
			return nil
		}
		key, err := r.targetKey(ctx, rec)
		if err == nil {
			fn(rec, key)
		}
		return err
	}))
}
