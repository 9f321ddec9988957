package merge

import (
	"time"

	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
)

const (
	// MaxBytes bounds the total size of the batches that go into one merged batch. A lane with a backlog may merge at least
	// minMerged bytes, unless Inputs.Largest is less.
	MaxBytes  = 4 << 20
	minMerged = 256 << 10
	// MaxDecoded bounds the records of a merged batch before compression.
	MaxDecoded = 8 << 20
	// distantFrom is the round trip from which a target is distant: the batches in flight then limit a lane more than any codec.
	distantFrom = 5 * time.Millisecond
	// replicationTime is about how long a leader waits for its followers. It starts on a connection's next request only after
	// that, so a lane sends one batch in this time, however many it has in flight.
	replicationTime = 5 * time.Millisecond
)

// breakEven says where merging pays for one codec when the target is near. Sizes are after compression.
type breakEven struct {
	small            int64 // a smaller batch costs Lockstep and the broker more to send alone than to merge
	smallOneInFlight int64 // the same while a lane may have only one batch in flight
	coreRate         int64 // the bytes per second that a core merges, if half of it is left for other work
}

var breakEvens = [...]breakEven{
	batch.CodecNone:   {32 << 10, 128 << 10, 160 << 20},
	batch.CodecGzip:   {4 << 10, 8 << 10, 10 << 20},
	batch.CodecSnappy: {16 << 10, 128 << 10, 40 << 20},
	batch.CodecLZ4:    {16 << 10, 128 << 10, 40 << 20},
	batch.CodecZstd:   {4 << 10, 8 << 10, 10 << 20},
}

// Inputs are the values that decide which batches of a lane with a backlog are merged.
type Inputs struct {
	Window      int           // batches that the lane may have in flight
	RoundTrip   time.Duration // to the target
	Replicated  bool          // the mirror has followers
	Busy        int64         // lanes of the link with a backlog
	Cores       int
	Largest     int64 // the size that a merged batch may have
	LargestZstd int64 // the same for zstd, before compression
	Throttled   bool  // by the target's quota, against which larger batches do not help
	// Losing says that the lane is falling behind: its lag grew, without a quota, while it copied LosingRate bytes per second. The
	// lane then waits for replicas or a slow broker, or is as fast as it can be.
	Losing     bool
	LosingRate int64
}

// Rule says which batches a lane merges now.
type Rule struct {
	small [len(breakEvens)]int64 // by codec: batches below this size are merged
	Total int64                  // up to this size together
}

// Rule decides which batches are merged.
func (in Inputs) Rule() (r Rule) {
	in.Busy = max(1, in.Busy)
	r.Total = minMerged
	if !in.Throttled {
		// A broker pays for each request, and few busy lanes can fill one only with large batches.
		r.Total = max(r.Total, 2*flow.RequestBytes/in.Busy, 2*in.wantedSize(breakEvens[batch.CodecNone]))
	}
	r.Total = min(r.Total, in.Largest)
	for codec, even := range breakEvens {
		small := even.small
		if in.Window == 1 {
			small = even.smallOneInFlight
		}
		r.small[codec] = min(max(small, in.wantedSize(even)), r.Total/2)
	}
	const zstdRatio = 4 // a typical compression ratio; two larger batches would be decoded only to find that they do not fit
	r.small[batch.CodecZstd] = min(r.small[batch.CodecZstd], in.LargestZstd/2/zstdRatio)
	return r
}

// WithoutBacklog is the rule for a lane that keeps up, given the size that a merged batch may have. Such a merge has few batches,
// too few to pay for starting gzip or zstd.
func WithoutBacklog(largest int64) Rule {
	r := Rule{Total: min(flow.SmallShare, largest)}
	r.small[batch.CodecNone] = 16 << 10
	r.small[batch.CodecSnappy] = 2 << 10
	r.small[batch.CodecLZ4] = 2 << 10
	return r
}

// wantedSize returns the batch size that the latency to the target calls for. For a near target, batches are large enough if
// they already pass through faster than the cores could merge them.
func (in Inputs) wantedSize(even breakEven) int64 {
	distant := in.RoundTrip >= distantFrom
	mergeRate := int64(in.Cores) * even.coreRate
	switch {
	case in.Throttled:
		return 0
	case in.Losing && (distant || in.LosingRate*in.Busy < mergeRate):
		return MaxBytes
	case distant:
		return in.sizeFor(flow.LineRate)
	}
	return in.sizeFor(min(mergeRate, 2*even.coreRate, flow.LineRate)) // more cores are used only when the lag grows
}

// sizeFor returns the batch size with which the busy lanes together reach rate bytes per second.
func (in Inputs) sizeFor(rate int64) int64 {
	perBatch := in.RoundTrip / time.Duration(in.Window)
	if in.Replicated {
		perBatch = max(perBatch, replicationTime)
	}
	return int64(float64(rate)*perBatch.Seconds()) / in.Busy
}

// Takes reports whether a batch is small enough to be merged.
func (r Rule) Takes(raw []byte) bool {
	codec := int(batch.CodecOf(raw))
	return codec < len(r.small) && int64(len(raw)) < r.small[codec]
}
