package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// A patch is an object in repair/. It has the document of a commit, and holds records of damaged objects again, as the source still
// had them. It has the number of a commit in the same segment, with which it expires. It is outside the chain of hashes, so it serves
// every time that needs those records, and is written without holding up the writer.

// repaired is a fault that a repair has dealt with.
type repaired struct {
	part
	Lost []string `json:"lost,omitempty"` // what the source no longer had
}

func (c *commit) isPatch() bool { return strings.HasPrefix(c.object, patchFolder) }

func (a *Archive) listPatches(ctx context.Context) (names []string, _ error) {
	for o, err := range a.bucket.List(ctx, patchFolder, "") {
		if err != nil {
			return nil, err
		}
		names = append(names, o.Key)
	}
	return names, nil
}

// patchesOf returns those for the commits after one number up to another.
func patchesOf(names []string, after, last int64) []string {
	return xslices.Filter(names, func(name string) bool {
		n, ok := numberOf(patchFolder, name)
		return ok && after < n && n <= last
	})
}

// readPatches returns the usable ones, oldest first.
func (a *Archive) readPatches(ctx context.Context, names []string) (patches []*commit, _ error) {
	for _, name := range names {
		number, _ := numberOf(patchFolder, name)
		if p, err := a.commitIn(ctx, name, number); err == nil {
			patches = append(patches, p)
		} else if !Unusable(err) {
			return nil, err
		}
	}
	slices.SortStableFunc(patches, func(x, y *commit) int { return x.Time.Compare(y.Time) })
	return patches, nil
}

func (w *Writer) newPatch(number int64) *commit {
	return &commit{Head: Head{Archive: w.state.Archive, Number: number, ClusterID: w.state.ClusterID, Time: w.source.now().UTC()}}
}

func (a *Archive) createPatch(ctx context.Context, p *commit, blocks []byte) error {
	raw, _, err := encode(a.key, p)
	if err != nil {
		return err
	}
	return a.bucket.Create(ctx, objectName(patchFolder, p.Number)+"-"+rand.Text(), append(raw, blocks...))
}

// lostRange is offsets of a run, in its own extents or in those of a copy.
type lostRange struct {
	offsets
	of      kafka.Part
	run, in RunID
	object  part
	records int64 // -1 if it is not known

	patchedFrom int64 // to if nothing of it is patched
	why         cause // why the rest is not
}

// cause says why offsets are not patched. It is empty before they are tried.
type cause string

const (
	deleted    cause = "the source has deleted them"
	compacted  cause = "the source has compacted them"
	replaced   cause = "the topic was deleted, recreated or truncated"
	unselected cause = "the archive no longer selects the topic"
)

// findDamage compares the extents of the commits between two states with what the states say. before may be empty.
func (a *Archive) findDamage(ctx context.Context, before, after *State, first int64, bad map[part]bool) ([]*lostRange, error) {
	var wanted []lostRange
	ends := make(map[RunID]int64)
	for _, s := range []*State{after, before} { // a run that has ended between them is wanted as far as its extents go
		for _, name := range slices.Sorted(maps.Keys(s.Topics)) {
			for p, id := range s.Topics[name].Runs {
				run, old := s.Runs[id], cmp.Or(before.Runs[id], &Run{})
				want := func(in RunID, from, to int64) {
					if _, known := ends[in]; in != 0 && !known {
						ends[in] = math.MaxInt64
						wanted = append(wanted, lostRange{offsets: offsets{from, to}, of: kafka.Part{Topic: name, Partition: int32(p)}, run: id, in: in, records: -1})
					}
				}
				if first > before.Number { // without the state before, only what the source still had is known to belong here
					want(id, max(run.Start, run.Copies.Done.Until), run.Next)
				}
				want(id, max(run.From, old.Next), run.Next)
				for _, c := range []Copy{run.Copies.Done, run.Copies.Open} {
					if c.ID == old.Copies.Open.ID {
						c.Start = max(c.Start, old.Copies.Open.Next)
					}
					if c.ID != old.Copies.Done.ID {
						want(c.ID, c.Start, c.Next)
					}
				}
			}
		}
	}
	patches, err := a.listPatches(ctx)
	if err != nil {
		return nil, err
	}
	s, err := a.loadSegment(ctx, first, after.Number, patchesOf(patches, first, after.Number), ends, nil)
	if err != nil {
		return nil, err
	}
	var lost []*lostRange
	for _, w := range wanted {
		lost = append(lost, s.lostOf(w, bad, after.Number)...)
	}
	return lost, nil
}

// lostOf returns the parts of a range that are in no span, and the spans of its run that are in a bad block.
func (s *segment) lostOf(wanted lostRange, bad map[part]bool, last int64) (lost []*lostRange) {
	add := func(from, to, records int64, object part) {
		if r := wanted; from < to {
			r.offsets, r.records, r.object, r.patchedFrom = offsets{from, to}, records, object, to
			lost = append(lost, &r)
		}
	}
	commitBefore := func(lostBefore int) part {
		if lostBefore == 0 {
			return part{Object: objectName(commitFolder, last)}
		}
		return part{Object: objectName(commitFolder, s.lost[lostBefore-1])}
	}
	next := wanted.from
	for _, sp := range s.spans[wanted.in] {
		add(next, min(sp.from, wanted.to), -1, commitBefore(int(sp.lostBefore)))
		if sp.size > 0 && bad[s.blocks[sp.block].part()] {
			add(sp.from, s.endOf(wanted.in, sp), int64(sp.records), s.blocks[sp.block].part())
		}
		next = max(next, sp.to)
	}
	add(next, wanted.to, -1, commitBefore(len(s.lost)))
	return lost
}

