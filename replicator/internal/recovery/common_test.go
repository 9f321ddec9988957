package recovery

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// countedPartition counts fetches, and returns one batch for each.
type countedPartition struct {
	partition
	fetches *int
}

func (p countedPartition) ReadAt(ctx context.Context, part kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	*p.fetches++
	end := int64(len(p.batches))
	next := off
	for next < end && p.batches[next][2:] == "" {
		next++
	}
	p.batches = p.batches[:min(next+1, end)]
	resp, err := p.partition.ReadAt(ctx, part, off, maxBytes, committed)
	resp.HighWatermark, resp.LastStableOffset = end, end
	return resp, err
}

// The source has refill in place of the last ten copied records. Each copy's offset is 7 higher than its original's.
func TestCommon_CompactedLogs(t *testing.T) {
	t.Parallel()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	const copied, fork, shift = 100_000, 99_990, 7
	between := func(from, to int) func(int) bool { return func(i int) bool { return from <= i && i < to } }
	allBut := func(every, rest int) func(int) bool { return func(i int) bool { return i%every != rest } }
	none := between(0, 0)
	var intact []string
	for i := fork; i < copied; i++ {
		intact = append(intact, fmt.Sprint("1:", i))
	}
	for name, c := range map[string]struct {
		srcGone, dstGone func(int) bool
		refill           []string
		noEpochs         bool
		want             int64
		fetches          int
	}{
		"not compacted":             {srcGone: none, dstGone: none, want: fork, fetches: 36},
		"one gone on the source":    {srcGone: between(fork/2, fork/2+1), dstGone: none, want: fork, fetches: 40},
		"one gone on the target":    {srcGone: none, dstGone: between(fork/2, fork/2+1), want: fork, fetches: 40},
		"a sparse source":           {srcGone: allBut(10_000, 9989), dstGone: none, want: fork, fetches: 100},
		"a sparse target":           {srcGone: none, dstGone: allBut(10_000, 9989), want: fork, fetches: 100},
		"both sparse":               {srcGone: allBut(10, 9), dstGone: allBut(10_000, 9989), want: fork, fetches: 100},
		"no record in both":         {srcGone: allBut(2, 0), dstGone: allBut(2, 1), want: 0, fetches: 2000},
		"gone around the fork":      {srcGone: none, dstGone: between(40_000, fork+2), refill: []string{"2:x", "2:y", "2:z"}, want: 40_000, fetches: 100},
		"the new records are gone":  {srcGone: between(9, fork-1), dstGone: none, refill: []string{"2:", "2:", "2:z"}, want: fork, fetches: 100},
		"refilled alike":            {srcGone: between(9, fork-1), dstGone: none, refill: []string{"2:", "2:", "2:99992"}, want: fork, fetches: 100},
		"refilled alike, no epochs": {srcGone: between(9, fork-1), dstGone: none, refill: []string{"2:", "2:", "2:99992"}, noEpochs: true, want: 9, fetches: 100},
		// A source that was restored from a backup writes its new records in the old leader epoch.
		"restored and refilled":         {srcGone: none, dstGone: between(copied-3, copied), refill: slices.Repeat([]string{"1:x"}, 20), want: fork, fetches: 100},
		"restored, one new record left": {srcGone: none, dstGone: none, refill: append([]string{"1:x"}, slices.Repeat([]string{"1:"}, 20)...), want: fork, fetches: 100},
		"nothing lost, the newest gone": {srcGone: none, dstGone: between(copied-1, copied), refill: intact, want: copied, fetches: 8},
		"nothing lost, most gone":       {srcGone: none, dstGone: between(500, copied), refill: intact, want: copied, fetches: 100},
		"only an older record differs":  {srcGone: none, dstGone: between(fork+7, copied), refill: append(slices.Repeat([]string{"1:x"}, 6), intact[6:]...), want: copied, fetches: 100},
	} {
		fetches := 0
		logOf := func(from, to int, gone func(int) bool, more []string) countedPartition {
			var batches []string
			for i := from; i < to; i++ {
				b := "1:"
				if !gone(i) {
					b += fmt.Sprint(i)
				}
				batches = append(batches, b)
			}
			return countedPartition{partition{codecs: codecs, batches: append(batches, more...), leader: 2}, &fetches}
		}
		st := offsetsync.LaneState{Map: offsetsync.NewMap(0, shift), Cursor: model.Cursor{Src: copied, Dst: copied + shift, SrcEpoch: -1}}
		if !c.noEpochs {
			st.Epochs = []model.EpochStart{{Epoch: 1}}
		}
		if err := st.Map.Append(model.Span{Dst: shift, N: copied}); err != nil {
			t.Fatal(err)
		}
		logs := Comparer{Codecs: codecs, Src: logOf(0, fork, c.srcGone, c.refill), Dst: logOf(-shift, copied, c.dstGone, nil)}
		got, err := logs.Common(t.Context(), st, 0, int64(fork+len(c.refill)))
		if got != c.want || err != nil || fetches > c.fetches {
			t.Errorf("%s: %d, %v after %d fetches, want %d after at most %d", name, got, err, fetches, c.want, c.fetches)
		}
	}
}

// meteredPartition adds up the sizes that fetches ask for, and fails those below an offset.
type meteredPartition struct {
	partition
	asked        *int32
	readableFrom int64
}

func (p meteredPartition) ReadAt(ctx context.Context, part kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	*p.asked += maxBytes
	if off < p.readableFrom {
		return kmsg.FetchResponseTopicPartition{}, kerr.CorruptMessage
	}
	return p.partition.ReadAt(ctx, part, off, maxBytes, committed)
}

// The usual failback: the old source is intact and far away, and new values have replaced the newest copies on the target.
func TestCommon_ReadsLittleOfAnIntactSource(t *testing.T) {
	t.Parallel()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	const copied = 1000
	var records []string
	for i := range copied {
		records = append(records, fmt.Sprint("1:", i))
	}
	st := offsetsync.LaneState{Map: offsetsync.NewMap(0, 0), Cursor: model.Cursor{Src: copied, Dst: copied, SrcEpoch: -1}, Epochs: []model.EpochStart{{Epoch: 1}}}
	if err := st.Map.Append(model.Span{N: copied}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		retained     int
		readableFrom int64
	}{
		"ten replaced":                 {retained: copied - 10},
		"half replaced":                {retained: copied / 2},
		"all replaced":                 {},
		"older records are unreadable": {retained: copied - 10, readableFrom: copied - 1},
	} {
		var asked int32
		src := meteredPartition{partition{codecs: codecs, batches: records, leader: 2}, &asked, c.readableFrom}
		compacted := slices.Concat(records[:c.retained], slices.Repeat([]string{"1:"}, copied-c.retained))
		logs := Comparer{Codecs: codecs, Src: src, Dst: partition{codecs: codecs, batches: compacted, leader: 2}}
		got, err := logs.Common(t.Context(), st, 0, copied)
		if got != copied || err != nil || asked > 10*logread.OneBatchFetch {
			t.Errorf("%s: %d, %v after asking the source for %d bytes", name, got, err, asked)
		}
	}
}
