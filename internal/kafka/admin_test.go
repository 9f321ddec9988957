package kafka

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

func TestAdmin_CreateDescribeAndAlterTopics(t *testing.T) {
	t.Parallel()
	const key = "retention.ms"
	c, err := Dial(config.Cluster{Name: "backup", Brokers: kafkatest.NewFake(t).Brokers()}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	ctx := t.Context()
	must := func(rs Results, err error) Results {
		t.Helper()
		if err = errors.Join(err, rs.Failed().Explained()); err != nil {
			t.Fatal(err)
		}
		return rs
	}
	value := func() string {
		t.Helper()
		got, err := c.DescribeTopic(ctx, "orders", key)
		must(Results{got.Result}, err)
		return got.Values()[key]
	}
	orders := NewTopic{Name: "orders", Partitions: 1, Replication: 1, Configs: map[string]string{key: "1000"}}
	must(c.CreateTopics(ctx, time.Second, true, orders))
	if got, err := c.DescribeTopic(ctx, "orders"); err != nil || !errors.Is(got.Err, kerr.UnknownTopicOrPartition) {
		t.Fatalf("after a validate-only request: %v, %v; want an unknown topic", got.Err, err)
	}
	if rs := must(c.CreateTopics(ctx, time.Second, false, orders)); len(rs) != 1 || rs[0].ID.IsZero() {
		t.Errorf("created %+v, want one topic with its id", rs)
	}
	if err := c.CreateTopic(ctx, false, orders); !errors.Is(err, kerr.TopicAlreadyExists) {
		t.Errorf("created twice: %v", err)
	}
	change := TopicChange{Topic: "orders", Configs: map[string]*string{key: new("2000")}}
	if must(c.AlterTopics(ctx, true, change)); value() != "1000" {
		t.Errorf("%s is %s after a validate-only change, want 1000", key, value())
	}
	if must(c.AlterTopics(ctx, false, change)); value() != "2000" {
		t.Errorf("%s is %s, want 2000", key, value())
	}
	change.Configs[key] = nil
	if must(c.AlterTopics(ctx, false, change)); value() == "2000" {
		t.Errorf("%s was not deleted", key)
	}
	must(c.CreatePartitions(ctx, time.Second, map[string]int32{"orders": 3}))
	if meta, err := c.Metadata(ctx, "orders"); err != nil || len(meta.Topics["orders"].Parts) != 3 {
		t.Errorf("partitions: %+v, %v; want 3", meta.Topics["orders"].Parts, err)
	}
}
