package e2e

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// A group has committed 1800 when the source's log is cut at 1500 and gets 700 new records. It resumes at the first new one, as
// a consumer of the source does. A group that commits 1800 in the new leader epoch has read 300 of them.
func TestGroups_LeaderEpochAfterTruncation(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{HeapMB: 384})
	prefix, topic := kafkatest.TopicName(t)+"-", kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(2000, 1), kafkatest.ProduceOptions{BatchRecords: 100})
	commitRead := func(group string) {
		var os kadm.Offsets
		os.Add(kadm.Offset{Topic: topic, At: 1800, LeaderEpoch: recordAt(t, src, topic, 0, 1799).LeaderEpoch})
		commit(t, src, group, os)
	}
	resumesAt := func(s *service, group string, offset int64) {
		t.Helper()
		want := recordAt(t, src, topic, 0, offset)
		kafkatest.Eventually(t, groupPatience, func() (bool, string) {
			c, ok := committed(t, dst, group).Lookup(topic, 0)
			return ok && c.LeaderEpoch == -1 && recordAt(t, dst, topic, 0, c.At).Timestamp.Equal(want.Timestamp), s.groupText(group)
		})
	}
	commitRead(prefix + "old")
	s := newService(t, groupsBetween(src, dst, prefix, []string{topic}, "max_rewind: 10"))
	s.repeats = 200 // the broker goes away
	s.start()
	s.awaitStands(dst, prefix+"old", at(topic, 0, 1800))
	s.equal(src, dst, topic)
	s.stop()

	src.Kill(t, 1)
	src.CutLog(t, 1, topic, 0, 1500)
	src.Restart(t, 1)
	kafkatest.AwaitLeaders(t, src, topic)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(700, 2))
	commitRead(prefix + "new")
	s.start()
	resumesAt(s, prefix+"new", 1800)
	resumesAt(s, prefix+"old", 1500)
	s.groupIs(prefix+"old", "synced")
	s.command("groups", "show", prefix+"old").want(t, 0).says(t, "truncated")
	s.stop()
	if got, want := s.translateGroups("--group", prefix+"old", "-c", s.file), standing(t, dst, prefix+"old")[laneKey(topic, 0)]; *got[0].TargetOffset != want {
		t.Errorf("translate gives %d, want %d", *got[0].TargetOffset, want)
	}
}

// One group's offsets expire on the source, which takes a minute at least; another group is deleted. Only that one is suspect.
// When the first commits again, it is synced again.
func TestGroups_ExpiryOnTheSource(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{HeapMB: 384, Properties: map[string]string{
		"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "1000"}})
	prefix, topic := kafkatest.TopicName(t)+"-", kafkatest.Topic(t, src)
	expires, deleted := prefix+"weekly", prefix+"deleted"
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	stand(t, src, expires, at(topic, 0, 50))
	s := newService(t, groupsBetween(src, dst, prefix, []string{topic})).start()
	s.awaitStands(dst, expires, at(topic, 0, 50))
	stand(t, src, deleted, at(topic, 0, 60))
	s.awaitStands(dst, deleted, at(topic, 0, 60))
	deleteGroup(t, src, deleted)
	s.groupIs(deleted, "suspect_source")
	s.command("groups", "accept", deleted, "--link", s.link(), "--yes").want(t, 0)

	kafkatest.Eventually(t, 3*time.Minute, func() (bool, string) {
		groups, err := s.client.Groups(t.Context(), s.link())
		for _, g := range groups {
			if g.Group == expires && g.State == "suspect_source" {
				t.Fatalf("expiry is suspect: %s", g.Detail)
			}
			if g.Group == expires {
				return false, g.State
			}
		}
		return err == nil, "the groups cannot be listed"
	})
	s.command("failover", "plan", s.link()).want(t, 0)
	s.kill()
	s.start()
	stand(t, src, expires, at(topic, 0, 10))
	s.awaitStands(dst, expires, at(topic, 0, 10))
	s.awaitGroup(expires, groupPatience, func(g api.GroupDetail) bool { return g.State == "synced" })
	s.stop()
}
