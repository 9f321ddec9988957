package configs

import "context"

// Forget removes the journal's records of source topics whose mirrors were deleted.
func (j *Journal) Forget(ctx context.Context, topics []string) error {
	tombstones := make(map[string]*Record, len(topics))
	for _, topic := range topics {
		tombstones[topic] = nil
	}
	return j.records.Put(ctx, tombstones)
}
