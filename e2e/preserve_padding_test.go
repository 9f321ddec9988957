package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// Each case pads a mirror of its own, and is killed at the failpoints in its name. The second opening is the one after the padding.
func TestPreserve_KilledAtEachStepOfPadding(t *testing.T) {
	kafkatest.Long(t)
	const start = 10_000_000
	src, dst := pair(t)
	topic := topicStartingAt(t, src, start)
	for _, points := range []string{
		"before_open:1 after_open:1 before_pad:1 after_pad:1 before_pad:9 after_pad:9", "before_delete:1 after_delete:1",
		"before_open:2", "after_open:2", "after_send:1", "",
	} {
		t.Run("at "+points, func(t *testing.T) {
			c, suffix := linkBetween(src, dst, []string{topic}, preserveOffsets), "-"+kafkatest.Nonce(4)
			c.links[0].rename = "{topic}" + suffix
			s := newService(t, c)
			for point := range strings.FieldsSeq(points) {
				s.launch("LOCKSTEP_FAILPOINT=" + point)
				s.diesByItself(t, point)
			}
			s.start()
			began := time.Now()
			s.copied(src, topic)
			t.Logf("the last run padded and copied for %s", time.Since(began).Round(time.Millisecond))
			wantSameOffsets(t, src, dst, topic, topic+suffix)
			s.awaitOffsets(topic, "equal")
			s.stop()
		})
	}
}

// Padding shares a segment with the first records. With a newer time than theirs, it would draw every look-up to that segment.
func TestPreserve_LookUpByTime(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	if right, why := paddedBeforeOldRecords(t, 50, 100_000)(); !right {
		t.Error(why)
	}
}

// No record fits beside the padding, whose segment draws every look-up until the broker's retention check removes it.
func TestPreserve_LookUpByTimeAfterASegmentOfPadding(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	kafkatest.Eventually(t, time.Minute, paddedBeforeOldRecords(t, 5, 990_000))
}

// paddedBeforeOldRecords copies n records of a size into segments of 1 MiB, and returns a check that looks up the time of each.
func paddedBeforeOldRecords(t *testing.T, n, size int) func() (bool, string) {
	t.Helper()
	const start = 300_000
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"segment.bytes": "1048576"}})
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Configs: map[string]string{"segment.bytes": "1048576"}})
	startLogAt(t, src, topic, 0, start)
	records, first := noisy(n, size, 1), time.Now().Add(-72*time.Hour)
	for i, r := range records {
		r.Timestamp = first.Add(time.Duration(i) * time.Hour)
	}
	kafkatest.Produce(t, src, topic, 0, records, kafkatest.ProduceOptions{BatchRecords: 1})
	newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets, "merge: off")).once(0) // the first batch's size decides the case
	wantSameOffsets(t, src, dst, topic, topic)
	return func() (bool, string) {
		for i, r := range records {
			listed, err := dst.Kadm().ListOffsetsAfterMilli(t.Context(), r.Timestamp.Add(-time.Minute).UnixMilli(), topic)
			if got, _ := listed.Lookup(topic, 0); err != nil || got.Offset != start+int64(i) {
				return false, fmt.Sprintf("the time before offset %d leads to %+v, %v", start+i, got, err)
			}
		}
		return true, ""
	}
}

func TestPreserve_PadsUnderTheMirrorsConfigs(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for name, configs := range map[string]map[string]string{
		"compact and delete":     {"cleanup.policy": "compact,delete"},
		"small batches":          {"max.message.bytes": "4096"},
		"uncompressed":           {"compression.type": "uncompressed"},
		"small and uncompressed": {"compression.type": "uncompressed", "max.message.bytes": "20000"},
		"recent times only":      {"message.timestamp.before.max.ms": "3600000"},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := pair(t)
			topic := topicStartingAt(t, src, 300_000)
			setTopic(t, src, topic, configs)
			kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Configs: configs})
			s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets, "configs: {sync: false}")).start()
			s.sameOffsets(src, dst, topic)
			for key, want := range configs {
				if got := setting(t, dst, topic, key); got != want {
					t.Errorf("the mirror was padded with %s=%s, want %s", key, got, want)
				}
			}
			s.stop()
		})
	}
}

