package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const (
	ordersTopic           = "orders"
	ordersTopicPartitions = 3
	ordersAtOnce          = 40 // per partition
	ordersLogStart        = 20 // on the primary; on the backup it is 0
)

// moveScene is two clusters, and clients in Java and Python that are never restarted. Clients reach the brokers through
// proxies, and Lockstep on another listener, so that the clients alone can be cut off.
type moveScene struct {
	t               *testing.T
	primary, backup *kafkatest.Cluster
	nodes           []int32 // of each cluster
	bootstrap       *kafkatest.Proxy
	s               *service
	topics          []string
	orders          int // how many were written

	members   []runningClient
	producers []*runningProducer // those that were started
	unstarted []runningClient
}

// runningClient is a member that reads the orders in a group of its name, or a producer that writes a topic of its name.
type runningClient struct {
	name    string
	process *kafkatest.LiveClients
}

func newMoveScene(t *testing.T, version string, brokers int) *moveScene {
	t.Helper()
	// A failback waits until the sessions on the old source have expired, by default for 45 seconds.
	o := kafkatest.Options{Version: version, Nodes: brokers, Proxied: true, Properties: map[string]string{
		"group.consumer.session.timeout.ms": "15000", "group.consumer.min.session.timeout.ms": "15000"}}
	cs := kafkatest.StartAll(t, o, o)
	m := &moveScene{t: t, primary: cs[0], backup: cs[1], bootstrap: kafkatest.NewProxy(t, cs[0].Brokers()[0])}
	for node := range int32(brokers) {
		m.nodes = append(m.nodes, node+1)
	}
	m.createOrders()
	m.startClients("java", "org.apache.kafka.clients.consumer.CooperativeStickyAssignor", kafkatest.NewJavaLiveClientsOf(t, version).StartLiveClients)
	m.startClients("python", "cooperative-sticky", kafkatest.StartPythonLiveClients)
	m.s = newService(t, m.conf())
	return m
}

func (m *moveScene) conf() conf {
	c := groupsBetween(m.primary, m.backup, "", m.topics)
	c.primary = unproxied(m.t, m.primary)
	c.backup = unproxied(m.t, m.backup)
	c.links[0].name = "dr"
	c.links = append(c.links, linkConf{name: "dr-back", include: c.links[0].include, back: true, more: []string{keeping(""), "reverse_of: dr"}})
	return c
}

// unproxied returns the addresses of the listener that the test's admin client uses.
func unproxied(t *testing.T, c *kafkatest.Cluster) (addresses []string) {
	t.Helper()
	brokers, err := c.Kadm().ListBrokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range brokers {
		addresses = append(addresses, fmt.Sprintf("%s:%d", b.Host, b.Port))
	}
	return addresses
}

func (m *moveScene) createTopic(name string, partitions int32) {
	kafkatest.Topic(m.t, m.primary, kafkatest.TopicOptions{Name: name, Partitions: partitions, Replicas: int16(len(m.nodes))})
	m.topics = append(m.topics, name)
}

func (m *moveScene) createOrders() {
	m.createTopic(ordersTopic, ordersTopicPartitions)
	for p := range int32(ordersTopicPartitions) {
		kafkatest.Produce(m.t, m.primary, ordersTopic, p, numberedRecords(-ordersLogStart, 0), kafkatest.ProduceOptions{Plain: true})
		deleteBefore(m.t, m.primary, ordersTopic, p, ordersLogStart)
	}
}

// startClients starts a process with every kind of member and producer. The members keep auto.offset.reset=latest, so a
// reset would skip records.
func (m *moveScene) startClients(language, cooperative string, start func(testing.TB, string, ...kafkatest.LiveClient) *kafkatest.LiveClients) {
	const session = "session.timeout.ms=15000"
	clients := []kafkatest.LiveClient{
		m.member(language+"-classic", session),
		m.member(language+"-classic-static", session, "group.instance.id=one"),
		m.member(language+"-cooperative", session, "partition.assignment.strategy="+cooperative),
		m.member(language+"-consumer", "group.protocol=consumer"),
		m.member(language+"-consumer-static", "group.protocol=consumer", "group.instance.id=one"),
		m.producer(language+"-idempotent"+firstProducers, "enable.idempotence=true"),
		m.producer(language+"-idempotent"+laterProducers, "enable.idempotence=true"),
		m.producer(language+"-plain"+firstProducers, "enable.idempotence=false"),
		m.producer(language+"-transactional"+firstProducers, "transactional.id="+language),
	}
	if language == "java" && len(m.nodes) > 1 {
		// Otherwise a client waits, for up to five minutes, until all brokers happen to be in their reconnect backoff at once.
		for i := range clients {
			clients[i].Configs = append(clients[i].Configs, rebootstrapSoon)
		}
	}
	process := start(m.t, m.bootstrap.Addr(), clients...)
	for _, c := range clients {
		if c.Kind == "subscribe" {
			m.members = append(m.members, runningClient{c.Name, process})
		} else {
			m.unstarted = append(m.unstarted, runningClient{c.Name, process})
		}
	}
}

