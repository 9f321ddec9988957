package e2e

import (
	"testing"

	"lockstep/internal/test/kafkatest"
)

// These tests record what docs/applications.md says of running clients. If one fails with a newer client, that page and the
// plan's text need a change. They do not run in parallel, because each has its own brokers and about twenty clients.

func TestRunningClients_OneBroker(t *testing.T) {
	kafkatest.Long(t)
	followThereAndBack(newMoveScene(t, kafkatest.Kafka4, 1))
}

func TestRunningClients_ThreeBrokers(t *testing.T) {
	kafkatest.Long(t)
	followThereAndBack(newMoveScene(t, kafkatest.Kafka4, 3))
}

// From 4.4 on, a Java client tells each broker which cluster it expects (KIP-1242). The check is left on.
func TestRunningClients_NewestKafka(t *testing.T) {
	kafkatest.Long(t)
	followThereAndBack(newMoveScene(t, kafkatest.KafkaNewest, 1))
}

// followThereAndBack takes the same running clients through an unplanned failover, a failback and a planned failover.
func followThereAndBack(m *moveScene) {
	m.startProducers(m.primary, firstProducers, 1)
	m.awaitMembers(m.primary, m.writeOrders(m.primary))
	m.s.start()
	m.awaitStandby()

	m.s.kill()
	m.awaitMembers(m.primary, m.writeOrders(m.primary)) // the tail that is lost
	for _, node := range m.nodes {
		m.primary.Kill(m.t, node)
	}
	m.run("failover", "run", "dr")
	m.follow(m.primary, m.backup)

	m.startProducers(m.backup, laterProducers, 4)
	m.primary.Restart(m.t, m.nodes...)
	m.awaitRecovered(m.primary)
	m.run("failback", "run", "dr", "--quiet", "0.5", "--export", m.t.TempDir())
	m.s.start()
	m.awaitReverseLink()
	m.run("failover", "run", "dr-back", "--planned", "--quiet", "0.5")
	m.follow(m.backup, m.primary)
}

// follow moves the clients after a failover. The new cluster first gets new producers, and so many orders that an offset of the old
// cluster would be valid and skip some. The running producers start to send while they reach no cluster.
func (m *moveScene) follow(from, to *kafkatest.Cluster) {
	m.t.Helper()
	m.refuseClients(from, true)
	orders := append(m.writeOrders(to), m.writeOrders(to)...)
	m.writeAsNewProducers(to)
	m.send(m.producers)
	m.refuseClients(to, false)
	m.bootstrap.Lead(to.Brokers()[0])
	m.awaitProducers(to, m.producers)
	m.awaitMembers(to, orders)
}
