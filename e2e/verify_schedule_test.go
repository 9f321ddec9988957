package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

const (
	verifyOften = "verify: {every: 1s}"
	// verifySlowly makes a run over slowRecords last three steps and more.
	verifySlowly = "verify: {every: 1s, bytes_per_second: 200KB/s}"
	slowRecords  = 4000
)

// awaitVerification waits until the link's stored results satisfy ok.
func (s *service) awaitVerification(ok func(api.Verification) bool) (v api.Verification) {
	s.t.Helper()
	kafkatest.Eventually(s.t, copyPatience, func() (bool, string) {
		got := s.linkStatus().Verification
		if got == nil {
			return false, "the status has no verification"
		}
		v = *got
		return ok(v), fmt.Sprintf("%+v", v)
	})
	return v
}

func allVerified(v api.Verification) bool {
	return !v.At.IsZero() && v.UnverifiedOffsets == 0 && v.FailedLanes == 0
}

// addStranger writes a record into a mirror, and waits until the lane has copied one after it.
func (s *service) addStranger(src, dst kafkatest.Target, topic string) {
	s.t.Helper()
	s.copied(src, topic)
	put(s.t, ownClient(s.t, dst), topic, 0, []*kgo.Record{{Key: []byte("stranger"), Value: []byte("not a copy")}})
	kafkatest.Produce(s.t, src, topic, 0, kafkatest.Records(1, 9))
	s.copied(src, topic)
}

func slowTopic(t *testing.T, src kafkatest.Target, partitions int32) string {
	t.Helper()
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: partitions})
	for p := range partitions {
		kafkatest.Produce(t, src, topic, p, noisy(slowRecords/int(partitions), 1000, uint64(p)), kafkatest.ProduceOptions{BatchRecords: 20})
	}
	return topic
}

// A scheduled run finds a record that the source does not have. The verdict is no, also without the source, until an operator uses
// one of the printed remedies.
func TestVerifySchedule_MismatchDecidesTheVerdict(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, other := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	kafkatest.Produce(t, src, other, 0, kafkatest.Records(10, 2))
	s := newService(t, linkBetween(src, dst, []string{topic, other}, verifyOften)).start()
	gone := s.withoutSource()

	s.addStranger(src, dst, topic)
	s.awaitVerdicts("no", topic+"/0", "1 extra record at target offset 100")
	if j := s.verdict("--topics", other); j.safe != "yes" {
		t.Errorf("the failover of another topic is %s", j)
	}
	if n := s.metric("lockstep_verify_mismatches", `state="open"`); n != 1 {
		t.Errorf("%v open mismatches in the metrics", n)
	}
	s.command("status").want(t, 0).says(t, "the target differs from the source in 1 record")

	acknowledge := remedyArgs(t, strings.Join(s.planWith(gone).because, "\n"), "verify", " accepts")
	lockstep(t, append(acknowledge, "--yes", "-c", gone)...).want(t, 0)
	s.command("verify").want(t, 1).says(t, "acknowledged earlier")
	s.awaitVerdicts("yes", "acknowledged by", ": TEXT")

	s.addStranger(src, dst, topic)
	v := s.awaitVerification(func(v api.Verification) bool { return v.Open == 1 && v.Acknowledged == 1 })
	if j := s.statusVerdict(); j.safe != "no" {
		t.Errorf("after a new mismatch the verdict is %s", j)
	}
	s.command(append(remedyArgs(t, v.Remedy, "lanes rebuild", " copies"), "--yes")...).want(t, 0)
	s.copied(src, topic)
	s.awaitVerification(func(v api.Verification) bool { return allVerified(v) && v.Open+v.Acknowledged == 0 })
	if j := s.verdict(); j.safe != "yes" {
		t.Errorf("after the rebuild the verdict is %s", j)
	}
	s.stop()
}

// A run that is killed resumes at its stored position. It is idle while the link is paused, and follows a reload.
func TestVerifySchedule_ResumesAfterARestart(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := slowTopic(t, src, 1)
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.copied(src, topic)
	if v := s.linkStatus().Verification; v != nil || s.metric("lockstep_verify_unverified_offsets") != -1 {
		t.Errorf("without a schedule the status has %+v", v)
	}
	s.reconfigure(func(c *conf) { c.links[0].more = []string{verifySlowly} })
	s.awaitVerification(func(v api.Verification) bool { return v.UnverifiedOffsets > 0 && v.UnverifiedOffsets < slowRecords-1 })
	s.command("links", "pause", s.link(), "--yes").want(t, 0)
	s.kill()

	s.conf.links[0].more = []string{verifyOften}
	s.put(s.conf.yaml())
	s.launch()
	s.awaitListening()
	left := s.awaitVerification(func(v api.Verification) bool { return v.UnverifiedOffsets > 0 }).UnverifiedOffsets
	outage(t, 4*time.Second)
	if n := s.metric("lockstep_verify_bytes_total"); n != 0 || s.metric("lockstep_verify_interval_seconds") != -1 {
		t.Errorf("a paused link read %v bytes, or reports an interval", n)
	}
	s.command("links", "resume", s.link(), "--yes").want(t, 0)
	v := s.awaitVerification(allVerified)
	if n := s.metric("lockstep_verify_records_total"); n != float64(left) || left >= slowRecords || v.Open > 0 {
		t.Errorf("compared %v records after the restart, with %d of %d left: %+v", n, left, slowRecords, v)
	}
	s.stop()
}

