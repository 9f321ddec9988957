package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Consumers with auto.offset.reset=latest read a topic that is empty, and one that has only older records. librdkafka commits in
// neither, and Java only with its automatic commits. The source fails, and producers reach the target first.
func TestGroups_QuietPartitionsWithoutACommit(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src, java := kafkatest.Start(t, kafkatest.Options{}), kafkatest.NewJavaLiveClients(t)
	prefix := kafkatest.TopicName(t) + "-"
	busy, empty, old := kafkatest.Topic(t, src), kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, busy, 0, numberedRecords(0, 5))
	kafkatest.Produce(t, src, old, 0, numberedRecords(-5, 0))
	member := func(name string, configs ...string) kafkatest.LiveClient {
		stand(t, src, prefix+name, at(busy, 0, 5))
		return kafkatest.LiveClient{Name: prefix + name, Kind: "subscribe", Topics: []string{busy, empty, old}, Configs: append(configs, "group.id="+prefix+name)}
	}
	inPython := []kafkatest.LiveClient{member("python"), member("python-consumer", "group.protocol=consumer")}
	inJava := []kafkatest.LiveClient{member("java-manual", "enable.auto.commit=false"), member("java")}
	uncommitted := append(slices.Clone(inPython), inJava[0])
	kafkatest.StartPythonLiveClients(t, src.Brokers()[0], inPython...)
	java.StartLiveClients(t, src.Brokers()[0], inJava...)
	s := newService(t, groupsBetween(src, dst, prefix, []string{busy, empty, old})).start()
	s.awaitStands(dst, prefix+"java", stands{laneKey(busy, 0): 5, laneKey(empty, 0): 0, laneKey(old, 0): 5})
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
		l, err := s.client.Link(t.Context(), s.link())
		warnings := strings.Join(l.SafeToFailOver.Warnings, "\n")
		unnamed := func(c kafkatest.LiveClient) bool { return !strings.Contains(warnings, c.Name+" in "+old) }
		return err == nil && !slices.ContainsFunc(uncommitted, unnamed) && unnamed(inJava[1]) && !strings.Contains(warnings, " in "+empty), warnings
	})
	s.stop()
	src.Stop(t, 1)

	remedy := regexp.MustCompile(`lockstep (groups repair [^" ]+ --link [\w.-]+)`)
	for range uncommitted {
		plan := s.command("failover", "plan", s.link(), "-o", "json").want(t, 0)
		command := remedy.FindStringSubmatch(plan.String())
		if command == nil {
			t.Fatalf("the plan has no remedy: %s", plan)
		}
		s.command(append(strings.Fields(command[1]), "--yes")...).want(t, 0)
	}
	run := s.command("failover", "run", s.link(), "--yes").show(t).want(t, 0).says(t, "the log start for 3 partitions")
	if strings.Contains(run.String(), "without a committed offset") || remedy.MatchString(run.String()) {
		t.Error("the run still warns")
	}
	for _, topic := range []string{empty, old} {
		kafkatest.Produce(t, dst, topic, 0, numberedRecords(0, 10))
	}
	awaitValues(t, kafkatest.StartPythonLiveClients(t, dst.Brokers()[0], inPython...), inPython, numbers(0, 10), empty, old)
	awaitValues(t, java.StartLiveClients(t, dst.Brokers()[0], inJava...), inJava, numbers(0, 10), empty, old)
}

// awaitValues waits until each client has read exactly these values from each topic.
func awaitValues(t *testing.T, process *kafkatest.LiveClients, clients []kafkatest.LiveClient, want []int, topics ...string) {
	t.Helper()
	for _, c := range clients {
		for _, topic := range topics {
			kafkatest.Eventually(t, time.Minute, func() (bool, string) {
				got := process.Values(t, c.Name, topic)
				return slices.Equal(got, want), fmt.Sprintf("%s has read %v from %s, want %v", c.Name, got, topic, want)
			})
		}
	}
}

// The plan's command, run with Kafka's own tool, makes a share group start at its backlog.
func TestGroups_ShareGroupStartsAtItsBacklog(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const tool = "org.apache.kafka.tools.consumer.group.ShareGroupCommand"
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("workers")
	produce := func(from, to int, age time.Duration) {
		records := numberedRecords(from, to)
		for _, r := range records {
			r.Timestamp = time.Now().Add(-age)
		}
		kafkatest.Produce(t, src, topic, 0, records)
	}
	setStart := func(c *kafkatest.Cluster, args ...string) {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { // the first request creates the coordinators
			out, errs := c.RunTool(t, tool, args...)
			return strings.Contains(out, "NEW-OFFSET"), out + errs
		})
	}
	produce(-5, 0, 2*time.Hour)
	setStart(src, "--group", group, "--topic", topic, "--reset-offsets", "--to-latest", "--execute")
	produce(0, 10, time.Hour)
	s := newService(t, groupsBetween(src, dst, group, []string{topic}))
	s.once(0)

	plan := lockstep(t, "failover", "plan", s.link(), "-o", "json", "-c", s.withoutSource()).want(t, 0).says(t, "backlog of up to 10 copied records")
	command := regexp.MustCompile(`kafka-share-groups.sh --bootstrap-server TARGET_BROKER ([^"]* --execute)`).FindStringSubmatch(plan.String())
	if command == nil {
		t.Fatalf("the plan has no remedy: %s", plan)
	}
	setStart(dst, strings.Fields(command[1])...)
	if r := firstOf(t, ownClient(t, dst, kgo.ShareGroup(group), kgo.ConsumeTopics(topic))); string(r.Value) != "0" {
		t.Errorf("the share group starts at record %s, want 0", r.Value)
	}
}
