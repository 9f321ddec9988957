package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/when"
)

const keyPartitions = 6

// produceByKey writes records as an application does: the client chooses the partition of each key.
func produceByKey(t testing.TB, c kafkatest.Target, topic string, rs []*kgo.Record) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchMaxBytes(2<<20))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.ProduceSync(t.Context(), rs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// versioned returns n records of 40 keys, whose values count up from first.
func versioned(first, n int) (rs []*kgo.Record) {
	for i := first; i < first+n; i++ {
		rs = append(rs, &kgo.Record{Key: fmt.Appendf(nil, "c%d", i%40), Value: fmt.Appendf(nil, `{"n":%d}`, i)})
	}
	return rs
}

// repartitioned returns a mirror's records, and fails if a key is in clear or not in its partition.
func repartitioned(t testing.TB, c kafkatest.Target, topic string) (all []*kgo.Record) {
	t.Helper()
	n := partitions(t, c, topic)
	for p := range n {
		for _, r := range kafkatest.Read(t, c, topic, p, true) {
			if r.Key != nil && (len(r.Key) > 0 && len(r.Key) != 32 || kgo.StickyKeyPartitioner(nil).ForTopic(topic).Partition(r, int(n)) != int(p)) {
				t.Fatalf("partition %d has the key %q", p, r.Key)
			}
			all = append(all, r)
		}
	}
	return all
}

// awaitVersions waits until a mirror has the values from 0 to n-1 of versioned, and returns how many records are repeated. The last
// record of each key must be its newest.
func awaitVersions(t testing.TB, c kafkatest.Target, topic string, n int) (repeated int) {
	t.Helper()
	kafkatest.Eventually(t, wayOutPatience, func() (bool, string) {
		seen, last, newest := make(map[int]bool), make(map[string]int), make(map[string]int)
		rs := repartitioned(t, c, topic)
		for _, r := range rs {
			var i int
			if _, err := fmt.Sscanf(string(r.Value), `{"n":%d}`, &i); err != nil {
				t.Fatalf("value %q: %v", r.Value, err)
			}
			seen[i], last[string(r.Key)], newest[string(r.Key)] = true, i, max(i, newest[string(r.Key)])
		}
		repeated = len(rs) - len(seen)
		return len(seen) == n && fmt.Sprint(last) == fmt.Sprint(newest), fmt.Sprintf("%d of %d values; the keys end with %v", len(seen), n, last)
	})
	return repeated
}

func hashedKeys(keyFile, topic string, more ...string) []string {
	return append(underRules(keyFile, fmt.Sprintf("{topics: ['%s'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}", exactly(topic))), more...)
}

const repartitionAll = "repartition: ['.*']"

func TestStaging_StreamsJoinFindsItsPairs(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const count = 300
	src, dst := pair(t)
	people := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: keyPartitions, Configs: map[string]string{"cleanup.policy": "compact"}})
	orders := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: keyPartitions})
	var joined, bought []*kgo.Record
	for i := range count { // each order follows its customer at once, so that the join also depends on the order of timestamps
		at := time.Now().Add(time.Duration(i-count) * time.Second)
		joined = append(joined, &kgo.Record{Key: fmt.Appendf(nil, "c%d", i), Value: []byte("{}"), Timestamp: at})
		bought = append(bought, &kgo.Record{Key: fmt.Appendf(nil, "o%d", i), Value: fmt.Appendf(nil, `{"customer":"c%d"}`, i), Timestamp: at.Add(100 * time.Millisecond)})
	}
	produceByKey(t, src, people, joined)
	produceByKey(t, src, orders, bought)
	java := kafkatest.NewJavaJoiner(t)
	pairs := func(c kafkatest.Target) int { return java.Join(t, c, groupName("join"), people, orders, count) }
	if n := pairs(src); n != count {
		t.Fatalf("%d pairs on the source", n)
	}

	settings := []string{"mask_key: file:" + newMaskKey(t), fmt.Sprintf(
		"rules: [{topics: ['%s'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}, {topics: ['%s'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.customer, with: hash}]}]", exactly(people), exactly(orders))}
	s := newService(t, linkBetween(src, dst, []string{people, orders}))
	s.slice(settings...)
	s.once(0)
	without := pairs(dst)
	if t.Logf("%d of %d pairs without repartition", without, count); without > count/2 {
		t.Errorf("%d pairs without repartition, so the test shows nothing", without)
	}

	s.slice(append(settings, fmt.Sprintf("repartition: ['%s']", exactly(people)))...)
	s.command("links", "refresh", s.link(), "--yes").want(t, 0)
	if n := pairs(dst); n != count {
		t.Errorf("%d pairs in staging, and %d on the source", n, count)
	}
}

