package replicator

import (
	"cmp"
	"context"
	"fmt"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// This file finds padding in mirrors, and deletes it.

// paddingFound describes the padding at the start of a mirror.
type paddingFound struct {
	end       int64 // the offset of another producer's first record, or the log's end
	displaced bool  // the sequences no longer follow from the offsets
	err       error
}

// findPadding reads the headers of a mirror that o pads. ours are the link's producer ids. The result holds only if o was still the
// newest opening after the log's bounds were listed.
func findPadding(ctx context.Context, dst logread.Cluster, p kafka.Part, o *offsetsync.Opening, log logread.Bounds, ours map[int64]bool) paddingFound {
	found := paddingFound{end: log.End}
	if o.Anew { // a rebuild deletes every producer's records
		log.Start = max(log.Start, o.Origin.Dst)
	}
	for h, err := range logread.Headers(ctx, dst, p, log.Start, log.End) {
		switch {
		case err != nil:
			return paddingFound{err: err}
		case !h.Control() && !ours[h.PID]:
			return paddingFound{end: h.BaseOffset}
		case h.BaseOffset < o.Origin.Dst:
		case h.Control(), h.PID != o.Term.PID, h.Epoch != o.Term.Epoch, h.BaseSeq != model.Seq(paddingCount(o, h.BaseOffset)):
			found.displaced = true
		}
	}
	return found
}

func deletePadding(ctx context.Context, dst cluster, below map[kafka.Part]int64) map[kafka.Part]kafka.Offset {
	if len(below) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	failpoint.Pass("before_delete")
	defer failpoint.Pass("after_delete")
	return dst.DeleteRecords(ctx, below)
}

// DropPadding deletes the padding of lanes that a failover has ended or sealed, so that no application reads it. It may be repeated.
func DropPadding(ctx context.Context, dst cluster, view *offsetsync.View, lanes []Shutting) error {
	return cmp.Or(dropUnfinishedPadding(ctx, dst, view, lanes), dropReturnedPadding(ctx, dst, view, lanes))
}

func dropUnfinishedPadding(ctx context.Context, dst cluster, view *offsetsync.View, lanes []Shutting) error {
	lanes = xslices.Filter(lanes, func(l Shutting) bool {
		o, ok := view.Padding(l.Lane)
		return ok && !o.Identity.Dst.Differs(l.Part.ID)
	})
	if len(lanes) == 0 {
		return nil
	}
	logs := logread.ListBounds(ctx, dst, xslices.Map(lanes, func(l Shutting) kafka.Part { return l.Part }))
	if err := view.Barrier(ctx); err != nil {
		return err
	}
	ours := producersOf(view.Terms())
	due := make(map[kafka.Part]int64)
	var failure error
	for _, l := range lanes {
		log := logs[l.Part]
		found := paddingFound{err: log.Err}
		if o, ok := view.Padding(l.Lane); ok && log.Err == nil && log.End >= o.Origin.Dst {
			found = findPadding(ctx, dst, l.Part, &o, log, ours)
		}
		if found.err != nil {
			failure = fmt.Errorf("read the padding of %s: %w", l.Part, found.err)
		} else if found.end > log.Start {
			due[l.Part] = found.end
		}
	}
	return cmp.Or(failure, deletionError(deletePadding(ctx, dst, due)))
}

// dropReturnedPadding deletes the padding of lanes that have started, where it is readable again. A broker stores its log start
// offsets only once a minute, so a crash can undo a deletion. Mirrors that cannot be read are left alone.
func dropReturnedPadding(ctx context.Context, dst cluster, view *offsetsync.View, lanes []Shutting) error {
	var parts []kafka.Part
	ends := make(map[kafka.Part]int64)
	for _, l := range lanes {
		if st, _ := view.Lane(l.Lane); st.Opening.PadTo > 0 && !st.Opening.Identity.Dst.Differs(l.Part.ID) {
			parts = append(parts, l.Part)
			ends[l.Part] = st.Opening.PadTo
		}
	}
	if len(parts) == 0 {
		return nil
	}
	reading, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout)
	defer cancel()
	starts, ours := dst.ListOffsets(reading, parts, kafka.AtStart, false), producersOf(view.Terms())
	due := make(map[kafka.Part]int64)
	for _, p := range parts {
		if start := starts[p]; start.Err != nil || start.Offset >= ends[p] {
			continue
		}
		// The log may have been truncated or replaced since.
		if h, ok, _ := logread.HeaderAt(reading, dst, p, ends[p]-1); ok && ours[h.PID] && (h.MaxTimestamp == -1 || h.Control()) {
			due[p] = ends[p]
		}
	}
	return deletionError(deletePadding(ctx, dst, due))
}

// watchPadding deletes the padding that has come back in the mirrors of open lanes.
func (mc *mirrorChecks) watchPadding(ctx context.Context) {
	open := xslices.Filter(mc.all(), func(l *lane) bool { return l.currentPhase().open() })
	lanes := xslices.Map(open, func(l *lane) Shutting { return Shutting{Lane: l.id, Part: l.dstPart()} })
	if err := dropReturnedPadding(ctx, mc.dst, mc.view, lanes); err != nil && ctx.Err() == nil {
		mc.log.Warn("a mirror's padding is readable again", "error", err)
	}
}

// deletionError returns one of the errors of deletePadding.
func deletionError(deleted map[kafka.Part]kafka.Offset) error {
	for p, d := range deleted {
		if d.Err != nil {
			return fmt.Errorf("delete the padding of %s: %w", p, d.Err)
		}
	}
	return nil
}
