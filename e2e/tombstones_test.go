package e2e

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// deleteAndClean deletes a key of partition 0, and returns when the cleaner has removed its value and, with expire, its tombstone too.
func deleteAndClean(t *testing.T, c kafkatest.Target, topic, key string, expire bool) {
	t.Helper()
	kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Key: []byte(key)}})
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		for range 2 { // new segments for the cleaner, and holes
			kafkatest.Produce(t, c, topic, 0, []*kgo.Record{{Key: []byte("filler"), Value: []byte("x")}})
		}
		left := hasKey(t, c, topic, key, expire)
		return !left, "the cleaner has not removed key " + key
	})
}

func hasKey(t *testing.T, c kafkatest.Target, topic, key string, orTombstone bool) bool {
	t.Helper()
	return slices.ContainsFunc(kafkatest.Read(t, c, topic, 0, true), func(r *kgo.Record) bool {
		return bytes.Equal(r.Key, []byte(key)) && (orTombstone || r.Value != nil)
	})
}

func TestTombstones_ExpireBeforeTheyAreRead(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := func(deleteRetention string) string {
		name := kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"delete.retention.ms": deleteRetention}})
		for _, key := range []string{"first", "second", "kept"} {
			kafkatest.Produce(t, src, name, 0, []*kgo.Record{{Key: []byte(key), Value: []byte("v")}})
		}
		return name
	}
	expired, retained, neverCopied, markers := topic("1000"), topic("86400000"), topic("1000"), topic("1000")
	setTopic(t, src, markers, map[string]string{"min.compaction.lag.ms": "86400000"})
	deleteAndClean(t, src, neverCopied, "first", true)
	topics := []string{expired, retained, neverCopied, markers}
	s := newService(t, linkBetween(src, dst, topics)).start()
	s.copied(src, topics...)
	s.wantGaps()

	s.stop()
	deleteAndClean(t, src, retained, "first", false)
	deleteAndClean(t, src, expired, "first", true)
	for _, end := range []kafkatest.Txn{kafkatest.Commit, kafkatest.Abort, kafkatest.Commit} {
		kafkatest.Produce(t, src, markers, 0, keyed(3, 1), kafkatest.ProduceOptions{Txn: end})
	}
	s.start()
	s.copied(src, topics...)
	reported := func(episodes int) {
		t.Helper()
		gaps := s.gaps()
		others := slices.ContainsFunc(gaps, func(g string) bool {
			return !strings.HasPrefix(g, expired+"/0 ") || !strings.HasSuffix(g, " "+model.GapTombstones)
		})
		if len(gaps) != episodes || others {
			t.Fatalf("the gaps are %q, want %d of %s as %s", gaps, episodes, expired, model.GapTombstones)
		}
	}
	reported(1)
	if !hasKey(t, dst, expired, "first", false) {
		t.Fatal("the deleted key is not on the mirror: the test did not provoke the gap")
	}

	remedy := model.GapAdvice(model.Gap{Lane: model.Lane{Link: s.link(), Topic: expired}, Reason: model.GapTombstones}).String()
	_, command, _ := strings.Cut(remedy, "lockstep ")
	s.command("gaps").want(t, 0).says(t, "lanes rebuild")
	deleteTopic(t, dst, expired)
	s.order(s.stopsAs(expired, 0, "target_lost"), strings.Fields(command)...)
	s.copied(src, expired)
	if hasKey(t, dst, expired, "first", true) || !hasKey(t, dst, expired, "kept", false) {
		t.Errorf("after %q the mirror has other keys than the source", remedy)
	}
	reported(1)
	if out := s.command("gaps").want(t, 0); strings.Contains(out.stdout, "lanes rebuild") {
		t.Errorf("the repaired gap still has a remedy: %s", out)
	}

	s.kill()
	deleteAndClean(t, src, expired, "second", true)
	s.start()
	s.copied(src, expired)
	reported(2)
	s.stop()
}
