package checkpoint

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"lockstep/internal/model"
)

func encoded(b string) string { return base64.StdEncoding.EncodeToString([]byte(b)) }

// sixteenOffsets is metadata of the Parallel Consumer: one offset pending, 15 done.
var sixteenOffsets = encoded("n\x00\x01\x00\x0f")

func withMetadata(offset int64, metadata string) *Group {
	g := at(offset)
	g.Offsets[orders] = Committed{Offset: offset, LeaderEpoch: -1, Metadata: metadata}
	return g
}

//lockstep:race
func TestParallelConsumerOffsets_AllEncodings(t *testing.T) {
	t.Parallel()
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	for magics, body := range map[string]string{"la": "\x00\x10\xfe\xff", "os": "\x00\x00\x00\x10\xfe\xff", "nJ": "\x00\x01\x00\x0f", "ep": "\x00\x00\x00\x01\x00\x00\x00\x0f"} {
		for _, b := range []string{magics[:1] + body, magics[1:] + string(z.EncodeAll([]byte(body), nil))} {
			if n, ok := parallelConsumerOffsets(encoded(b)); n != 16 || !ok {
				t.Errorf("encoding %c covers %d offsets (%v), want 16", b[0], n, ok)
			}
		}
	}
	for _, other := range []string{"mine", "not base64", "\n", encoded("l"), encoded("n\x00"), encoded("Jnot zstd")} {
		if _, ok := parallelConsumerOffsets(other); ok {
			t.Errorf("%q is taken for the Parallel Consumer's", other)
		}
	}
}

//lockstep:race
func TestPlan_MetadataNeedsOneToOneOffsets(t *testing.T) {
	t.Parallel()
	// Source offset 110 is a transaction marker, and target offset 200 a seal.
	lane := laneOf(mapOf(t, 311, 301, model.Span{Src: 10, N: 100}, model.Span{Src: 111, Dst: 100, N: 100}, model.Span{Src: 211, Dst: 201, N: 100}))
	const stamp = "\x00\x00\x01\x90\x00\x00\x00\x00"
	for name, c := range map[string]struct {
		offset           int64
		metadata         string
		incomplete, kept bool
	}{
		"marked offsets end before the hole":    {offset: 94, metadata: sixteenOffsets, kept: true},
		"marked offsets reach a source hole":    {offset: 95, metadata: sixteenOffsets},
		"committed in a hole":                   {offset: 110, metadata: sixteenOffsets},
		"marked offsets reach a target hole":    {offset: 200, metadata: sixteenOffsets},
		"marked offsets are not all copied":     {offset: 300, metadata: sixteenOffsets},
		"marked offsets are copied, others not": {offset: 250, metadata: sixteenOffsets, incomplete: true, kept: true},
		"committed before the first copy":       {offset: 5, metadata: sixteenOffsets},
		"unknown, a hole follows":               {offset: 20, metadata: "mine"},
		"unknown, no hole follows":              {offset: 250, metadata: "mine", kept: true},
		"unknown, at the end":                   {offset: 311, metadata: "mine", kept: true},
		"unknown, ahead of the copy":            {offset: 312, metadata: "mine"},
		"unknown, records are lost":             {offset: 250, metadata: "mine", incomplete: true},
		"absolute offsets, shifted":             {offset: 250, metadata: "done: 252,255"},
		"Streams 1":                             {offset: 20, metadata: encoded("\x01" + stamp), kept: true},
		"Streams 2, ahead":                      {offset: 400, metadata: encoded("\x02" + stamp), kept: true},
		"Streams 2 with a processor":            {offset: 20, metadata: encoded("\x02" + stamp + "\x00\x00\x00\x01\x00\x00\x00\x01k" + stamp), kept: true},
		"only the first byte is Streams'":       {offset: 20, metadata: encoded("\x02" + stamp + "something else")},
	} {
		lane.Incomplete = c.incomplete
		r := situation{source: withMetadata(c.offset, c.metadata), lane: lane}.row(t)
		if want := map[bool]string{true: c.metadata}[c.kept]; !r.Write || r.Metadata != want || strings.Contains(r.Detail, MetadataDropped) == c.kept {
			t.Errorf("%s: write %v, metadata %q, detail %q; want metadata %q", name, r.Write, r.Metadata, r.Detail, want)
		}
	}
}

func TestPlan_MetadataOnTheTargetIsCorrected(t *testing.T) {
	t.Parallel()
	plain := laneOf(mapOf(t, 100, 100, model.Span{N: 100}))
	holed := laneOf(mapOf(t, 101, 100, model.Span{N: 55}, model.Span{Src: 56, Dst: 55, N: 45}))
	home := base(50, 50).with(func(b *Base) { b.Home = true })
	for name, c := range map[string]struct {
		lane                 Lane
		base                 *Base
		source, target, want string
	}{
		"a hole was copied later":           {holed, base(50, 50), "mine", "mine", ""},
		"the same, with the source gone":    {holed, base(50, 50), "", sixteenOffsets, ""},
		"already dropped":                   {holed, base(50, 50), "mine", "", ""},
		"the marked offsets are copied now": {plain, base(50, 50), sixteenOffsets, "", sixteenOffsets},
		"one to one, with the source gone":  {plain, base(50, 50), "", sixteenOffsets, sixteenOffsets},
		"committed there before a failback": {holed, home, "", sixteenOffsets, sixteenOffsets},
	} {
		r := situation{source: withMetadata(50, c.source), target: withMetadata(50, c.target), base: c.base, lane: c.lane}.row(t)
		if r.Metadata != c.want || r.Write != (c.want != c.target) || r.Translated != 50 {
			t.Errorf("%s: write %v, offset %d, metadata %q; want metadata %q", name, r.Write, r.Translated, r.Metadata, c.want)
		}
	}
}

func TestPlan_KeepsTheMetadataOfAConsumerAtTheSameOffset(t *testing.T) {
	t.Parallel()
	target := at(50)
	target.Offsets[orders] = Committed{Offset: 50, LeaderEpoch: 0, Metadata: "theirs"}
	r := situation{source: withMetadata(50, "ours"), target: target, base: base(50, 50), lane: laneOf(mapOf(t, 100, 100, model.Span{N: 100}))}.row(t)
	if r.Write || r.Metadata != "theirs" {
		t.Errorf("write %v, metadata %q", r.Write, r.Metadata)
	}
}