// validate warns, and the option is turned on and off for a topic that is copied already.
func TestStaging_RepartitionOnAndOff(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: keyPartitions, Configs: map[string]string{"cleanup.policy": "compact"}})
	keyless, key, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), newMaskKey(t), groupName("reader")
	produceByKey(t, src, topic, versioned(0, 200))
	produceByKey(t, src, keyless, []*kgo.Record{{Value: []byte("{}")}})
	commitAt(t, src, group, topic, 0, 1)
	s := newService(t, linkBetween(src, dst, []string{topic, keyless}))
	rules := []string{"mask_key: file:" + key, "rules: [{topics: ['.*'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}]"}
	s.slice(rules...)
	s.command("validate").want(t, 0).says(t, "misses most of its pairs", "repartition: ['"+exactly(topic)+"']")
	s.once(0)

	s.slice(append(rules, "repartition: ['"+exactly(topic)+"']")...)
	s.command("validate").want(t, 1).says(t, "copied without repartition")
	s.once(5).says(t, "not_empty", "links refresh "+s.link()+" --topics "+topic)
	s.command("links", "refresh", s.link(), "--topics", topic, "--yes").want(t, 0)
	produceByKey(t, src, topic, versioned(200, 50))
	s.once(0).says(t, "copied 50 records")
	if n := awaitVersions(t, dst, topic, 250); n > 0 {
		t.Errorf("%d records are repeated", n)
	}
	if r := s.command("validate").want(t, 0); strings.Contains(r.String(), "misses most") {
		t.Errorf("validate still warns: %s", r)
	}
	s.command("verify", s.link()).want(t, 0).says(t, "not compared", topic)

	s.slice(rules...)
	s.once(5).says(t, "repartition no longer names the topic")
	s.command("links", "refresh", s.link(), "--yes").want(t, 0)
	for p := range int32(keyPartitions) {
		if got, want := len(kafkatest.Read(t, dst, topic, p, true)), len(kafkatest.Read(t, src, topic, p, true)); got != want {
			t.Errorf("partition %d has %d records, and %d on the source", p, got, want)
		}
	}
	s.command("verify", s.link()).want(t, 0)
}

// All parts of a record arrive, in the order of their timestamps and within the slice, and a record that cannot be copied stops only
// its partition.
func TestStaging_RepartitionKeepsRecords(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic, key := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), newMaskKey(t)
	hoursAgo := func(h int) time.Time { return time.Now().Add(-time.Duration(h) * time.Hour).Truncate(time.Millisecond) }
	headers := []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a"}, {Key: "b", Value: []byte{}}}
	odd := []*kgo.Record{{Value: []byte(`"no key"`), Headers: headers}, {Key: []byte{}, Value: []byte(`"empty key"`)}, {Key: []byte("deleted")},
		{Key: []byte("large"), Value: fmt.Appendf(nil, "%q", strings.Repeat("a", 900_000))}}
	for p := range int32(3) {
		rs := versioned(0, 48)
		for i, r := range rs {
			r.Timestamp = hoursAgo(48 - i).Add(30 * time.Minute)
		}
		if p == 2 {
			for _, r := range odd {
				r.Timestamp = rs[29].Timestamp
			}
			rs = slices.Insert(rs, 30, odd...)
		}
		kafkatest.Produce(t, src, topic, p, rs)
	}
	s := newService(t, linkBetween(src, dst, []string{topic}))
	settings := slices.Clip(hashedKeys(key, topic, repartitionAll)[1:])
	s.slice(append(settings, "start: -24h", "stop_at: -12h")...)
	s.once(0).says(t, fmt.Sprintf("copied %d records", 3*12+len(odd)))
	got := repartitioned(t, dst, topic)
	for i := 1; i < len(got); i++ {
		if got[i].Partition == got[i-1].Partition && got[i].Timestamp.Before(got[i-1].Timestamp) {
			t.Fatalf("time goes back at offset %d of partition %d", got[i].Offset, got[i].Partition)
		}
	}
	for i, want := range odd {
		j := slices.IndexFunc(got, func(r *kgo.Record) bool {
			return bytes.Equal(r.Value, want.Value) && (r.Value == nil) == (want.Value == nil)
		})
		if j < 0 || !got[j].Timestamp.Equal(want.Timestamp) || fmt.Sprintf("%#v", got[j].Headers) != fmt.Sprintf("%#v", want.Headers) ||
			(got[j].Key == nil) != (want.Key == nil) || want.Key == nil && got[j].Partition != 2 {
			t.Errorf("record %d is missing or changed", i)
		}
	}

	kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Key: []byte("k"), Value: []byte("no JSON")}, {Key: []byte("k"), Value: []byte(`{"n":1}`)}})
	filter := func(more string) string {
		return fmt.Sprintf("rules: [{topics: ['.*'], keep: 'value != 7', strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]%s}]", more)
	}
	s.slice(settings[0], repartitionAll, filter(""))
	s.once(5).says(t, "copied 36 records", topic+"/0 (unreadable): source offset 48")
	s.slice(settings[0], repartitionAll, filter(", on_error: drop"))
	s.once(0).says(t, "copied 1 record")

	deleteTopic(t, dst, topic)
	s.slice(append(settings, "start: "+when.Text(hoursAgo(2)))...)
	s.command("links", "refresh", s.link(), "--yes").want(t, 0)
	if n := len(repartitioned(t, dst, topic)); n != 3*2+2 {
		t.Errorf("%d records in a new mirror of the last two hours", n)
	}
	deleteTopic(t, dst, topic)
	s.slice("start: " + when.Text(hoursAgo(2)))
	s.command("links", "refresh", s.link(), "--yes").want(t, 0)
	if n := len(kafkatest.Read(t, dst, topic, 1, true)); n != 2 {
		t.Errorf("%d records in a partition of a new mirror without repartition", n)
	}
}

