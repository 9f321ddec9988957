package merge

import (
	"slices"
	"testing"

	"lockstep/replicator/batch"
)

func TestLargest_IsWithinEveryLimit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		topic                         batch.Limits
		allowed, accepted, size, zstd int32
	}{
		"configs not known":       {allowed: MaxBytes, size: 1 << 20, zstd: MaxBytes},
		"a raised topic limit":    {topic: batch.Limits{MaxBytes: 16 << 20}, allowed: 16 << 20, size: MaxBytes, zstd: MaxBytes},
		"the source's is smaller": {topic: batch.Limits{MaxBytes: 2 << 20, SourceMaxBytes: 5000}, allowed: MaxBytes, size: 5000, zstd: 5000},
		"small segments":          {topic: batch.Limits{SegmentBytes: 9000}, allowed: MaxBytes, size: 9000, zstd: 9000},
		"after a rejection":       {allowed: MaxBytes, accepted: 300_000, size: 300_000, zstd: 300_000},
		"turned off":              {topic: batch.Limits{MaxBytes: 2 << 20}},
	} {
		if size, zstd := Largest(c.topic, c.allowed, c.accepted); size != c.size || zstd != c.zstd {
			t.Errorf("%s: %d and %d bytes, want %d and %d", name, size, zstd, c.size, c.zstd)
		}
	}
}

func TestJoin_LeavesADamagedBatchAlone(t *testing.T) {
	t.Parallel()
	codecs, err := batch.NewCodecs(MaxDecoded)
	if err != nil {
		t.Fatal(err)
	}
	var raws [][]byte
	for range 5 {
		built, err := codecs.Encode([]batch.Record{{Timestamp: 1, Value: []byte("value")}}, batch.CodecNone, 0)
		if err != nil {
			t.Fatal(err)
		}
		raws = append(raws, built[0].Bytes)
	}
	raws[2][len(raws[2])-2] ^= 1
	var got [][3]int
	for _, r := range Join(codecs, raws, batch.Limits{MaxBytes: 1 << 20, ZstdBytes: 1 << 20}) {
		for h := range batch.Split(r.Raw) {
			got = append(got, [3]int{r.From, r.To, int(h.Count)})
		}
	}
	if want := [][3]int{{0, 2, 2}, {3, 5, 2}}; !slices.Equal(got, want) {
		t.Errorf("merged (from, to, records) %v, want %v", got, want)
	}
}
