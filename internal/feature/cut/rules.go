package cut

import "slices"

// rule calls exclude for the transactions that depend on one that is left out.
type rule func(c *Cutter, exclude func(*transaction))

// markKnown marks the transactions with a record below a last stable offset. They had ended before the observation's high
// watermarks were listed, and those have been read.
func (c *Cutter) markKnown(stable Offsets) {
	for p, l := range c.logs {
		end := stable[p]
		for _, e := range l.entries {
			if e.of != nil && e.From < end {
				e.of.known = true
			}
		}
	}
}

// leaveOut marks the transactions that may have unread records, and all that depend on them.
func (c *Cutter) leaveOut() {
	for _, t := range c.transactions {
		t.leftOut = !t.known && !t.version1
	}
	changed := true
	exclude := func(t *transaction) {
		if t != nil && !t.leftOut && !t.version1 {
			t.leftOut = true
			changed = true
		}
	}
	for changed {
		changed = false
		for _, apply := range c.rules {
			apply(c, exclude)
		}
	}
}

// firstLeftOut returns the limits of the partitions that have left-out records.
func (c *Cutter) firstLeftOut() Offsets {
	first := make(Offsets)
	for p, l := range c.logs {
		if i := slices.IndexFunc(l.entries, func(e entry) bool { return e.leftOut() && !e.marker }); i >= 0 {
			first[p] = l.entries[i].From
		}
	}
	return first
}

// followInput excludes a transaction that commits an offset beyond a left-out record: it has consumed that record.
func (c *Cutter) followInput(exclude func(*transaction)) {
	first := c.firstLeftOut()
	for _, l := range c.logs {
		for _, e := range l.entries {
			for _, commit := range e.commits {
				if limit, ok := first[commit.Partition]; ok && commit.Offset > limit {
					exclude(e.of)
				}
			}
		}
	}
}

// followEpochs excludes the later transactions of a producer.
func (c *Cutter) followEpochs(exclude func(*transaction)) {
	first := make(map[int64]int16)
	for _, t := range c.transactions {
		if epoch, ok := first[t.producer]; t.leftOut && (!ok || t.epoch < epoch) {
			first[t.producer] = t.epoch
		}
	}
	for _, t := range c.transactions {
		if epoch, ok := first[t.producer]; ok && t.epoch > epoch {
			exclude(t)
		}
	}
}

// followMarkers excludes a transaction with a record after the marker of a left-out one. Its producer may have taken over the
// other's task, with its state and its committed offsets.
func (c *Cutter) followMarkers(exclude func(*transaction)) {
	for _, l := range c.logs {
		after := false
		for _, e := range l.entries {
			if e.marker {
				after = after || e.leftOut()
			} else if after {
				exclude(e.of)
			}
		}
	}
}
