package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/offsetsync"
)

// groupOffset is a group's committed offset in a source partition. group is "" for the offsets of useLaneEnds.
type groupOffset struct {
	group string
	checkpoint.Key
	src int64
}

// resumable replaces committed offsets by those at which a failover would resume the groups.
func (s *Sides) resumable(ctx context.Context, p checkpoint.Picture) (checkpoint.Picture, error) {
	if err := s.View.Barrier(ctx); err != nil {
		return p, err
	}
	o := checkpoint.ResumeOptions{Filter: s.Filter, Selects: s.Copied, Lanes: checkpoint.StoredLanes(s.View)}
	if s.Bases != nil {
		o.Bases = s.Bases()
	}
	return checkpoint.Resumable(ctx, s.Source, p, o)
}

// committedOffsets returns the sorted committed offsets in copied topics, and the number of those in other topics. Groups and
// offsets that cannot be read become findings.
func committedOffsets(p checkpoint.Picture, copied func(topic string) bool, f *findings) (out []groupOffset, elsewhere int) {
	for name, g := range p.Groups {
		if !g.Supported() {
			continue
		}
		for k, c := range g.Offsets {
			if !copied(k.Topic) {
				elsewhere++
				continue
			}
			out = append(out, groupOffset{name, k, c.Offset})
		}
		for k, err := range g.Unstable {
			switch {
			case !copied(k.Topic):
			case errors.Is(err, kerr.UnstableOffsetCommit):
				f.add(Warning, name, k.String(), fmt.Sprintf("an open transaction is about to change the committed offset: %v", err))
			default:
				f.add(Warning, name, k.String(), fmt.Sprintf("there is no offset to resume at yet: %v", err))
			}
		}
	}
	for name, err := range p.Failed {
		f.add(NotRun, name, "", fmt.Sprintf("the group cannot be read on the source: %v", err))
	}
	if p.Partial != nil {
		f.add(NotRun, "", "", fmt.Sprintf("some groups of the source may be missing: %v", p.Partial))
	}
	sortOffsets(out)
	return out, elsewhere
}

// translationCounts counts committed offsets by their translation: exact, to the next copied record (holes), or from before
// the first copied record (before).
type translationCounts struct{ exact, holes, before int }

// translate returns the committed offsets around which records can be compared, and adds a finding for each of the others. An
// offset before the mirror's first record is returned, but gets a warning too.
func translate(ps []groupOffset, lanes map[checkpoint.Key]Lane, f *findings) (translatable []groupOffset, n translationCounts) {
	for _, p := range ps {
		l, ok := lanes[p.Key]
		switch {
		case !ok:
			f.add(Failed, p.group, p.String(), "nothing of the partition has been copied: the group would have no committed offset on the target")
			continue
		case l.Fault != nil:
			f.add(Failed, p.group, p.String(), fmt.Sprintf("source offset %d cannot be translated: %v", p.src, l.Fault))
			continue
		}
		switch t := l.Map.Translate(max(p.src, l.SrcStart)); t.Kind {
		case offsetsync.Ahead:
			f.add(Warning, p.group, p.String(), fmt.Sprintf("the group is %d offsets ahead of what has been copied, and would resume at the end of the copy", t.Off))
			continue
		case offsetsync.BeforeStart:
			if l.Map.Unmapped(t) {
				f.add(Warning, p.group, p.String(), "the offset map of the adopted topic does not reach back to the group: it would resume at the target's log start")
				continue
			}
			f.add(Warning, p.group, p.String(), fmt.Sprintf("%d offsets from %d on are on the source only: the group would miss them", t.Off, max(p.src, l.SrcStart)))
			n.before++
		case offsetsync.Hole:
			n.holes++
		case offsetsync.Exact:
			n.exact++
		}
		translatable = append(translatable, p)
	}
	return translatable, n
}

// sample returns at most n of the sorted offsets ps, in order, spread evenly over as many groups as possible. The same seed
// picks the same offsets.
func sample(ps []groupOffset, seed uint32, n int) []groupOffset {
	if len(ps) <= n {
		return ps
	}
	groups := byGroup(ps)
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	r.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	for _, g := range groups {
		r.Shuffle(len(g), func(i, j int) { g[i], g[j] = g[j], g[i] })
	}
	var out []groupOffset
	for round := 0; len(out) < n; round++ {
		for _, g := range groups {
			if round < len(g) && len(out) < n {
				out = append(out, g[round])
			}
		}
	}
	sortOffsets(out)
	return out
}

func sortOffsets(ps []groupOffset) {
	slices.SortFunc(ps, func(a, b groupOffset) int { return cmp.Or(cmp.Compare(a.group, b.group), a.Key.Compare(b.Key)) })
}

// byGroup splits sorted offsets into one new slice per group.
func byGroup(ps []groupOffset) (out [][]groupOffset) {
	for len(ps) > 0 {
		n := 1
		for n < len(ps) && ps[n].group == ps[0].group {
			n++
		}
		out = append(out, slices.Clone(ps[:n]))
		ps = ps[n:]
	}
	return out
}
