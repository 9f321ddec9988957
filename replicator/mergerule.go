package replicator

import (
	"time"

	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
)

const (
	// minMerged and maxMerged bound the size of the batches that go into one merged batch, together.
	minMerged = 256 << 10
	maxMerged = 4 << 20
	// maxMergedDecoded bounds the records of a merged batch before compression.
	maxMergedDecoded = 8 << 20
	// distantFrom is the round trip from which on a target is distant, and its window limits a lane more than any codec does.
	distantFrom = 5 * time.Millisecond
)

// breakEven says where merging pays for one codec when the target is near. Sizes are after compression.
type breakEven struct {
	small    int64 // a smaller batch costs both ends more to send alone than to merge
	oldSmall int64 // the same while a lane may have only one batch in flight
	coreRate int64 // the bytes per second that a core merges, if half of it is left for other work
}

var breakEvens = [...]breakEven{
	batch.CodecNone:   {32 << 10, 128 << 10, 160 << 20},
	batch.CodecGzip:   {4 << 10, 8 << 10, 10 << 20},
	batch.CodecSnappy: {16 << 10, 128 << 10, 40 << 20},
	batch.CodecLZ4:    {16 << 10, 128 << 10, 40 << 20},
	batch.CodecZstd:   {4 << 10, 8 << 10, 10 << 20},
}

// mergeInputs are all that decides which batches of a lane with a backlog are merged.
type mergeInputs struct {
	window      int           // batches that the lane may have in flight
	roundTrip   time.Duration // to the target
	busy        int64         // lanes of the link with a backlog
	cores       int
	largest     int64 // the size that a merged batch may have
	largestZstd int64 // the same for zstd, before compression
	throttled   bool  // by the target's quota, against which larger batches do not help
	// losing says that the lane's lag grew, without a quota, while it copied losingRate bytes per second. It then waits for
	// replicas or a slow broker, or is as fast as it can be.
	losing     bool
	losingRate int64
}

// mergeRule says which batches a lane joins now.
type mergeRule struct {
	small [len(breakEvens)]int64 // by codec: batches below this size are merged
	total int64                  // up to this size together
}

func (in mergeInputs) rule() (r mergeRule) {
	in.busy = max(1, in.busy)
	if r.total = minMerged; !in.throttled {
		// A broker pays for each request, and few busy lanes can fill one only with large batches.
		r.total = max(r.total, 2*sendBytes/in.busy, 2*in.wanted(breakEvens[batch.CodecNone]))
	}
	r.total = min(r.total, in.largest)
	for codec, even := range breakEvens {
		small := even.small
		if in.window == 1 {
			small = even.oldSmall
		}
		r.small[codec] = min(max(small, in.wanted(even)), r.total/2)
	}
	const zstdRatio = 4 // of usual data: two larger batches would be decoded only to find that they do not fit
	r.small[batch.CodecZstd] = min(r.small[batch.CodecZstd], in.largestZstd/2/zstdRatio)
	return r
}

// wanted returns the size of batches that the way to the target needs. For a near target, batches that already pass faster than
// the cores could merge them are large enough.
func (in mergeInputs) wanted(even breakEven) int64 {
	distant, mergeRate := in.roundTrip >= distantFrom, int64(in.cores)*even.coreRate
	switch {
	case in.throttled:
		return 0
	case in.losing && (distant || in.losingRate*in.busy < mergeRate):
		return maxMerged
	case distant:
		return in.sizeFor(flow.LineRate)
	}
	return in.sizeFor(min(mergeRate, 2*even.coreRate, flow.LineRate)) // more cores are used only when the lag grows
}

// sizeFor returns the size of batches with which the busy lanes together reach so many bytes per second.
func (in mergeInputs) sizeFor(rate int64) int64 {
	return int64(float64(rate)*in.roundTrip.Seconds()) / int64(in.window) / in.busy
}

func (r mergeRule) takes(o *outgoing) bool {
	if o.final {
		return false
	}
	codec := int(batch.CodecOf(o.raw))
	return codec < len(r.small) && int64(len(o.raw)) < r.small[codec]
}

// fitting returns how many batches at the front of os go into one merge.
func (r mergeRule) fitting(os []*outgoing) int {
	size := int64(0)
	for i, o := range os {
		if size += int64(len(o.raw)); !r.takes(o) || size > r.total {
			return i
		}
	}
	return len(os)
}
