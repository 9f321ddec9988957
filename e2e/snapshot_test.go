package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

var snapshotName = regexp.MustCompile(`\d{8}-\d{6}\.\d{3}-\w+`)

// held is what a snapshot is to bring back of some groups and a topic: each position with its metadata, a setting, permissions.
type held struct {
	c      *kafkatest.Cluster
	topic  string
	groups []string
}

// positions are a group's in one line.
func (h held) positions(t testing.TB, group string) string {
	t.Helper()
	os, err := h.c.Kadm().FetchOffsets(t.Context(), group)
	if err != nil {
		t.Fatal(err)
	}
	out := group
	for _, o := range os.Sorted() {
		out += fmt.Sprintf(" %s/%d=%d:%s", o.Topic, o.Partition, o.At, o.Metadata)
	}
	return out
}

func (h held) text(t testing.TB) string {
	t.Helper()
	var out []string
	for _, g := range h.groups {
		out = append(out, h.positions(t, g))
	}
	rs, err := h.c.Kadm().DescribeTopicConfigs(t.Context(), h.topic)
	if err != nil || rs[0].Err != nil {
		t.Fatal(err, rs)
	}
	for _, x := range rs[0].Configs {
		if x.Key == "retention.ms" {
			out = append(out, "retention.ms "+x.MaybeValue())
		}
	}
	acls, err := h.c.Kadm().DescribeACLs(t.Context(), h.permission())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(append(out, fmt.Sprintf("%d permissions", len(acls[0].Described))), "\n")
}

// permission is one that belongs to the test alone.
func (h held) permission() *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(h.topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:" + h.topic).AllowHosts("*")
}

// A snapshot brings back, to the byte, where groups stood, and settings and permissions too. A restore can be undone, and so
// can that. A group with members is refused with the reason, and nothing of it changes.
func TestSnapshot_RestoreAndUndo(t *testing.T) {
	kafkatest.Long(t)
	// Not parallel: a snapshot of the shared cluster is incomplete if another test deletes its topics meanwhile.
	src, c := pair(t)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 3})
	for p := range int32(3) {
		kafkatest.Produce(t, c, topic, p, kafkatest.Records(100, uint64(p)))
	}
	s := newService(t, linkBetween(src, c, []string{topic}))
	id := linkName()
	h := held{c: c, topic: topic, groups: []string{id + "-billing", id + "-g,2", id + `-g"3`}}
	place := func(by int64) {
		for i, g := range h.groups {
			commitOffsets(t, c, g, topic, by+int64(i), by+20, by+30)
		}
	}
	grant(t, c, h.permission())
	place(10)
	was := h.text(t)
	name := snapshotName.FindString(s.command("snapshot", "create", "--cluster", "backup").want(t, 0).stdout)

	place(1)
	setTopic(t, c, topic, map[string]string{"retention.ms": "86400000"})
	revoke(t, c, h.permission())
	wrong := h.text(t)
	s.command("snapshot", "diff", name, "backup", "-o", "csv").want(t, 0).says(t,
		h.groups[0]+" in "+topic+",3 positions,back by 27 in 3 of 3 partitions", topic+" retention.ms,604800000 (default),86400000", "READ on TOPIC "+topic+",granted,-")

	restore := []string{"snapshot", "restore", name, "--cluster", "backup", "--topic", topic, "--what", "offsets,configs,acls"}
	s.command(append(restore, "--dry-run")...).want(t, 0).says(t, "9 offsets to change", "2 changes")
	holds(t, "after a dry run", h.text(t), wrong)
	s.command(append(restore, "--yes")...).want(t, 0).says(t, "written 11, verified 11")
	holds(t, "restored", h.text(t), was)
	for i, want := range []string{wrong, was} {
		s.command("snapshot", "undo", "--cluster", "backup", "--yes").want(t, 0).says(t, "written 11, verified 11")
		holds(t, fmt.Sprintf("undo %d", i+1), h.text(t), want)
	}

	place(1)
	before := h.text(t)
	liveMember(t.Context(), t, c, h.groups[0], kgo.ConsumerGroup(h.groups[0]), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	s.command("snapshot", "restore", name, "--cluster", "backup", "--group", h.groups[0], "--yes").want(t, 3).says(t, "the group is active (state Stable, classic protocol)")
	holds(t, "refused", h.text(t), before)
}

func holds(t testing.TB, when, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant\n%s", when, got, want)
	}
}
