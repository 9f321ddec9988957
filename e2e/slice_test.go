package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/when"
)

// aged returns a record for each age in hours, with that age as its key and value.
func aged(hours ...int) (rs []*kgo.Record) {
	for _, h := range hours {
		rs = append(rs, &kgo.Record{Key: fmt.Append(nil, h), Value: fmt.Append(nil, h), Timestamp: time.Now().Add(-time.Duration(h)*time.Hour + time.Minute)})
	}
	return rs
}

func agesIn(t *testing.T, c kafkatest.Target, topic string, partition int32) string {
	t.Helper()
	var values []string
	for _, r := range kafkatest.Read(t, c, topic, partition, true) {
		values = append(values, string(r.Value))
	}
	return fmt.Sprint(values)
}

func wantAges(t *testing.T, c kafkatest.Target, topic string, partition int32, hours ...int) {
	t.Helper()
	if got := agesIn(t, c, topic, partition); got != fmt.Sprint(hours) {
		t.Fatalf("%s/%d holds the records aged %s, want %v", topic, partition, got, hours)
	}
}

const allUnmasked = "unmasked: ['.*']"

// slice replaces the settings of a staging link in the configuration file. Unless they have unmasked, that names every topic.
func (s *service) slice(settings ...string) {
	s.t.Helper()
	s.conf.links[0].more = append([]string{"purpose: staging"}, settings...)
	if !slices.ContainsFunc(settings, func(line string) bool { return strings.HasPrefix(line, "unmasked:") }) {
		s.conf.links[0].more = append(s.conf.links[0].more, allUnmasked)
	}
	if err := os.WriteFile(s.file, []byte(s.conf.yaml()), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *service) finishes(topic string, partition int32, at int64) {
	s.t.Helper()
	l := s.awaitLane(topic, partition, wayOutPatience, func(l laneDetail) bool { return l.State == "finished" && l.SourceOffset == at })
	if l.LagRecords == nil || *l.LagRecords != 0 || *l.LagSeconds != 0 {
		s.t.Errorf("a finished lane has a lag of %s records", offset(l.LagRecords))
	}
}

// Yesterday's records with run --once, the same again, and a refresh without a service, of a topic with a rule and of a compacted one.
func TestSlice_OnceAndRefresh(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	plain := kafkatest.Topic(t, src)
	compacted := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": "compact"}})
	topics, reader, tester := []string{plain, compacted}, groupName("reader"), groupName("tester")
	for _, topic := range topics {
		kafkatest.Produce(t, src, topic, 0, aged(60, 47, 50, 30, 20, 25, 5, 1)) // one batch
	}
	commitAt(t, src, reader, plain, 0, 7)
	commitAt(t, src, tester, plain, 0, 6)
	s := newService(t, linkBetween(src, dst, topics))
	s.command("links", "refresh", s.link(), "--yes").want(t, 3).says(t, "standby link")
	s.slice("start: -48h", "stop_at: -1d", "unmasked: ['.*']", `rules: [{topics: ['`+plain+`'], format: text, keep: 'value != "x"'}]`)
	s.once(0)
	s.once(0).says(t, "copied 0 records")
	for _, topic := range topics {
		wantAges(t, dst, topic, 0, 47, 50, 30)
		kafkatest.Produce(t, dst, topic, 0, aged(0)) // by an application in staging
	}
	if got := committedAt(t, dst, reader, plain, 0); got != 3 {
		t.Errorf("a group that is beyond the slice is at %d, want its end, 3", got)
	}
	commitAt(t, dst, tester, plain, 0, 1)

	s.slice("start: last 3")
	s.command("links", "refresh", s.link(), "--topics", "other", "--yes").want(t, 3).says(t, `"other"`)
	s.command("links", "refresh", s.link(), "--dry-run").want(t, 0).says(t, "other producers", "8 records will be deleted")
	wantAges(t, dst, plain, 0, 47, 50, 30, 0)
	s.command("links", "refresh", s.link(), "--yes", "-o", "json").want(t, 0).says(t, `"done": true`)
	for _, topic := range topics {
		wantAges(t, dst, topic, 0, 25, 5, 1)
	}
	kafkatest.AwaitApplied(t, dst)
	if policy := setting(t, dst, compacted, "cleanup.policy"); policy != "compact" {
		t.Errorf("cleanup.policy is %s after the refresh", policy)
	}
	for group, want := range map[string]string{reader: "1", tester: "5"} {
		rs, at := kafkatest.Read(t, dst, plain, 0, true), committedAt(t, dst, group, plain, 0)
		if !slices.ContainsFunc(rs, func(r *kgo.Record) bool { return r.Offset == at && string(r.Value) == want }) {
			t.Errorf("group %s is at offset %d, which is not that of the record aged %s", group, at, want)
		}
	}
	s.command("verify", s.link()).want(t, 0)
}

// A second run copies only what is new, also when the mirror has deleted all that the first one copied. A partition that is new
// starts where the others did.
func TestSlice_OnceAgainCopiesOnlyWhatIsNew(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, later := kafkatest.Topic(t, src), kafkatest.TopicName(t)
	kafkatest.Produce(t, src, topic, 0, aged(30, 20, 10))
	s := newService(t, linkBetween(src, dst, []string{topic, later}, "start: -24h"))
	s.once(0)
	kafkatest.Produce(t, src, topic, 0, aged(40, 2))
	s.once(0).says(t, "copied 2 records")
	wantAges(t, dst, topic, 0, 20, 10, 40, 2)
	deleteBefore(t, dst, topic, 0, kafkatest.End(t, dst, topic, 0))
	kafkatest.Produce(t, src, topic, 0, aged(1))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: later})
	kafkatest.Produce(t, src, later, 0, aged(30, 3))
	s.once(0).says(t, "copied 2 records")
	wantAges(t, dst, topic, 0, 1)
	wantAges(t, dst, later, 0, 3)
}

