package pending

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
)

const (
	// A cut names up to uncoveredPerTopic producers of transaction version 1, for uncoveredFor after their last transaction.
	uncoveredPerTopic = 10
	uncoveredFor      = time.Minute
)

// describe returns a cut as it is stored.
func (s *search) describe(found cut.Cut, ends cut.Offsets) *Cut {
	// With whole seconds, an idle link stores one cut a second.
	c := &Cut{At: cmp.Or(s.reachedAt, s.stored.At).UTC().Truncate(time.Second), Selection: s.selection, Offsets: s.unsynced(found.Commits, ends),
		Passes: !found.Limits.Reach(found.Reached), Pending: Span{ID: s.writer.part.ID, Writer: s.writer.name, From: s.settled.offset, To: s.writer.end}}
	for _, part := range s.parts {
		name := nameOf(part)
		p := Partition{Topic: part.Topic, ID: part.ID, Number: part.Partition, From: ends[name], Limit: found.Limits[name], End: ends[name], LeftOut: found.LeftOut[name]}
		if r := s.readers[name]; r != nil {
			p.From = r.from
		}
		if !isOffsets(part) {
			c.Partitions = append(c.Partitions, p)
		}
	}
	for p := range s.lanes {
		if _, covered := ends[p]; !covered {
			c.Ignored = append(c.Ignored, p.Topic)
		}
	}
	slices.Sort(c.Ignored)
	c.Ignored = slices.Compact(c.Ignored)
	for topic, named := range s.uncovered {
		s.uncovered[topic] = xslices.Filter(named, func(p model.UncoveredProducer) bool { return c.At.Sub(p.SeenAt) <= uncoveredFor })
		for i, p := range s.uncovered[topic] {
			s.uncovered[topic][i].TransactionalID = cmp.Or(s.names.ids[p.ID], p.TransactionalID)
		}
	}
	maps.DeleteFunc(s.uncovered, func(_ string, named []model.UncoveredProducer) bool { return len(named) == 0 })
	c.Uncovered = maps.Clone(s.uncovered)
	return c
}

func (s *search) addUncovered(topic string, producer int64) {
	others := xslices.Filter(s.uncovered[topic], func(p model.UncoveredProducer) bool { return p.ID != producer })
	s.uncovered[topic] = append(others[max(len(others)-uncoveredPerTopic+1, 0):], model.UncoveredProducer{ID: producer, SeenAt: time.Now().UTC()})
}

// unsynced returns the offsets at which a failover would not resume their groups anyway.
func (s *search) unsynced(commits map[cut.Key]cut.Commit, ends cut.Offsets) (out []Offset) {
	bases := s.Bases.All()
	for k, c := range commits {
		base, known := bases[k.Group][checkpoint.Key{Topic: k.Topic, Partition: k.Number}]
		synced := known && (base.Source == c.Offset || base.Source > c.Offset && c.AtLeast)
		_, copied := ends[k.Partition]
		if synced && c.AtLeast {
			s.cutter.Drop(k)
		}
		if copied && !synced && c.Offset >= 0 && s.scope.Syncs(k.Group) {
			out = append(out, Offset{k.Group, k.Topic, k.Number, c.Offset, c.Metadata, c.AtLeast})
		}
	}
	slices.SortFunc(out, func(a, b Offset) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return out
}

// progressAfter describes what is pending beyond the newest cut.
func (s *search) progressAfter(c *Cut, ends cut.Offsets) Progress {
	out := Progress{LeftOut: make(map[string]int64), ReadAt: s.readAt, Bytes: s.pendingBytes(), Unreadable: s.unreadable}
	for _, p := range c.Partitions {
		for _, r := range p.LeftOut {
			out.LeftOut[p.Topic] += r.Records
		}
	}
	for p, r := range s.readers {
		if r.uncut > 0 {
			out.LeftOut[p.Topic] += r.uncut
		}
	}
	for topic, n := range s.inherited.LeftOut {
		out.LeftOut[topic] = max(out.LeftOut[topic], n)
	}
	s.waits = wait{}
	if time.Since(s.movedAt) > explainAfter {
		s.waits = s.waitsFor(ends)
		s.names.explain(s.waits, &out)
	}
	return out
}
