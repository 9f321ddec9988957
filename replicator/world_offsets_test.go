package replicator

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

// sameOffsetsCase has every kind of fault, so offsets may shift. Records stay exactly once, and the shift is reported. It is
// never below zero where markers are allowed and within the budget.
func sameOffsetsCase() featureCase {
	return featureCase{
		name: "same offsets", use: func(u *uses) { u.sameOffsets = true },
		reaches: []string{"padded", "padding sealed", "term continued", "sealed at a hole", "hole filled", "hole markers denied", "shifted"},
		faults:  []fault{faultHolePassed, faultContinuedEndsClean, faultMarkersTrusted},
	}
}

// plainOffsetsCase has only the faults that must not shift an offset.
func plainOffsetsCase() featureCase {
	return featureCase{
		name: "same offsets in plain topics", use: func(u *uses) { *u = uses{sameOffsets: true, plain: true} },
		reaches: []string{"padded", "term continued", "duplicate of another writer"},
	}
}

// sameOffsets is offsets: preserve.
type sameOffsets struct {
	noFeature
	w *world
	// toggled says that some processes start with offsets: map.
	toggled bool
}

func newSameOffsets(w *world) feature {
	for i, s := range w.sources {
		if !w.traits.manyRecords && !w.traits.uses.adoption {
			s.start = int64(w.choose.pick(3) * w.choose.pick(5))
			s.end = s.start
		}
		w.targets[i].maxPadding = 2
	}
	return &sameOffsets{w: w, toggled: !w.traits.uses.plain && w.choose.pick(5) == 4}
}

// settleOffsets takes out of a plain run what shifts offsets, and gives some runs without other features several workers.
func (t *traits) settleOffsets(seed uint64) {
	if t.uses.sameOffsets {
		t.uses.rules = false
		t.workers = seed%4 == 1 && !t.aged
	}
	if t.uses.plain {
		t.strangers, t.truncations, t.wiped, t.compacted, t.trims = false, false, false, false, false
	}
}

func hasHoles(t traits) bool { return !t.uses.plain }

func (f *sameOffsets) steps() []worldStep {
	return []worldStep{
		{name: "ten minutes pass", weight: 2, do: f.stepLater},
		{name: "killed with batches in flight", weight: 6, do: f.stepKill},
	}
}

func (f *sameOffsets) stepLater(w *world) {
	if p, ok := w.pickProc(owns); ok && p.m.opt.PreserveOffsets {
		w.now = w.now.Add(denseAfter)
		p.m.drainer.makeDense(context.Background())
	}
}

func (f *sameOffsets) stepKill(w *world) {
	p, ok := w.pickProc(owns)
	if !ok {
		return
	}
	i := w.pickLane()
	p.work(i)
	if !p.alive {
		return
	}
	w.sources[i].append(-1, 2)
	w.sources[i].append(-1, 1)
	p.sendAll(i)
	p.end("killed")
	w.startProc(p.owner)
}

// sendAll fetches, and sends as much as the lane may. The broker handles none of it yet.
func (p *proc) sendAll(i int) {
	p.fetch(i, 4)
	p.finishTask("plan")
	for p.alive && (p.send(i) || p.finishMerges()) {
		continue
	}
}

func (f *sameOffsets) configure(_ *proc, opt *Options) {
	opt.PreserveOffsets = !f.toggled || f.w.choose.pick(2) == 0
}

func (f *sameOffsets) restless(*proc, int) string { return "" }

func (f *sameOffsets) opened(t *target, o storedOpening) {
	switch {
	case o.Continued:
		f.w.reach("term continued")
		t.continued = true
	case o.ShiftCause == model.ShiftHoles:
		f.w.reach("sealed at a hole")
	case o.Provisional && o.PadTo > 0 && t.sealed > 0:
		f.w.reach("padding sealed")
	}
	if t.padded && !o.Provisional { // the source's start may have moved
		f.w.reach("padded")
		t.origin = o.Origin.Src
	}
	t.padded = o.Provisional && o.PadTo > 0
}

func (f *sameOffsets) appended(t *target, b stored) {
	if t.holdsPadding() && !f.w.lost {
		f.w.failf("%s: offset %d holds a copy, and the padding is not deleted", t.lane, b.BaseOffset)
	}
	w := f.w
	fills := w.way == term.WayDirect && !t.refusedMarkers && !f.toggled && !w.traits.uses.adoption && !w.traits.manyRecords
	for _, r := range b.recs {
		switch src := w.truths[r.id].off; {
		case w.traits.uses.plain && src != r.off:
			w.failf("%s: source record %d of a plain topic stands at %d", t.lane, src, r.off)
		case fills && r.off < src && src-r.off <= model.MaxMarkers:
			w.failf("%s: source record %d stands below that, at %d", t.lane, src, r.off)
		}
	}
}

// judge checks that no shifted copy is reported as equal, and that a failover leaves no padding.
func (f *sameOffsets) judge(i int, st offsetsync.LaneState) {
	t, shift := f.w.targets[i], st.Shift()
	if shift.By != 0 {
		f.w.reach("shifted")
		return
	}
	for _, c := range t.living() {
		if c.at != c.off && t.start <= c.at && c.at < st.Cursor.Dst && max(c.at, c.off) >= shift.EqualFrom {
			f.w.failf("%s is reported as equal from offset %d on, and source record %d stands at %d", t.lane, shift.EqualFrom, c.off, c.at)
		}
	}
}

func isPadding(h batch.Header) bool { return h.MaxTimestamp == -1 }

func (t *target) holdsPadding() bool {
	return slices.ContainsFunc(t.log, func(b stored) bool { return isPadding(b.Header) })
}

// appendPadding is append for a batch whose records do not matter.
func (t *target) appendPadding(h batch.Header, raw []byte, first, last int32) int64 {
	if t.shut || !t.padded {
		t.w.failf("%s: offset %d holds padding, after the lane was opened or shut", t.lane, t.end)
	}
	b := stored{Header: h, raw: slices.Clone(raw)}
	b.BaseOffset = t.end
	binary.BigEndian.PutUint64(b.raw, uint64(t.end))
	t.put(b)
	t.remember(h, first, last)
	return b.BaseOffset
}

// producePadding sends a batch on a connection of its own. The batch may arrive late, and its response may be lost.
func (p *proc) producePadding(_ context.Context, part kafka.Part, raw []byte) (int64, error) {
	w, t := p.w, p.w.targetOf(part)
	if h, _ := batch.Parse(raw); h.Count > t.maxPadding {
		return -1, refused(kerr.MessageTooLarge)
	}
	r := &request{t: t, raw: raw, err: errCut}
	c := &conn{p: p, queue: []*request{r}}
	w.abandon(c)
	p.step("pad")
	if !w.healing && w.choose.pick(8) == 7 {
		return -1, errCut
	}
	if len(c.queue) > 0 {
		c.handle()
	}
	p.step("pad response")
	t.hw = t.end
	return r.base, r.err
}

// hasDelayedBatch reports whether a batch that arrived after a recovery had read the log is still unknown to a lane that may send
// its sequences. No sweep comes in between: see stepSweep.
func (w *world) hasDelayedBatch(i int) bool {
	t := w.targets[i]
	return slices.ContainsFunc(w.alive(true), func(p *proc) bool {
		l := p.lane(i)
		return l != nil && (l.padding.Load() || t.padded && p.has("enter") || l.phase.open() && l.dense.continued && t.delayedTo > l.landing.cursor.Dst)
	})
}
