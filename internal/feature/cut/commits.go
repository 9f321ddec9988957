package cut

import "maps"

// Key names a committed offset.
type Key struct {
	Group string
	Partition
}

// Commit is a committed offset. Offset is negative if it was deleted.
type Commit struct {
	Key
	Offset   int64
	Metadata string
	AtLeast  bool // see [Cutter.Seed]
}

// storedCommit is a key's newest commit below the limits, and the place of its newest transactional one in OffsetsTopic.
type storedCommit struct {
	Commit
	in   Partition
	at   int64
	seed seedState
}

// seedState says what is known of a fetched offset, which matters once records are passed.
type seedState uint8

const (
	notSeeded  seedState = iota
	seedSafe             // its group has no plain output that the target lacks
	seedUnsure           // it may have
	seedPlain            // its group has made a plain commit since
)

// store applies the commits of an entry.
func (c *Cutter) store(p Partition, e *entry) {
	for _, commit := range e.commits {
		if e.transactional() {
			c.commits[commit.Key] = storedCommit{Commit: commit, in: p, at: e.From}
			continue
		}
		switch stored, ok := c.commits[commit.Key]; {
		case !ok:
		case c.seeded && commit.Offset < stored.Offset:
			delete(c.commits, commit.Key)
		case c.seeded:
			stored.AtLeast = true
			if stored.seed != notSeeded {
				stored.seed = seedPlain
			}
			c.commits[commit.Key] = stored
		case e.of == nil: // a transaction of version 1 may have unread records
			stored.Commit = commit
			c.commits[commit.Key] = stored
		}
	}
}

// includedCommits adds to the stored commits those of included transactions above the limits.
func (c *Cutter) includedCommits() map[Key]Commit {
	out := make(map[Key]Commit, len(c.commits))
	for k, stored := range c.commits {
		out[k] = stored.Commit
	}
	for _, l := range c.logs {
		for _, e := range l.entries {
			if !e.transactional() || e.leftOut() {
				continue
			}
			for _, commit := range e.commits {
				out[commit.Key] = commit
			}
		}
	}
	return out
}

// Seed replaces the commits by offsets that were fetched before the first observation's high watermarks. It is for a caller that
// learns of plain commits in another way, since their output may be beyond a cut. From then on a plain commit only marks an offset
// as AtLeast, like these, or removes it by moving back. safe reports whether an offset depends on no plain output that is uncopied.
func (c *Cutter) Seed(fetched []Commit, safe func(Commit) bool) {
	c.seeded = true
	c.seedCopied = false
	clear(c.commits)
	clear(c.undecided)
	for _, commit := range fetched {
		commit.AtLeast = true
		stored := storedCommit{Commit: commit, seed: seedUnsure}
		if safe(commit) {
			stored.seed = seedSafe
		}
		c.commits[commit.Key] = stored
	}
}

// Drop removes a key from later cuts, until a transaction commits it again.
func (c *Cutter) Drop(k Key) { delete(c.commits, k) }

// Forget removes from later cuts the keys that no transaction has committed from these offsets of [OffsetsTopic] on.
func (c *Cutter) Forget(below Offsets) {
	maps.DeleteFunc(c.commits, func(_ Key, stored storedCommit) bool { return stored.at < below[stored.in] })
}
