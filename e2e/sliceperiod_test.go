package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/when"
)

// noonZone returns a zone in which it is about noon, so that no day ends during a test, and the start of today there.
func noonZone(t *testing.T) (name string, today time.Time) {
	t.Helper()
	name = fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12)
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	year, month, day := time.Now().In(zone).Date()
	return name, time.Date(year, month, day, 0, 0, 0, 0, zone)
}

func keysIn(t *testing.T, c kafkatest.Target, topic string) (keys []string) {
	t.Helper()
	for _, r := range kafkatest.Read(t, c, topic, 0, true) {
		keys = append(keys, string(r.Key))
	}
	return keys
}

// Yesterday's orders of a tenth of the customers arrive with all of those customers, however old or new their records are.
func TestSlice_YesterdaysOrdersWithTheirCustomers(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	zone, today := noonZone(t)
	orders := kafkatest.Topic(t, src)
	customers := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": "compact"}})
	const count = 200
	times := map[string]time.Time{"older": today.Add(-24*time.Hour - time.Millisecond), "first": today.Add(-24 * time.Hour), "last": today.Add(-time.Millisecond), "newer": today}
	var people, bought []*kgo.Record
	for i := range count { // half of them are old, and half have changed today
		people = append(people, &kgo.Record{Key: fmt.Append(nil, i), Value: []byte("{}"), Timestamp: today.Add(time.Duration(i/(count/2)*100-99) * time.Hour)})
	}
	for _, name := range []string{"older", "first", "last", "newer"} {
		for i := range count {
			bought = append(bought, &kgo.Record{Key: fmt.Appendf(nil, "%s-%d", name, i), Value: fmt.Appendf(nil, `{"customer_id":%d}`, i), Timestamp: times[name]})
		}
	}
	kafkatest.Produce(t, src, customers, 0, people)
	kafkatest.Produce(t, src, orders, 0, bought)
	s := newService(t, linkBetween(src, dst, []string{orders, customers}))
	in := func(args ...string) result { return s.command(append(args, "--timezone", zone)...) }
	rules := func(own string) string {
		return fmt.Sprintf("rules: [{topics: ['%s'], sample: 0.1, sample_by: value.customer_id}, {topics: ['%s'], sample: 0.1%s}]", orders, customers, own)
	}
	holds := func(names ...string) {
		t.Helper()
		ids, want := keysIn(t, dst, customers), []string{}
		for _, name := range names {
			for _, id := range ids {
				want = append(want, name+"-"+id)
			}
		}
		if got := keysIn(t, dst, orders); len(ids) < count/20 || len(ids) > count/5 || !slices.Equal(got, want) {
			t.Fatalf("staging has the customers %v and the orders %v, want their orders %v", ids, got, names)
		}
	}
	const warning = "the slice leaves out"
	silent := func(r result) {
		t.Helper()
		if r.want(t, 0); strings.Contains(r.stdout+r.stderr, warning) {
			t.Errorf("a warning although no record is left out:\n%s%s", r.stdout, r.stderr)
		}
	}
	in("run", "--once", "--from", "yesterday").want(t, 3).says(t, "standby link")
	s.slice("start: -200h", rules(""))
	silent(s.command("validate"))
	s.slice("start: yesterday "+zone, rules(""))
	s.command("validate").want(t, 0).says(t, customers, warning+" older records", "give rules[1] start: earliest")

	s.slice("start: -1h", rules(", start: earliest, stop_at: never"))
	silent(in("run", "--once", "--from", "yesterday", "--to", "yesterday"))
	holds("first", "last")
	s.once(0).says(t, "copied 0 records", "applies until the link is refreshed")
	in("run", "--once", "--from", "yesterday", "--to", "yesterday").want(t, 0).says(t, "copied 0 records")
	in("run", "--once", "--from", "-100h").want(t, 3).says(t, "already copied", "links refresh")
	in("run", "--once", "--from", "yesterday", "--to", when.Text(today.Add(-time.Hour))).want(t, 3).says(t, "already copied beyond")
	s.command("verify", s.link()).want(t, 0)
	in("run", "--once", "--from", "today", "--to", "today").want(t, 0)
	holds("first", "last", "newer")

	day := times["older"].Format(time.DateOnly)
	in("links", "refresh", s.link(), "--to", day, "--yes").want(t, 3).says(t, "would copy nothing")
	silent(in("links", "refresh", s.link(), "--from", day, "--to", day, "--yes").says(t, when.Text(today.Add(-48*time.Hour))+" to "+when.Text(times["first"])))
	holds("older")
	s.slice("start: today "+zone, rules(", start: earliest"))
	silent(s.command("links", "refresh", s.link(), "--yes"))
	holds("newer")
	s.command("verify", s.link()).want(t, 0)

	s.slice(rules(""))
	in("links", "refresh", s.link(), "--from", "yesterday", "--to", "yesterday", "--yes").want(t, 0).says(t, warning+" older and newer records", "stop_at: never")
	s.once(0).says(t, customers, warning+" older and newer records")
}

