package replicator

import (
	"context"
	"errors"
	"slices"
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

func adoptionCase() featureCase {
	return featureCase{
		name: "adoption", use: func(u *uses) { u.adoption = true },
		reaches: []string{"adopted", "adopted with missing records", "adopted after a second match", "other program is active",
			"other program writes after a match", "empty target checked"},
		faults: []fault{faultMatchNotRechecked},
	}
}

// otherProgram has copied the first lane before the link starts, and may continue until a marker is in the mirror. The link
// adopts its copy automatically. In production [Adopting.Prepare] compares records; here the match comes from the program's
// actual writes.
type otherProgram struct {
	noFeature
	w       *world
	copies  []placed // they count as the link's once they are adopted
	matches int
	adopted bool
}

const otherProducer = 50

func newOtherProgram(w *world) feature { return &otherProgram{w: w} }

func (o *otherProgram) steps() []worldStep {
	return []worldStep{{name: "other program copies", weight: 8, do: o.stepCopy}}
}

func (o *otherProgram) configure(p *proc, opt *Options) {
	for len(o.copies) == 0 { // before the first process
		o.stepCopy(o.w)
		o.w.replicate()
	}
	opt.Adopting = Adopting{Automatic: true, Prepare: func(_ context.Context, reqs []MatchRequest) []PreparedMatch { return o.prepare(p, reqs) }}
}

// stepCopy copies a batch's worth of committed records, and loses one now and then.
func (o *otherProgram) stepCopy(w *world) {
	s, t := w.sources[0], w.targets[0]
	if o.adopted || t.shut || t.start == t.end && len(o.copies) > 0 || slices.ContainsFunc(t.log, func(b stored) bool { return b.Control() }) {
		return
	}
	s.append(-1, 1+w.choose.pick(3))
	b := stored{Header: batch.Header{BaseOffset: t.end, PID: otherProducer, BaseSeq: int32(len(o.copies))}, contents: make(map[int64]content)}
	for _, tr := range w.truths {
		if tr.lane != s.lane || tr.off < o.next() || tr.off >= s.stable() || !tr.committed || !s.holds(rec{tr.off, tr.id}) || w.choose.pick(8) == 7 {
			continue
		}
		at := t.end + int64(len(b.recs))
		b.recs, o.copies = append(b.recs, rec{at, tr.id}), append(o.copies, placed{tr, at})
		b.contents[tr.id], b.MaxTimestamp = content{recordValue(tr.id, clearSecret), tr.timestamp}, max(b.MaxTimestamp, tr.timestamp)
	}
	if len(b.recs) == 0 {
		return
	}
	b.LastOffsetDelta = int32(len(b.recs) - 1)
	b.seal()
	t.put(b)
	if o.matches > 0 {
		w.reach("other program writes after a match")
	}
}

// next is the source offset after the program's last copy.
func (o *otherProgram) next() int64 {
	if len(o.copies) == 0 {
		return 0
	}
	return o.copies[len(o.copies)-1].off + 1
}

// prepare sees only now and then that the program is active.
func (o *otherProgram) prepare(p *proc, reqs []MatchRequest) (out []PreparedMatch) {
	p.step("check for other producers")
	for _, req := range reqs {
		switch {
		case !o.w.healing && o.w.choose.pick(5) == 0:
			o.w.reach("other program is active")
			out = append(out, PreparedMatch{Err: ErrWriterActive})
		case req.Empty && req.Lane.Partition == 0: // the mirror has deleted the copies, and the program has stored its progress
			out = append(out, PreparedMatch{ResumeAt: o.next()})
		case req.Empty:
			o.w.reach("empty target checked")
			out = append(out, PreparedMatch{})
		default:
			out = append(out, PreparedMatch{Run: func(context.Context) (Match, error) {
				p.step("compare records")
				return o.match(o.w.targets[req.Lane.Partition])
			}})
		}
	}
	return out
}

// match maps the copies below the high watermark.
func (o *otherProgram) match(t *target) (Match, error) {
	if t.part.Partition > 0 {
		return Match{}, ErrUnmatched
	}
	o.matches++
	first := o.copies[0]
	m := Match{Match: model.Match{MappedFrom: first.off, ResumeAt: first.off, TargetEnd: t.hw}, Map: offsetsync.NewMap(first.off, first.at)}
	var err error
	for _, c := range o.copies {
		if c.at >= t.hw {
			break
		}
		if c.off > m.ResumeAt {
			m.Notes = append(m.Notes, model.MatchNote{Kind: model.NoteMissing, Source: [2]int64{m.ResumeAt, c.off}})
		}
		err, m.ResumeAt = errors.Join(err, m.Map.Append(model.Span{Src: c.off, Dst: c.at, N: 1})), c.off+1
	}
	if err := errors.Join(err, m.Map.SetEnd(m.ResumeAt, m.TargetEnd)); err != nil {
		o.w.failf("%s: the other program's copies give no map: %v", t.lane, err)
	}
	return m, nil
}

// opened makes the program's copies the link's, so that the judge holds them to the same promises.
func (o *otherProgram) opened(t *target, op storedOpening) {
	if t.part.Partition > 0 || op.Adoption == nil || o.adopted {
		return
	}
	o.adopted = true
	if t.start >= op.Origin.Dst && op.Origin.Src == o.next() { // nothing is left to map
		t.origin = op.Origin.Src
		return
	}
	for _, c := range o.copies {
		c.landed = append(c.landed, c.at)
	}
	t.copies, t.origin = slices.Clone(o.copies), o.copies[0].off
	o.w.reach("adopted")
	if o.next()-t.origin > int64(len(o.copies)) {
		o.w.reach("adopted with missing records")
	}
	if o.matches > 1 {
		o.w.reach("adopted after a second match")
	}
}

// restless requires the copy to be adopted. The judge would accept a lane that stops because its target is not empty.
func (o *otherProgram) restless(_ *proc, i int) string {
	if i == 0 && !o.adopted {
		return "the other program's copy is not adopted"
	}
	return ""
}

// Without topic ids a mirror is recognised by the producer of its newest copy. After an adoption that is the other program.
func TestCase_AdoptedMirrorWithoutAnIDIsOpenedAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{noIDs: true, adoption: true}})
	t.Cleanup(w.close)
	p := w.opened("a")
	p.work(0)
	if s := p.status(0); s.State != model.StateCopying || s.Records != 0 || len(w.targets[0].copies) == 0 {
		t.Fatalf("want a lane that is adopted and has copied nothing: %+v", s)
	}
	p.end("crash")
	w.sources[0].append(-1, 1)
	w.mustRest(t)
}

