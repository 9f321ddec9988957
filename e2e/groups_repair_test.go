package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// A producer writes 30 records to the standby, and the groups read the next 10 on the source.
// The source fails. One Java and one librdkafka group are repaired before the failover, and one of each after it.
func TestGroups_RepairedConsumersReadWhatOnlyTheTargetHas(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src, java := kafkatest.Start(t, kafkatest.Options{}), kafkatest.NewJavaLiveClients(t)
	prefix, topic := kafkatest.TopicName(t)+"-", kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, numberedRecords(-5, 0))
	member := func(name string) kafkatest.LiveClient {
		return kafkatest.LiveClient{Name: prefix + name, Kind: "subscribe", Topics: []string{topic}, Configs: []string{"group.id=" + prefix + name}}
	}
	inPython := []kafkatest.LiveClient{member("python-before"), member("python-after")}
	inJava := []kafkatest.LiveClient{member("java-before"), member("java-after")}
	all := slices.Concat(inPython, inJava)
	s := newService(t, groupsBetween(src, dst, prefix, []string{topic})).start()
	s.reached(stableEnds(t, src, topic))
	kafkatest.Produce(t, dst, topic, 0, numberedRecords(0, 30))
	kafkatest.Produce(t, src, topic, 0, numberedRecords(30, 40))
	for _, c := range all {
		stand(t, src, c.Name, at(topic, 0, 15))
		s.awaitStands(dst, c.Name, at(topic, 0, 45))
	}
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		l, err := s.client.Link(t.Context(), s.link())
		because := strings.Join(l.SafeToFailOver.Because, "\n")
		return err == nil && strings.Contains(because, "30 extra records"), because
	})
	s.command("verify", s.link(), "--acknowledge", "--reason", "moved early", "--yes").want(t, 0)
	src.Kill(t, 1)

	s.command("failover", "plan", s.link()).want(t, 0).show(t).says(t, "safe: yes", "python-before skips 30 records", "java-after skips 30 records", "lockstep groups repair")
	s.command("groups", "repair", inPython[0].Name, inJava[0].Name, "--link", s.link(), "--yes").want(t, 0).show(t).says(t, "45 -> 5")
	s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
	skips := make(map[string]int64)
	for _, g := range s.failoverRun().Plan.Groups {
		skips[strings.TrimPrefix(g.Group, prefix)] = g.Skips.Records
	}
	if skips["python-before"]+skips["java-before"] != 0 || skips["python-after"] != 30 || skips["java-after"] != 30 {
		t.Errorf("the run says that the groups skip %v", skips)
	}
	s.command("groups", "repair", "--all", "--link", s.link(), "--yes").want(t, 0).show(t)
	awaitValues(t, kafkatest.StartPythonLiveClients(t, dst.Brokers()[0], inPython...), inPython, numbers(0, 40), topic)
	awaitValues(t, java.StartLiveClients(t, dst.Brokers()[0], inJava...), inJava, numbers(0, 40), topic)
}
