package merge

import (
	"cmp"
	"testing"
	"time"

	"lockstep/replicator/batch"
)

func TestMergeRule(t *testing.T) {
	t.Parallel()
	const far = 70 * time.Millisecond
	type kib struct{ none, lz4, gzip, zstd, total int64 } // snappy is like lz4
	for name, c := range map[string]struct {
		in   Inputs
		want kib
	}{
		"near":                          {Inputs{}, kib{32, 16, 4, 4, 1024}},
		"near, many busy lanes":         {Inputs{Busy: 100}, kib{32, 16, 4, 4, 256}},
		"near, old records":             {Inputs{Window: 1}, kib{128, 128, 8, 8, 1024}},
		"another zone":                  {Inputs{RoundTrip: 2 * time.Millisecond}, kib{65, 32, 8, 8, 1024}},
		"another zone, many cores":      {Inputs{RoundTrip: 2 * time.Millisecond, Cores: 64}, kib{65, 32, 8, 8, 1024}},
		"replicated, few busy lanes":    {Inputs{Replicated: true, Busy: 6}, kib{136, 68, 17, 17, 273}},
		"replicated, many busy lanes":   {Inputs{Replicated: true, Busy: 100}, kib{32, 16, 4, 4, 256}},
		"replicated, throttled":         {Inputs{Replicated: true, Throttled: true}, kib{32, 16, 4, 4, 256}},
		"replicated and far":            {Inputs{Replicated: true, RoundTrip: far, Busy: 100}, kib{32, 22, 22, 22, 256}},
		"far":                           {Inputs{RoundTrip: far}, kib{512, 512, 512, 128, 1024}},
		"far, many busy lanes":          {Inputs{RoundTrip: far, Busy: 100}, kib{32, 22, 22, 22, 256}},
		"far, a raised limit":           {Inputs{RoundTrip: far, LargestZstd: 4 << 20}, kib{512, 512, 512, 512, 1024}},
		"far, throttled":                {Inputs{RoundTrip: far, Throttled: true}, kib{32, 16, 4, 4, 256}},
		"far, a small limit":            {Inputs{RoundTrip: far, Largest: 20 << 10}, kib{10, 10, 10, 2, 20}},
		"losing to a slow target":       {Inputs{Losing: true, LosingRate: 1 << 20, Busy: 4}, kib{512, 512, 512, 128, 1024}},
		"losing faster than zstd is":    {Inputs{Losing: true, LosingRate: 10 << 20, Busy: 4}, kib{512, 512, 4, 4, 1024}},
		"losing, with cores to spare":   {Inputs{Losing: true, LosingRate: 10 << 20, Busy: 4, Cores: 16}, kib{512, 512, 512, 128, 1024}},
		"losing far, whatever its rate": {Inputs{Losing: true, LosingRate: 10 << 20, Busy: 100, RoundTrip: far}, kib{512, 512, 512, 128, 1024}},
	} {
		in := c.in
		in.Window, in.Cores, in.Largest = cmp.Or(in.Window, 5), cmp.Or(in.Cores, 2), cmp.Or(in.Largest, 1<<20)
		in.LargestZstd = cmp.Or(in.LargestZstd, in.Largest)
		r := in.Rule()
		got := kib{r.small[batch.CodecNone] >> 10, r.small[batch.CodecLZ4] >> 10, r.small[batch.CodecGzip] >> 10, r.small[batch.CodecZstd] >> 10, r.Total >> 10}
		if got != c.want || r.small[batch.CodecSnappy] != r.small[batch.CodecLZ4] {
			t.Errorf("%s: %+v KiB (%v), want %+v", name, got, r.small, c.want)
		}
	}
}
