package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// A job of a stream processor keeps offsets or state of its own. These tests move one of each kind to the target as the runbook
// has it, and let it go on there.

// tally is a topic of two partitions whose records name their partition and one of seven kinds, as key and value, and how many
// of each there are. Its offsets on the target are others than on the source.
type tally struct {
	t     *testing.T
	topic string
	kinds map[string]int
	next  int
}

func newTally(t *testing.T, src *kafkatest.Cluster) *tally {
	t.Helper()
	y := &tally{t: t, topic: kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), kinds: make(map[string]int)}
	y.write(src, 50)
	for p := range int32(2) {
		deleteBefore(t, src, y.topic, p, 50)
	}
	clear(y.kinds)
	return y
}

// write appends n records to each partition, and returns their values.
func (y *tally) write(c kafkatest.Target, n int) (values []string) {
	y.t.Helper()
	cl := ownClient(y.t, c)
	for p := range int32(2) {
		var rs []*kgo.Record
		for i := y.next; i < y.next+n; i++ {
			kind := fmt.Sprintf("kind-%d-%d", p, i%7) // each in its own partition, as a partitioner has it
			rs = append(rs, &kgo.Record{Key: []byte(kind), Value: []byte(kind)})
			values = append(values, kind)
			y.kinds[kind]++
		}
		put(y.t, cl, y.topic, p, rs)
	}
	y.next += n
	return values
}

// is fails the test unless a job has counted each record once.
func (y *tally) is(got map[string]int, where string) {
	y.t.Helper()
	if !maps.Equal(got, y.kinds) {
		y.t.Fatalf("on the %s it counted %v, want %v", where, got, y.kinds)
	}
}

// moved lets the target take over from a source that is alive, after the job has stopped.
func (s *service) moved(src, dst *kafkatest.Cluster, topic string) {
	s.t.Helper()
	s.equal(src, dst, topic)
	s.command("failover", "run", s.link(), "--planned", "--quiet", "0.5", "--yes").want(s.t, 0)
}

// translateFrom translates lines "topic,partition,offset" into the form that a stream processor takes.
func (s *service) translateFrom(offsets, form string) string {
	s.t.Helper()
	return strings.TrimSpace(lockstepReading(s.t, offsets, "translate", "--link", s.link(), "--stdin", "-o", form, "-c", s.file).want(s.t, 0).stdout)
}

// A Kafka Streams application counts on: its store comes from the copied changelog, its position from the translated group.
func TestFailover_KafkaStreamsCountsOn(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	count, application, y := kafkatest.NewJavaCounter(t), groupName("count"), newTally(t, src)
	y.write(src, 150)
	y.is(count.Count(t, src, application, y.topic, 300), "source")

	c := groupsBetween(src, dst, application, []string{y.topic})
	c.links[0].include = append(c.links[0].include, beginning(application))
	s := newService(t, c).start()
	s.awaitSynced(application, groupPatience)
	s.moved(src, dst, y.topic)
	y.write(dst, 60)
	y.is(count.Count(t, dst, application, y.topic, 420), "target")
	s.stop()
}

// A Flink job counts on from its savepoint, with the lines that translate prints in its source: its state is kept, and its
// source begins at the translated offsets, not at those of the savepoint.
func TestFailover_FlinkCountsOn(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	y := newTally(t, src)
	y.write(src, 150)
	job := kafkatest.FlinkJob{Group: groupName("flink"), Topic: y.topic, UID: "records", Values: 14, Records: 300}
	counts, savepoint := kafkatest.RunFlink(t, src, job)
	y.is(counts, "source")

	s := newService(t, linkBetween(src, dst, []string{y.topic})).start()
	s.moved(src, dst, y.topic)
	y.write(dst, 60)
	job.UID, job.Savepoint, job.Records = "records-target", savepoint, 420
	job.Offsets = s.translateFrom(kafkatest.FlinkTool(t, "../docs/runbooks/SavepointOffsets.java", savepoint, "records"), "flink")
	counts, _ = kafkatest.RunFlink(t, dst, job)
	y.is(counts, "target")
	s.stop()
}

// A Spark query reads on at the offsets that translate makes of those in its checkpoint.
func TestFailover_SparkReadsOn(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	y, checkpoint := newTally(t, src), t.TempDir()
	written := y.write(src, 150)
	sameValues(t, kafkatest.RunSpark(t, src, y.topic, "earliest", checkpoint), written, "source")

	s := newService(t, linkBetween(src, dst, []string{y.topic})).start()
	s.moved(src, dst, y.topic)
	more := y.write(dst, 60)
	sameValues(t, kafkatest.RunSpark(t, dst, y.topic, s.translateFrom(sparkOffsets(t, checkpoint), "spark"), t.TempDir()), more, "target")
	s.stop()
}

func sameValues(t *testing.T, got, want []string, where string) {
	t.Helper()
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Fatalf("on the %s it read %d records, %v; want %d, %v", where, len(got), got, len(want), want)
	}
}

// sparkOffsets reads the offsets behind the last batch that a query has finished, as lines "topic,partition,offset": the last
// line of the newest file in offsets that has a namesake in commits.
func sparkOffsets(t *testing.T, checkpoint string) string {
	t.Helper()
	done, err := os.ReadDir(filepath.Join(checkpoint, "commits"))
	if err != nil {
		t.Fatal(err)
	}
	newest := -1
	for _, f := range done {
		if n, err := strconv.Atoi(f.Name()); err == nil { // others are checksums
			newest = max(newest, n)
		}
	}
	text, err := os.ReadFile(filepath.Join(checkpoint, "offsets", strconv.Itoa(newest)))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	last := lines[len(lines)-1]
	var topics map[string]map[int32]int64
	if err := json.Unmarshal([]byte(last), &topics); err != nil {
		t.Fatalf("%s: %v", last, err)
	}
	var b strings.Builder
	for topic, ps := range topics {
		for p, o := range ps {
			fmt.Fprintf(&b, "%s,%d,%d\n", topic, p, o)
		}
	}
	return b.String()
}
