package failover

import (
	"context"
	"encoding/json"
	"fmt"
)

// maxRecordBytes bounds the value of a record of the journal. Kafka's and the client's default limits are about 1 MB.
const maxRecordBytes = 900_000

// maxItemsPerRecord is how many elements of a list one record of the journal holds at most.
const maxItemsPerRecord = 2000

// KeepAll stores a list with a run as JSON, split into parts that each fit into a record.
func KeepAll[T any](ctx context.Context, h *Hold, name string, all []T) error {
	var parts [][]byte
	for len(all) > 0 {
		n := min(len(all), maxItemsPerRecord)
		b, err := json.Marshal(all[:n])
		for err == nil && len(b) > maxRecordBytes && n > 1 {
			n /= 2
			b, err = json.Marshal(all[:n])
		}
		if err != nil {
			return err
		}
		parts = append(parts, b)
		all = all[n:]
	}
	return h.Keep(ctx, name, parts)
}

// KeptOf reads the list that KeepAll stored with a run, or nil if there is none. It fails if the data is not a list of T.
func KeptOf[T any](j *Journal, run, name string) (all []T, err error) {
	for _, part := range j.Kept(run, name) {
		var some []T
		if err := json.Unmarshal(part, &some); err != nil {
			return nil, fmt.Errorf("read what run %s stored as %s: %w", run, name, err)
		}
		all = append(all, some...)
	}
	return all, nil
}
