package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// Account is a link's differences.
type Account struct {
	// Source says why the source cannot be read; nil if it can. It may then have later records than those that are listed.
	Source error
	// Unread says why the list lacks a partition's records, or why an export lacks listed ones; nil if it lacks none.
	Unread error
	lanes  []difference.Listed
}

// List returns the differences by lane, side and offset. Close neighbours are merged if a lane has many.
func (a Account) List() (all []model.Difference) {
	for _, l := range a.lanes {
		all = append(all, l.List.Bounded()...)
	}
	return all
}

// CountDifferences lists the records that only one cluster has, and counts them for a few seconds. An idle link has none: the link
// in the other direction lists them.
func (s *Standby) CountDifferences(ctx context.Context) (Account, error) {
	a, r, err := s.listDifferences(ctx, countInList)
	if err == nil {
		ctx, done := waiting.Optional(ctx, countInList)
		defer done()
		r.Count(ctx, a.lanes)
	}
	return a, err
}

// ExportDifferences writes those records as lines of JSON, apart from those that the link is about to copy. It returns what it has written.
func (s *Standby) ExportDifferences(ctx context.Context, out io.Writer) (Account, error) {
	a, r, err := s.listDifferences(ctx, compareInExport)
	if err != nil {
		return a, err
	}
	var unread []difference.Listed
	for i, l := range a.lanes {
		if a.Source != nil {
			unread = append(unread, difference.Listed{Lane: l.Lane, List: l.List.On(model.SideSource)})
			l.List = l.List.On(model.SideTarget)
		}
		a.lanes[i].List = l.List.Where(func(d model.Difference) bool { return d.Reason != model.DiffersByLag })
	}
	r.Count(ctx, a.lanes) // side by side, so that the export need not read each mirror's markers
	if err := r.Export(ctx, out, a.lanes); err != nil {
		return a, err
	}
	left := difference.Join(unread).Sum().Records
	if left > 0 && s.hasCuts() {
		err = difference.ExportFrom(pending.Batches(ctx, s.Dst, s.Link.Name), s.Src.Name(), out, unread)
		a.lanes = append(a.lanes, unread...)
		left -= difference.Join(unread).Sum().Records
	}
	if left > 0 {
		a.Unread = errors.Join(a.Unread, fmt.Errorf("%s of the source are not exported", phrase.GroupedCount(left, "more offset")))
	}
	return a, err
}

func (s *Standby) hasCuts() bool {
	c, _ := s.Cuts.Newest()
	return c != nil || s.Link.KeepsTransactions()
}

// listDifferences reads the offsets of both clusters, and the mirrors beyond the stored cursors. Within a limit, it compares the logs
// of the lanes that no node watches.
func (s *Standby) listDifferences(ctx context.Context, limit time.Duration) (Account, difference.Reader, error) {
	r := s.Reader()
	if err := s.View.Barrier(ctx); err != nil {
		return Account{}, r, err
	}
	state := s.State()
	if state.Rests() {
		return Account{}, r, nil
	}
	p := Picture{At: time.Now(), scope: s.newScope(nil), state: state, account: s.Differences.Account()}
	parts, meta, err := s.partitionsOf(ctx, s.withFailedOver(s.mirrorNames(p.scope), state))
	if err != nil {
		return Account{}, r, err
	}
	p.Lanes = s.buildLanes(parts, meta)
	led := xslices.Map(xslices.Filter(p.Lanes, func(l Lane) bool { return l.Led }), func(l Lane) kafka.Part { return l.Part })
	dstEnds := s.Dst.ListOffsets(ctx, led, kafka.AtEnd, false) // before the cursors, so that no copy lies between them and these ends
	s.advanceOpenLanes(ctx, p.Lanes)
	setTargetStarts(p.Lanes, s.Dst.ListOffsets(ctx, led, kafka.AtStart, false)) // also where nothing was copied
	srcErr := s.readSourceLogs(ctx, &p)
	unclaimedErr := s.readUnclaimed(ctx, p.Lanes, dstEnds)
	a := Account{Source: p.Source, Unread: cmp.Or(p.unreadMirror(dstEnds), srcErr, unclaimedErr), lanes: make([]difference.Listed, len(p.Lanes))}
	frozen := s.Journal.FrozenIn(s.Link.Name, state)
	var counted map[model.Lane][]model.Difference
	if p.Source != nil {
		r.Src = nil
		s.raiseEnds(ctx, &p, frozen)
		counted = s.storedLosses(state)
	}
	var unwatched []*difference.Lane
	for i, seen := range p.Lanes {
		l := &a.lanes[i].Lane
		*l = p.accounted(&seen)
		l.SrcEnd, l.DstEnd, l.Counted = seen.Readable, dstEnds[seen.Part].Offset, counted[l.Lane]
		l.DeletedAtFailover = frozen[l.Lane].DeletedBelow
		if !p.outdated(&seen) && seen.Led && dstEnds[seen.Part].Err == nil && (l.Ended || seen.Seen.Reason.HidesLag() || l.SrcEnd < l.State.Cursor.Src) {
			unwatched = append(unwatched, l)
		}
	}
	comparing, done := waiting.Optional(ctx, limit)
	defer done()
	if err := r.Compare(comparing, unwatched); a.Unread == nil {
		a.Unread = err
	}
	for i, seen := range p.Lanes {
		l := &a.lanes[i].Lane
		if l.Common != nil || seen.Missing() < 0 && seen.Readable >= 0 { // a stopped lane has no lag, but may lack all that follows its last copy
			l.Uncopied = model.OffsetRange{From: l.FirstUncopied(), To: seen.Readable}
		}
		a.lanes[i].List = l.All()
		if l.Common != nil {
			a.lanes[i].List = a.lanes[i].List.Below(model.SideTarget, l.DstEnd)
		}
	}
	return a, r, ctx.Err()
}