func TestPreserve_ReportsShiftedTopics(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const start = 10_000
	src, dst := pair(t)
	plain, compacted := topicStartingAt(t, src, start), topicStartingAt(t, src, tooLargeAHole)
	transactional, adopted := topicStartingAt(t, src, start), topicStartingAt(t, src, start)
	setTopic(t, src, compacted, map[string]string{"cleanup.policy": "compact"})
	some := sequel()
	kafkatest.Produce(t, src, transactional, 0, some(10), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	kafkatest.Produce(t, src, transactional, 0, some(10), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	kafkatest.Produce(t, src, transactional, 0, some(10))
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: adopted})
	put(t, ownClient(t, dst), adopted, 0, kafkatest.Read(t, src, adopted, 0, true)[:80])

	s := newService(t, linkBetween(src, dst, []string{plain, compacted, transactional, adopted}, preserveOffsets))
	s.flags = []string{"--adopt"}
	s.start().sameOffsets(src, dst, plain)
	s.shifted(src, dst, compacted, "not_padded")
	s.sameOffsets(src, dst, transactional)
	s.shifted(src, dst, adopted, "adopted")
	s.stop()
}

// The archive gets a newer commit while the restore is interrupted, which the resumed restore must not choose.
func TestPreserve_RestoreKilledWhilePadding(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const start = 1_000_000
	src, dst := pair(t)
	topic := topicStartingAt(t, src, start)
	a := archiveAt(t, src, exactly(topic), t.TempDir(), nil)
	a.writeOnce()
	restore := func(point, offsets string) result {
		return a.command("LOCKSTEP_FAILPOINT="+point, "restore", "--to", dst.Brokers()[0], "--offsets", offsets, "--yes")
	}
	restore("after_pad:3", "preserve").want(t, -1)
	a.writeOnce()
	restore("", "map").want(t, 3).says(t, "an unfinished restore")
	restore("after_delete:1", "preserve").want(t, -1).says(t, "resumes the restore")
	restore("", "preserve").show(t).want(t, 0).says(t, "resumes the restore", "offsets: equal in")
	wantSameOffsets(t, src, dst, topic, topic)
}

// Only a link that preserves offsets sends OffsetForLeaderEpoch to the target, or needs DeleteRecords before it copies.
func TestPreserve_TargetWithoutARequest(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, key := range []kmsg.Key{kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords} {
		t.Run(key.Name(), func(t *testing.T) {
			src, dst := pair(t)
			topic := topicStartingAt(t, src, 10_000)
			s := newService(t, linkBetween(src, kafkatest.NewRelay(t, dst, key), []string{topic}, preserveOffsets))
			s.command("validate").says(t, key.Name())
			s.start().copied(src, topic)
			s.kill()
			kafkatest.Produce(t, src, topic, 0, sequel()(10))
			s.start()
			if key == kmsg.DeleteRecords {
				s.equal(src, dst, topic)
				wantNoShiftBelowZero(t, shiftedCopies(t, src, dst, topic, 0)) // markers take the place of padding
			} else {
				s.sameOffsets(src, dst, topic)
			}
			s.stop()
		})
	}
}

// Slow responses make the 77 batches of padding outlast --timeout.
func TestPreserve_LongPaddingIsNoStall(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := topicStartingAt(t, src, 10_000_000)
	relay := kafkatest.NewRelay(t, dst)
	relay.Delay(kmsg.Produce, 200*time.Millisecond)
	t.Run("run --once", func(t *testing.T) {
		s := newService(t, linkBetween(src, relay, []string{topic}, preserveOffsets))
		s.command("run", "--once", "--timeout", "10s").show(t).want(t, 0).says(t, "padding the mirror")
		wantSameOffsets(t, src, dst, topic, topic)
	})
	t.Run("restore", func(t *testing.T) {
		a := archiveAt(t, src, exactly(topic), t.TempDir(), nil)
		a.restore(relay, a.writeOnce(), "--offsets", "preserve", "--rename", "{topic}-restored", "--timeout", "10s").show(t).want(t, 0).says(t, "padding the mirror")
		wantSameOffsets(t, src, dst, topic, topic+"-restored")
	})
}
