package replicator

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// Padding is empty records that move the end of an empty mirror up to the source offset at which its lane starts. It is written
// under a provisional opening, and deleted before the first copy. This file has the opener's stages for it.

// planPadding turns the openings of lanes whose copy would begin at too low a target offset into openings for padding. It first
// finds out whether the padding can be deleted. Where the topic or the cluster never allows that, the lane is copied shifted.
func (op *opener) planPadding(ctx context.Context, es []*entry) []*entry {
	below := xslices.Filter(es, func(e *entry) bool {
		return op.opt.PreserveOffsets && e.beginsCopy() && e.next.Origin.Dst < e.next.Origin.Src
	})
	if len(below) == 0 {
		return es
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sourceStarts := op.startsBeforeReserves(ctx, below)
	starts := make(map[kafka.Part]int64)
	for _, e := range below {
		if start, listed := sourceStarts[e.lane.srcPart()]; !listed || start.Err == nil && start.Offset > 0 { // in doubt, markers only take longer
			starts[e.part] = e.start
		}
	}
	var probes map[kafka.Part]kafka.Offset
	if len(starts) > 0 {
		probes = op.dst.DeleteRecords(ctx, starts)
	}
	return slices.DeleteFunc(es, func(e *entry) bool {
		switch probe, asked := probes[e.part]; {
		case !asked, errors.Is(probe.Err, kerr.PolicyViolation), kafka.Unsupported(probe.Err):
		case probe.Err != nil:
			op.deletionFailed(e, probe.Err)
			return true
		default:
			o := e.next
			e.next = offsetsync.Opening{Lane: o.Lane, N: o.N, Prev: o.Prev, Term: o.Term, Identity: o.Identity, Origin: o.Origin,
				Anew: o.Anew, Provisional: true, PadTo: o.Origin.Src}
		}
		return false
	})
}

// startsBeforeReserves lists the source's start offset of the lanes that a failback has left with an empty mirror, and that could fill
// it with markers. Where that is 0, the lane resumes after a reserve or a seal, and padding would put a stored offset 0 out of range.
func (op *opener) startsBeforeReserves(ctx context.Context, es []*entry) map[kafka.Part]kafka.Offset {
	var parts []kafka.Part
	for _, e := range es {
		was := &e.state.Opening
		if strings.HasPrefix(was.Term.Owner, offsetsync.FailbackOwner) && !was.Anew && !e.repositioned && e.next.Origin.Src <= model.MaxMarkers {
			parts = append(parts, e.lane.srcPart())
		}
	}
	if len(parts) == 0 || op.markers.RefusesMarkers(ctx) {
		return nil
	}
	return op.src.ListOffsets(ctx, parts, kafka.AtStart, false)
}

// beginsCopy reports whether the entry's next opening copies into a mirror that has no records to keep.
func (e *entry) beginsCopy() bool {
	was := &e.state.Opening
	switch {
	case e.next.Provisional:
		return false
	case e.repositioned:
		return e.intent != nil && e.intent.kind == model.OrderRebuild
	}
	return !e.found || was.Idle() && (was.Anew || was.Origin.Dst == 0) && e.end == was.Origin.Dst
}

func (op *opener) deletionFailed(e *entry, err error) {
	op.retryOrStop(e.lane, explainDenied(err, "DELETE", e.part.Topic, op.dst.Name(), "delete the padding that offsets: preserve needs"), err)
}

// awaitPadding queues the lanes again whose stored opening is for padding, and returns the others.
func (op *opener) awaitPadding(_ context.Context, es []*entry) []*entry {
	return slices.DeleteFunc(es, func(e *entry) bool {
		if !e.next.Provisional {
			return false
		}
		l := e.lane
		l.mu.Lock()
		defer l.mu.Unlock()
		l.resetLocked(offsetsync.Opening{Origin: model.Cursor{Src: e.next.Origin.Src, SrcEpoch: -1}}) // forget what a rebuild replaces
		l.send.sequenceErrors = 0
		l.control.finishIntentLocked(e.intent, nil)
		op.openQ.push(l)
		return true
	})
}

// paddedMeanwhile reports whether another worker has stored an opening for padding since the entry's state was read.
func (op *opener) paddedMeanwhile(e *entry) bool {
	o, ok := op.view.Padding(e.lane.id)
	return ok && o.Nonce != e.lastPadding.Nonce
}

// resumePadding handles the lanes whose newest opening is for padding. It deletes what is left of that, and starts a task where
// more is needed. It returns all other lanes: see entry.padding.
func (op *opener) resumePadding(ctx context.Context, es []*entry) (rest []*entry) {
	var padded []*entry
	for _, e := range es {
		o := &e.lastPadding
		sameMirror := o.Identity.DstTopic == e.ident.DstTopic && !o.Identity.Dst.Differs(e.ident.Dst) && e.end >= o.Origin.Dst
		if o.PadTo == 0 || !sameMirror {
			rest = append(rest, e)
			continue
		}
		e.padding = o
		padded = append(padded, e)
	}
	for _, e := range runStages(ctx, padded, op.awaitReplicas, op.readState, op.clearPadding) {
		if e.padding == nil || e.sealsPadding || e.end >= e.padding.PadTo {
			rest = append(rest, e)
			continue
		}
		e.lane.control.finishIntent(e.intent, nil)
		op.padder.start(e, func(err error) { op.paddingEnded(e, err) })
	}
	return rest
}

// clearPadding deletes the padding below the listed ends, and decides whether its term must be sealed.
func (op *opener) clearPadding(ctx context.Context, es []*entry) []*entry {
	found := make([]paddingFound, len(es))
	ours := op.producers()
	logread.InRounds(ctx, nil, op.dst, op.atOnce, len(es), func(i int, _, dst logread.Cluster) {
		found[i] = findPadding(ctx, dst, es[i].part, es[i].padding, logread.Bounds{Start: es[i].start, End: es[i].end}, ours)
	})
	var read []*entry
	due := make(map[kafka.Part]int64)
	for i, e := range es {
		switch f := found[i]; {
		case !op.view.IsProvisional(e.lane.id, e.padding.Nonce): // the link's batches may be copies then
			op.retryLater(e.lane, model.ReasonSuperseded, "another start of the lane was stored first")
			continue
		case f.err != nil:
			op.retryOrStop(e.lane, "read what the target holds", f.err)
			continue
		case f.end < e.end:
			e.padding = nil // the lane stops as not_empty
		case f.displaced, e.end < e.padding.PadTo && (e.termAbove >= e.padding.Term.N || !op.wantsPadding(e)):
			e.sealsPadding = true
			e.state = offsetsync.LaneState{Opening: *e.padding, Cursor: e.padding.Origin}
			found[i].end = e.padding.Origin.Dst // the rest shows a later start that the seal is needed
		}
		if found[i].end > e.start {
			e.start = found[i].end
			due[e.part] = e.start
		}
		read = append(read, e)
	}
	deleted := deletePadding(ctx, op.dst, due)
	return slices.DeleteFunc(read, func(e *entry) bool {
		err := deleted[e.part].Err
		if err != nil {
			op.deletionFailed(e, err)
		}
		return err != nil
	})
}

// wantsPadding reports whether the padding that was begun is still of use.
func (op *opener) wantsPadding(e *entry) bool { return op.opt.PreserveOffsets && e.paddedForSource() }

// paddedForSource reports whether the mirror was padded for the present source topic.
func (e *entry) paddedForSource() bool {
	return e.padding != nil && !e.padding.Identity.Src.Differs(e.ident.Src)
}

// followPadding has a first opening continue the term of the lane's complete padding, if it has any. All sequences that a late batch
// of padding can have are below the opening's own.
func (op *opener) followPadding(e *entry) {
	if e.padding == nil {
		return
	}
	o := &e.next
	o.PadTo = e.end
	o.Origin.Src = max(o.Origin.Src, e.from)
	if e.padding.Term.N > e.termAbove {
		o.Term = e.padding.Term
		o.Term.Owner = op.opt.Owner
		o.Origin.Count = paddingCount(e.padding, e.end)
	}
}

// paddingAfterSeal returns the opening that follows a sealed one for padding. end is the offset after the marker.
func (op *opener) paddingAfterSeal(e *entry, end int64) offsetsync.Opening {
	was := e.padding
	next := offsetsync.Opening{Lane: was.Lane, N: was.N + 1, Prev: was.Nonce, Term: e.term, Identity: was.Identity,
		Origin: model.Cursor{Src: was.Origin.Src, Dst: end, SrcEpoch: -1}, Provisional: true, PadTo: end}
	if op.wantsPadding(e) {
		next.PadTo = max(end, was.PadTo)
	}
	return next
}

// paddingEnded queues a lane whose task has ended. If the broker no longer accepts the term's batches, the lane needs another.
func (op *opener) paddingEnded(e *entry, err error) {
	l := e.lane
	if err == nil || l.currentPhase() != phaseOpening {
		op.openQ.push(l)
		return
	}
	_, reason := kafka.Classify(err)
	l.mu.Lock()
	if reason == model.ReasonDiverged { // usually another process was faster
		l.send.sequenceErrors++
	}
	rejected := reason == model.ReasonSuperseded || l.send.sequenceErrors >= sequenceTries
	l.mu.Unlock()
	if rejected {
		l.opening.requireTermAbove(e.padding.Term.N)
	}
	op.retryOrStop(l, explainDenied(err, "WRITE or DELETE", e.part.Topic, op.dst.Name(), "pad the mirror"), err)
}