// A running service follows what happens to a repartitioned topic, and loses no record when it is killed.
func TestStaging_RepartitionWhileRunning(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: keyPartitions})
	s := newService(t, linkBetween(src, dst, []string{topic}, hashedKeys(newMaskKey(t), topic, repartitionAll)...)).start()
	written := 0
	write := func(n int) { produceByKey(t, src, topic, versioned(written, n)); written += n }
	name := s.link() + ":" + topic
	write(100)
	s.copied(src, topic)
	s.command("lanes", "skip", name+"/0", "--to", "1", "--yes").want(t, 3).says(t, "repartitioned")

	s.command("topics", "pause", name, "--yes").want(t, 0).says(t, "6 lanes")
	write(100)
	s.stop()
	s.start().awaitLane(topic, 0, wayOutPatience, func(l laneDetail) bool { return l.State == "paused" && strings.Contains(l.Remedy, "topics resume") })
	awaitVersions(t, dst, topic, 100)
	s.command("topics", "resume", name, "--yes").want(t, 0)
	if n := awaitVersions(t, dst, topic, written); n > 0 {
		t.Errorf("%d records are repeated after a clean stop", n)
	}

	write(20_000)
	s.kill()
	write(100)
	s.start()
	t.Logf("%d records are repeated after a crash", awaitVersions(t, dst, topic, written))

	for _, restart := range []bool{false, true} {
		deleteTopic(t, dst, topic)
		if s.stopsAs(topic, 0, "target_lost"); restart {
			s.stop()
			s.start().stopsAs(topic, 0, "target_lost")
		}
		s.command("links", "refresh", s.link(), "--yes").want(t, 0)
		s.copied(src, topic)
		if n := awaitVersions(t, dst, topic, written); n > 0 {
			t.Errorf("%d records are repeated after a refresh", n)
		}
	}

	deleteTopic(t, src, topic)
	s.awaitLane(topic, 0, wayOutPatience, func(l laneDetail) bool { return l.Reason == "source_deleted" })
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: keyPartitions + 2})
	written = 0
	write(50)
	s.stopsAs(topic, keyPartitions+1, "recreated")
	s.command("links", "refresh", s.link(), "--yes").want(t, 0)
	s.copied(src, topic)
	awaitVersions(t, dst, topic, written)
}

// The leader copies repartitioned topics, and the next leader resumes them.
func TestStaging_RepartitionOnThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	plain, topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes}), kafkatest.TopicName(t)
	settings := hashedKeys(newMaskKey(t), topic, "unmasked: ['.*']", "repartition: ['"+exactly(topic)+"']")
	c := startQuietTrio(t, src, dst, plain, linkBetween(src, dst, []string{plain, topic}, settings...))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: keyPartitions})
	produceByKey(t, src, topic, versioned(0, 500))
	c.nodes[0].copied(src, topic)
	leader := slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return nodeName(i) == c.nodes[0].lane(topic, 0).Node })
	c.nodes[leader].kill()
	produceByKey(t, src, topic, versioned(500, 500))
	awaitVersions(t, dst, topic, 1000)
	node := c.nodes[others(leader)[0]]
	node.command("links", "refresh", node.link(), "--topics", topic, "--yes").want(t, 0)
	node.copied(src, topic)
	if n := awaitVersions(t, dst, topic, 1000); n > 0 {
		t.Errorf("%d records are repeated after a refresh", n)
	}
}