// A finished lane stays finished through a crash and the source's retention, and resumes when stop_at is moved.
func TestSlice_FinishedLanesRestAndResume(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 4})
	kafkatest.Produce(t, src, topic, 0, aged(30, 20, 10))
	kafkatest.Produce(t, src, topic, 1, aged(30, 20, 10))
	kafkatest.Produce(t, src, topic, 2, aged(30), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.repeats = 4 // the restart and each later stop_at seal the lanes
	s.slice("stop_at: -24h")
	s.start()
	finished := func() {
		t.Helper()
		for p, at := range []int64{1, 1, 2, 0} {
			s.finishes(topic, int32(p), at)
		}
	}
	finished()
	detail := s.lane(topic, 0).Detail
	s.command("status").want(t, 0).says(t, "finished")
	s.kill()
	deleteBefore(t, src, topic, 1, 3)
	s.start()
	finished()
	if again := s.lane(topic, 0).Detail; again != detail {
		t.Errorf("a restart moved stop_at: %q became %q", detail, again)
	}
	s.wantGaps()
	s.command("verify", s.link()).want(t, 0)

	s.slice("stop_at: -15h")
	s.finishes(topic, 0, 2)
	wantAges(t, dst, topic, 0, 30, 20)
	s.slice("stop_at: " + when.Text(time.Now().Add(3*time.Second)))
	s.finishes(topic, 0, 3)
	kafkatest.Produce(t, src, topic, 0, aged(0))
	s.slice()
	s.reached(ends{topic: {4}})
	wantAges(t, dst, topic, 0, 30, 20, 10, 0)
}

// A refresh that dies is finished by the next start and the same command, and the compacted mirror gets its configs back.
func TestSlice_KilledInARefresh(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, point := range []string{"before_refresh", "after_seal", "before_delete", "after_delete", "after_refresh"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": "compact"}})
			kafkatest.Produce(t, src, topic, 0, aged(30, 20, 10))
			s := newService(t, linkBetween(src, dst, []string{topic}, "purpose: staging", allUnmasked))
			s.once(0)
			s.slice("start: -24h")
			s.start("LOCKSTEP_FAILPOINT=" + point + ":1")
			s.reached(ends{topic: {3}})
			s.command("links", "refresh", s.link(), "--yes")
			s.diesByItself(t, point)
			s.start()
			holds := func(want string) {
				t.Helper()
				kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
					got := agesIn(t, dst, topic, 0) + " " + setting(t, dst, topic, "cleanup.policy")
					return got == want, got
				})
			}
			if point == "before_refresh" || point == "after_seal" {
				holds("[30 20 10] compact")
				s.command("links", "refresh", s.link(), "--yes").want(t, 0)
			}
			kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { // a read fails if the records are deleted meanwhile
				starts, err := dst.Kadm().ListStartOffsets(t.Context(), topic)
				return err == nil && starts[topic][0].Offset > 0, fmt.Sprint("start offsets ", starts, err)
			})
			holds("[20 10] compact")
			s.wantGaps()
		})
	}
}

// Three nodes refresh a compacted topic, and then the same topic after it was deleted on the target.
func TestSlice_RefreshOnThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes, Configs: map[string]string{"cleanup.policy": "compact"}})
	for p := range int32(sharedLanes) {
		kafkatest.Produce(t, src, topic, p, aged(60, 30, 20))
	}
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}, "purpose: staging", allUnmasked, "start: -48h", "stop_at: -24h"))
	s := c.nodes[others(c.leader(0, 1, 2))[0]]
	refreshed := func() {
		t.Helper()
		s.command("links", "refresh", s.link(), "--yes").want(t, 0)
		for p := range int32(sharedLanes) {
			s.finishes(topic, p, 2)
			wantAges(t, dst, topic, p, 30)
		}
	}
	for p := range int32(sharedLanes) {
		s.finishes(topic, p, 2)
		kafkatest.Produce(t, dst, topic, p, aged(0))
	}
	refreshed()
	deleteTopic(t, dst, topic)
	for p := range int32(sharedLanes) {
		s.awaitLane(topic, p, wayOutPatience, func(l laneDetail) bool { return l.Reason == "target_lost" })
	}
	refreshed()
}