// A lane without a topic id checks each fetch against a batch that it knows. After an adoption it must know one before it fetches.
//
//lockstep:race
func TestCase_SourceWithoutAnIDIsRecreatedAfterAnAdoption(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{noIDs: true, adoption: true}})
	t.Cleanup(w.close)
	w.opened("a").work(0)
	w.features[0].(*topicNames).stepRecreate(w)
	w.mustRest(t)
	if !w.reached["stopped as recreated"] {
		t.Fatalf("the lane has not stopped as recreated\n%s", w.story())
	}
}

// With automatic adoption, a retry of a lane that could not be adopted matches it again.
//
//lockstep:race
func TestCase_RetryOfALaneThatWasNotAdopted(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{commands: true, adoption: true}})
	t.Cleanup(w.close)
	w.exist = worldLanes
	w.targets[1].stranger(1)
	p := w.opened("a")
	w.replicate()
	p.work(1)
	if s := p.status(1); s.Reason != model.ReasonNotEmpty {
		t.Fatalf("want a lane that has stopped as not_empty: %+v", s)
	}
	w.features[0].(*operator).give(p, model.OrderRetry, 1, 0)
	w.mustRest(t)
}

// second chooses the second thing, where there is one.
type second struct{}

func (second) pick(n int) int { return min(1, n-1) }
