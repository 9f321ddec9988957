package e2e

import (
	"testing"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

func TestArchive_WritesAndRestoresOnSeaweedFS(t *testing.T) {
	kafkatest.Long(t)
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), groupName("billing")
	url, env := storetest.StartSeaweedFS(t)
	a := archiveAt(t, src, exactly(topic), url, env)
	kafkatest.Produce(t, src, topic, 0, noisy(1500, 10_000, 1)) // more than a pack
	a.writeOnce()
	kafkatest.Produce(t, src, topic, 1, sequel()(50), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	stand(t, src, group, at(topic, 0, 200))
	want := contentsOf(t, src, "", []string{topic}, group)
	point := a.writeOnce()
	a.command("archive", "check", "--read-data").want(t, 0).says(t, "1 pack")
	a.restore(dst, point).want(t, 0)
	want.wantOn(t, dst, "")
}