func (m *moveScene) member(name string, configs ...string) kafkatest.LiveClient {
	stand(m.t, m.primary, name, m.endOfOrders(m.primary))
	configs = append(configs, "group.id="+name, "auto.commit.interval.ms=1000")
	return kafkatest.LiveClient{Name: name, Kind: "subscribe", Topics: []string{ordersTopic}, Configs: configs}
}

func (m *moveScene) producer(name string, configs ...string) kafkatest.LiveClient {
	m.createTopic(name, 1)
	return kafkatest.LiveClient{Name: name, Kind: "produce", Topics: []string{name}, Configs: configs}
}

// run runs a command that must succeed, and confirms its prompt.
func (m *moveScene) run(args ...string) result {
	m.t.Helper()
	return m.s.command(append(args, "--yes")...).want(m.t, 0).show(m.t)
}

func (m *moveScene) refuseClients(c *kafkatest.Cluster, refuse bool) {
	for _, node := range m.nodes {
		c.Proxy(node).Refuse(refuse)
	}
}

// writeOrders appends new numbers to every partition, and returns them.
func (m *moveScene) writeOrders(c *kafkatest.Cluster) []int {
	m.t.Helper()
	first := m.orders
	for p := range int32(ordersTopicPartitions) {
		kafkatest.Produce(m.t, c, ordersTopic, p, numberedRecords(m.orders, m.orders+ordersAtOnce), kafkatest.ProduceOptions{Plain: true})
		m.orders += ordersAtOnce
	}
	return numbers(first, m.orders)
}

func (m *moveScene) endOfOrders(c *kafkatest.Cluster) stands {
	end := make(stands)
	for p := range int32(ordersTopicPartitions) {
		end[laneKey(ordersTopic, p)] = kafkatest.End(m.t, c, ordersTopic, p)
	}
	return end
}

// awaitMembers waits until every member has stopped or committed the cluster's end offsets. Each must have read the orders by then.
func (m *moveScene) awaitMembers(c *kafkatest.Cluster, orders []int) {
	m.t.Helper()
	end := m.endOfOrders(c)
	kafkatest.Eventually(m.t, 30*time.Second, func() (bool, string) {
		var waiting []string
		for _, member := range m.members {
			committed := standing(m.t, c, member.name)
			unread := missingNumbers(orders, member.process.Values(m.t, member.name, ordersTopic))
			if member.process.Exception(m.t, member.name) == "" && (len(unread) > 0 || !maps.Equal(committed, end)) {
				waiting = append(waiting, fmt.Sprintf("%s has not read %d orders, and committed %v of %v", member.name, len(unread), committed, end))
			}
		}
		return len(waiting) == 0, strings.Join(waiting, "\n")
	})
	for _, member := range m.members {
		if thrown := member.process.Exception(m.t, member.name); thrown != "" {
			m.t.Errorf("%s has stopped: %s", member.name, thrown)
		}
	}
}

func missingNumbers(want, got []int) []int {
	return slices.DeleteFunc(slices.Clone(want), func(n int) bool { return slices.Contains(got, n) })
}

// awaitStandby waits until the backup has all that a failover without the source needs.
func (m *moveScene) awaitStandby() {
	m.t.Helper()
	m.s.copied(m.primary, m.topics...)
	for _, member := range m.members {
		m.s.awaitStands(m.backup, member.name, m.endOfOrders(m.backup))
	}
	m.s.awaitPlanWithoutSource("gives 4 the consumer protocol", fmt.Sprint("producer ids past ", m.highestProducerID()))
}

// awaitPlanWithoutSource waits until the link has stored what a failover's plan needs to contain the texts.
func (s *service) awaitPlanWithoutSource(texts ...string) {
	s.t.Helper()
	c := s.conf
	c.primary = []string{kafkatest.Address(s.t)}
	file := c.write(s.t)
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) {
		plan := lockstep(s.t, "failover", "plan", s.link(), "-o", "json", "-c", file)
		lacks := func(text string) bool { return !strings.Contains(plan.stdout, text) }
		return !slices.ContainsFunc(texts, lacks), fmt.Sprintf("want %q in %s", texts, plan)
	})
}

// awaitRecovered waits until all replicas of a restarted cluster are in sync.
func (m *moveScene) awaitRecovered(c *kafkatest.Cluster) {
	m.t.Helper()
	kafkatest.Eventually(m.t, 30*time.Second, func() (bool, string) {
		topics, err := c.Kadm().ListTopicsWithInternal(m.t.Context())
		for _, topic := range topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
					return false, fmt.Sprintf("%+v", p)
				}
			}
		}
		return err == nil, fmt.Sprint(err)
	})
}

func (m *moveScene) awaitReverseLink() {
	m.t.Helper()
	back := (&round{s: m.s}).back()
	back.copied(m.backup, m.topics...)
	for _, member := range m.members {
		back.awaitSynced(member.name, groupPatience)
	}
}
