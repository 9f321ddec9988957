package cut

import (
	"maps"
	"slices"
)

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

// needPassed returns the commits that can no longer be left out, and may depend on passed records: a transaction may have consumed
// those, or a group have written them.
func (c *Cutter) needPassed(ends Offsets) (keys []Key) {
	if ends.Reach(c.passed) {
		return nil
	}
	for k, stored := range c.commits {
		if stored.seed == seedUnsure && !c.seedCopied || stored.seed != seedPlain && c.consumesPassed(stored.Commit, ends) {
			keys = append(keys, k)
		}
	}
	return keys
}

// Dependent returns a group for which cuts wait until the ends have reached the passed records, or "".
func (c *Cutter) Dependent(ends Offsets) (group string) {
	for _, k := range c.needPassed(ends) {
		group = max(group, k.Group) // the same one each time
	}
	for _, l := range c.logs {
		for _, e := range l.entries {
			for _, commit := range e.commits {
				if e.transactional() && c.consumesPassed(commit, ends) {
					group = max(group, commit.Group)
				}
			}
		}
	}
	return group
}

// Passed returns the partitions whose ends are below passed records, in order.
func (c *Cutter) Passed(ends Offsets) (names []string) {
	for p, to := range c.passed {
		if ends[p] < to {
			names = append(names, p.String())
		}
	}
	slices.Sort(names)
	return names
}