// readUnclaimed gives lanes that have never had a mirror the target's partition of that name, if there is one, and adds its end offset.
func (s *Standby) readUnclaimed(ctx context.Context, lanes []Lane, ends map[kafka.Part]kafka.Offset) error {
	unclaimed := func(l *Lane) bool { return l.Part.Topic == "" && l.State.Map == nil }
	names := make(map[string]string)
	for i := range lanes {
		if l := &lanes[i]; unclaimed(l) {
			names[l.Topic] = s.Link.TargetTopic(l.Topic)
		}
	}
	parts, _, err := s.partitionsOf(ctx, names)
	if len(parts) == 0 {
		return err
	}
	found := slices.Collect(maps.Values(parts))
	maps.Copy(ends, s.Dst.ListOffsets(ctx, found, kafka.AtEnd, false))
	for i := range lanes {
		if part, exists := parts[lanes[i].Lane]; exists && unclaimed(&lanes[i]) {
			lanes[i].Part = part
			lanes[i].Led = true // otherwise its end offset has the error
		}
	}
	setTargetStarts(lanes, s.Dst.ListOffsets(ctx, found, kafka.AtStart, false))
	return nil
}

// withFailedOver adds the topics that failovers have moved without a mirror. Applications may have created them on the target since.
func (s *Standby) withFailedOver(mirrors map[string]string, state linkstate.State) map[string]string {
	for _, f := range state.Failovers {
		for _, r := range f.Run.Plan.RPO {
			if mirrors[r.Topic] == "" && state.IsFailedOver(r.Topic) {
				mirrors[r.Topic] = s.Link.TargetTopic(r.Topic)
			}
		}
	}
	return mirrors
}

// unreadMirror returns why the first mirror partition could not be read; nil if all were.
func (p *Picture) unreadMirror(ends map[kafka.Part]kafka.Offset) error {
	for _, l := range p.Lanes {
		err := ends[l.Part].Err
		if !l.Led && l.Part.Topic != "" {
			err = term.ErrNoLeader
		} else if !l.Seen.Reason.HidesLag() {
			err = cmp.Or(err, l.Err)
		}
		if err != nil {
			return fmt.Errorf("read %s on the target: %w", l.Part, err)
		}
	}
	return nil
}

// readSourceLogs sets p.Source and, if the source responds, the offsets of its logs. It adds the partitions that have no mirror.
// It returns why the first partition could not be read.
func (s *Standby) readSourceLogs(ctx context.Context, p *Picture) (unread error) {
	s.listSourceEnds(ctx, p, nil)
	if p.Source != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*watchTimeout)
	defer cancel()
	p.Source = s.addUnmirrored(ctx, p)
	if p.Source != nil {
		return nil
	}
	recreated, unread := s.recreatedKeys(ctx, p.Lanes)
	parts := sourceParts(p.Lanes)
	starts, ends := s.Src.ListOffsets(ctx, parts, kafka.AtStart, false), s.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) // committed records may be behind an open transaction
	for i, part := range parts {
		l := &p.Lanes[i]
		start, end := starts[part], ends[part]
		if recreated[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] {
			l.markStopped(model.ReasonRecreated)
		}
		switch {
		case errors.Is(end.Err, kerr.UnknownTopicOrPartition):
			l.Seen.Reason, l.Readable = model.ReasonSourceDeleted, -1
		case start.Err == nil && end.Err == nil:
			l.Seen.Start, l.Seen.StartKnown = start.Offset, true
			l.Readable, l.AsOf = end.Offset, p.At
		case unread == nil:
			unread = fmt.Errorf("read %s on the source: %w", part, cmp.Or(start.Err, end.Err))
		}
	}
	return unread
}

// raiseEnds raises the source's last reported end offsets to those that failovers have seen, and to those of the pending records.
func (s *Standby) raiseEnds(ctx context.Context, p *Picture, frozen map[model.Lane]Frozen) {
	ends := make(map[model.Lane]int64)
	for id, f := range frozen {
		ends[id] = f.Readable
	}
	if s.hasCuts() {
		ctx, done := waiting.Optional(ctx, pendingTimeout)
		defer done()
		for b, err := range pending.Batches(ctx, s.Dst, s.Link.Name) {
			if err == nil && !b.TopicID.Differs(s.View.Mapped(b.Lane).Identity.Src) {
				ends[b.Lane] = max(ends[b.Lane], b.Next())
			}
		}
	}
	for i := range p.Lanes {
		if l := &p.Lanes[i]; ends[l.Lane] > max(l.Readable, 0) {
			l.Readable = ends[l.Lane]
		}
	}
}

// storedLosses returns the counted losses of the failovers in effect, by lane.
func (s *Standby) storedLosses(state linkstate.State) map[model.Lane][]model.Difference {
	out := make(map[model.Lane][]model.Difference)
	for _, f := range state.Failovers {
		loss, _ := s.Differences.Loss(f.ID)
		maps.Copy(out, xslices.Group(loss.List, func(d model.Difference) model.Lane {
			return model.Lane{Link: s.Link.Name, Topic: d.Topic, Partition: d.Partition}
		}))
	}
	return out
}
