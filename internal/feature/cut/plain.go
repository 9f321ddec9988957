package cut

import "maps"

// Pass says that a partition has only plain records from its end up to an offset. Cuts then do not wait for those records, but
// leave out the transactions that have consumed one. A restart forgets it.
func (c *Cutter) Pass(p Partition, plainTo int64) { c.passed[p] = plainTo }

// withPassed returns a copy of offsets that is raised over the passed records.
func (c *Cutter) withPassed(offsets Offsets) Offsets {
	out := maps.Clone(offsets)
	for p, to := range c.passed {
		out[p] = max(out[p], to)
	}
	return out
}

// consumesPassed reports whether a commit is beyond a passed record.
func (c *Cutter) consumesPassed(commit Commit, ends Offsets) bool {
	end := ends[commit.Partition]
	return end < c.passed[commit.Partition] && end < commit.Offset
}

// includesPassedInput returns the key of a commit that can no longer be left out, and may be that of a transaction which has
// consumed a passed record.
func (c *Cutter) includesPassedInput(ends Offsets) (_ Key, ok bool) {
	if len(c.passed) == 0 {
		return Key{}, false
	}
	for k, stored := range c.commits {
		if !stored.plain && c.consumesPassed(stored.Commit, ends) {
			return k, true
		}
	}
	return Key{}, false
}

// MissingInput returns a passed partition that cuts wait for, because a transaction may have consumed its records.
func (c *Cutter) MissingInput(ends Offsets) (_ Partition, ok bool) {
	for _, l := range c.logs {
		for _, e := range l.entries {
			for _, commit := range e.commits {
				if e.transactional() && c.consumesPassed(commit, ends) {
					return commit.Partition, true
				}
			}
		}
	}
	k, ok := c.includesPassedInput(ends)
	return k.Partition, ok
}
