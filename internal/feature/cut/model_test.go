package cut

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// variant changes the design, to show that the model needs each of its parts.
type variant struct {
	withoutRule    int // counted from 1
	ignoresLosses  bool
	withoutWaiting bool // for the high watermarks after a restart
	coversNoGroup  bool
}

// stoppable has only plain records, and its lane may stop.
var stoppable = Partition{"in", 0}

// history reads a model source in random steps, and judges each cut by what the source knows.
type history struct {
	*modelSource
	variant
	cutter  *Cutter
	ends    Offsets
	stopped bool
	probed  int64

	ignoresNext bool // the offsets of that group

	observation              Observation
	stableToList, highToList []Partition

	included                map[*modelTransaction]bool // in the last cut
	cuts, noPrefix, passing int
	fault                   string
}

func runHistory(seed uint64, v variant) *history {
	h := &history{modelSource: newModelSource(rand.New(rand.NewPCG(seed, 0))), variant: v, ends: make(Offsets)}
	for _, p := range h.partitions {
		h.ends[p] = 0
	}
	h.ignoresNext = h.IntN(3) == 0
	h.cutter = New(func(group string) bool { return !v.coversNoGroup && h.covers(group) })
	if v.withoutRule > 0 {
		h.cutter.rules = slices.Delete(h.cutter.rules, v.withoutRule-1, v.withoutRule)
	}
	if h.IntN(4) == 0 {
		h.cutter.maxBytes = 10_000
	}
	slowness, removes, hangs, stops := 1+h.IntN(6), h.IntN(2) == 0, h.IntN(2) == 0, h.IntN(3) == 0
	for step := 0; step < 1500 && h.fault == ""; step++ {
		switch n := h.IntN(100); {
		case n < 5:
			h.writePlain()
		case n < 60:
			h.step()
		case n < 80:
			h.fetch(pick(h.Rand, h.partitions), 1+h.Int64N(12))
		case n < 82:
			h.cut()
		case n < 85 && removes:
			h.remove()
		case n == 85 && hangs && h.IntN(4) == 0:
			h.hang()
		case n == 86 && stops && h.IntN(3) == 0:
			h.stopped = !h.stopped
		case h.IntN(slowness) == 0:
			for range 1 + h.IntN(4) {
				h.list()
			}
		}
	}
	return h
}

func (h *history) covers(group string) bool {
	return group != uncoveredGroup && (group != "next" || !h.ignoresNext)
}

func (h *history) fetch(p Partition, offsets int64) {
	if p == stoppable && h.stopped {
		h.probed = min(h.high(p), max(h.probed, h.ends[p])+offsets)
		h.cutter.Pass(p, h.probed)
		return
	}
	end := min(h.stable(p), h.ends[p]+offsets)
	if p.Topic == OffsetsTopic {
		end = min(h.high(p), h.ends[p]+offsets)
	}
	for _, r := range h.logs[p][h.ends[p]:end] {
		r.missed = r.removed
		switch {
		case p.Topic == OffsetsTopic:
			h.cutter.addOffsets(p, r.Header, r.commits, r.commitMarker)
		case r.missed && !h.ignoresLosses:
			h.cutter.Restart("a loss")
		case r.missed || r.of != nil && !r.of.committed:
		case h.cutter.Add(p, r.Header) && r.PID != 4:
			h.fault = "a producer of version 2 is not covered"
		}
	}
	h.ends[p] = end
}

// list lists one offset of an observation.
func (h *history) list() {
	next := func(left *[]Partition) Partition {
		p := pick(h.Rand, *left)
		*left = slices.DeleteFunc(*left, func(other Partition) bool { return other == p })
		return p
	}
	if len(h.highToList) == 0 {
		h.observation = h.cutter.Begin()
		h.stableToList = slices.Clone(h.partitions)
		h.highToList = slices.Clone(h.partitions)
	}
	if len(h.stableToList) > 0 {
		p := next(&h.stableToList)
		h.observation.Stable[p] = h.stable(p)
		return
	}
	p := next(&h.highToList)
	h.observation.High[p] = h.high(p)
	if len(h.highToList) == 0 {
		h.cutter.Observe(h.observation)
	}
}

func (h *history) cut() (Cut, bool) {
	if h.withoutWaiting && h.cutter.floor != nil {
		h.cutter.floor.High = nil
	}
	c, ok := h.cutter.Cut(maps.Clone(h.ends))
	if !ok {
		return c, false
	}
	h.cuts++
	if c.Reached[stoppable] > c.Limits[stoppable] {
		h.passing++
	}
	if slices.ContainsFunc(h.partitions, func(p Partition) bool { return len(c.LeftOut[p]) > 1 }) {
		h.noPrefix++
	}
	if fault := h.judge(c); fault != "" {
		h.fault = fault
	}
	return c, true
}

