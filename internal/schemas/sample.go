package schemas

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
	"lockstep/replicator/batch"
)

const (
	// schemasTopic is where Confluent's registry, Karapace and Redpanda store their schemas by default.
	schemasTopic = "_schemas"

	sampleBytes       = 64 << 20 // of one sample, decompressed
	firstReadBytes    = 32 << 10
	newestOffsets     = 8 // several, since transaction markers and aborted records have offsets too
	partitionsPerRead = 128
	// maxCandidates bounds the unconfirmed ids of a topic's keys or values. Binary data can look like any number of them.
	maxCandidates = 64
)

// sampler finds schema ids in the source's records. Of each partition it reads the oldest records that no earlier sample has
// passed, and the newest.
type sampler struct {
	source   *kafka.Cluster
	maxBytes int
	uses     uses
	codecs   *batch.Codecs
	passed   map[kafka.Part]sampled
	rounds   int
	visit    func(topic string, r batch.Record) // if set, it gets the records instead of uses

	resumeAt     time.Time       // of the next sample, if the last one has used all of its time or bytes
	unread       map[string]bool // the topics with records of which none was read
	candidates   map[useKey]int  // by topic and part
	decodedBytes int
}

type sampled struct {
	end   int64
	round int
}

// span is what a sample still has to read of a partition.
type span struct {
	kafka.Part
	kafka.Read
	end int64
}

// sample reads until it has all partitions, maxBytes, or most of the time. The next sample starts with those that are left.
func (s *sampler) sample(ctx context.Context, copied func(topic string) bool, committed bool, limit, pause time.Duration) (err error) {
	if time.Now().Before(s.resumeAt) {
		return nil
	}
	if s.codecs == nil {
		s.codecs, err = batch.NewCodecs(batch.MaxDecompressed)
		if err != nil {
			return err
		}
	}
	lastRead := time.Now().Add(limit * 3 / 4)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %s", limit))
	defer cancel()
	todo, err := s.plan(ctx, copied, committed)
	if err != nil {
		return err
	}
	s.rounds, s.decodedBytes, s.candidates = s.rounds+1, 0, make(map[useKey]int)
	for _, u := range s.uses {
		if !u.confirmed {
			s.candidates[useKey{topic: u.topic, part: u.part}]++
		}
	}
	for len(todo) > 0 && s.decodedBytes < s.maxBytes && time.Now().Before(lastRead) {
		n := min(len(todo), partitionsPerRead)
		left := s.read(ctx, todo[:n], committed)
		todo = todo[n-len(left):]
		copy(todo, left)
	}
	if len(todo) > 0 {
		s.resumeAt = time.Now().Add(pause)
	}
	return nil
}