// Three nodes copy a period, and keep it when one of them is lost. A rule's relative start counts from the refresh.
func TestSlice_PeriodOnThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, own := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes}), kafkatest.Topic(t, src)
	for p := range int32(sharedLanes) {
		kafkatest.Produce(t, src, topic, p, aged(60, 30, 20))
	}
	kafkatest.Produce(t, src, own, 0, aged(90, 60, 30, 20))
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic, own}, "purpose: staging", "stop_at: -48h", "unmasked: ['.*']",
		"rules: [{topics: ['"+own+"'], start: -72h}]"), own)
	leader := c.leader(0, 1, 2)
	s := c.nodes[others(leader)[0]]
	holds := func(end int64, hours ...int) {
		t.Helper()
		for p := range int32(sharedLanes) {
			s.finishes(topic, p, end)
			wantAges(t, dst, topic, p, hours...)
		}
	}
	holds(1, 60)
	s.finishes(own, 0, 2)
	wantAges(t, dst, own, 0, 60)
	s.command("links", "refresh", s.link(), "--from", "-48h", "--to", "-24h", "--yes").want(t, 0)
	holds(2, 30)
	s.finishes(own, 0, 3)
	wantAges(t, dst, own, 0, 60, 30)
	s.command("links", "refresh", s.link(), "--topics", own, "--yes").want(t, 0)
	s.finishes(own, 0, 2)
	wantAges(t, dst, own, 0, 60)
	c.nodes[leader].kill()
	c.awaitShared(others(leader)...)
	holds(2, 30)
}

// A running service takes a rule's start from a reload, for the next refresh, and a topic that appears later starts in the period.
func TestSlice_PeriodOfARunningService(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, later := kafkatest.Topic(t, src), kafkatest.TopicName(t)
	kafkatest.Produce(t, src, topic, 0, aged(60, 30, 20))
	s := newService(t, linkBetween(src, dst, []string{topic, later}, "purpose: staging", allUnmasked))
	s.repeats = 4
	s.start()
	s.reached(ends{topic: {3}})
	s.command("links", "refresh", s.link(), "--from", "-48h", "--to", "-24h", "--yes").want(t, 0)
	s.finishes(topic, 0, 2)
	s.kill()
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: later})
	kafkatest.Produce(t, src, later, 0, aged(60, 30, 20))
	s.start()
	for _, name := range []string{topic, later} {
		s.finishes(name, 0, 2)
		wantAges(t, dst, name, 0, 30)
	}
	s.slice("unmasked: ['.*']", "rules: [{topics: ['"+topic+"'], start: last 3, stop_at: never}]")
	s.reached(ends{topic: {3}})
	wantAges(t, dst, topic, 0, 30, 20)
	s.command("links", "refresh", s.link(), "--from", "-22h", "--to", "now", "--yes").want(t, 0)
	s.finishes(later, 0, 3)
	wantAges(t, dst, later, 0, 20)
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
		got := agesIn(t, dst, topic, 0)
		return got == "[60 30 20]", got
	})
}
