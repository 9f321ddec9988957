package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const preserveOffsets = "offsets: preserve"

// startLogAt moves the log start offset of an empty partition, as retention does over time. start is a multiple of 10,000.
func startLogAt(t testing.TB, c kafkatest.Target, topic string, partition int32, start int64) {
	t.Helper()
	b := kafkatest.NewBatch(-1, 0, 0, 10_000)
	for i := range b.Records {
		b.Records[i].Value = nil
	}
	raw := b.Bytes()
	for range start / int64(b.Count) {
		if got := kafkatest.ProduceRaw(t, c, topic, partition, raw); got.ErrorCode != 0 {
			t.Fatalf("fill %s/%d: %s", topic, partition, kafkatest.ErrorName(got.ErrorCode))
		}
	}
	deleteBefore(t, c, topic, partition, start)
}

// topicStartingAt returns a topic of one partition with 100 records from that offset on.
func topicStartingAt(t testing.TB, c kafkatest.Target, start int64) string {
	t.Helper()
	topic := kafkatest.Topic(t, c)
	startLogAt(t, c, topic, 0, start)
	kafkatest.Produce(t, c, topic, 0, noisy(100, 20, 1), kafkatest.ProduceOptions{BatchRecords: 10})
	return topic
}

// wantSameOffsets reads both logs from their starts, and wants the same committed records at the same offsets, and so no padding.
func wantSameOffsets(t testing.TB, src, dst kafkatest.Target, topic, mirror string) {
	t.Helper()
	read := func(c kafkatest.Target, topic string, p int32) (texts []string) {
		for _, r := range kafkatest.Read(t, c, topic, p, true) {
			texts = append(texts, fmt.Sprintf("offset %d: %s", r.Offset, recordText(r)))
		}
		return texts
	}
	for p := range partitions(t, src, topic) {
		if got, want := kafkatest.LogStart(t, dst, mirror, p), kafkatest.LogStart(t, src, topic, p); got != want {
			t.Fatalf("%s/%d starts at offset %d, want %d", mirror, p, got, want)
		}
		if got, want := read(dst, mirror, p), read(src, topic, p); !slices.Equal(got, want) {
			t.Fatalf("%s/%d has %d records, want %d: %s", mirror, p, len(got), len(want), firstDifference(got, want))
		}
	}
}

// sameOffsets waits for the copy, and wants equal offsets in the logs and in the status.
func (s *service) sameOffsets(src, dst kafkatest.Target, topic string) {
	s.t.Helper()
	s.settled(src, topic)
	wantSameOffsets(s.t, src, dst, topic, topic)
	s.awaitOffsets(topic, model.OffsetsEqual)
}

// shifted waits for the copy of a topic with one partition, and wants the status to show the shift that its last record has.
func (s *service) shifted(src, dst kafkatest.Target, topic string, cause model.ShiftCause) {
	s.t.Helper()
	s.equal(src, dst, topic)
	s.showsShift(src, dst, topic, cause)
}

// showsShift is shifted for logs that need not have the same records before the last one.
func (s *service) showsShift(src, dst kafkatest.Target, topic string, cause model.ShiftCause) {
	s.t.Helper()
	s.settled(src, topic)
	originals, copies := kafkatest.Read(s.t, src, topic, 0, true), kafkatest.Read(s.t, dst, topic, 0, true)
	by := copies[len(copies)-1].Offset - originals[len(originals)-1].Offset
	if by == 0 {
		s.t.Fatalf("%s is not shifted", topic)
	}
	s.awaitOffsets(topic, model.OffsetsShifted, model.PartitionShift{Shift: by, Cause: cause})
}

// awaitOffsets waits until the status shows a topic in that state, with exactly those shifts.
func (s *service) awaitOffsets(topic string, state model.OffsetsState, shifts ...model.PartitionShift) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		link, err := s.client.Link(s.t.Context(), s.link())
		shown := err == nil && link.Offsets != nil && slices.ContainsFunc(link.Offsets.Topics, func(o model.TopicOffsets) bool {
			return o.Topic == topic && o.State == state && slices.Equal(o.Partitions, shifts)
		})
		return shown, fmt.Sprintf("the offsets are %+v (%v), want %s %s %+v", link.Offsets, err, topic, state, shifts)
	})
}
