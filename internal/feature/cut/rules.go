package cut

import "slices"

// rule calls exclude for the transactions that depend on one that is left out.
type rule func(c *Cutter, ends Offsets, exclude func(*transaction))

// markKnown marks the transactions that had ended before an observation's high watermarks were listed, which have been read. They have
// a record below a last stable offset, or a marker in [OffsetsTopic] below an earlier high watermark.
func (c *Cutter) markKnown(o Observation) {
	for p, l := range c.logs {
		end := o.Stable[p]
		if p.Topic == OffsetsTopic {
			end = max(end, o.earlier[p])
		}
		for _, e := range l.entries {
			if e.of != nil && e.From < end {
				e.of.known = true
			}
		}
	}
}

// leaveOut marks the transactions that may have unread records, and all that depend on them.
func (c *Cutter) leaveOut(ends Offsets) {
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
			apply(c, ends, exclude)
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

// followInput excludes a transaction that commits an offset beyond a left-out or passed record: it has consumed that record.
func (c *Cutter) followInput(ends Offsets, exclude func(*transaction)) {
	first := c.firstLeftOut()
	for _, l := range c.logs {
		for _, e := range l.entries {
			for _, commit := range e.commits {
				if limit, ok := first[commit.Partition]; ok && commit.Offset > limit || c.consumesPassed(commit, ends) {
					exclude(e.of)
				}
			}
		}
	}
}

// followEpochs excludes the later transactions of a producer.
func (c *Cutter) followEpochs(_ Offsets, exclude func(*transaction)) {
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
func (c *Cutter) followMarkers(_ Offsets, exclude func(*transaction)) {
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

// followUndecided excludes a transaction whose marker in [OffsetsTopic] has not been read. Its offsets do not count until then.
func (c *Cutter) followUndecided(_ Offsets, exclude func(*transaction)) {
	for _, open := range c.undecided {
		for _, u := range open {
			exclude(c.transactions[identity{u.PID, u.Epoch}])
		}
	}
}
