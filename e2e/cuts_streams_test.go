package e2e

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

// wholeArchive returns an archive with transactions: whole in a directory.
func wholeArchive(t *testing.T, src *kafkatest.Cluster, include string) *testArchive {
	t.Helper()
	a := archiveAt(t, src, include, t.TempDir(), nil)
	a.conf.more = strings.Replace(a.conf.more, "every:", "transactions: whole, every:", 1)
	return a
}

// repeatUntilStopped calls each function again and again, all side by side.
func repeatUntilStopped(t *testing.T, every time.Duration, steps ...func(n int) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	var running sync.WaitGroup
	for _, step := range steps {
		running.Go(func() {
			for n := 0; pause.For(ctx, every); n++ {
				if err := step(n); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// Two archives are written side by side, and restored to the same three times. The application then continues from each.
func TestCuts_KafkaStreamsStaysExact(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst, counter := cs[0], cs[1], kafkatest.NewJavaExactCounter(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "words", Partitions: 4})
	whole, control := wholeArchive(t, src, ".*"), archiveAt(t, src, ".*", t.TempDir(), nil)
	writers := []*service{whole.writer().start(), control.writer().start()}
	producer := kafkatest.NewClient(t, src, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(0))
	stop := repeatUntilStopped(t, 2*time.Millisecond, func(n int) error {
		return producer.ProduceSync(t.Context(), &kgo.Record{Topic: "words", Value: fmt.Append(nil, "word", n%101)}).FirstErr()
	})
	kill := counter.StartCounting(t, src, "count", "words")
	var points []string
	for counted := int64(0); len(points) < 3; points = append(points, whole.awaitCommit()) {
		target := counted + 600
		kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
			counted = committed(t, src, "count")["count-counts-repartition"][0].At
			return counted > target, fmt.Sprint("the application is at offset ", counted)
		})
	}
	for _, w := range writers {
		w.kill()
	}
	stop()
	kill()
	src.Kill(t, 1)

	wrongWithout := 0
	for i, point := range points {
		prefix := fmt.Sprintf("whole%d.", i)
		whole.restore(dst, point, renamedTo(prefix)...).show(t).want(t, 0).says(t, "transactions: whole;")
		if committedAt(t, dst, prefix+"count", prefix+"words", 0) <= 0 {
			t.Errorf("the cut of %s is from before the load", point)
		}
		if !countsExactly(t, counter, dst, prefix) {
			t.Errorf("the counts are wrong after a restore to %s", point)
		}
		prefix = fmt.Sprintf("control%d.", i)
		control.restore(dst, point, renamedTo(prefix)...).says(t, "result: restored")
		if !countsExactly(t, counter, dst, prefix) {
			wrongWithout++
		}
	}
	if wrongWithout == 0 {
		t.Error("the counts are exact without the option too, so the load proves nothing")
	}
}

// countsExactly lets the restored application process all its input, and compares its counts with that.
func countsExactly(t *testing.T, counter *kafkatest.Java, c *kafkatest.Cluster, prefix string) bool {
	t.Helper()
	application, input := prefix+"count", prefix+"words"
	for p := range int32(4) {
		kafkatest.Produce(t, c, input, p, []*kgo.Record{{Value: []byte("word0")}})
	}
	defer counter.StartCounting(t, c, application, input)()
	want, got, records := make(map[string]int), make(map[string]int), awaitProcessed(t, c, application, input)
	for _, r := range records {
		want[string(r.Value)]++
	}
	awaitProcessed(t, c, application, application+"-counts-repartition")
	total := 0
	for _, r := range readSettled(t, c, application+"-counts-changelog") {
		count := int(binary.BigEndian.Uint64(r.Value))
		total += count - got[string(r.Key)]
		got[string(r.Key)] = count
	}
	t.Logf("%s has counted %d for %d records", application, total, len(records))
	return maps.Equal(want, got)
}

// readSettled returns the committed records of a topic once no transaction is open.
func readSettled(t *testing.T, c *kafkatest.Cluster, topic string) (records []*kgo.Record) {
	t.Helper()
	for p := range partitions(t, c, topic) {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			return kafkatest.StableEnd(t, c, topic, p) == kafkatest.End(t, c, topic, p), "a transaction is open in " + topic
		})
		records = append(records, kafkatest.Read(t, c, topic, p, true)...)
	}
	return records
}

// awaitProcessed returns a topic's records, once a group has committed offsets beyond all of them.
func awaitProcessed(t *testing.T, c *kafkatest.Cluster, group, topic string) []*kgo.Record {
	t.Helper()
	records := readSettled(t, c, topic)
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
		offsets := committed(t, c, group)[topic]
		for _, r := range records {
			if offsets[r.Partition].At <= r.Offset {
				return false, fmt.Sprintf("%s has not processed offset %d of %s/%d", group, r.Offset, topic, r.Partition)
			}
		}
		return true, ""
	})
	return records
}
