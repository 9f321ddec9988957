package kafkatest

import (
	"strconv"
	"strings"
	"testing"
)

// SharePoll returns how many records the first poll of the Java client's share consumer acquires, from the start of a topic.
func (c *Cluster) SharePoll(t testing.TB, group, topic string, maxPollRecords int) int {
	t.Helper()
	out, errs := c.RunTool(t, "kafka.admin.ConfigCommand", "--alter", "--group", group, "--add-config", "share.auto.offset.reset=earliest")
	if !strings.Contains(out, "Completed") {
		t.Fatalf("configure group %s: %s%s", group, out, errs)
	}
	lines := newProgram(t, "SharePoll.java").Run(t, "", "SharePoll", strings.Join(c.Brokers(), ","), group, topic, strconv.Itoa(maxPollRecords))
	n, err := strconv.Atoi(strings.Join(lines, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return n
}
