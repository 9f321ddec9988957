package replicator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// TestLane_EveryStoredFormat sends every fixture of the record formats, magic 0, 1 and 2 as brokers store them, through a
// lane and compares what would be produced with what the fixture holds.
func TestLane_EveryStoredFormat(t *testing.T) {
	t.Parallel()
	var files []string
	for _, dir := range []string{"longhand", "java"} {
		found, err := filepath.Glob(filepath.Join("batch", "testdata", dir, "*.bin"))
		if err != nil || len(found) == 0 {
			t.Fatalf("no fixtures in %s: %v", dir, err)
		}
		files = append(files, found...)
	}
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			want := recordsOf(t, codecs, raw)
			got := throughALane(t, codecs, raw)
			if d := cmp.Diff(want, got); d != "" {
				t.Fatalf("records differ (-stored +sent):\n%s", d)
			}
		})
	}
}

// recordsOf decodes what a log holds, control batches left out.
func recordsOf(t *testing.T, codecs *batch.Codecs, raw []byte) (rs []batch.Record) {
	t.Helper()
	for h, b := range batch.Split(raw) {
		if h.Control() {
			continue
		}
		var err error
		if rs, err = codecs.AppendRecords(rs, b, 0); err != nil {
			t.Fatal(err)
		}
	}
	return rs
}

// throughALane returns the records of the batches that a lane makes of stored bytes, at the source offsets that plan and
// numbering give them.
func throughALane(t *testing.T, codecs *batch.Codecs, raw []byte) (rs []batch.Record) {
	t.Helper()
	_, l, s := newOpenLane(t)
	l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: model.Cursor{SrcEpoch: -1}})
	l.accept(chunk{gen: l.gen, raw: append([]byte(nil), raw...), buf: newBuffer(l.m.budget, int64(len(raw))), at: l.m.now()})
	for l.m.preparers.prepareNext(l) {
	}
	if l.prepare.refusal != nil {
		t.Fatalf("refused: %+v", *l.prepare.refusal)
	}
	plan := l.takePlan()
	l.planStored(plan)
	for o := takeMerged(l, s); o != nil; o = takeMerged(l, s) {
		if err := batch.Check(o.raw, batch.Limits{}); err != nil {
			t.Fatalf("a broker would refuse the batch: %v", err)
		}
		sent, err := codecs.AppendRecords(nil, o.raw, 0)
		if err != nil {
			t.Fatal(err)
		}
		for i := range sent {
			sent[i].Offset = sourceOf(plan.jumps, o.count+int64(i))
		}
		rs = append(rs, sent...)
		l.settle(o, l.landing.cursor.Dst, nil)
	}
	return rs
}

// sourceOf follows the plan from an origin at source offset 0.
func sourceOf(jumps []model.Jump, count int64) int64 {
	src := count
	for _, j := range jumps {
		if j.Count <= count {
			src = j.Src + count - j.Count
		}
	}
	return src
}

//lockstep:race
func TestLane_LeavesOutWhatTheTargetHasAlready(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: l.landing.cursor, Prior: &offsetsync.Prior{Producers: []int64{7}}})
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	var raw []byte
	for i, pid := range []int64{9, 7, 7, -1} { // two records each, from source offset 100 on
		built, err := codecs.Encode([]batch.Record{{Timestamp: l.m.now().UnixMilli()}, {Offset: 1, Timestamp: l.m.now().UnixMilli()}}, batch.CodecNone, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := built[0].Bytes
		batch.Stamp(b, pid, 0, 0)
		b[7] = byte(100 + 2*i) // the base offset is outside of the checksum
		raw = append(raw, b...)
	}
	l.accept(chunk{gen: l.gen, raw: raw, buf: newBuffer(l.m.budget, int64(len(raw))), at: l.m.now()})
	for l.m.preparers.prepareNext(l) {
	}
	p := l.takePlan()
	if len(p.jumps) != 1 || p.jumps[0] != (model.Jump{Count: 2, Src: 106}) {
		t.Fatalf("the plan has %v, want a jump to 106", p.jumps)
	}
	l.planStored(p)
	first := l.take(s)
	l.settle(first, 10, nil)
	if second := l.take(s); first.srcFrom != 100 || second == nil || second.srcFrom != 106 || l.take(s) != nil {
		t.Errorf("sent %+v and %+v, want the batches at 100 and 106", first, second)
	}
}

func TestEntry_PriorIsHandedOnUnlessTheTargetIsAnotherOne(t *testing.T) {
	t.Parallel()
	known := &offsetsync.Prior{Producers: []int64{7}}
	was := model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}
	for name, c := range map[string]struct {
		change func(*entry)
		want   *offsetsync.Prior
	}{
		"as it was":             {func(*entry) {}, known},
		"copied anew":           {func(e *entry) { e.next.Anew = true }, nil},
		"another target topic":  {func(e *entry) { e.ident.Dst = model.TopicID{3} }, nil},
		"another source topic":  {func(e *entry) { e.ident.Src = model.TopicID{3} }, nil},
		"never copied":          {func(e *entry) { e.found = false }, nil},
		"ids that are not told": {func(e *entry) { e.ident.Src, e.ident.Dst = model.TopicID{}, model.TopicID{} }, known},
	} {
		e := &entry{found: true, ident: was, state: offsetsync.LaneState{Opening: offsetsync.Opening{Identity: was, Prior: known}}}
		c.change(e)
		if got := e.prior(); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// The lane reports the exact offsets of a corrupt batch, so that an operator can skip it.
func TestLane_CorruptNamesTheRange(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	for try := range corruptTries {
		feed(t, l, l.landing.cursor.Src, 3)
		o := l.take(s)
		if o == nil {
			t.Fatalf("try %d: nothing to send, the lane is %s", try, l.state)
		}
		l.settle(o, -1, &kafka.RefusedError{Err: kerr.CorruptMessage, Base: -1})
		if try < corruptTries-1 {
			l.begin(offsetsync.Opening{N: uint64(try + 2), Term: testTerm, Origin: l.landing.cursor})
		}
	}
	if l.state != model.StateStopped || l.reason != model.ReasonCorrupt || !strings.Contains(l.detail, "source offsets 100 to 102:") {
		t.Errorf("the lane is %s, %s: %q", l.state, l.reason, l.detail)
	}
}

// The same for a batch that cannot be decoded.
//
//lockstep:race
func TestLane_UndecodableNamesTheRange(t *testing.T) {
	t.Parallel()
	_, l, _ := newOpenLane(t)
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	for try := range corruptTries {
		built, err := codecs.Encode([]batch.Record{{Timestamp: 1, Value: []byte("a")}, {Offset: 1, Timestamp: 1, Value: []byte("b")}}, batch.CodecNone, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := built[0].Bytes
		b[7] = 200          // base offset
		b[len(b)-1] ^= 0xff // a bit has flipped; a batch of which only a part is wanted is decoded
		l.accept(chunk{gen: l.gen, from: 201, raw: b, buf: newBuffer(l.m.budget, int64(len(b))), at: l.m.now()})
		for l.m.preparers.prepareNext(l) {
		}
		if try < corruptTries-1 {
			if l.state != model.StateOpening {
				t.Fatalf("try %d: the lane is %s", try, l.state)
			}
			l.begin(offsetsync.Opening{N: uint64(try + 2), Term: testTerm, Origin: l.landing.cursor})
		}
	}
	if l.state != model.StateStopped || l.reason != model.ReasonCorrupt || !strings.Contains(l.detail, "source offsets 200 to 201:") {
		t.Errorf("the lane is %s, %s: %q", l.state, l.reason, l.detail)
	}
}
