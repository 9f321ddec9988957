package validate

import (
	"cmp"
	"context"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// A partition's holes are estimated from so many evenly spaced reads of that size.
const (
	holeSamples     = 8
	holeSampleBytes = 16 << 10
)

// holeEstimate follows a lane's budget of markers over the source offsets [from, to).
type holeEstimate struct {
	from, to int64
	spent    float64
	found    bool // a sample has a hole
	err      error
}

func (e *holeEstimate) overBudget() bool { return e.spent > model.MaxMarkers }

// sampleAt returns where the i-th stretch starts.
func (e *holeEstimate) sampleAt(i int64) int64 { return e.from + (e.to-e.from)/holeSamples*i }

// add takes the batches at the start of the i-th stretch as typical of it.
func (e *holeEstimate) add(i int64, raw []byte) {
	from := e.sampleAt(i)
	to, records := from, int64(0)
	for h := range batch.Split(raw) {
		from, to = min(from, h.BaseOffset), h.Next()
		if !h.Control() {
			records += int64(h.Count)
		}
	}
	if to > from {
		e.found = e.found || records < to-from
		share := float64(records) / float64(to-from)
		e.spent = max(0, e.spent+float64(e.to-e.from)/holeSamples*(1-share-share*model.MarkersPerRecord))
	}
}

// estimateHoles samples the source partitions from the given offsets on. It reads none that has at most budget offsets.
func estimateHoles(ctx context.Context, src *kafka.Cluster, parts []kafka.Part, budget int64, from func(kafka.Part) int64) map[kafka.Part]*holeEstimate {
	all := make(map[kafka.Part]*holeEstimate)
	if len(parts) == 0 {
		return all
	}
	for p, end := range src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		all[p] = &holeEstimate{from: from(p), to: end.Offset, err: end.Err}
	}
	for i := range int64(holeSamples) {
		reads := make(map[kafka.Part]kafka.Read)
		for p, e := range all {
			if e.to-e.from > budget && !e.overBudget() {
				reads[p] = kafka.Read{Offset: e.sampleAt(i), MaxBytes: holeSampleBytes}
			}
		}
		if len(reads) == 0 {
			break
		}
		for p, got := range src.ReadMany(ctx, reads, false) {
			all[p].add(i, got.Partition.RecordBatches)
			all[p].err = cmp.Or(all[p].err, got.Err)
		}
	}
	return all
}
