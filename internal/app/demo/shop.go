package demo

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// demoPart is a partition of one of the demonstration's topics.
type demoPart struct {
	topic     string
	partition int32
}

func (p demoPart) String() string { return fmt.Sprintf("%s/%d", p.topic, p.partition) }

const (
	ordersTopic   = "orders"
	paymentsTopic = "payments"
	viewsTopic    = "page-views"
	stockTopic    = "stock-changes"

	paymentsGroup = "billing"
)

// partitionCount returns the number of partitions of one of the shop's topics.
func partitionCount(topic string) int32 {
	return map[string]int32{ordersTopic: 3, paymentsTopic: 2, viewsTopic: 4, stockTopic: 2}[topic]
}

func demoParts(topic string) (out []demoPart) {
	for p := range partitionCount(topic) {
		out = append(out, demoPart{topic, p})
	}
	return out
}

func allParts() []demoPart { return slices.Concat(demoParts(ordersTopic), demoParts(paymentsTopic)) }

// demoGroup is a consumer group and the topic that it reads.
type demoGroup struct{ name, topic string }

func demoGroups() []demoGroup {
	return []demoGroup{{"shipping", ordersTopic}, {paymentsGroup, paymentsTopic}}
}

// workload is what a shop does. Each group has a topic of its own.
type workload struct {
	groups []demoGroup
	pause  func() time.Duration // between two rounds of writes
}

func steadyWorkload() workload {
	return workload{demoGroups(), func() time.Duration { return 20 * time.Millisecond }}
}

func (w workload) createTopics(c *demoCluster, configs map[string]string) error {
	for _, g := range w.groups {
		if err := c.fake.CreateTopic(g.topic, partitionCount(g.topic), configs); err != nil {
			return err
		}
	}
	return nil
}

// shop is all that works with one cluster: who writes, and the groups that read.
type shop struct {
	at      *demoCluster
	writer  *writer
	readers []*reader
	closed  bool
}

// openShop opens it on a cluster; numbers are those that records were given last.
func openShop(at *demoCluster, load workload, numbers map[demoPart]int) (*shop, error) {
	s := &shop{at: at}
	for _, g := range load.groups {
		r, err := startReader(at.brokers, g)
		if err != nil {
			s.die()
			return nil, err
		}
		s.readers = append(s.readers, r)
	}
	var err error
	s.writer, err = startWriter(at.brokers, load, numbers)
	if err != nil {
		s.die()
		return nil, err
	}
	return s, nil
}

// pause pauses the consumer groups, while the producer continues.
func (s *shop) pause() error {
	for _, r := range s.readers {
		if err := r.pause(); err != nil {
			return err
		}
	}
	return nil
}

// close lets the writer and the groups finish what they are at.
func (s *shop) close() error {
	s.closed = true
	err := s.writer.stop()
	for _, r := range s.readers {
		err = errors.Join(err, r.pause())
		r.close()
	}
	return err
}

// die ends everything in the middle of what it is at.
func (s *shop) die() {
	if s.closed {
		return
	}
	s.closed = true
	if s.writer != nil {
		s.writer.die()
	}
	for _, r := range s.readers {
		r.close()
	}
}
