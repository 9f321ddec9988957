package model

// randomProducerIDs is where producer ids start that no cluster has counted up to. They are random, so they do not collide.
const randomProducerIDs = 1 << 40

// SourceProducers is what the batch headers of a source partition show of its idempotent producers. The zero value means none.
type SourceProducers struct {
	// NextID is one above their highest producer id.
	NextID int64 `json:"n,omitempty"`
	// SharedAt is the newest timestamp, in milliseconds, of a batch with the producer id that the lane has on the target.
	SharedAt int64 `json:"s,omitempty"`
	// Listed says that the producers of earlier batches are included, as the source has listed them.
	Listed bool `json:"l,omitempty"`
}

// Note adds a batch with the given producer id and timestamp. own is the lane's producer id.
func (p *SourceProducers) Note(id, timestamp, own int64) {
	if id == own {
		p.SharedAt = max(p.SharedAt, timestamp)
	}
	if id < randomProducerIDs {
		p.NextID = max(p.NextID, id+1)
	}
}

// Union returns the producers of both.
func (p SourceProducers) Union(o SourceProducers) SourceProducers {
	return SourceProducers{NextID: max(p.NextID, o.NextID), SharedAt: max(p.SharedAt, o.SharedAt), Listed: p.Listed || o.Listed}
}
