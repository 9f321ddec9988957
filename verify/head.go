package verify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// clockSkew is by how much a broker's clock may be ahead of this machine's.
const clockSkew = time.Minute

// checkEmptied reports as extra the records that a rebuild or a discard should have deleted from the mirror. A scheduled run leaves
// them to the lane, which may be about to delete them.
func (l *lane) checkEmptied(ctx context.Context) error {
	stale := Range{l.dst.log.From, min(l.st.Opening.Emptied(), l.dst.log.To)}
	if stale.Len() == 0 || l.run.o.Resume != nil || l.st.Opening.Identity.Dst.Differs(l.dst.part.ID) {
		return nil
	}
	remedy := "a running lane deletes them again, unless the topic is compacted only"
	if l.failedOver {
		remedy = "after a failover no lane deletes them, so use kafka-delete-records.sh"
	}
	defer l.found.separate()
	return l.dstLog.scan(ctx, stale, func(b batchAt) error {
		if l.run.limited() {
			return errLimit
		}
		return l.dstLog.damaged(l.run.codecs.Visit(b.Raw, func(r record) error {
			if stale.holds(r.Offset) && !logscan.IsNoop(r) {
				l.found.extra(newEntry(r), l.whole.from.src)
				l.note(fmt.Sprintf("a rebuild or a discard had deleted the records below target offset %d; %s", stale.To, remedy))
			}
			return nil
		}))
	})
}

// checkHead reports as missing the source records whose copies the mirror has deleted, unless its retention explains that. A
// scheduled run leaves them to the failover verdict, which compares the log start offsets itself.
func (l *lane) checkHead(ctx context.Context) error {
	earliest, _ := l.run.link.slice(l.id.Topic)
	head, known := l.st.Head(l.dst.log.From, earliest)
	lost := Range{max(l.src.log.From, l.src.since, l.rulesFrom), min(head.From, l.src.log.To)}
	// Below Turned, and after a failover, the mirror has had the retention of a primary.
	if !known || !head.Deleted || l.run.link.Staging && !earliest || lost.From >= lost.To || l.run.o.Resume != nil || l.failedOver || l.dst.log.From <= l.st.Turned.Dst {
		return nil
	}
	if expired, err := l.expired(ctx, lost.To); expired || err != nil {
		return err
	}
	if l.run.o.Sample > 0 {
		lost.To = min(lost.To, lost.From+sampleRangeLen)
	}
	l.out.NotCompared = slices.DeleteFunc(l.out.NotCompared, func(n NotCompared) bool {
		return (n.Reason == NoMap || n.Reason == TargetDeleted) && n.Source.within(lost)
	})
	l.out.Source.From = lost.From
	defer l.found.separate()
	return l.srcLog.scan(ctx, lost, func(b batchAt) error {
		if l.run.limited() {
			return errLimit
		}
		return l.srcLog.damaged(l.run.codecs.Visit(b.Raw, func(r record) error {
			if !lost.holds(r.Offset) || l.excusedOnSource(r.Offset) {
				return nil
			}
			r, copied, err := l.srcLog.expected(ctx, r)
			if copied {
				l.found.missing(newEntry(r), l.dst.log.From)
			}
			return err
		}))
	})
}

// expired reports whether the mirror's retention may have deleted the copies of all source records below an offset.
func (l *lane) expired(ctx context.Context, below int64) (bool, error) {
	c := l.dst.cleanup
	if c.Err != nil || c.SizeLimited || !c.TimeLimited {
		return c.Err != nil || c.SizeLimited, nil
	}
	cutoff := max(0, time.Now().Add(clockSkew).Add(-c.Retention).UnixMilli())
	found, _ := logscan.FirstAt(ctx, l.src.cluster, []kafka.Part{l.src.part}, cutoff, false)
	firstKept := l.src.offset(found)
	return firstKept < 0 || firstKept >= below, l.src.err
}
