package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// tooLargeAHole is more offsets than a lane fills with markers.
const tooLargeAHole = 1_010_000

// newHolesRound is newRound with offsets: preserve on both links. The service is not started.
func newHolesRound(t *testing.T, src, dst *kafkatest.Cluster, partitions int32) *round {
	t.Helper()
	r, c := newRound(t, src, dst, partitions)
	for i := range c.links {
		c.links[i].more = append(c.links[i].more, preserveOffsets)
	}
	r.s = newService(t, c)
	return r
}

// writeTransaction writes n unique records to partition 0, and returns the offset of the first.
func writeTransaction(t testing.TB, c kafkatest.Target, topic string, n int, end kafkatest.Txn) int64 {
	t.Helper()
	records := make([]*kgo.Record, n)
	for i := range records {
		text := []byte(kafkatest.Nonce(12))
		records[i] = &kgo.Record{Key: text, Value: text}
	}
	return kafkatest.Produce(t, c, topic, 0, records, kafkatest.ProduceOptions{Txn: end})
}

// writeHoles writes six committed records to partition 0, with a hole of five offsets in the middle and a marker at the end.
func writeHoles(t testing.TB, c kafkatest.Target, topic string) {
	t.Helper()
	writeTransaction(t, c, topic, 3, kafkatest.Commit)
	writeTransaction(t, c, topic, 3, kafkatest.Abort)
	writeTransaction(t, c, topic, 3, kafkatest.Commit)
}

// startTransactions writes ten transactions a second, each to all partitions, and aborts one in five. There are two producers,
// so some transactions overlap.
func startTransactions(t testing.TB, c kafkatest.Target, topic string) *traffic {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	x := (&traffic{t: t, src: c, seed: seeded(t), cancel: cancel}).dense()
	t.Cleanup(x.drain)
	n := partitions(t, c, topic)
	write := func(ctx context.Context, cl *kgo.Client, r *rand.Rand) error {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		var records []*kgo.Record
		for p := range n {
			records = append(records, some(r, topic, p, 1+r.IntN(5))...)
		}
		if err := produce(ctx, cl, records); err != nil {
			return err
		}
		return cl.EndTransaction(ctx, r.IntN(5) > 0)
	}
	for producer := range uint64(2) {
		x.writer(ctx, producer, 350*time.Millisecond, write, kgo.TransactionalID(linkName()))
	}
	return x
}

// copiesMore waits until each partition has been copied up to so many offsets beyond its present end.
func (s *service) copiesMore(src kafkatest.Target, topic string, offsets int64) {
	s.t.Helper()
	want := logEnds(s.t, src, topic)
	for p := range want[topic] {
		want[topic][p] += offsets
	}
	s.reached(want)
}

// copyOffsets are the offsets of one record on both clusters.
type copyOffsets struct{ src, dst int64 }

// shiftedCopies returns the source's committed records that have another offset on the target. The target must have each of them once.
func shiftedCopies(t testing.TB, src, dst kafkatest.Target, topic string, partition int32) (shifted []copyOffsets) {
	t.Helper()
	copies := map[string][]int64{}
	for _, r := range kafkatest.Read(t, dst, topic, partition, true) {
		copies[recordText(r)] = append(copies[recordText(r)], r.Offset)
	}
	for _, r := range kafkatest.Read(t, src, topic, partition, true) {
		at := copies[recordText(r)]
		if len(at) != 1 {
			t.Fatalf("%s/%d: the record of offset %d has copies at %v, want one", topic, partition, r.Offset, at)
		}
		if at[0] != r.Offset {
			shifted = append(shifted, copyOffsets{r.Offset, at[0]})
		}
	}
	return shifted
}

// keepsOffsets is sameOffsets for a target that may start at another offset, or have further records.
func (s *service) keepsOffsets(src, dst kafkatest.Target, topic string) {
	s.t.Helper()
	if shifted := s.endsEqual(src, dst, topic); len(shifted) > 0 {
		s.t.Fatalf("%d records are shifted, the first is %+v", len(shifted), shifted[0])
	}
}

// endsEqual waits for the copy, and wants the status to show from which offsets on the logs are equal. It returns the shifted records.
func (s *service) endsEqual(src, dst kafkatest.Target, topic string) (all []copyOffsets) {
	s.t.Helper()
	s.settled(src, topic)
	state := model.OffsetsEqual
	var want []model.PartitionShift
	for p := range partitions(s.t, src, topic) {
		shifted := shiftedCopies(s.t, src, dst, topic, p)
		if len(shifted) == 0 {
			continue
		}
		last := shifted[len(shifted)-1]
		if nextRecordOrNil(s.t, src, topic, p, last.src+1) == nil {
			s.t.Fatalf("%s/%d: the last record is shifted: %+v", topic, p, last)
		}
		state = model.OffsetsEqualFrom
		want = append(want, model.PartitionShift{Partition: p, EqualFrom: max(last.src, last.dst) + 1})
		all = append(all, shifted...)
	}
	s.awaitOffsets(topic, state, want...)
	return all
}

func wantNoShiftBelowZero(t testing.TB, shifted []copyOffsets) {
	t.Helper()
	if i := slices.IndexFunc(shifted, func(c copyOffsets) bool { return c.dst < c.src }); i >= 0 {
		t.Errorf("a record is shifted below zero: %+v", shifted[i])
	}
}

// toolsAreExact checks translate, verify, group sync and a drill. The groups are at the last ten offsets of partition 0 and at its end.
func (r *round) toolsAreExact(s *service, from, to *kafkatest.Cluster) {
	r.t.Helper()
	r.exact(s, from, to)
	s.compared(0)
	end := kafkatest.End(r.t, from, r.topic, 0)
	groups := map[string]int64{}
	for offset := end - 10; offset <= end; offset++ {
		group := groupName(r.groups)
		groups[group] = offset
		commitAt(r.t, from, group, r.topic, 0, offset)
	}
	for group, offset := range groups {
		s.awaitSynced(group, groupPatience)
		r.groupResumesWith(to, group, nextRecordOrNil(r.t, from, r.topic, 0, offset))
	}
	s.drill(0)
}

// groupResumesWith wants a group's committed offset in partition 0 to be in range, and to lead to a record, or to none if want is nil.
func (r *round) groupResumesWith(c *kafkatest.Cluster, group string, want *kgo.Record) {
	r.t.Helper()
	text := func(record *kgo.Record) string {
		if record == nil {
			return "no record"
		}
		return fmt.Sprintf("offset %d: %s", record.Offset, recordText(record))
	}
	kafkatest.Eventually(r.t, groupPatience, func() (bool, string) {
		offset, end := committedAt(r.t, c, group, r.topic, 0), kafkatest.End(r.t, c, r.topic, 0)
		got := text(nextRecordOrNil(r.t, c, r.topic, 0, offset))
		return offset >= 0 && offset <= end && got == text(want), fmt.Sprintf("group %s is at offset %d of %d, and reads %s, want %s", group, offset, end, got, text(want))
	})
}
