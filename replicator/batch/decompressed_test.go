package batch

import "testing"

func TestMerge_CompressesNoRecordAboveTheDecompressedLimit(t *testing.T) {
	t.Parallel()
	c := newCodecs(t)
	small, large := Record{Value: []byte("v")}, Record{Value: make([]byte, 2000)}
	batches := [][]byte{oneBatch(t, c, CodecGzip, small), oneBatch(t, c, CodecGzip, small), oneBatch(t, c, CodecNone, large), oneBatch(t, c, CodecGzip, small)}
	for limits, want := range map[Limits]int{
		{}: 4, {MaxDecompressed: 3000, SourceMaxDecompressed: 3000}: 4, {MaxDecompressed: 1000}: 2, {MaxDecompressed: 3000, SourceMaxDecompressed: 1000}: 2,
	} {
		if _, n := c.Merge(batches, limits); n != want {
			t.Errorf("%+v: merged %d batches, want %d", limits, n, want)
		}
	}
}

func TestOversized(t *testing.T) {
	t.Parallel()
	c := newCodecs(t)
	const size = 2007 // the value, its length, and five fields of one byte
	for _, tc := range []struct {
		codec int8
		limit int32
		want  bool
	}{{CodecGzip, size - 1, true}, {CodecGzip, size, false}, {CodecGzip, 0, false}, {CodecNone, 1, false}} {
		b := oneBatch(t, c, tc.codec, Record{Value: make([]byte, 2000)})
		if got := c.Oversized(b, Limits{MaxDecompressed: tc.limit}); (got != "") != tc.want {
			t.Errorf("codec %d, limit %d: %q", tc.codec, tc.limit, got)
		}
	}
}
