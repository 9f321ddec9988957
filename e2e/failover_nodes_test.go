package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// Two clusters of three brokers, three lockstep nodes, 60 partitions under traffic, consumers in Java and Go. The primary is
// killed while every lockstep node is frozen, and with it one broker of the backup, which alone has some mirrors. What can be sealed
// is; the rest is named, and resuming finishes it. Consumers go on at the very record, and the nodes that wake up append nothing.
func TestFailover_ThreeNodeClusters(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{Nodes: 3, HeapMB: 400}, kafkatest.Options{Nodes: 3, HeapMB: 400})
	src, dst := cs[0], cs[1]
	prefix := groupName("f")
	c := newTrioBetween(t, src, dst, 60, "replication_factor: 3", keeping(prefix))
	solo := kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: c.topics[0], Partitions: 3, Replicas: 1})
	c.startAll()
	link := c.nodes[0].link()
	c.consumeInGo(src, prefix+"-go", 300)
	consumeInJava(t, src, prefix+"-java", c.steady, 300)
	c.x.paused(func() { // so that the groups' next records are there
		for _, group := range []string{prefix + "-go", prefix + "-java"} {
			c.nodes[c.leader(0, 1, 2)].awaitSynced(group, groupPatience)
		}
	})
	goNext, javaNext := nextOf(t, src, prefix+"-go"), nextOf(t, src, prefix+"-java")

	c.x.rush()
	for _, s := range c.nodes {
		s.now().freeze(t)
	}
	c.x.dies()
	lost := dst.Leader(t, solo, 0)
	for node := range int32(3) {
		src.Kill(t, node+1)
	}
	dst.Kill(t, lost)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		l := dst.Leader(t, c.steady, 0)
		return l >= 0 && l != lost, fmt.Sprintf("broker %d leads", l)
	})
	operator := c.nodes[0]
	operator.command("failover", "run", link, "--yes").want(t, 3).says(t, "safe: no", solo)
	operator.command("failover", "run", link, "--yes", "--force").want(t, 5).says(t, "not sealed", solo).show(t)
	dst.Restart(t, lost)
	kafkatest.AwaitLeaders(t, dst, solo)
	operator.command("failover", "resume", link, "--yes").want(t, 0).show(t)

	was := logEnds(t, dst, c.topics...)
	for _, s := range c.nodes {
		s.now().thaw(t)
	}
	for _, s := range c.nodes {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			ls, err := s.client.Links(t.Context())
			return err == nil && len(ls) == 1 && ls[0].State == api.LinkStateFailedOver, fmt.Sprintf("%+v, %v", ls, err)
		})
	}
	was.unchanged(t, logEnds(t, dst, c.topics...))
	c.checkNext("Go", goNext, c.consumeInGo(dst, prefix+"-go", c.unread(prefix+"-go")))
	c.checkNext("Java", javaNext, consumeInJava(t, dst, prefix+"-java", c.steady, c.unread(prefix+"-java")))
	kafkatest.Produce(t, dst, solo, 0, kafkatest.Records(3, 1))

	src.Restart(t, 1, 2, 3)
	c.x.drain()
	for _, topic := range c.topics {
		kafkatest.AwaitLeaders(t, src, topic)
	}
	operator.lostWhatItSays(src, dst, c.topics)
	kafkatest.Produce(t, src, c.steady, 0, dated(1, time.Now())) // one look tells by its time
	operator.command("failover", "status", link).want(t, 0).says(t, "split_brain")
}

// unread counts the records of the steady topic that a group has still to read on the target. Only who reads them all is sure to
// come by the few partitions in which the group had begun.
func (c *trio) unread(group string) (n int) {
	c.t.Helper()
	at := standing(c.t, c.dst, group)
	for p := range c.lively {
		for _, r := range kafkatest.Read(c.t, c.dst, c.steady, p, true) {
			if r.Offset >= at[laneKey(c.steady, p)] {
				n++
			}
		}
	}
	return n
}

// consumeInGo reads about n records as a member of a group, commits them, and returns the first value of each partition.
func (c *trio) consumeInGo(from *kafkatest.Cluster, group string, n int) map[int32]string {
	c.t.Helper()
	cl := member(c.t, from, group, c.steady)
	defer cl.Close()
	first := make(map[int32]string)
	ctx, cancel := context.WithTimeout(c.t.Context(), kafkatest.Deadline(time.Minute))
	defer cancel()
	for read := 0; read < n; {
		fs := cl.PollRecords(ctx, 100)
		if err := ctx.Err(); err != nil {
			c.t.Fatalf("group %s has read %d of %d records: %v", group, read, n, err)
		}
		fs.EachRecord(func(r *kgo.Record) {
			if read++; first[r.Partition] == "" {
				first[r.Partition] = string(r.Value)
			}
		})
	}
	if err := cl.CommitUncommittedOffsets(c.t.Context()); err != nil {
		c.t.Fatalf("commit as group %s: %v", group, err)
	}
	return first
}

var javaRecord = regexp.MustCompile(`(?m)^Partition:(\d+)\t(.*)$`)

// consumeInJava is consumeInGo with Kafka's own consumer.
func consumeInJava(t testing.TB, from *kafkatest.Cluster, group, topic string, n int) map[int32]string {
	t.Helper()
	stdout, _ := from.RunTool(t, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--topic", topic, "--group", group, "--from-beginning",
		"--max-messages", strconv.Itoa(n), "--timeout-ms", "60000", "--property", "print.partition=true")
	first := make(map[int32]string)
	for _, m := range javaRecord.FindAllStringSubmatch(stdout, -1) {
		p, err := strconv.Atoi(m[1])
		if err != nil {
			t.Fatal(err)
		}
		if first[int32(p)] == "" {
			first[int32(p)] = m[2]
		}
	}
	if len(first) == 0 {
		t.Fatalf("Kafka's consumer read nothing as group %s:\n%s", group, stdout)
	}
	return first
}

// nextOf returns, by partition, the value of the record that each position of a group stands in front of; "" where there is none.
func nextOf(t testing.TB, c *kafkatest.Cluster, group string) map[int32]string {
	t.Helper()
	out := make(map[int32]string)
	for lane, next := range standing(t, c, group) {
		topic, p := splitLane(t, lane)
		out[p] = ""
		for _, r := range kafkatest.Read(t, c, topic, p, true) {
			if r.Offset >= next {
				out[p] = string(r.Value)
				break
			}
		}
	}
	return out
}

// checkNext compares what consumers read first on the target with what they would have read next on the source.
func (c *trio) checkNext(who string, want, got map[int32]string) {
	c.t.Helper()
	same := 0
	for p, v := range got {
		next, stood := want[p]
		switch {
		case !stood || next == "": // it had no position there, or had read everything
		case next != v:
			c.t.Errorf("%s: partition %d goes on at %q, want %q", who, p, v, next)
		default:
			same++
		}
	}
	c.t.Logf("%s: %d partitions go on at the very record", who, same)
	if same == 0 {
		c.t.Errorf("%s: no partition goes on where it stood", who)
	}
}
