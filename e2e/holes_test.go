package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Half of the kills come at a failpoint, and the others at any moment of the copy.
func TestHoles_TenKillsUnderTransactions(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := newHolesRound(t, src, dst, 4)
	x := startTransactions(t, src, r.topic)
	for _, point := range []string{"before_markers:9", "after_markers:9", "after_send:9", "before_markers:1", "after_markers:1"} {
		r.s.start().copiesMore(src, r.topic, 40)
		r.s.kill()
		r.s.launch("LOCKSTEP_FAILPOINT=" + point)
		r.s.diesByItself(t, point)
	}
	r.s.start().copiesMore(src, r.topic, 100)
	x.end()
	r.s.equal(src, dst, r.topic)
	shifted := r.s.endsEqual(src, dst, r.topic)
	t.Logf("%d records are shifted", len(shifted))
	wantNoShiftBelowZero(t, shifted)
	for p := range int32(4) {
		wantHolesToAbsorbShifts(t, src, dst, r.topic, p, 10)
	}
	r.toolsAreExact(r.s, src, dst)
	r.s.stop()
}

// wantHolesToAbsorbShifts wants each copy at its source offset, or else right after the previous copy. Only seals may push it further.
func wantHolesToAbsorbShifts(t *testing.T, src, dst kafkatest.Target, topic string, partition int32, seals int64) {
	t.Helper()
	copies := kafkatest.Read(t, dst, topic, partition, false)
	var next, pushed int64
	for i, original := range kafkatest.Read(t, src, topic, partition, true) {
		pushed += copies[i].Offset - max(original.Offset, next)
		next = copies[i].Offset + 1
	}
	if pushed > seals {
		t.Errorf("partition %d has %d markers outside holes, want at most %d", partition, pushed, seals)
	}
}

func TestHoles_EqualThroughRestartsFailoverAndReturn(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := newHolesRound(t, src, dst, 2)
	startLogAt(t, src, r.topic, 1, 10_000)
	r.s.start()
	for _, leg := range []struct {
		link     func() *service
		from, to *kafkatest.Cluster
	}{{func() *service { return r.s }, src, dst}, {r.back, dst, src}} {
		x := startTransactions(t, leg.from, r.topic)
		for range 3 {
			leg.link().copiesMore(leg.from, r.topic, 20)
			r.s.stop()
			r.s.start()
		}
		x.end()
		writeTransaction(t, leg.from, r.topic, 5, kafkatest.Abort) // a hole that only the failover fills
		s := leg.link()
		s.sameOffsets(leg.from, leg.to, r.topic)
		r.toolsAreExact(s, leg.from, leg.to)
		r.turns("failover", "run", s.link(), "--planned", "--quiet", "0.5")
		for p, end := range logEnds(t, leg.from, r.topic)[r.topic] {
			if got := kafkatest.End(t, leg.to, r.topic, int32(p)); got < end {
				t.Errorf("partition %d ends at offset %d after the failover, and its source at %d", p, got, end)
			}
		}
		writeHoles(t, leg.to, r.topic)
		r.failsBackEqual(s.link())
	}
	writeHoles(t, src, r.topic)
	r.s.sameOffsets(src, dst, r.topic)
	r.toolsAreExact(r.s, src, dst)
	r.s.stop()
}

// The topic has holes at its start, between batches and inside them.
func TestHoles_YoungCompactedTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := compactedTopic(t, src)
	s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets)).start()
	s.sameOffsets(src, dst, topic)
	s.comparesEqual(src, topic)
	s.resetsByTime(src, dst, topic)
	s.stop()
}

// resetsByTime wants a reset on the mirror to find the source's offset for a time at which the target's broker stops at a marker.
func (s *service) resetsByTime(src, dst *kafkatest.Cluster, topic string) {
	s.t.Helper()
	at := time.Now().Add(-30 * time.Minute).Truncate(time.Second)
	records := kafkatest.Read(s.t, src, topic, 0, true) // after compaction, the source's broker can miss the time too
	want := records[slices.IndexFunc(records, func(r *kgo.Record) bool { return !r.Timestamp.Before(at) })].Offset
	listed, err := dst.Kadm().ListOffsetsAfterMilli(s.t.Context(), at.UnixMilli(), topic)
	if err = cmp.Or(err, listed.Error()); err != nil {
		s.t.Fatal(err)
	}
	group := groupName("time")
	s.command("offsets", "reset", "--link", s.link(), "--group", group, "--topic", topic, "--to-datetime", at.Format(time.RFC3339), "--yes").want(s.t, 0)
	if got, marker := committedAt(s.t, dst, group, topic, 0), listed[topic][0].Offset; got != want || marker >= want {
		s.t.Errorf("the reset gives offset %d, want the source's %d; the target's broker finds %d", got, want, marker)
	}
}

func TestHoles_StartOfAMirrorWithoutPadding(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := topicStartingAt(t, src, 10_000)
	setTopic(t, src, topic, map[string]string{"cleanup.policy": "compact"})
	s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets)).start()
	s.keepsOffsets(src, dst, topic)
	s.comparesEqual(src, topic)
	s.stop()
}

