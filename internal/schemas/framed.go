package schemas

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
	"lockstep/replicator/batch"
)

// decisiveScore is the score, for or against schema ids, at which a topic is no longer read.
const decisiveScore = 16

// Framed finds the topics whose values have schema ids, without a registry to confirm them. Other data can look like any id, so a
// value counts for its topic only if it repeats one, and otherwise against it. The zero value is ready for one goroutine.
type Framed struct {
	sampler *sampler
	scores  map[string]int
	seen    map[useKey]bool
}

// Find samples the source, and returns those of the topics that have schema ids. One that was not read yet has them if before names it.
func (f *Framed) Find(ctx context.Context, src *kafka.Cluster, link config.Link, topics map[string]string, before []string) []string {
	if topics[schemasTopic] != "" {
		return nil // the target's registry gets its schemas from that topic
	}
	if f.sampler == nil {
		*f = Framed{&sampler{source: src, maxBytes: sampleBytes / 4, passed: make(map[kafka.Part]sampled), visit: f.count}, make(map[string]int), make(map[useKey]bool)}
	}
	undecided := func(topic string) bool {
		return topics[topic] != "" && max(f.scores[topic], -f.scores[topic]) < decisiveScore
	}
	_ = f.sampler.sample(ctx, undecided, link.Isolation != "read_uncommitted", probeTimeout, 0) // the next sample reads what is left
	excluded := input.CompilePatterns(link.Schemas.Exclude)
	return xslices.Filter(slices.Sorted(maps.Keys(topics)), func(topic string) bool {
		return (f.scores[topic] > 0 || f.scores[topic] == 0 && slices.Contains(before, topic)) && !excluded.Matches(topic+"-"+partValue)
	})
}

func (f *Framed) count(topic string, r batch.Record) {
	ref, framed := likelyRef(r)
	switch k := (useKey{topic: topic, id: ref.ID, guid: ref.GUID}); {
	case r.Value == nil, f.scores[topic] <= -decisiveScore:
	case framed && f.seen[k]:
		f.scores[topic]++
	default:
		f.seen[k] = true
		f.scores[topic]--
	}
}

// likelyRef returns the schema that a record's value names, unless the value has a likelier reading. Confluent's framing is 0 and
// an id of 4 bytes, or a header. AWS Glue's is 3, then 0 or 5 for the compression, and a UUID.
func likelyRef(r batch.Record) (format.Ref, bool) {
	v := r.Value
	if len(v) >= 18 && v[0] == 3 && (v[1] == 0 || v[1] == 5) && v[10]>>6 == 2 { // the last is a UUID's variant
		return format.Ref{GUID: [16]byte(v[2:])}, true
	}
	_, value := rules.SchemaInputs(r)
	ref, named := value.Ref()
	if !named || value.Header != nil {
		return ref, named
	}
	timeAt := func(i int) bool { // MirrorMaker's heartbeats have a time after a version of 2 bytes
		return len(v) >= i+8 && time.UnixMilli(int64(binary.BigEndian.Uint64(v[i:]))).Sub(time.UnixMilli(r.Timestamp)).Abs() < 30*24*time.Hour
	}
	isNumber, startsWithLength := len(v) == 8 || len(v) == 16, int(binary.BigEndian.Uint32(v)) == len(v)-4
	return ref, ref.ID < 1<<24 && !isNumber && !startsWithLength && !timeAt(0) && !timeAt(2)
}