// plan returns the partitions with new records: first those that were read longest ago, and one of each topic before a second.
func (s *sampler) plan(ctx context.Context, copied func(topic string) bool, committed bool) (todo []*span, _ error) {
	meta, err := s.source.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	var parts []kafka.Part
	for name, t := range meta.Topics {
		for _, p := range t.Parts {
			if copied(name) {
				parts = append(parts, kafka.Part{Topic: name, ID: t.ID, Partition: p.Partition})
			}
		}
	}
	_, exists := meta.Topics[schemasTopic]
	copiesStore := exists && copied(schemasTopic)
	if copiesStore { // the target's registry gets its schemas from that topic
		parts = nil
	}
	starts, ends := s.source.ListOffsets(ctx, parts, kafka.AtStart, false), s.source.ListOffsets(ctx, parts, kafka.AtEnd, committed)
	maps.DeleteFunc(s.passed, func(p kafka.Part, _ sampled) bool { _, ok := ends[p]; return !ok })
	maps.DeleteFunc(s.uses, func(_ useKey, u *use) bool {
		t, exists := meta.Topics[u.topic]
		p := kafka.Part{Topic: u.topic, ID: t.ID, Partition: u.partition}
		start, listed := starts[p]
		return !exists || copiesStore || u.offset >= 0 && listed && cmp.Or(start.Err, ends[p].Err) == nil && (u.offset < start.Offset || u.offset >= ends[p].Offset)
	})
	s.unread = make(map[string]bool)
	for _, p := range parts {
		from, end := starts[p].Offset, ends[p].Offset
		if passed := s.passed[p].end; passed <= end {
			from = max(from, passed)
		}
		if cmp.Or(starts[p].Err, ends[p].Err) != nil {
			s.unread[p.Topic] = true
		} else if from < end {
			s.unread[p.Topic], todo = true, append(todo, &span{p, kafka.Read{Offset: from, MaxBytes: firstReadBytes}, end})
		}
	}
	for p := range s.passed {
		delete(s.unread, p.Topic)
	}
	slices.SortFunc(todo, func(a, b *span) int { return cmp.Compare(a.Partition, b.Partition) })
	rank, count := make(map[*span]int, len(todo)), make(map[string]int)
	for _, sp := range todo {
		rank[sp] = count[sp.Topic]
		count[sp.Topic]++
	}
	slices.SortFunc(todo, func(a, b *span) int {
		return cmp.Or(cmp.Compare(s.passed[a.Part].round, s.passed[b.Part].round), cmp.Compare(rank[a], rank[b]))
	})
	return todo, nil
}

// read sends one fetch to each leader, and returns the spans that need another.
func (s *sampler) read(ctx context.Context, spans []*span, committed bool) (left []*span) {
	reads := make(map[kafka.Part]kafka.Read, len(spans))
	for _, sp := range spans {
		reads[sp.Part] = sp.Read
	}
	fetched := s.source.ReadMany(ctx, reads, committed)
	for _, sp := range spans {
		got, fits := fetched[sp.Part]
		if !fits {
			sp.MaxBytes, left = min(8*sp.MaxBytes, 2<<20), append(left, sp)
			continue
		}
		if got.Err != nil {
			continue
		}
		if s.decodedBytes >= s.maxBytes || ctx.Err() != nil {
			left = append(left, sp)
			continue
		}
		next, ok := s.scan(sp, got, committed)
		if next > sp.Offset && next < sp.end {
			sp.Offset, left = max(next, sp.end-newestOffsets), append(left, sp)
		} else if ok {
			s.passed[sp.Part] = sampled{sp.end, s.rounds}
			delete(s.unread, sp.Topic)
		}
	}
	return left
}

// scan notes the ids in a response, and returns the offset after it and whether it could be decoded.
func (s *sampler) scan(sp *span, got kafka.Fetched, committed bool) (next int64, ok bool) {
	log := logscan.Log{Codecs: s.codecs, Isolation: logscan.IsolationOf(committed)}
	next, err := log.Decode(got.Partition, 0, func(r batch.Record) { // records below the span count as decoded too
		s.decodedBytes += len(r.Key) + len(r.Value)
		switch {
		case r.Offset < sp.Offset || r.Offset >= sp.end:
		case s.visit != nil:
			s.visit(sp.Topic, r)
		default:
			key, value := rules.SchemaInputs(r)
			s.note(sp.Part, r.Offset, partKey, key)
			s.note(sp.Part, r.Offset, partValue, value)
		}
	})
	return next, err == nil
}

func (s *sampler) note(p kafka.Part, offset int64, part string, in format.Input) {
	ref, named := in.Ref()
	if !named || in.Data == nil {
		return
	}
	k, group := useKey{p.Topic, part, ref.ID, ref.GUID, in.Header != nil}, useKey{topic: p.Topic, part: part}
	u := s.uses[k]
	isNew := u == nil
	if isNew {
		s.candidates[group]++
		if s.candidates[group] > maxCandidates {
			return
		}
		u = &use{useKey: k}
		s.uses[k] = u
	}
	u.partition, u.offset = p.Partition, offset
	if !k.inHeader && (isNew || len(u.examples) > 0) {
		u.addExample(in.Data)
	}
}