// number returns that of a commit, a pack or a patch, and 0 for a state.
func (p part) number() int64 {
	for _, folder := range []string{commitFolder, packFolder, patchFolder} {
		if n, ok := numberOf(folder, p.Object); ok {
			return n
		}
	}
	return 0
}

// patch writes one for each segment of the ranges. Readers divide the commits at every stored state, also at an unusable one.
func (w *Writer) patch(ctx context.Context, ranges []*lostRange) error {
	segments, err := w.archive.bySegment(ctx, ranges)
	if err != nil {
		return err
	}
	for _, same := range segments {
		if err := w.patchSegment(ctx, same); err != nil {
			return err
		}
	}
	now, err := w.archive.bySegment(ctx, ranges)
	if len(now) > len(segments) { // only the writer of a full store adds a state among old commits
		return errors.New("old commits expired meanwhile: repeat the repair")
	}
	return err
}

func (a *Archive) bySegment(ctx context.Context, ranges []*lostRange) (map[int][]*lostRange, error) {
	states, _, err := a.outline(ctx)
	return xslices.Group(ranges, func(l *lostRange) int { i, _ := slices.BinarySearch(states, l.object.number()); return i }), err
}

// patchSegment reads the ranges from the source again, and stores those that it still has unchanged.
func (w *Writer) patchSegment(ctx context.Context, ranges []*lostRange) error {
	r, err := w.source.begin(ctx, w.state, expiry{})
	if err != nil {
		return err
	}
	lanes := r.provenLanes(ctx)
	r.commit = w.newPatch(ranges[0].object.number())
	p, packing := newPacker(ctx, w.archive, r.commit)
	for left := ranges; len(left) > 0 && err == nil; {
		left, err = r.readRanges(packing, p, lanes, left)
	}
	blocks, packErr := p.finish(packing)
	if err := cmp.Or(packErr, err); err != nil || !slices.ContainsFunc(ranges, func(l *lostRange) bool { return l.patchedFrom < l.to }) {
		return err
	}
	for _, l := range ranges {
		w.patched += l.to - l.patchedFrom
	}
	return w.archive.createPatch(ctx, r.commit, blocks)
}

// provenLanes returns the lanes by run, without those whose topic has no id and was recreated.
func (r *round) provenLanes(ctx context.Context) map[RunID]*lane {
	lanes := make(map[RunID]*lane)
	for _, l := range r.lanes {
		if l.compare && l.err == nil {
			f, err := r.source.cluster.ReadAt(ctx, l.part, l.Next-1, blockBytes, true)
			l.err = err
			if l.replaced(f.RecordBatches) {
				continue
			}
		}
		lanes[l.id] = l
	}
	return lanes
}

// readRanges reads one range of each run, and returns the others.
func (r *round) readRanges(ctx context.Context, p *packer, lanes map[RunID]*lane, ranges []*lostRange) (left []*lostRange, _ error) {
	var passes []*lane
	reading, firstExtent := make(map[RunID]*lostRange), len(r.commit.Extents)
	taken := make(map[RunID]bool)
	for _, lost := range ranges {
		switch l := lanes[lost.run]; {
		case l == nil && !r.source.selects(lost.of.Topic):
			lost.why = unselected
		case l == nil:
			lost.why = replaced
		case l.err != nil:
			return nil, fmt.Errorf("read %s: %w", l.part, l.err)
		case l.Start >= lost.to:
			lost.why = deleted
		case taken[lost.run]:
			left = append(left, lost)
		default:
			from := max(lost.from, l.Start)
			taken[lost.run], reading[lost.in] = true, lost
			passes = append(passes, &lane{id: lost.in, isCopy: true, part: l.part, leaderEpoch: l.leaderEpoch, stable: lost.to,
				Run: Run{From: from, Next: from, Began: r.commit.Time}})
		}
	}
	for queue := slices.Clone(passes); len(queue) > 0; {
		var err error
		if queue, err = r.fetchLanes(ctx, p, queue, time.Now().Add(longestRead)); err != nil {
			return nil, err
		}
	}
	for _, pass := range passes {
		switch lost := reading[pass.id]; {
		case pass.err != nil && !errors.Is(pass.err, errSlowCopy):
			return nil, fmt.Errorf("read %s: %w", pass.part, pass.err)
		case pass.err != nil || pass.thinned && pass.Records != lost.records:
			// The records that replaced the removed ones may be later than the time that is restored.
			lost.why = compacted
		default:
			lost.patchedFrom, lost.why = pass.From, deleted
			delete(reading, pass.id)
		}
	}
	for i := firstExtent; i < len(r.commit.Extents); i++ {
		if e := &r.commit.Extents[i]; reading[e.Run] != nil {
			e.Run = 0 // it still has its place in the block
		}
	}
	return left, nil
}

// neededBy reports whether a restore of a state, or of a later one, reads offsets of the range that are not patched.
func (l *lostRange) neededBy(s *State) bool {
	run := s.Runs[l.run]
	if run == nil || l.patchedFrom <= max(l.from, run.Start) {
		return false
	}
	return l.in == l.run && l.patchedFrom > run.Copies.Done.Until || l.in == run.Copies.Done.ID || l.in == run.Copies.Open.ID
}
