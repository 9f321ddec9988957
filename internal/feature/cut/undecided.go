package cut

import (
	"maps"
	"slices"

	"lockstep/replicator/batch"
)

// OffsetsTopic is read with read_uncommitted: all applications of a cluster share its partitions, and the open transaction of one
// must not hide the commits of the others. So a transaction's batch waits here for its marker, and then counts as if it had been
// written there.

// undecided is a transaction's batch in [OffsetsTopic] whose marker has not been read.
type undecided struct {
	batch.Header
	commits []Commit
	later   map[Key]Commit // the newest commits of its keys that follow it and have taken effect, so that they replace its own
}

// AddOffsets takes the next batch or marker of a partition of [OffsetsTopic], read with read_uncommitted.
func (c *Cutter) AddOffsets(codecs *batch.Codecs, p Partition, h batch.Header, raw []byte) (err error) {
	var marker batch.Marker
	var commits []Commit
	switch {
	case h.Count == 0: // compaction has removed its records; those of a marker go after its transaction's
	case h.Control():
		marker, err = batch.ParseMarker(h, raw)
	default:
		commits, err = ReadCommits(codecs, h, raw)
	}
	if err == nil {
		c.addOffsets(p, h, commits, marker.Commit)
	}
	return err
}

func (c *Cutter) addOffsets(p Partition, h batch.Header, commits []Commit, committed bool) {
	switch {
	case h.Control():
		c.decide(p, h, committed)
	case len(commits) == 0:
	case h.Transactional():
		c.undecided[p] = append(c.undecided[p], undecided{Header: h, commits: commits})
	default:
		c.overtake(p, h.BaseOffset, commits)
		c.add(p, h, entry{Range: rangeOf(h), commits: commits})
	}
}

// decide ends the batches of a marker's producer.
func (c *Cutter) decide(p Partition, marker batch.Header, committed bool) {
	var ended []undecided
	c.undecided[p] = slices.DeleteFunc(c.undecided[p], func(u undecided) bool {
		if u.PID == marker.PID && committed {
			ended = append(ended, u)
		}
		return u.PID == marker.PID
	})
	for _, u := range ended {
		c.overtake(p, u.BaseOffset, u.commits)
		c.add(p, u.Header, entry{Range: rangeOf(marker), commits: u.commits, writtenAt: u.BaseOffset})
		if len(u.later) > 0 {
			c.add(p, batch.Header{}, entry{Range: rangeOf(marker), commits: slices.Collect(maps.Values(u.later))})
		}
	}
	c.Add(p, marker)
}

// overtake notes commits that take effect before those of earlier batches. On a broker, the order of the records decides, not that
// of the markers.
func (c *Cutter) overtake(p Partition, at int64, commits []Commit) {
	for i := range c.undecided[p] {
		u := &c.undecided[p][i]
		for _, commit := range commits {
			if u.BaseOffset < at && slices.ContainsFunc(u.commits, func(own Commit) bool { return own.Key == commit.Key }) {
				if u.later == nil {
					u.later = make(map[Key]Commit)
				}
				u.later[commit.Key] = commit
			}
		}
	}
}

// dropUnmarked forgets the batches whose markers compaction has removed unread, after it had removed those batches. The ends
// must have reached the high watermarks that were listed after stable.
func (c *Cutter) dropUnmarked(stable Offsets) {
	for p, open := range c.undecided {
		c.undecided[p] = slices.DeleteFunc(open, func(u undecided) bool { return u.BaseOffset < stable[p] })
	}
}

// mayBeForgotten reports whether a batch commits offsets that cuts have, in a transaction whose other records may have been read
// before the last restart. Nothing would then leave those out.
func (c *Cutter) mayBeForgotten(p Partition, at int64, commits []Commit, ends Offsets) bool {
	return c.floor != nil && at < c.floor.High[p] && slices.ContainsFunc(commits, func(commit Commit) bool {
		_, copied := ends[commit.Partition]
		return copied && c.covers(commit.Group)
	})
}

// lacksForgotten reports whether a cut would lack such commits.
func (c *Cutter) lacksForgotten(ends Offsets) bool {
	for p, l := range c.logs {
		if p.Topic == OffsetsTopic && slices.ContainsFunc(l.entries, func(e entry) bool { return e.leftOut() && c.mayBeForgotten(p, e.writtenAt, e.commits, ends) }) {
			return true
		}
	}
	for p, open := range c.undecided {
		if slices.ContainsFunc(open, func(u undecided) bool { return c.mayBeForgotten(p, u.BaseOffset, u.commits, ends) }) {
			return true
		}
	}
	return false
}

// Undecided returns, for partitions of [OffsetsTopic], the first offset of an open transaction that cuts wait for.
func (c *Cutter) Undecided(ends Offsets) Offsets {
	first := make(Offsets)
	for p, open := range c.undecided {
		for _, u := range slices.Backward(open) {
			if t := c.transactions[identity{u.PID, u.Epoch}]; t != nil && t.known || c.mayBeForgotten(p, u.BaseOffset, u.commits, ends) {
				first[p] = u.BaseOffset
			}
		}
	}
	return first
}
