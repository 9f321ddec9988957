package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// copyByHand writes the source's records at offsets [from, to) to the target as MirrorMaker 2 does by default: with aborted
// records, and without a producer id.
func copyByHand(t testing.TB, src, dst kafkatest.Target, topic string, partition int32, from, to int64) {
	t.Helper()
	var copies []*kgo.Record
	for _, r := range kafkatest.Read(t, src, topic, partition, false) {
		if from <= r.Offset && r.Offset < to {
			copies = append(copies, &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
		}
	}
	kafkatest.Produce(t, dst, topic, partition, copies, kafkatest.ProduceOptions{Plain: true})
}

// halfCopied returns a topic with 100 records in each partition, of which the target holds 60.
func halfCopied(t testing.TB, src, dst kafkatest.Target, partitions int32) string {
	t.Helper()
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: partitions})
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: partitions})
	for p := range partitions {
		kafkatest.Produce(t, src, topic, p, sequel()(100))
		copyByHand(t, src, dst, topic, p, 0, 60)
	}
	return topic
}

// stepsOf returns the steps that a command printed as JSON, by subject.
func stepsOf(t testing.TB, r result) map[string]model.OrderStep {
	t.Helper()
	var answer api.OrderAnswer
	decode(t, r, &answer)
	steps := make(map[string]model.OrderStep)
	for _, s := range answer.Steps {
		steps[s.Subject] = s
	}
	return steps
}

func contentOf(r *kgo.Record) string {
	return fmt.Sprintf("%d %q %q %v", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
}

// takenOver is a source partition whose records all differ, with its mirror after a takeover.
type takenOver struct {
	t        testing.TB
	name     string
	src, dst []*kgo.Record // committed
	copies   map[string][]int64
}

func readTakenOver(t testing.TB, src, dst kafkatest.Target, topic, mirror string, partition int32) takenOver {
	t.Helper()
	p := takenOver{t, laneKey(topic, partition), kafkatest.Read(t, src, topic, partition, true), kafkatest.Read(t, dst, mirror, partition, true), make(map[string][]int64)}
	for _, r := range p.dst {
		p.copies[contentOf(r)] = append(p.copies[contentOf(r)], r.Offset)
	}
	return p
}

// checkRecords makes sure that no record is lost, and that the notes list every other record from the first mapped one on.
func (p takenOver) checkRecords(m *model.Match) {
	p.t.Helper()
	wanted, first := make(map[int64]bool), m.TargetEnd
	for _, r := range p.src {
		at := p.copies[contentOf(r)]
		if len(at) == 0 {
			p.t.Fatalf("%s: source offset %d is not on the target", p.name, r.Offset)
		}
		if wanted[at[len(at)-1]] = true; r.Offset >= m.MappedFrom {
			first = min(first, at[len(at)-1])
		}
	}
	for _, r := range p.dst {
		listed := slices.ContainsFunc(m.Notes, func(n model.MatchNote) bool { return n.Target[0] <= r.Offset && r.Offset < n.Target[1] })
		if r.Offset >= first && !wanted[r.Offset] && !listed {
			p.t.Fatalf("%s: target offset %d is a duplicate or aborted, and the plan does not list it: %+v", p.name, r.Offset, m)
		}
	}
}

// lastCopy returns the target offset of the last copy of the first committed record at or after a source offset.
func (p takenOver) lastCopy(src int64) int64 {
	p.t.Helper()
	i := slices.IndexFunc(p.src, func(r *kgo.Record) bool { return r.Offset >= src })
	if i < 0 {
		p.t.Fatalf("%s has no record from offset %d on", p.name, src)
	}
	return slices.Max(p.copies[contentOf(p.src[i])])
}
