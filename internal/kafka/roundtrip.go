package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// roundTripSamples is how many requests a broker gets for one measurement. The first may have to open the connection.
const roundTripSamples = 3

// RoundTrip measures the network round trip to the farthest broker that responds. It times ApiVersions requests, which need no
// ACL and no work by the broker, and takes each broker's fastest.
func (c *Cluster) RoundTrip(ctx context.Context) (time.Duration, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	brokers, err := c.brokerIDs(ctx)
	if err != nil {
		return 0, fmt.Errorf("measure the round trip to cluster %s: %w", c.Name(), err)
	}
	var (
		mu       sync.Mutex // guards farthest and failure
		farthest time.Duration
		failure  = errNoAnswer
	)
	c.EachBroker(ctx, brokers, BrokerPatience, func(ctx context.Context, broker int32, heard func()) {
		d, err := c.roundTripTo(ctx, broker, heard)
		mu.Lock()
		defer mu.Unlock()
		if farthest = max(farthest, d); err != nil {
			failure = err
		}
	})
	if farthest == 0 {
		return 0, fmt.Errorf("measure the round trip to cluster %s: %w", c.Name(), failure)
	}
	return farthest, nil
}

// brokerIDs lists the cluster's brokers without waiting for one that hangs.
func (c *Cluster) brokerIDs(ctx context.Context) ([]int32, error) {
	meta, err := c.metadata(ctx, c.admin, []string{})
	return slices.Collect(maps.Keys(meta.Brokers)), err
}

func (c *Cluster) roundTripTo(ctx context.Context, broker int32, heard func()) (time.Duration, error) {
	var samples []time.Duration
	to := BrokerOf(ctx, c.admin, broker)
	for range roundTripSamples {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "lockstep", "1" // from version 3 on, brokers reject empty ones
		sent := time.Now()
		if _, err := to.Request(ctx, req); err != nil {
			return 0, withCause(ctx, err)
		}
		samples = append(samples, max(time.Since(sent), time.Microsecond))
		heard()
	}
	return slices.Min(samples), nil
}

// The broker configs that bound what one connection carries in a round trip: to a consumer, and from a producer.
const (
	SendBufferConfig    = "socket.send.buffer.bytes"
	ReceiveBufferConfig = "socket.receive.buffer.bytes"
)

// DefaultSocketBuffer is Kafka's default for both.
const DefaultSocketBuffer = 100 << 10

// SocketBuffer returns the smallest value of SendBufferConfig or ReceiveBufferConfig among the brokers that respond; -1 means
// that all of them let the kernel size the buffer. If no broker reports it, known is false and the value is Kafka's default.
func (c *Cluster) SocketBuffer(ctx context.Context, config string) (bytes int64, known bool) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	brokers, err := c.brokerIDs(ctx)
	if err != nil {
		return DefaultSocketBuffer, false
	}
	var mu sync.Mutex // guards bytes and known
	bytes = DefaultSocketBuffer
	c.EachBroker(ctx, brokers, BrokerPatience, func(ctx context.Context, broker int32, _ func()) {
		text, ok, err := c.BrokerConfigOf(ctx, broker, config)
		if err != nil || !ok {
			return
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if !known || bytes < 0 || n >= 0 && n < bytes {
			bytes, known = n, true
		}
	})
	return bytes, known
}

// SocketBufferFor returns a socket buffer size, in whole MiB, with which one connection carries 100 MB/s over a round trip.
func SocketBufferFor(roundTrip time.Duration) int64 {
	return (int64(100e6*roundTrip.Seconds())>>20 + 1) << 20
}
