package configs

import (
	"context"
	"strconv"
	"sync"

	"lockstep/internal/kafka"
)

// BrokerDefault reads a cluster's default min.insync.replicas, and caches it after the first success. It is safe for concurrent use.
type BrokerDefault struct {
	c *kafka.Cluster

	mu     sync.Mutex // guards minISR; not held across I/O
	minISR int
}

// NewBrokerDefault returns a BrokerDefault of a cluster. It does no I/O.
func NewBrokerDefault(c *kafka.Cluster) *BrokerDefault { return &BrokerDefault{c: c} }

// MinISR returns the brokers' default of min.insync.replicas, or 0 if it cannot be read.
func (d *BrokerDefault) MinISR(ctx context.Context) int {
	d.mu.Lock()
	n := d.minISR
	d.mu.Unlock()
	if n > 0 {
		return n
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	text, ok, err := d.c.BrokerConfig(ctx, KeyMinISR)
	if err != nil || !ok {
		return 0
	}
	if n, err = strconv.Atoi(text); err != nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.minISR = n
	return n
}
