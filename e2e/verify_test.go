package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/phrase"
	"lockstep/internal/test/kafkatest"
	"lockstep/verify"
)

// compared runs lockstep verify on the service's first link, and returns its report.
func (s *service) compared(code int, args ...string) verify.Report {
	s.t.Helper()
	var answer struct{ Verify verify.Report }
	decode(s.t, s.command(append([]string{"verify", s.link(), "-o", "json"}, args...)...).want(s.t, code), &answer)
	return answer.Verify
}

// comparesEqual waits until lockstep verify covers every record of a source topic. No run may find a difference.
func (s *service) comparesEqual(src kafkatest.Target, topic string) {
	s.t.Helper()
	var want int64
	for p := range partitions(s.t, src, topic) {
		want += int64(len(kafkatest.Read(s.t, src, topic, p, true)))
	}
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		got := s.command("verify", s.link(), "--topics", topic)
		if got.code != 0 && got.code != 5 {
			s.t.Fatal(got)
		}
		return got.code == 0 && strings.Contains(got.stderr, " "+phrase.GroupedCount(want, "record")+" equal"), fmt.Sprintf("want %d equal records: %s", want, got)
	})
}

func TestVerify_FindsEachFaultOnce(t *testing.T) {
	t.Parallel()
	findsEachFaultOnce(t, 2000)
}

func TestVerify_FindsEachFaultAmongAMillion(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	findsEachFaultOnce(t, 1_000_000)
}

// findsEachFaultOnce has a topic copied, and then replaces the mirror by one with four faults, in other batches and another codec.
func findsEachFaultOnce(t *testing.T, n int) {
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	records := kafkatest.Records(n, 1)
	kafkatest.Produce(t, src, topic, 0, records, kafkatest.ProduceOptions{Codec: "lz4", BatchRecords: n / 100})
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.once(0)
	s.command("verify").show(t).want(t, 0).says(t, "no difference")
	s.command("verify", "--max-bytes", "1").show(t).want(t, 5).says(t, "--max-bytes was reached")
	s.command("verify", "--topics", "other").want(t, 2).says(t, "matches no source topic")

	changed, dropped, doubled, swapped := n/10, n/4, n/2, n*3/4
	const secret = "contents-of-a-record"
	faulty := kafkatest.Records(n, 1)
	faulty[changed].Value = []byte(secret)
	faulty[swapped], faulty[swapped+1] = faulty[swapped+1], faulty[swapped]
	faulty = slices.Delete(slices.Insert(faulty, doubled, new(*faulty[doubled])), dropped, dropped+1)
	deleteTopic(t, dst, topic)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic})
	kafkatest.Produce(t, dst, topic, 0, faulty, kafkatest.ProduceOptions{Codec: "zstd", BatchRecords: n / 70})

	r := s.compared(1)
	var got []string
	for _, f := range r.Lanes[0].Findings {
		got = append(got, fmt.Sprint(f.Kind, f.Fields, f.Records, f.Source.From, f.Target.From))
	}
	want := []string{
		fmt.Sprint(verify.Changed, []string{"value"}, 1, changed, changed), fmt.Sprint(verify.Missing, []string{}, 1, dropped, dropped),
		fmt.Sprint(verify.Extra, []string{}, 1, doubled+1, doubled), fmt.Sprint(verify.Reordered, []string{}, 1, swapped, swapped+1),
	}
	if !slices.Equal(got, want) || r.Counts.Total() != 4 || r.Records != int64(n-3) {
		t.Errorf("%d equal records, %+v:\n%q, want\n%q", r.Records, r.Counts, got, want)
	}
	table := s.command("verify").show(t).want(t, 1).says(t, "1 missing, 1 extra, 1 changed, 1 reordered")
	if text := table.String() + fmt.Sprint(r); strings.Contains(text, secret) {
		t.Errorf("a record's value is shown: %s", text)
	}
}

// The link is killed under traffic with transactions, merges batches, and both clusters compact. Every run beside it finds nothing.
// A record of another producer is then the only finding.
func TestVerify_NothingInAnExactCopy(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	seed := seeded(t)
	topics := trafficTopics(t, src, 1)
	keys := kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"delete.retention.ms": "600000"}})
	all := append(slices.Clone(topics), keys)
	s := newService(t, linkBetween(src, dst, all))
	s.env = []string{stress}
	x := startTraffic(t, src, topics, seed)
	r := rand.New(rand.NewPCG(seed, 100))
	for round := range uint64(4) {
		kafkatest.Produce(t, src, keys, 0, kafkatest.KeyedRecords(500, 50, round), kafkatest.ProduceOptions{Codec: "lz4", BatchRecords: 20})
		s.start()
		s.copied(src, keys)
		kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { // until a cursor is stored
			got := s.command("verify", "--topics", keys)
			if got.code == 1 {
				t.Fatal(got)
			}
			return got.code == 0, got.String()
		})
		s.compared(0)
		rest(t.Context(), time.Duration(r.Int64N(int64(time.Second))))
		s.kill()
		kafkatest.Compact(t, src, keys, 0)
		s.compared(0)
	}
	s.start()
	x.end()
	s.equal(src, dst, topics...)
	s.copied(src, keys)
	s.stop()
	before := kafkatest.End(t, src, topics[0], 0) / 2
	if _, err := kadm.NewClient(src.Admin()).DeleteRecords(t.Context(), kadm.Offsets{topics[0]: {0: {Topic: topics[0], At: before}}}); err != nil {
		t.Fatal(err)
	}
	s.command("verify").show(t).want(t, 0)
	for _, l := range s.compared(0).Lanes {
		if want := len(kafkatest.Read(t, src, l.Topic, l.Partition, true)); !l.Complete || !l.ByKey && l.Records != int64(want) {
			t.Errorf("%+v, want %d equal records", l, want)
		}
	}
	s.compared(0, "--sample", "10%", "--since", "2h", "--max-rate", "50MiB/s")

	at := kafkatest.Produce(t, dst, topics[0], 1, []*kgo.Record{{Value: []byte("foreign")}})
	got := s.compared(1, "--topics", topics[0])
	if f := got.Lanes[1].Findings; got.Counts != (verify.Counts{Extra: 1}) || len(f) != 1 || f[0].Target.From != at {
		t.Errorf("%+v, want one extra record at target offset %d", got, at)
	}
}
