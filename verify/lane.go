package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/difference"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
)

// point is a place in both logs: the next offsets to compare.
type point struct{ src, dst int64 }

// segment is the offsets between two points.
type segment struct{ from, to point }

// lane compares one partition. Only one goroutine uses it at a time.
type lane struct {
	run        *run
	id         model.Lane
	st         offsetsync.LaneState
	m          *offsetsync.Map // nil if the lane was never started
	src, dst   partition
	failedOver bool

	// rules made the copies of the source offsets from rulesFrom on. presentRules is false if the link has other rules by now.
	rules        *rules.Topic
	rulesFrom    int64
	presentRules bool

	whole    segment   // what the run is to cover
	segments []segment // what it reads of that
	resumed  bool
	limited  bool

	srcLog, dstLog *reader
	found          findings
	// adopted counts the unmapped records of the program that copied before, and uncopied those that a failback left out.
	adopted  int64
	uncopied NotCompared
	// forwarded is like uncopied, for the records that both clusters have. account tells them apart.
	forwarded NotCompared
	account   difference.Lane
	out       Lane
}

func newLane(r *run, id model.Lane) *lane {
	l := &lane{run: r, id: id, out: Lane{Topic: id.Topic, Partition: id.Partition}}
	l.src = partition{cluster: r.src, part: kafka.Part{Topic: id.Topic, Partition: id.Partition}}
	if st, ok := r.link.State.Lane(id); ok {
		l.st, l.m = st, st.Map
		l.account = l.run.account.Lane(l.id, st)
		l.out.TargetTopic = st.Opening.Identity.DstTopic
	}
	l.dst = partition{cluster: r.dst, part: kafka.Part{Topic: l.out.TargetTopic, Partition: id.Partition}}
	return l
}

// compare reads the planned segments and completes the lane's report.
func (l *lane) compare(ctx context.Context) {
	if len(l.segments) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		l.srcLog.close()
		l.dstLog.close()
	}()
	w := newWalk(l, l.m)
	w.at = l.whole.from
	err := l.checkEmptied(ctx)
	if err == nil {
		err = l.checkHead(ctx)
	}
	switch {
	case err != nil:
	case l.run.limited() && (l.work() > 0 || l.dst.log.To > l.whole.from.dst):
		err = errLimit
	case l.out.ByKey:
		err = l.compareByKey(ctx, w)
	default:
		err = l.walkSegments(ctx, w)
	}
	if err == nil {
		err = l.comparePrior(ctx)
	}
	if err == nil {
		err = l.checkTail(ctx, max(l.whole.to.dst, w.at.dst))
	}
	l.finish(w.at, err)
}

// walkSegments compares all segments. If retention overtakes it, it continues at the new log start.
func (l *lane) walkSegments(ctx context.Context, w *walk) error {
	for _, s := range l.segments {
		for {
			err := w.compare(ctx, s)
			if err == nil {
				break
			}
			if err = l.overtaken(ctx, err, w.at); err != nil {
				return err
			}
			_, s.from = l.advance(w.at)
			if !w.repeat {
				l.retained(w.at)
				l.run.done.Add(min(s.from.src, s.to.src) - w.at.src)
			}
			if s.from.src >= s.to.src && s.from.dst >= s.to.dst {
				w.at = s.to
				break
			}
		}
	}
	return nil
}

// overtaken returns nil if err is of a read at offsets that were deleted, and the new log start lies after p.
func (l *lane) overtaken(ctx context.Context, err error, p point) error {
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return err
	}
	if rerr := l.refresh(ctx); rerr != nil {
		return rerr
	}
	if _, next := l.advance(p); next == p {
		return err
	}
	return nil
}

func (l *lane) refresh(ctx context.Context) error {
	_, srcErr := l.src.refresh(ctx)
	_, dstErr := l.dst.refresh(ctx)
	return cmp.Or(srcErr, dstErr)
}