// has takes a transaction's offsets to be where their marker is. Those of a group that is not covered count as its output does.
func (h *history) has(c Cut, r *modelRecord) bool {
	switch {
	case r.in.Topic != OffsetsTopic || r.of == nil:
	case !h.covers(r.of.task.key.Group):
		r = r.of.records[0]
	case r.of.offsetsMarker == nil:
		return false
	default:
		r = r.of.offsetsMarker
	}
	return r.BaseOffset < h.ends[r.in] && !slices.ContainsFunc(c.LeftOut[r.in], func(out Range) bool { return out.From <= r.BaseOffset && r.BaseOffset < out.To })
}

func (h *history) judge(c Cut) (fault string) {
	included, offsets := make(map[*modelTransaction]bool), make(map[Key]int64)
	for _, t := range h.committed { // after those that it needs
		if !slices.ContainsFunc(t.records, func(r *modelRecord) bool { return h.has(c, r) }) {
			if h.included[t] {
				return "a transaction of the previous cut is left out"
			}
			continue
		}
		included[t] = true
		if fault := h.judgeRecords(c, t); fault != "" {
			return fault
		}
		if slices.ContainsFunc(t.needs, func(needed *modelTransaction) bool { return !included[needed] }) {
			return "a transaction lacks one that it depends on"
		}
		if t.task != nil && t.consumedTo > h.ends[t.task.key.Partition] {
			return "a transaction lacks its input"
		}
		if t.task != nil {
			offsets[t.task.key] = t.consumedTo
		}
	}
	h.included = included
	for _, task := range h.tasks {
		if got := c.Commits[task.key].Offset; h.covers(task.key.Group) && (got != offsets[task.key] || got > c.Limits[task.key.Partition]) {
			return "a committed offset does not match the transactions"
		}
	}
	for p, end := range h.ends {
		if slices.ContainsFunc(h.logs[p][:end], func(r *modelRecord) bool { return !r.Transactional() && !h.has(c, r) }) {
			return "a plain record is left out"
		}
	}
	return ""
}

func (h *history) judgeRecords(c Cut, t *modelTransaction) (fault string) {
	for _, r := range t.records {
		switch {
		case !h.has(c, r):
			return "a transaction is partial"
		case r.missed && r.successor != nil && !h.has(c, r.successor):
			return "a compacted value lacks its successor"
		case r.missed && r.successor == nil && r.BaseOffset >= c.Commits[Key{"count", r.in}].Offset:
			return "a purged record is not consumed"
		}
	}
	return ""
}

// drain ends all transactions that do not hang, reads everything, and finishes three observations.
func (h *history) drain() {
	h.stopped = false
	for len(h.producers) > 0 {
		h.step()
		h.producers = slices.DeleteFunc(h.producers, func(p *modelProducer) bool { return p.open == nil })
	}
	for _, p := range h.partitions {
		h.fetch(p, h.high(p))
	}
	for range 6 * len(h.partitions) {
		h.list()
	}
}

const histories = 2000

func TestModel_EveryCutIsWhole(t *testing.T) {
	t.Parallel()
	cuts, noPrefix, passing, overflows := 0, 0, 0, 0
	for seed := range uint64(histories) {
		h := runHistory(seed, variant{})
		h.drain()
		last, ok := h.cut()
		if h.fault != "" {
			t.Fatalf("seed %d: %s", seed, h.fault)
		}
		if c := h.cutter; !ok || len(last.LeftOut) > 0 || c.bytes != 0 || len(c.transactions) > 0 {
			t.Fatalf("seed %d: an idle source has a cut: %t, without %v; %d bytes and %d transactions are kept", seed, ok, last.LeftOut, c.bytes, len(c.transactions))
		}
		cuts += h.cuts
		noPrefix += h.noPrefix
		passing += h.passing
		overflows += int(h.overflows)
	}
	t.Logf("%d cuts, %d of them no prefix, %d past a stopped lane; %d overflows of an epoch", cuts, noPrefix, passing, overflows)
	if min(cuts/5, noPrefix, passing*2, overflows) < histories {
		t.Error("the histories are too simple")
	}
}

func TestModel_FailsWithoutEachRule(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]variant{
		"input":                          {withoutRule: 1},
		"epochs":                         {withoutRule: 2},
		"markers":                        {withoutRule: 3},
		"undecided offsets":              {withoutRule: 4},
		"the wait for forgotten offsets": {coversNoGroup: true},
		"the restart after a loss":       {ignoresLosses: true},
		"the wait after a restart":       {withoutWaiting: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(histories) {
				if h := runHistory(seed, v); h.fault != "" {
					t.Logf("seed %d: %s", seed, h.fault)
					return
				}
			}
			t.Error("all cuts are right")
		})
	}
}