// Only the leader verifies, also the lanes of other nodes, and its successor resumes.
func TestVerifySchedule_ThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := slowTopic(t, src, 4)
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}, verifySlowly))
	first := c.leader(0, 1, 2)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		n := c.nodes[first].metric("lockstep_verify_unverified_offsets")
		return n > 0 && n < slowRecords && c.nodes[first].metric("lockstep_verify_records_total") > 0, fmt.Sprint(n, " offsets are not verified")
	})
	for _, i := range others(first) {
		if n := c.nodes[i].metric("lockstep_verify_bytes_total"); n != -1 {
			t.Errorf("node %s does not lead, and read %v bytes", nodeName(i), n)
		}
	}
	c.nodes[first].kill()
	next := c.nodes[c.leader(others(first)...)]
	next.awaitVerification(allVerified)
	if n := next.metric("lockstep_verify_records_total"); n <= 0 || n >= slowRecords {
		t.Errorf("the new leader compared %v of %d records", n, slowRecords)
	}
	next.addStranger(src, dst, topic)
	for _, i := range others(first) {
		c.nodes[i].awaitVerification(func(v api.Verification) bool { return v.Open == 1 })
	}
}

// Scheduled runs find nothing in an exact copy under transactions, compaction and kills.
func TestVerifySchedule_NothingUnderTraffic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topics := trafficTopics(t, src, 1)
	traffic := startTraffic(t, src, topics, seeded(t))
	s := newService(t, linkBetween(src, dst, topics, verifyOften))
	for range 3 {
		s.start()
		outage(t, 8*time.Second)
		s.kill()
	}
	traffic.end()
	s.start().copied(src, topics...)
	if v := s.awaitVerification(allVerified); v.Open > 0 {
		t.Errorf("%+v", v)
	}
	s.command("verify").want(t, 0)
	s.stop()
}

// A manual run stores its mismatch without a service. The mismatch stays while the target has the record, whatever later runs skip
// and the source deletes, and the newest release still runs the link.
func TestVerifyManual_MismatchLastsAsLongAsTheRecord(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, other := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	kafkatest.Produce(t, src, other, 0, kafkatest.Records(10, 2))
	s := newService(t, linkBetween(src, dst, []string{topic, other}, "configs: {retention: source}")).start()
	s.addStranger(src, dst, topic)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 3))
	s.copied(src, topic, other)
	s.stop()
	s.command("verify").want(t, 1).says(t, "the failover verdict is no", "--acknowledge")

	s.binary = releasedProgram(t)
	kafkatest.Produce(t, src, other, 0, kafkatest.Records(10, 4))
	s.start().copied(src, other)
	s.stop()
	s.binary = ""

	s.command("verify", "--topics", other).want(t, 0)
	deleteBefore(t, src, topic, 0, 150)
	s.command("verify").want(t, 0).says(t, "that this run did not compare")
	if j := s.verdict(); j.safe != "no" || !j.names("1 extra record") {
		t.Errorf("the target still has the record, and the verdict is %s", j)
	}
	deleteBefore(t, dst, topic, 0, 101)
	if j := s.planWith(s.withoutSource()); j.safe != "yes" {
		t.Errorf("the target has deleted the record, and the verdict is %s", j)
	}
	s.start().awaitVerification(func(v api.Verification) bool { return v.Open == 0 })
	s.stop()
}

// A user who may only read gets the report and a warning.
func TestVerifyManual_WithoutWriteAccess(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.StartAll(t, kafkatest.Options{Authorizer: true, HeapMB: 400,
		Security:   kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"admin": "admin", "auditor": "auditor"}},
		Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin"}})[0]
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	c := linkBetween(src, dst, []string{topic})
	c.backupUser = "admin"
	s := newService(t, c).start()
	s.copied(src, topic)
	s.stop()

	reading := kadm.NewACLs().Allow("User:auditor").AllowHosts().Topics(topic, stateTopic(s.link())).ResourcePatternType(kadm.ACLPatternLiteral).
		Operations(kadm.OpRead, kadm.OpDescribe, kadm.OpDescribeConfigs)
	if _, err := dst.Kadm().CreateACLs(t.Context(), reading); err != nil {
		t.Fatal(err)
	}
	kafkatest.AwaitApplied(t, dst)
	c = s.conf
	c.backupUser = "auditor"
	lockstep(t, "verify", "-c", c.write(t)).want(t, 0).says(t, "no difference", "warning: the result is not stored", "WRITE")
}
