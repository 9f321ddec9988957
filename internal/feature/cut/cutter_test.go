package cut

import (
	"testing"

	"lockstep/replicator/batch"
)

// feed appends batches of one record to partitions.
type feed struct {
	*Cutter
	ends Offsets
}

func (f feed) add(p Partition, attributes, epoch int16, commits ...Commit) (uncovered bool) {
	f.ends[p]++
	return f.Add(p, batch.Header{BaseOffset: f.ends[p] - 1, Count: 1, Attrs: attributes, Epoch: epoch}, commits)
}

// The output of such a transaction may be unread, so its group would skip work.
func TestCutter_TakesNoNewOffsetOfVersion1(t *testing.T) {
	t.Parallel()
	f, p := feed{New(), make(Offsets)}, Partition{OffsetsTopic, 0}
	f.Observe(Observation{Stable: Offsets{p: 2}, High: Offsets{p: 2}})
	for _, offset := range []int64{10, 20} {
		f.add(p, transactionalBit, 0, Commit{Offset: offset})
		if !f.add(p, transactionalBit|controlBit, 0) {
			t.Error("the producer counts as covered")
		}
	}
	if c, ok := f.Cut(f.ends); !ok || c.Commits[Key{}].Offset > 10 {
		t.Errorf("%t, %+v", ok, c)
	}
}

func TestCutter_BoundsTheRangesOfACut(t *testing.T) {
	t.Parallel()
	f, p := feed{New(), make(Offsets)}, Partition{"mixed", 0}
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
	f, p := feed{New(), make(Offsets)}, Partition{OffsetsTopic, 0}
	f.Seed([]Commit{{Offset: 5}})
	f.Observe(Observation{Stable: Offsets{p: 100}})
	for _, step := range []struct {
		attributes int16
		offset     int64
		want       Commit
	}{{0, 7, Commit{Offset: 5, AtLeast: true}}, {transactionalBit, 9, Commit{Offset: 9}}, {0, 12, Commit{Offset: 9, AtLeast: true}}, {0, 2, Commit{}}} {
		f.add(p, step.attributes, 0, Commit{Offset: step.offset})
		if c, ok := f.Cut(f.ends); !ok || c.Commits[Key{}] != step.want {
			t.Errorf("after offset %d: %t, %+v", step.offset, ok, c.Commits)
		}
	}
}
