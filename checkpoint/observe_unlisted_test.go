package checkpoint

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// Without ListGroups groups are read by name, and one with members keeps its offsets even if nothing says that it has any.
//
//lockstep:race
func TestApply_TargetWithoutListGroups(t *testing.T) {
	t.Parallel()
	kc := kafkatest.Shared(t, kafkatest.Kafka4, 1)
	name := kafkatest.Topic(t, kc, kafkatest.TopicOptions{})
	key, live := Key{name, 0}, name+"-live"
	direct := dial(t, kc.Brokers(), kafka.Options{})
	member, err := kgo.NewClient(kgo.SeedBrokers(kc.Brokers()...), kgo.ConsumerGroup(live), kgo.ConsumeTopics(name), kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(member.Close)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		g := Reread(testContext(t), direct, []string{live}).Groups[live]
		return g.State == "Stable", fmt.Sprintf("%+v", g)
	})
	for i, hidden := range [][]kmsg.Key{{kmsg.ListGroups}, {kmsg.ListGroups, kmsg.DescribeGroups}} {
		c, idle := dial(t, kafkatest.NewRelay(t, kc, hidden...).Brokers(), kafka.Options{}), fmt.Sprint(name, "-idle-", i)
		for group, want := range map[string]State{idle: StateSynced, live: StateActiveOnTarget} {
			row := planned(group, -1, 3)
			row.Key, row.DstTopic = key, name
			if got := Apply(testContext(t), c, []Row{row})[0]; got.State != want {
				t.Errorf("without %v: %+v, want %s", hidden, got, want)
			}
		}
		p := Reread(testContext(t), c, []string{idle, live, name + "-none"})
		if _, there := p.Groups[name+"-none"]; there || len(p.Failed) > 0 || p.Groups[idle].Offsets[key].Offset != 3 || len(p.Groups[live].Offsets) > 0 {
			t.Errorf("without %v: %+v", hidden, p)
		}
	}
}
