package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"lockstep/internal/test/kafkatest"
)

// stage is the two clusters that all cases share.
type stage struct {
	options
	host     *host
	src, dst *cluster
	dir      string           // temporary
	loaded   map[string]int64 // sizes of the backlogs in bytes, by topic
	runs     int
}

// cluster has a listener for each route. A listener advertises the address of its own route, so every
// connection of a copier takes that route. The benchmark's own clients connect directly.
type cluster struct {
	*kafkatest.BenchCluster
	addrs map[route]string
}

// newStage starts both brokers. Closing h stops them.
func newStage(ctx context.Context, h *host, o options) (*stage, error) {
	s := &stage{options: o, host: h, src: &cluster{}, dst: &cluster{}, dir: h.dir, loaded: map[string]int64{}}
	say("starting two Kafka %s brokers", kafkatest.Kafka4)
	clusters := []*cluster{s.src, s.dst}
	listeners := make([][]kafkatest.Listener, len(clusters))
	for i, c := range clusters {
		if err := h.catch(func() { listeners[i] = c.addRoutes(h, o.copierNetns != "", i) }); err != nil {
			return nil, err
		}
	}
	errs := make([]error, len(clusters))
	var wg sync.WaitGroup
	for i, c := range clusters {
		wg.Go(func() { c.BenchCluster, errs[i] = kafkatest.StartBenchCluster(ctx, 1, listeners[i]...) })
	}
	wg.Wait()
	for _, c := range clusters {
		if c.BenchCluster != nil {
			h.Cleanup(c.Close)
		}
	}
	return s, errors.Join(errs...)
}

func (c *cluster) pids() (pids []int) {
	for i := range c.Brokers() {
		pids = append(pids, c.PID(int32(i+1)))
	}
	return pids
}

// addRoutes sets the addresses of the n-th cluster and returns the listeners that serve them.
func (c *cluster) addRoutes(h *host, inNetns bool, n int) (listeners []kafkatest.Listener) {
	c.addrs = map[route]string{}
	add := func(r route, bind, advertised string) {
		c.addrs[r] = advertised
		listeners = append(listeners, kafkatest.Listener{Name: "ROUTE" + strconv.Itoa(int(r)), Bind: bind, Advertised: advertised, TLS: r == encrypted})
	}
	if inNetns { // every port is free in a new namespace
		nearAddr, farAddr := fmt.Sprintf("%s:%d", brokersNearIP, 9100+n), fmt.Sprintf("%s:%d", brokersFarIP, 9200+n)
		add(near, nearAddr, nearAddr)
		add(capped, farAddr, farAddr)
		return listeners
	}
	bind := kafkatest.Address(h)
	add(near, bind, bind)
	bind = kafkatest.Address(h)
	add(encrypted, bind, bind)
	for r, roundTrip := range addedRoundTrips {
		bind = kafkatest.Address(h)
		add(r, bind, kafkatest.NewDistanceProxy(h, bind, kafkatest.Distance{RoundTrip: roundTrip}))
	}
	bind = kafkatest.Address(h)
	add(capped, bind, kafkatest.NewDistanceProxy(h, bind, kafkatest.Distance{RoundTrip: farRoundTrip, MaxInFlight: cappedInFlight}))
	return listeners
}

// onThreeBrokers measures a case with a new target of three brokers.
func (s *stage) onThreeBrokers(ctx context.Context, c throughputCase) (*throughput, error) {
	say("starting a target of three brokers")
	brokers, err := kafkatest.StartBenchCluster(ctx, 3)
	if err != nil {
		return nil, err
	}
	defer brokers.Close()
	defer func(single *cluster) { s.dst = single }(s.dst)
	s.dst = &cluster{brokers, map[route]string{replicated: brokers.Brokers()[0]}}
	return s.throughput(ctx, c)
}

// load puts a backlog on the source, once, and returns its size in bytes.
func (s *stage) load(ctx context.Context, b *backlog) (int64, error) {
	if size, ok := s.loaded[b.topic]; ok {
		return size, nil
	}
	size, err := b.load(ctx, s.src.BenchCluster)
	if err != nil {
		return 0, fmt.Errorf("load backlog %s: %w", b.topic, err)
	}
	s.loaded[b.topic] = size
	say("loaded %s: %d records, %d bytes per batch, %.0f MB", b.topic, b.records(), size/int64(b.batches)/int64(b.partitions), float64(size)/1e6)
	return size, nil
}

// warmUp has the bare loop copy small batches once per round, so that the JVMs compile the brokers' request paths.
func (s *stage) warmUp(ctx context.Context) error {
	c := throughputCase{name: "warm-up", backlog: &backlog{topic: "warm-up", partitions: 4, batches: 20_000, batchRecords: 8, document: document}}
	if _, err := s.load(ctx, c.backlog); err != nil {
		return err
	}
	for round := 1; round <= s.rounds; round++ {
		if _, err := s.copyOnce(ctx, bareLoop, c, round); err != nil {
			return err
		}
	}
	return nil
}

// warmUpRoute has Lockstep copy a case's backlog if the bare loop has not warmed up what the case uses of the brokers.
func (s *stage) warmUpRoute(ctx context.Context, c throughputCase) error {
	const copies = 4
	c.name = "warm-up"
	for round := 1; round <= copies && !c.dst.suitsBareLoop(); round++ {
		if _, err := s.copyOnce(ctx, lockstep, c, round); err != nil {
			return err
		}
	}
	return nil
}
