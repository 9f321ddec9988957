package cut

import (
	"maps"
	"testing"

	"lockstep/replicator/batch"
)

// feed appends batches of one record to partitions.
type feed struct {
	*Cutter
	ends Offsets
}

func newFeed() feed { return feed{New(func(string) bool { return true }), Offsets{{}: 0}} }

func (f feed) next(p Partition, attributes, epoch int16) batch.Header {
	f.ends[p]++
	return batch.Header{BaseOffset: f.ends[p] - 1, Count: 1, Attrs: attributes, Epoch: epoch}
}

func (f feed) add(p Partition, attributes, epoch int16) (uncovered bool) {
	return f.Add(p, f.next(p, attributes, epoch))
}

var offsets0 = Partition{OffsetsTopic, 0}

// commit writes an offset of the zero key: a plain one if the producer is 0.
func (f feed) commit(producer, offset int64) {
	h := f.next(offsets0, 0, 0)
	if producer > 0 {
		h.PID = producer
		h.Attrs = transactionalBit
	}
	f.addOffsets(offsets0, h, []Commit{{Offset: offset}}, false)
}

func (f feed) end(producer int64, epoch int16, committed bool) {
	h := f.next(offsets0, transactionalBit|controlBit, epoch)
	h.PID = producer
	f.addOffsets(offsets0, h, nil, committed)
}

// observe says that the source has what was added, and no open transaction.
func (f feed) observe() {
	o := f.Begin()
	o.Stable = maps.Clone(f.ends)
	o.High = maps.Clone(f.ends)
	f.Observe(o)
}

// The output of such a transaction may be unread, so its group would skip work.
func TestCutter_TakesNoNewOffsetOfVersion1(t *testing.T) {
	t.Parallel()
	f, output := newFeed(), Partition{"out", 0}
	f.Observe(Observation{Stable: Offsets{offsets0: 2}, High: Offsets{offsets0: 2}})
	for _, offset := range []int64{10, 20} {
		f.commit(1, offset)
		f.end(1, 0, true)
		f.add(output, transactionalBit, 0)
		if !f.add(output, transactionalBit|controlBit, 0) {
			t.Error("the producer counts as covered")
		}
	}
	if c, ok := f.Cut(f.ends); !ok || c.Commits[Key{}].Offset > 10 {
		t.Errorf("%t, %+v", ok, c)
	}
}

func TestCutter_BoundsTheRangesOfACut(t *testing.T) {
	t.Parallel()
	f, p := newFeed(), Partition{"mixed", 0}
	f.Observe(f.Begin())
	for range 50_000 {
		f.add(p, transactionalBit, 0)
		f.add(p, 0, 0)
	}
	if c, _ := f.Cut(f.ends); len(c.LeftOut[p]) != 50_000 {
		t.Errorf("the cut has %d ranges", len(c.LeftOut[p]))
	}
	f.add(p, transactionalBit, 0)
	if _, ok := f.Cut(f.ends); ok || f.bytes > 0 {
		t.Errorf("with one more there is a cut: %t, and %d bytes are kept", ok, f.bytes)
	}
}

func TestCutter_SeededTakesNoPlainCommit(t *testing.T) {
	t.Parallel()
	f := newFeed()
	f.Seed([]Commit{{Offset: 5}}, func(Commit) bool { return false })
	f.Observe(Observation{Stable: Offsets{offsets0: 100}})
	for _, step := range []struct {
		producer int64
		offset   int64
		want     Commit
	}{{0, 7, Commit{Offset: 5, AtLeast: true}}, {1, 9, Commit{Offset: 9}}, {0, 12, Commit{Offset: 9, AtLeast: true}}, {0, 2, Commit{}}} {
		f.commit(step.producer, step.offset)
		f.end(1, 1, true)
		if c, ok := f.Cut(f.ends); !ok || c.Commits[Key{}] != step.want {
			t.Errorf("after offset %d: %t, %+v", step.offset, ok, c.Commits)
		}
	}
}

