package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

const (
	// These end the names of the producers that start on the primary, and of those that start on the backup.
	firstProducers = "-first"
	laterProducers = "-later"

	sendsAtOnce     = 10
	producerIDBlock = 1000 // how many ids a broker gets from the controller at a time
)

// runningProducer is a producer that has been told to send.
type runningProducer struct {
	runningClient
	sent int
	id   int64 // in its latest record; -1 without idempotence
}

// moves returns how often the producer has changed clusters. It sends once on each.
func (p *runningProducer) moves() int { return p.sent/sendsAtOnce - 1 }

// expectedError returns a part of the error that the producer's moves have caused, or "".
func (p *runningProducer) expectedError() (text string, fatal bool) {
	switch kind := strings.TrimSuffix(p.name, firstProducers); {
	case kind == "java-transactional" && p.moves() > 0:
		return "InvalidPidMappingException", true
	case kind == "python-transactional" && p.moves() == 1:
		return "KafkaError", false
	case kind == "python-transactional" && p.moves() == 2:
		return "_FENCED", true
	case kind == "python-idempotent" && p.moves() == 2: // the primary still expects the sequence number from before the first move
		return "OUT_OF_ORDER_SEQUENCE_NUMBER", true
	}
	return "", false
}

// startProducers starts the producers whose names have the suffix. Each broker first uses up some blocks of producer ids, so
// that they get ids that the other cluster has yet to give out.
func (m *moveScene) startProducers(c *kafkatest.Cluster, suffix string, blocks int) {
	m.t.Helper()
	m.takeProducerIDs(c, int64(blocks*len(m.nodes)*producerIDBlock))
	var started []*runningProducer
	for _, client := range m.unstarted {
		if strings.HasSuffix(client.name, suffix) {
			started = append(started, &runningProducer{runningClient: client})
		}
	}
	m.send(started)
	m.awaitProducers(c, started)
	m.producers = append(m.producers, started...)
}

func (m *moveScene) send(producers []*runningProducer) {
	for _, p := range producers {
		p.sent += sendsAtOnce
		p.process.Send(m.t, p.name, p.sent)
	}
}

// awaitProducers waits until each producer has stopped or has a result for every send, and checks the latest sends.
func (m *moveScene) awaitProducers(c *kafkatest.Cluster, producers []*runningProducer) {
	m.t.Helper()
	for _, p := range producers {
		kafkatest.Eventually(m.t, 30*time.Second, func() (bool, string) {
			acknowledged, failures := p.process.Values(m.t, p.name, p.name), p.process.Failures(m.t, p.name)
			return len(acknowledged)+len(failures) == p.sent || p.process.Exception(m.t, p.name) != "",
				fmt.Sprintf("%s has %d of %d records acknowledged, and the failures %q", p.name, len(acknowledged), p.sent, failures)
		})
		m.checkSends(c, p)
		m.checkErrors(p)
	}
}

// checkSends checks that the cluster has every record that the producer ever had acknowledged, and notes the producer's id.
func (m *moveScene) checkSends(c *kafkatest.Cluster, p *runningProducer) {
	m.t.Helper()
	kafkatest.Eventually(m.t, 30*time.Second, func() (bool, string) {
		return kafkatest.StableEnd(m.t, c, p.name, 0) == kafkatest.End(m.t, c, p.name, 0), p.name + " has an open transaction"
	})
	var stored []int
	for _, r := range kafkatest.Read(m.t, c, p.name, 0, true) {
		if n, err := strconv.Atoi(string(r.Value)); err == nil { // the others are a new producer's
			stored = append(stored, n)
			p.id = r.ProducerID
		}
	}
	if lost := missingNumbers(p.process.Values(m.t, p.name, p.name), stored); len(lost) > 0 {
		m.t.Errorf("%s has lost the acknowledged records %v", p.name, lost)
	}
}

// checkErrors checks that the producer has had no error, unless the manual says to restart it.
func (m *moveScene) checkErrors(p *runningProducer) {
	m.t.Helper()
	thrown := p.process.Exception(m.t, p.name)
	got := strings.Join(p.process.Failures(m.t, p.name), "\n") + thrown
	want, fatal := p.expectedError()
	if (got == "") != (want == "") || !strings.Contains(got, want) || fatal != (thrown != "") {
		m.t.Errorf("after %d moves, %s has the errors %q, want %q (fatal: %t)", p.moves(), p.name, got, want, fatal)
	}
}

// writeAsNewProducers arranges the worst case for each idempotent producer. A new producer gets its id, if the cluster still
// gives that out, and writes three records more to its partition. The broker would take the running producer's next three
// records for retries: it would acknowledge them and not store them.
func (m *moveScene) writeAsNewProducers(c *kafkatest.Cluster) {
	m.t.Helper()
	taken := m.takeProducerIDs(c, m.highestProducerID())
	for _, p := range m.producers {
		if !strings.Contains(p.name, "idempotent") {
			continue
		}
		id := p.id
		if !taken[id] {
			id = m.takeProducerID(c, m.nodes[0])
		}
		for sequence := range int32(p.sent + 3) {
			m.writeBatch(c, p.name, kafkatest.NewBatch(id, 0, sequence, 1))
		}
	}
}

func (m *moveScene) highestProducerID() (id int64) {
	for _, p := range m.producers {
		id = max(id, p.id)
	}
	return id
}

// takeProducerIDs takes ids from every broker until it has reached the given one, and returns them.
func (m *moveScene) takeProducerIDs(c *kafkatest.Cluster, upTo int64) map[int64]bool {
	taken := make(map[int64]bool)
	for _, node := range m.nodes {
		for id := int64(-1); id < upTo; {
			id = m.takeProducerID(c, node)
			taken[id] = true
		}
	}
	return taken
}

func (m *moveScene) takeProducerID(c *kafkatest.Cluster, node int32) (id int64) {
	kafkatest.Eventually(m.t, 10*time.Second, func() (bool, string) { // the broker may be waiting for its next block
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(m.t.Context(), kafkatest.Broker(c, node))
		if err == nil {
			id = resp.ProducerID
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err == nil, fmt.Sprintf("take a producer id from broker %d: %v", node, err)
	})
	return id
}

func (m *moveScene) writeBatch(c *kafkatest.Cluster, topic string, b kafkatest.Batch) {
	m.t.Helper()
	if err := kerr.ErrorForCode(kafkatest.ProduceRaw(m.t, c, topic, 0, b.Bytes()).ErrorCode); err != nil {
		m.t.Fatalf("write to %s with the new producer id %d: %v", topic, b.PID, err)
	}
}
