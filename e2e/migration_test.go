package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/docs"
	"lockstep/internal/test/kafkatest"
)

// followMigration runs the commands of one section of docs/migration.md, with topic in place of orders, and returns the last result.
func followMigration(t *testing.T, s *service, heading, topic string) (last result) {
	t.Helper()
	page, err := docs.Files.ReadFile("migration.md")
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	if err != nil || !strings.Contains(section, "\nlockstep ") {
		t.Fatalf("no commands under %q: %v", heading, err)
	}
	for line := range strings.Lines(strings.ReplaceAll(section, "orders", topic)) {
		if !strings.HasPrefix(line, "lockstep ") {
			continue
		}
		args := strings.Fields(line)[1:]
		if strings.Contains(line, " run ") {
			args = append(args, "--yes", "--quiet", "0.3")
		}
		last = s.command(args...).show(t).want(t, 0)
	}
	return last
}

// Two waves cover all topics. Their applications work on the target, where an ACL and a config change, and then go back.
func TestFailback_MigrationInWaves(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka4, kafkatest.Kafka4)
	topics, group, some := []string{kafkatest.Topic(t, src), kafkatest.Topic(t, src)}, groupName("waves"), sequel()
	write := func(user string, topics ...string) *kadm.ACLBuilder {
		return aclOf().Topics(topics...).Allow("User:" + user).AllowHosts("*").Operations(kadm.OpWrite)
	}
	writes := func(c *kafkatest.Cluster, user, topic string, want error) {
		t.Helper()
		kafkatest.AwaitApplied(t, c)
		if err := produceAs(t, c, user, topic, ""); !errors.Is(err, want) {
			t.Errorf("%s writes to %s: %v, want %v", user, topic, err, want)
		}
	}
	grant(t, src, write("app", topics...))
	grant(t, src, write("lockstep", topics[0]))
	for _, topic := range topics {
		kafkatest.Produce(t, src, topic, 0, some(20))
		commitAt(t, src, group, topic, 0, 5)
	}
	c := linkBetween(src, dst, topics, "acls: {sync: true}")
	c.links[0].name, c.primaryMore, c.backupUser = "dr", sasl("admin"), "admin"
	c.links = append(c.links, linkConf{name: "dr-back", include: c.links[0].include, back: true, more: []string{"acls: {sync: true}", "reverse_of: dr"}})
	s := newService(t, c).start()
	s.equal(src, dst, topics...)
	awaitCommitted(t, dst, group, topics[1], 0, 5, groupPatience)
	s.command("topics", "sync", "dr", "--kinds", "acls", "--yes").want(t, 0)
	followMigration(t, s, "Copy", "")

	const read = 25 // records, of which 5 were written on the target
	for i, topic := range topics {
		followMigration(t, s, "Move a wave", topic).says(t, "failed_over", "no standby")
		writes(src, "app", topic, kerr.TopicAuthorizationFailed)
		writes(dst, "app", topic, nil)
		awaitCommitted(t, dst, group, topic, 0, 5, groupPatience)
		kafkatest.Produce(t, dst, topic, 0, some(10))
		commitAt(t, dst, group, topic, 0, kafkatest.Read(t, dst, topic, 0, true)[read].Offset)
		if n := s.metric("lockstep_topics_failed_over"); n != float64(i+1) {
			t.Errorf("%v topics are failed over after wave %d", n, i+1)
		}
	}
	s.stop()
	s.command("topics", "list", "dr").want(t, 0).says(t, "failed_over", "no standby")
	s.start()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		l := s.linkStatus()
		return l.SafeToFailOver.Answer == "yes" && len(l.Causes) == 1 && l.Causes[0].Count == len(topics), fmt.Sprintf("%+v", l)
	})
	s.status().says(t, "2 topics failed over")
	s.command("failback", "run", "dr", "--yes").want(t, 3).says(t, "lockstep failover run dr --planned")

	revoke(t, dst, write("lockstep", topics[0]))
	if _, err := dst.Kadm().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("3600000000")}}, topics[0]); err != nil {
		t.Fatal(err)
	}
	kafkatest.AwaitApplied(t, dst)
	followMigration(t, s, "Finish", "")
	writes(dst, "lockstep", topics[0], kerr.TopicAuthorizationFailed)
	awaitSetting(t, dst, topics[0], "retention.ms", "3600000000")
	(&round{s: s}).back().equal(dst, src, topics...)
	followMigration(t, s, "Retire the old cluster", "")

	followMigration(t, s, "Go back", "")
	for _, topic := range topics {
		awaitCommitted(t, src, group, topic, 0, kafkatest.Read(t, src, topic, 0, true)[read].Offset, groupPatience)
		writes(src, "app", topic, nil)
	}
	s.equal(src, dst, topics...)
	writes(src, "lockstep", topics[0], kerr.TopicAuthorizationFailed)
	awaitSetting(t, src, topics[0], "retention.ms", "3600000000")
	s.stop()
}