func TestCutter_TheOrderOfTheRecordsDecides(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(f feed)
		committed bool
		want      int64
	}{
		"committed":                  {func(feed) {}, true, 20},
		"aborted":                    {func(feed) {}, false, 10},
		"a later plain commit":       {func(f feed) { f.commit(0, 15) }, true, 15},
		"a later transaction":        {func(f feed) { f.commit(2, 15); f.end(2, 1, true) }, true, 15},
		"a later aborted one":        {func(f feed) { f.commit(2, 15); f.end(2, 1, false) }, true, 20},
		"its own after a plain one":  {func(f feed) { f.commit(0, 15); f.commit(1, 30) }, true, 30},
		"an earlier one ends sooner": {func(f feed) { f.end(3, 1, true) }, true, 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFeed()
			f.observe()
			f.commit(4, 10)
			f.end(4, 1, true)
			f.commit(3, 5)
			f.commit(1, 20)
			c.meanwhile(f)
			f.end(1, 1, c.committed)
			f.end(3, 1, false)
			f.observe()
			if got, ok := f.Cut(f.ends); !ok || got.Commits[Key{}].Offset != c.want {
				t.Errorf("%t, %+v, want offset %d", ok, got.Commits, c.want)
			}
		})
	}
}

func TestCutter_OutlastsAMarkerThatCompactionRemoved(t *testing.T) {
	t.Parallel()
	f := newFeed()
	f.commit(1, 20)
	f.Observe(Observation{High: maps.Clone(f.ends)})
	if _, ok := f.Cut(f.ends); ok || !maps.Equal(f.Undecided(f.ends), Offsets{offsets0: 0}) {
		t.Errorf("while the transaction is open, there is a cut: %t; it waits for %v", ok, f.Undecided(f.ends))
	}
	f.ends[offsets0] = 50
	f.observe()
	if c, ok := f.Cut(f.ends); !ok || len(c.Commits) > 0 {
		t.Errorf("%t, %+v", ok, c)
	}
}

// A fetched offset does not say whether a transaction committed it.
func TestCutter_PassesRecordsOnlyIfNoSeededOffsetMayNeedThem(t *testing.T) {
	t.Parallel()
	key, input, other := Key{Group: "g"}, Partition{}, Partition{Topic: "other"}
	for name, c := range map[string]struct {
		passed      Partition
		safe        bool
		later       int16 // the attributes of a later commit; -1 for none
		cut, hasKey bool
	}{
		"its input":                     {input, true, -1, false, false},
		"its input, in a plain group":   {input, true, 0, true, false},
		"its input, in a transaction":   {input, true, transactionalBit, false, false},
		"its output, perhaps":           {other, false, -1, false, false},
		"its output, in a plain group":  {other, false, 0, true, false},
		"no output of a transaction":    {other, false, transactionalBit, true, true},
		"no output of a group, as said": {other, true, -1, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFeed()
			f.Seed([]Commit{{Key: key, Offset: 5}}, func(Commit) bool { return c.safe })
			f.Observe(Observation{Stable: Offsets{offsets0: 2}, High: Offsets{c.passed: 8}})
			f.Pass(c.passed, 8)
			if c.later >= 0 {
				f.addOffsets(offsets0, f.next(offsets0, c.later, 0), []Commit{{Key: key, Offset: 6}}, false)
				f.end(0, 1, true)
			}
			got, ok := f.Cut(f.ends)
			if _, hasKey := got.Commits[key]; ok != c.cut || hasKey != c.hasKey || ok != (f.Dependent(f.ends) == "") {
				t.Errorf("there is a cut: %t, with %v; it waits for group %q", ok, got.Commits, f.Dependent(f.ends))
			}
		})
	}
}

func TestCutter_AwaitsTheOffsetsOfAForgottenTransaction(t *testing.T) {
	t.Parallel()
	f := newFeed()
	f.commit(1, 20)
	f.Restart("its output was read")
	f.Observe(Observation{High: maps.Clone(f.ends)})
	f.end(1, 1, true)
	if c, ok := f.Cut(f.ends); ok && c.Commits[Key{}].Offset != 20 {
		t.Errorf("the cut has %+v", c.Commits)
	}
	f.observe()
	if c, ok := f.Cut(f.ends); !ok || c.Commits[Key{}].Offset != 20 {
		t.Errorf("%t, %+v", ok, c.Commits)
	}
}
