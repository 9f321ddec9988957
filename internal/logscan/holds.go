package logscan

import (
	"context"
	"time"

	"lockstep/internal/base/parallel"
)

const (
	// searchTimeout bounds the search for records, which may be behind millions of markers.
	searchTimeout  = 5 * time.Second
	searchesAtOnce = 16
)

// HoldRecords reports in which spans it finds a record within a few seconds. Markers and a schema registry's NOOP records do not
// count, and a span that cannot be read has none.
func HoldRecords(ctx context.Context, c Cluster, spans []Span) []bool {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	holds := make([]bool, len(spans))
	parallel.For(len(spans), searchesAtOnce, func(i int) {
		s := spans[i]
		holds[i] = s.Err == nil && s.Start < s.End && Log{Cluster: c, Part: s.Part, Isolation: WithMarkers}.holdsRecord(ctx, s.Start, s.End)
	})
	return holds
}

func (l Log) holdsRecord(ctx context.Context, from, to int64) bool {
	var noops Noops
	for b, err := range l.Batches(ctx, from, to) {
		if err != nil || !b.Control() && !noops.Only(b.Header, b.Raw) {
			return err == nil
		}
	}
	return false
}