func TestHoles_GapIsFilledAndListed(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	s, topic := startAfterGap(t, src, dst, 10_000)
	s.keepsOffsets(src, dst, topic)
	if gaps := s.gaps(); len(gaps) != 1 {
		t.Errorf("the gaps are %q, want one", gaps)
	}
	s.stop()
}

// startAfterGap starts a link that has copied ten records, and whose source has since deleted all below an offset.
func startAfterGap(t *testing.T, src, dst *kafkatest.Cluster, start int64) (s *service, topic string) {
	t.Helper()
	topic = kafkatest.Topic(t, src)
	writeTransaction(t, src, topic, 10, kafkatest.NoTxn)
	s = newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets, "on_gap: continue"))
	s.once(0)
	startLogAt(t, src, topic, 0, start)
	deleteBefore(t, src, topic, 0, writeTransaction(t, src, topic, 10, kafkatest.NoTxn))
	return s.start(), topic
}

// A marker makes the broker remember an expired producer again, but without its sequence.
func TestHoles_AfterTheProducerIDExpired(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.Start(t, kafkatest.Options{Properties: map[string]string{
		"producer.id.expiration.ms": "3000", "producer.id.expiration.check.interval.ms": "500"}})
	topic := kafkatest.Topic(t, src)
	writeHoles(t, src, topic)
	s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets)).start()
	s.repeats = 5 // a term for the start, for the first hole, and for each expiry
	s.sameOffsets(src, dst, topic)

	awaitForgotten(t, dst, topic)
	writeTransaction(t, src, topic, 3, kafkatest.Commit) // after a hole of one offset
	s.sameOffsets(src, dst, topic)

	awaitForgotten(t, dst, topic)
	writeTransaction(t, src, topic, 3, kafkatest.Abort) // a longer hole
	writeHoles(t, src, topic)
	s.sameOffsets(src, dst, topic)

	s.stop()
	awaitForgotten(t, dst, topic)
	writeHoles(t, src, topic)
	s.start().sameOffsets(src, dst, topic)
	s.stop()
}

// Slow responses keep the lane behind for over a minute.
func TestHoles_LongBacklogIsMergedAndEndsEqual(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	marker := kadm.TxnMarkers{ProducerID: 1 << 40}
	marker.Topics.Add(topic, 0)
	for i := range int32(2000) {
		kafkatest.ProduceRaw(t, src, topic, 0, kafkatest.NewBatch(-1, 0, 19*i, 19).Bytes())
		if _, err := src.Kadm().WriteTxnMarkers(t.Context(), marker); err != nil {
			t.Fatal(err)
		}
	}
	relay := kafkatest.NewRelay(t, dst)
	relay.Delay(kmsg.WriteTxnMarkers, 100*time.Millisecond)
	s := newService(t, linkBetween(src, relay, []string{topic}, preserveOffsets)).start()
	end := kafkatest.End(t, src, topic, 0)
	s.awaitLane(topic, 0, 2*time.Minute, func(l laneDetail) bool { return l.SourceOffset >= end })
	shifted := s.endsEqual(src, dst, topic)
	if len(shifted) == 0 {
		t.Fatal("the lane wrote no markers ahead")
	}
	wantNoShiftBelowZero(t, shifted)
	if i := slices.IndexFunc(shifted, func(c copyOffsets) bool { return c.dst-c.src > 1000 || c.src >= end-1000 }); i >= 0 {
		t.Errorf("%+v is shifted by over 1,000, or is among the last 1,000 of %d offsets", shifted[i], end)
	}
	s.comparesEqual(src, topic)
	s.stop()
}

// Each consumer starts at the log's start, in a hole, and in the reserve. The mirror ends with a marker.
func TestHoles_JavaAndLibrdkafkaReadTheMirror(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := newHolesRound(t, src, dst, 1)
	writeHoles(t, src, r.topic)
	inHole := writeTransaction(t, src, r.topic, 20_000, kafkatest.Abort) + 5 // more markers than one fetch response holds
	writeHoles(t, src, r.topic)
	r.s.start().sameOffsets(src, dst, r.topic)
	r.turns("failover", "run", r.s.link(), "--reserve", "1000")
	r.s.stop()
	first := writeTransaction(t, dst, r.topic, 1, kafkatest.Commit)
	records := append(kafkatest.Read(t, src, r.topic, 0, true), nextRecord(t, dst, r.topic, 0, first))
	starts := []int64{0, inHole, kafkatest.End(t, src, r.topic, 0) + 100}
	var want []string
	for _, start := range starts {
		for _, record := range records {
			if record.Offset >= start {
				want = append(want, fmt.Sprintf("%d %s", record.Offset, record.Value))
			}
		}
		want = append(want, fmt.Sprint("end ", first+2))
	}
	for _, level := range []string{"read_committed", "read_uncommitted"} {
		if got := kafkatest.ReadToEndInJava(t, dst, r.topic, level, starts...); !slices.Equal(got, want) {
			t.Errorf("Java with %s: %s", level, firstDifference(got, want))
		}
		if got := kafkatest.ReadToEndInPython(t, dst, r.topic, level, starts...); !slices.Equal(got, want) {
			t.Errorf("librdkafka with %s: %s", level, firstDifference(got, want))
		}
	}
}
