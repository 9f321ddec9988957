package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Reachable dials the configured brokers without sending a request. It returns nil as soon as one accepts, else the last
// error. So it fails at once if the machines are up and the brokers are down, where a client would keep retrying.
func (c *Cluster) Reachable(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan error, len(c.cfg.Brokers))
	for _, addr := range c.cfg.Brokers {
		go func() {
			conn, err := c.auth.dial(ctx, "tcp", addr)
			if err == nil {
				err = conn.Close()
			}
			answers <- err
		}()
	}
	var last error
	for range c.cfg.Brokers {
		select {
		case err := <-answers:
			if err == nil {
				return nil
			}
			last = err
		case <-ctx.Done():
			return fmt.Errorf("cluster %s: %w", c.Name(), context.Cause(ctx))
		}
	}
	return fmt.Errorf("cluster %s: %w", c.Name(), c.explain(last))
}

// Unreachable sends a request to each broker of meta, and returns an error for each that does not respond, with its address.
func (c *Cluster) Unreachable(ctx context.Context, meta Meta) []error {
	var mu sync.Mutex // guards failed
	failed := map[int32]error{}
	ids := slices.Sorted(maps.Keys(meta.Brokers))
	c.EachBroker(ctx, ids, BrokerPatience, func(ctx context.Context, broker int32, _ func()) {
		_, err := twice(ctx, func() (map[int16]offer, error) { return c.brokerOffers(ctx, broker) })
		mu.Lock()
		defer mu.Unlock()
		failed[broker] = err
	})
	var out []error
	for _, id := range ids {
		if err := failed[id]; err != nil {
			out = append(out, fmt.Errorf("broker %d at %s does not respond: %w", id, meta.Brokers[id], err))
		}
	}
	return out
}
