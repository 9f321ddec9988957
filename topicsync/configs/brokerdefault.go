package configs

import (
	"context"
	"strconv"
	"sync/atomic"

	"lockstep/internal/kafka"
)

// BrokerDefault reads a cluster's default min.insync.replicas, and caches it after the first success. It is safe for concurrent use.
type BrokerDefault struct {
	c      *kafka.Cluster
	minISR atomic.Int64
}

// NewBrokerDefault returns a BrokerDefault of a cluster. It does no I/O.
func NewBrokerDefault(c *kafka.Cluster) *BrokerDefault { return &BrokerDefault{c: c} }

// MinISR returns the brokers' default of min.insync.replicas, or 0 if it cannot be read.
func (d *BrokerDefault) MinISR(ctx context.Context) int {
	if n := d.minISR.Load(); n > 0 {
		return int(n)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	text, ok, err := d.c.BrokerConfig(ctx, KeyMinISR)
	if err != nil || !ok {
		return 0
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	d.minISR.Store(int64(n))
	return n
}
