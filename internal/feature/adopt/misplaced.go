package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

const misplacedCause = "the copy has records in other partitions than the source, as MirrorMaker 1 can leave them"

const (
	// searchedPartitions is how many other partitions are read for a record: those with a timestamp that is nearest to its own.
	searchedPartitions = 8
	// searchTimeout bounds the search, which only explains a result.
	searchTimeout = 15 * time.Second
)

// misplaced looks in the topics' other partitions for the first Missing and the first Unknown record.
func (m *matcher) misplaced(ctx context.Context, notes []Note) string {
	for _, kind := range []Kind{Missing, Unknown} {
		i := slices.IndexFunc(notes, func(n Note) bool { return n.Kind == kind })
		if i < 0 {
			continue
		}
		offset := notes[i].Source.From
		if kind == Unknown {
			offset = notes[i].Target.From
		}
		if found := m.locate(ctx, kind, offset); found != "" {
			return found
		}
	}
	return ""
}

// locate looks for a Missing source record, or an Unknown target record, in the other cluster's other partitions. It says
// where the record is, or returns "". It finds only copies that have kept their timestamps.
func (m *matcher) locate(ctx context.Context, kind Kind, offset int64) string {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	own, other := m.source, m.target
	if kind == Unknown {
		own, other = other, own
	}
	partitions := other.partitions(ctx)
	if partitions < 2 {
		return ""
	}
	records, _, err := own.after(ctx, offset, 1)
	if err != nil || len(records) == 0 {
		return ""
	}
	record := records[0]
	for _, partition := range other.nearest(ctx, record, partitions) {
		at, found := other.find(ctx, partition, record)
		if !found {
			continue
		}
		if _, both := own.find(ctx, partition, record); both {
			return "" // its producer wrote it to several partitions
		}
		if kind == Unknown {
			return fmt.Sprintf("%s: target offset %d is a copy of offset %d of source partition %d", misplacedCause, record.offset, at, partition)
		}
		return fmt.Sprintf("%s: source offset %d is at offset %d of target partition %d", misplacedCause, record.offset, at, partition)
	}
	return ""
}

func (s *side) partitions(ctx context.Context) int {
	if s.Partitions == nil {
		return 0
	}
	return s.Partitions(ctx)
}

// nearest returns the other partitions that are most likely to hold a record.
func (s *side) nearest(ctx context.Context, record entry, partitions int) (out []int32) {
	var parts []kafka.Part
	for n := range int32(partitions) {
		if n != s.Part.Partition {
			parts = append(parts, s.partition(n))
		}
	}
	first, _ := logscan.FirstAt(ctx, s.Cluster, parts, record.time, false)
	slices.SortStableFunc(parts, func(a, b kafka.Part) int { return cmp.Compare(first[a].Timestamp, first[b].Timestamp) })
	for _, p := range parts {
		if first[p].Err == nil && first[p].Offset >= 0 && len(out) < searchedPartitions {
			out = append(out, p.Partition)
		}
	}
	return out
}

// find returns the offset of an equal record in another partition of the topic, near the first one with its timestamp.
func (s *side) find(ctx context.Context, partition int32, record entry) (offset int64, found bool) {
	part := s.partition(partition)
	list := func(at int64) kafka.Offset {
		found, _ := logscan.FirstAt(ctx, s.Cluster, []kafka.Part{part}, at, true)
		return found[part]
	}
	from, end := list(record.time), list(kafka.AtEnd)
	if from.Err != nil || end.Err != nil || from.Offset < 0 {
		return 0, false
	}
	other := *s
	other.Part, other.scan.Part, other.Start = part, part, from.Offset
	for e, err := range other.entries(ctx, from.Offset, min(from.Offset+similarWithin, end.Offset)) {
		if err != nil || e.fingerprint == record.fingerprint {
			return e.offset, err == nil
		}
	}
	return 0, false
}

func (s *side) partition(n int32) kafka.Part {
	return kafka.Part{Topic: s.Part.Topic, ID: s.Part.ID, Partition: n}
}