// comparePrior compares the records that a failback found on both sides in another order than their neighbours.
func (l *lane) comparePrior(ctx context.Context) error {
	for p := l.st.Opening.Prior; p != nil && !l.out.ByKey; p = p.Earlier { // a compacted log may have lost them on either side
		first := p.Where.SpanFrom(l.whole.from.src)
		if first.Dst < l.dst.log.From {
			first = p.Where.SpanFromTarget(l.dst.log.From)
		}
		if first.N == 0 {
			continue
		}
		s := segment{from: point{first.Src, first.Dst}}
		s.to.src, s.to.dst = p.Where.End()
		w := newWalk(l, p.Where)
		w.mappedOnly = true
		if err := w.compare(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// checkTail reports the records of other producers after the cursor. The link's own records there are not in the map yet.
func (l *lane) checkTail(ctx context.Context, from int64) error {
	if l.failedOver || l.run.link.Staging {
		return nil
	}
	l.found.separate()
	return l.dstLog.scan(ctx, Range{from, l.dst.log.To}, func(b batchAt) error {
		if l.run.own[b.PID] || b.Count == 0 {
			l.found.separate()
			return nil
		}
		return l.dstLog.damaged(l.run.codecs.Visit(b.Raw, func(r record) error {
			if r.Offset >= from && !logscan.IsNoop(r) {
				l.found.extra(newEntry(r), l.whole.to.src)
			}
			return nil
		}))
	})
}

// finish completes the report of a lane that was compared up to a point.
func (l *lane) finish(at point, err error) {
	end := l.whole.to
	if err == nil {
		at = end
	}
	at = point{min(at.src, end.src), min(at.dst, end.dst)}
	l.out.Source.To, l.out.Target.To = at.src, at.dst
	l.out.TargetStart = l.dst.log.From
	rest := NotCompared{Reason: Failed, Source: Range{at.src, end.src}, Target: Range{at.dst, end.dst}, Detail: "left after an error"}
	l.limited = errors.Is(err, errLimit)
	if l.limited {
		rest.Reason, rest.Detail = ByteLimit, "the byte limit was reached"
	} else if err != nil {
		l.out.Error = err.Error()
	}
	l.skip(rest)
	l.skip(l.uncopied)
	l.skip(l.forwarded)
	tail := NotCompared{Reason: NotCopiedYet, Source: Range{max(end.src, l.src.log.From), l.src.log.To}, Detail: "not copied yet, or copied after the cursor was stored"}
	if l.failedOver {
		tail.Reason, tail.Target, tail.Detail = FailedOver, Range{end.dst, l.dst.log.To}, "not copied before the failover, or written after it"
	}
	l.skip(tail)
	l.addNotes()
	l.out.Findings, l.out.Counts = l.found.finish(&l.run.listed)
	l.found = findings{}
	o := l.run.o
	l.out.Complete = err == nil && !l.resumed && o.Sample == 0 && o.Since.IsZero()
	// The suspects of a compacted lane are lost with an error. A run with the wrong mask key must not move the schedule past records.
	if o.Sample == 0 && o.Since.IsZero() && l.presentRules && (err == nil || !l.out.ByKey && at != l.whole.from) {
		next := Position{Src: at.src, Dst: at.dst, Identity: l.st.Opening.Identity, At: time.Now().UTC()}
		if !l.fits(next) { // the logs are shifted against the map
			next.Dst = l.at(at.src).dst
		}
		l.out.Next = &next
	}
}

func (l *lane) addNotes() {
	if l.st.Fault != nil {
		l.note(fmt.Sprintf("the offset map ends before the cursor: %v", l.st.Fault))
	}
	if l.adopted > 0 {
		l.note(fmt.Sprintf("%s below target offset %d, written before the topic was adopted, are not in the offset map: duplicates, or copies of aborted records",
			phrase.GroupedCount(l.adopted, "record"), l.st.AdoptedTo))
	}
	switch {
	case l.out.ByKey && !l.judgesKeys():
		l.note("compacted, and sampled or failed over: only records that both sides have were compared")
	case l.out.ByKey && l.src.cleanup.Err != nil:
		l.note("compared as a compacted topic, since the source's cleanup.policy cannot be read")
	case !l.out.ByKey && l.dst.cleanup.Compacted:
		l.note("the target topic is compacted and the source topic is not")
	}
}

func (l *lane) note(text string) {
	if n := len(l.out.Notes); n == 0 || l.out.Notes[n-1] != text {
		l.out.Notes = append(l.out.Notes, text)
	}
}

// skip lists offsets as not compared, unless there are none.
func (l *lane) skip(n NotCompared) {
	for _, r := range []*Range{&n.Source, &n.Target} {
		if r.Len() == 0 {
			*r = Range{}
		}
	}
	if n.Source.Len()+n.Target.Len() > 0 {
		l.out.NotCompared = append(l.out.NotCompared, n)
	}
}
