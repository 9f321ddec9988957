package e2e

import (
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// A proxy lists one broker under three ids at one address, and serves every request. The third id leads nothing.
func TestRequests_ProxySharesAnAddress(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), groupName("proxied")
	kafkatest.Produce(t, src, topic, 1, kafkatest.Records(20, 1))
	commitAt(t, src, group, topic, 1, 5)
	proxy := kafkatest.NewRelay(t, src)
	editMetadata(proxy, func(m *kmsg.MetadataResponse) {
		m.Brokers = append(m.Brokers, m.Brokers[0], m.Brokers[0])
		m.Brokers[1].NodeID, m.Brokers[2].NodeID = 2, 3
		for _, topic := range m.Topics {
			for i := range topic.Partitions {
				if p := &topic.Partitions[i]; p.Partition%2 == 1 {
					p.Leader, p.Replicas, p.ISR = 2, []int32{2}, []int32{2}
				}
			}
		}
	})
	s := newService(t, groupsBetween(proxy, dst, group, []string{topic}))
	s.command("validate").want(t, 0).says(t, "is shared", proxy.Brokers()[0])
	s.start().equal(src, dst, topic)
	s.awaitStatusVerdict("yes", "is shared", proxy.Brokers()[0])
	s.command("failover", "run", s.link(), "--planned", "--quiet", "0.5", "--yes").want(t, 0).says(t, "is shared")
	awaitCommitted(t, dst, group, topic, 1, 5, copyPatience)
}

// The source's broker 1 advertises an address that leads to the target's broker 1.
func TestRequests_AddressLeadsToTheOtherCluster(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{})
	bootstrap, target := kafkatest.NewRelay(t, src), netip.MustParseAddrPort(dst.Brokers()[0])
	editMetadata(bootstrap, func(m *kmsg.MetadataResponse) { m.Brokers[0].Port = int32(target.Port()) })
	newService(t, linkBetween(bootstrap, dst, []string{topic})).command("validate").want(t, 1).
		says(t, "does not lead to broker 1", "the cluster id there is "+dst.ID())
}

func editMetadata(r *kafkatest.Relay, edit func(*kmsg.MetadataResponse)) {
	r.Edit(func(resp kmsg.Response) {
		if m, ok := resp.(*kmsg.MetadataResponse); ok {
			edit(m)
		}
	})
}
