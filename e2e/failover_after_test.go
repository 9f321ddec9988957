package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// dated are n records of one time.
func dated(n int, at time.Time) []*kgo.Record {
	rs := kafkatest.Records(n, 1)
	for _, r := range rs {
		r.Timestamp = at
	}
	return rs
}

// aftermath is what the command line tells of the link's newest run.
func (s *service) aftermath() (a api.FailoverRunAnswer) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.command("failover", "status", s.link(), "-o", "json").want(s.t, 0).stdout), &a); err != nil {
		s.t.Fatal(err)
	}
	return a
}

// What was on the source before the failover is a loss, and no split brain, whatever time its writer gave it.
func TestFailover_ClocksHideNoLoss(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const ahead = 30 * time.Minute // brokers refuse more than an hour
	for name, c := range map[string]struct{ copied, tail time.Duration }{
		"a copied record is ahead": {copied: ahead},
		"the tail is ahead":        {tail: ahead},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic := kafkatest.Topic(t, src)
			kafkatest.Produce(t, src, topic, 0, dated(10, time.Now().Add(c.copied)))
			s := newService(t, groupsBetween(src, dst, groupName("none"), []string{topic}))
			s.once(0)
			kafkatest.Produce(t, src, topic, 0, dated(5, time.Now().Add(c.tail)))
			s.command("failover", "run", s.link(), "--yes").want(t, 0)
			if a := s.aftermath(); len(a.Lost) != 1 || a.Lost[0].From != 10 || offset(a.Lost[0].To) != "15" || a.SplitBrain != "" {
				t.Errorf("lost %+v, split brain %q; want offsets 10 up to 15, and none", a.Lost, a.SplitBrain)
			}
		})
	}
}

func TestFailover_LossOfATopicWithoutAMirror(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, dated(10, time.Now()))
	s := newService(t, groupsBetween(src, dst, groupName("none"), []string{topic, topic + "-new"}))
	s.once(0)
	unseen := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic + "-new", Partitions: 2})
	kafkatest.Produce(t, src, unseen, 1, dated(6, time.Now().Add(-time.Minute)))
	s.command("failover", "run", s.link(), "--yes", "--force").want(t, 0)
	s.command("failover", "status", s.link()).want(t, 0).says(t, "lost 6 records")
	if a := s.aftermath(); len(a.Lost) != 1 || a.Lost[0].Topic != unseen || offset(a.Lost[0].To) != "6" {
		t.Errorf("lost %+v, want the 6 offsets of %s", a.Lost, unseen)
	}
}

func TestFailover_LossOfDeletedTopics(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	unmirrored, behind := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	deleteOn := func(client *kgo.Client, topic string) {
		admin := kadm.NewClient(client)
		if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			topics, err := admin.ListTopics(t.Context(), topic)
			return err == nil && !topics.Has(topic), topic + " is still listed"
		})
	}
	kafkatest.Produce(t, src, unmirrored, 0, dated(10, time.Now()))
	s := newService(t, groupsBetween(src, dst, groupName("none"), []string{unmirrored, behind}))
	s.once(0)
	kafkatest.Produce(t, src, behind, 0, dated(5, time.Now()))
	deleteOn(dst.Admin(), unmirrored)
	s.command("failover", "run", s.link(), "--yes", "--force").want(t, 0)
	deleteOn(src.Admin(), behind)
	if loss := s.aftermath().Loss; loss == nil || loss.Records != nil || loss.Offsets != 5 || !loss.MirrorUnreadable {
		t.Errorf("loss %+v, want an unreadable mirror and at least 5 offsets", loss)
	}
}

// A transaction that was open at the failover is aborted afterwards. That marker is nobody's record; the next record is, however
// old it says it is.
func TestFailover_MarkersAreNoSplitBrain(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, dated(10, time.Now()))
	s := newService(t, groupsBetween(src, dst, groupName("none"), []string{topic})).start()
	s.equal(src, dst, topic)
	writer := ownClient(t, src, kgo.TransactionalID(linkName()), kgo.TransactionTimeout(10*time.Minute))
	if err := writer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	put(t, writer, topic, 0, dated(5, time.Now()))
	s.command("failover", "run", s.link(), "--yes").want(t, 0)
	if err := writer.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		end := kafkatest.StableEnd(t, src, topic, 0)
		return end == 16, fmt.Sprintf("the stable end is %d", end)
	})
	if a := s.aftermath(); a.SplitBrain != "" {
		t.Errorf("nobody wrote a record, and the status says: %s", a.SplitBrain)
	}

	kafkatest.Produce(t, src, topic, 0, dated(1, time.Now().Add(-time.Hour)))
	s.command("failover", "status", s.link()).want(t, 0).says(t, "split_brain")
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		l := s.linkStatus()
		return l.Reason == "split_brain" && strings.Contains(l.Detail, "offset 16 "), l.Reason + ": " + l.Detail
	})
}

// A seal comes late, and applications write to the target meanwhile, with or without a stale worker that copies on behind them.
// A group that had read everything goes on in front of their records, with the metadata that it had committed.
func TestFailover_LateSealSkipsNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		written, stale, killed bool
		want                   int64
	}{
		"nobody wrote":                    {killed: true, want: 11},
		"nobody wrote after a clean stop": {want: 10},
		"applications wrote":              {written: true, want: 10},
		"a worker copied on":              {stale: true, want: 10},
		"applications, then a worker did": {written: true, stale: true, want: 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic, group := kafkatest.Topic(t, src), groupName("idle")
			kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
			stand(t, src, group, at(topic, 0, 10))
			s := newService(t, groupsBetween(src, dst, group, []string{topic}))
			s.once(0)
			if c.killed {
				s.start().awaitLane(topic, 0, copyPatience, func(l laneDetail) bool { return l.State == "copying" })
				s.kill()
			}
			if r := s.command(failsAt+"failover_stop:1", "failover", "run", s.link(), "--yes"); r.code != -1 {
				t.Fatalf("it did not die: %s", r)
			}
			if c.written {
				kafkatest.Produce(t, dst, topic, 0, kafkatest.Records(3, 2))
			}
			if c.stale {
				kafkatest.Produce(t, src, topic, 0, kafkatest.Records(5, 3))
				s.conf.links[0].more = []string{keeping(group, "sync: false")} // a worker copies, and no more
				lockstep(t, "run", "--once", "-c", s.conf.write(t)).want(t, 0)
			}
			s.command("failover", "resume", s.link(), "--yes", "--take-over").want(t, 0)
			if got, _ := committed(t, dst, group).Lookup(topic, 0); got.At != c.want || got.Metadata != "up to 10" {
				t.Errorf("the group stands at %d with metadata %q, want %d and what it had committed", got.At, got.Metadata, c.want)
			}
		})
	}
}
