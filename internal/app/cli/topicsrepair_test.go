package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestStateTopic_HasTheMinISROfTheSourcesTopics(t *testing.T) {
	t.Parallel()
	const state, key = "lockstep.dr.state", "min.insync.replicas"
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(4))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1, Replicas: 4, Configs: map[string]string{key: "3"}})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(20, 1))
	p := servicetest.StartBetween(t, src, dst, "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n")
	p.Await("dr:orders/0 copying")
	admin := kadm.NewClient(dst.Admin())
	wantThree := func(when string) {
		t.Helper()
		described, err := admin.DescribeTopicConfigs(t.Context(), state)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, c := range described[0].Configs {
			if c.Key == key {
				got = c.MaybeValue()
			}
		}
		if got != "3" {
			t.Errorf("%s the state topic has %s=%s, want 3", when, key, got)
		}
	}
	wantThree("at first")

	if _, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: key, Value: new("2")}}, state); err != nil {
		t.Fatal(err)
	}
	if told := lockstep(t).For(p).Want(ui.ExitOK, "topics", "repair", "dr", "--yes").Text(); !strings.Contains(told, key+" to 3") {
		t.Errorf("the repair says:\n%s", told)
	}
	wantThree("after a repair")
}
