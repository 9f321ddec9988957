package replicator

import (
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// batchBuilder turns one chunk into batches with sequence numbers, and the jumps of their source offsets. It runs without the
// lane's lock.
type batchBuilder struct {
	lane   *lane
	term   model.Term
	limits batch.Limits
	codecs *batch.Codecs
	chunk  chunk
	// singlyTo is the source offset below which each record gets a batch of its own.
	singlyTo     int64
	prior        []int64  // see openingState.prior
	run          *ruleRun // nil: records are copied unchanged
	dense        bool     // the chunk ends at a hole
	fills        bool     // a batch ends at a hole
	matchesSeals bool     // see matchesSealsLocked
	dstBase      int64    // a record's target offset minus its count

	at            prepareCursor
	out           []*outgoing
	jumps         []model.Jump
	refusal       *refusal
	spare         []outgoing // see newOutgoing
	stop          stopCut
	transactional bool // the chunk holds transactional records
	producers     model.SourceProducers
}

// build adds the chunk's batches to w.out, except markers, aborted batches and those that are copied already. It ends early at
// stop_at, at a record that cannot be sent (w.refusal), or at one that waits for a schema.
func (w *batchBuilder) build() {
	if w.stopsAtHole(max(w.at.src, w.chunk.from)) {
		return
	}
	aborted := batch.NewAborted(w.chunk.aborted)
	w.at.src = max(w.at.src, w.chunk.from)
	var fault error
	for h, b := range batch.SplitErr(w.chunk.raw, &fault) {
		keep := aborted.Keep(h, b)
		if h.Next() <= w.at.src {
			continue
		}
		w.at.epochs = model.AppendEpoch(w.at.epochs, h.LeaderEpoch, max(h.BaseOffset, w.at.src))
		w.transactional = w.transactional || h.Transactional() && !h.Control()
		if !h.Control() { // the seals of a link in the other direction are no producer's
			w.producers.Note(h.PID, h.MaxTimestamp, w.term.PID)
		}
		if keep && !w.alreadyOnTarget(h) {
			w.addUpToStop(h, b)
		}
		if w.stop.found || w.halted() || w.stopsAtHole(h.Next()) || w.stopsAtSeal(h) {
			return
		}
		w.advance(h, h.Next())
	}
	if fault != nil && w.refusal == nil {
		w.refuse(model.ReasonCorrupt, 0, fmt.Sprintf("from source offset %d on, and where the damage ends is not known: %v", w.at.src, fault))
	}
}

// advance moves the builder's cursor over batch h, up to source offset next.
func (w *batchBuilder) advance(h batch.Header, next int64) {
	w.at.src, w.at.srcEpoch = next, h.LeaderEpoch
}

// addBatch passes a batch through if only its header has to change, and otherwise rebuilds it. Under rules no batch passes through.
func (w *batchBuilder) addBatch(h batch.Header, b []byte) {
	singly := h.BaseOffset < w.singlyTo
	if w.run == nil && !singly && h.Passable(w.at.src) && w.limits.Admit(h) {
		w.emit(b, []model.Run{{Src: h.BaseOffset, N: int64(h.Count)}}, h, h.MaxTimestamp, formPass)
		return
	}
	w.rebuild(h, b)
}

// rebuild decodes a batch, drops the records before the cursor, and encodes the rest without offset holes and with CreateTime.
func (w *batchBuilder) rebuild(h batch.Header, b []byte) {
	if w.run != nil {
		w.applyRules(h, b)
		return
	}
	rs, err := w.codecs.AppendRecords(nil, b, w.at.src)
	if err != nil {
		w.refuseCorrupt(h, err)
		return
	}
	w.encodeAll(slices.DeleteFunc(rs, w.stop.excludes), h)
}

// encodeAll encodes records together, up to each hole if they keep their offsets, or one per batch while the lane searches for the
// one that the target rejects. h is the header of their first source batch.
func (w *batchBuilder) encodeAll(rs []batch.Record, h batch.Header) {
	singly := h.BaseOffset < w.singlyTo
	if !singly && !w.dense && !w.fills {
		w.encode(rs, h)
		return
	}
	for len(rs) > 0 && w.refusal == nil {
		n := 1
		for !singly && n < len(rs) && rs[n].Offset == rs[n-1].Offset+1 {
			n++
		}
		w.encode(rs[:n], h)
		rs = rs[n:]
	}
}

func (w *batchBuilder) refuseCorrupt(h batch.Header, err error) {
	w.refuse(model.ReasonCorrupt, h.Next(), fmt.Sprintf("source offsets %d to %d: %v", h.BaseOffset, h.Next()-1, err))
}

// encode makes batches of records, up to the first that the target would reject.
func (w *batchBuilder) encode(rs []batch.Record, h batch.Header) {
	good, err := batch.CheckRecords(rs, w.limits)
	if len(good) > 0 {
		w.encodeGood(good, h)
	}
	if err != nil && w.refusal == nil {
		w.refuse(refusalReason(err), rs[len(good)].Offset+1, err.Error())
	}
}

// encodeGood makes batches in the codec of h, each within the target's size limit.
func (w *batchBuilder) encodeGood(rs []batch.Record, h batch.Header) {
	built, err := w.codecs.Encode(rs, h.Codec(), w.limits.MaxBytes)
	if err != nil {
		w.refuseCorrupt(h, err)
		return
	}
	for _, part := range built {
		if w.refusal == nil {
			w.emitBuilt(h, part)
		}
	}
}

func (w *batchBuilder) emitBuilt(h batch.Header, part batch.Built) {
	if part.TooLarge {
		w.refuse(model.ReasonTooLarge, part.Runs[0].Src+1, fmt.Sprintf("record at source offset %d takes %d bytes, the target accepts %d",
			part.Runs[0].Src, len(part.Bytes), w.limits.MaxBytes))
		return
	}
	w.emit(part.Bytes, part.Runs, h, part.MaxTimestamp, formRebuild)
}

// emit stamps a batch with the producer id and its sequence, and notes where its records' source offsets jump.
func (w *batchBuilder) emit(raw []byte, runs []model.Run, h batch.Header, maxTS int64, f form) {
	if w.stopsAtHole(runs[len(runs)-1].Src) {
		return
	}
	batch.Stamp(raw, w.term.PID, w.term.Epoch, model.Seq(w.at.count))
	if err := batch.Check(raw, w.limits); err != nil {
		w.refuse(refusalReason(err), 0, fmt.Sprintf("source offset %d: %v", runs[0].Src, err))
		return
	}
	o := w.newOutgoing()
	*o = outgoing{lane: w.lane, raw: raw, count: w.at.count, srcEpoch: h.LeaderEpoch, maxTS: maxTS, form: f, fetched: w.chunk.at,
		srcFrom: runs[0].Src, final: h.BaseOffset < w.singlyTo, transactional: h.Transactional()}
	if f == formPass {
		o.buf = w.chunk.buf.hold() // raw points into the fetch response
	} else {
		o.buf = newBuffer(w.lane.m.budget, int64(len(raw)))
	}
	for _, r := range runs {
		if r.Src != w.at.planSrc {
			w.jumps = append(w.jumps, model.Jump{Count: w.at.count, Src: r.Src})
			w.at.jumps++
		}
		w.at.count += r.N
		w.at.planSrc = r.Src + r.N
		o.n += r.N
	}
	o.srcTo = w.at.planSrc
	o.srcEnd = w.at.planSrc
	o.needPlan = w.at.jumps
	w.out = append(w.out, o)
}

// newOutgoing allocates in growing groups: a fetch response can hold tens of thousands of batches.
func (w *batchBuilder) newOutgoing() *outgoing {
	if len(w.spare) == 0 {
		w.spare = make([]outgoing, min(1+len(w.out), 128))
	}
	o := &w.spare[0]
	w.spare = w.spare[1:]
	return o
}

// refuse ends the chunk at records that cannot be sent. next is the source offset after them, or 0 if no skip is suggested.
func (w *batchBuilder) refuse(r model.Reason, next int64, detail string) {
	w.refusal = &refusal{next: next, reason: r, detail: detail, limits: w.limits}
	w.refusal.limits.Now = 0
}

// form is how a batch goes to the target; it is counted in metrics.
type form int

const (
	formPass    form = iota // the compressed bytes as they came, with a patched header
	formRebuild             // decoded and encoded again
	formMerge               // several small batches, decoded and joined
	formCount
)

func (f form) String() string {
	switch f {
	case formPass:
		return "pass"
	case formMerge:
		return "merge"
	}
	return "rebuild"
}

// refusalReason returns the lane's reason for an error of batch.Check.
func refusalReason(err error) model.Reason {
	var r *batch.Refusal
	if errors.As(err, &r) {
		return r.Reason
	}
	return model.ReasonRefused
}

// alreadyOnTarget reports whether the target has a batch already. It is skipped like a marker.
func (w *batchBuilder) alreadyOnTarget(h batch.Header) bool {
	return len(w.prior) > 0 && slices.Contains(w.prior, h.PID)
}
