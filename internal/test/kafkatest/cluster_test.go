package kafkatest_test

import (
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

func TestStart_EachVersion(t *testing.T) {
	start := time.Now()
	kafkatest.EachVersion(t, func(t *testing.T, c *kafkatest.Cluster) {
		t.Logf("ready after %s", time.Since(start))
		topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 3})
		if got := kafkatest.End(t, c, topic, 2); got != 0 {
			t.Fatalf("end of an empty partition is %d", got)
		}
		t.Logf("topic after %s", time.Since(start))
	})
}

func TestStart_TwoTimesThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	start := time.Now()
	o := kafkatest.Options{Nodes: 3, ReadyIn: 30 * time.Second}
	cs := kafkatest.StartAll(t, o, o)
	t.Logf("ready after %s", time.Since(start))
	for _, c := range cs {
		kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 3, Replicas: 3})
	}
}
