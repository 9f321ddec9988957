package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
)

// startCheck holds a link back until both clusters and the state topic are usable.
type startCheck struct {
	*linkEnv
	waits       latest[error]        // why the link cannot start yet, if known
	neverRan    atomic.Bool          // while it waits: the target has no state topic
	lacks       latest[[]kafka.Lack] // requests that the clusters do not offer, as far as that is known
	lacksLogged bool                 // by an earlier attempt to start
}

// Run checks both clusters and the state topic. It waits for unreachable clusters, unless once is set.
func (c *startCheck) Run(ctx context.Context, once bool) error {
	var nextRead time.Time
	for said := ""; ; {
		err := c.check(ctx)
		if err == nil {
			err = refusedIf[*statelog.SettingsError](c.StateLog.EnsureFor(ctx, func(ctx context.Context) (statelog.Durability, error) {
				return topicsync.Durability(ctx, c.cfg, c.src)
			}))
		}
		if err == nil {
			err = c.StateLog.CheckWritable(ctx)
		}
		if action, _ := kafka.Classify(err); err == nil || once || model.IsRefused(err) || action == kafka.Stop {
			c.waits.Store(nil)
			return err
		}
		if err.Error() != said && ctx.Err() == nil {
			said = err.Error()
			c.log.Warn("link cannot start yet", "error", err)
		}
		c.waits.Store(err)
		if began := time.Now(); !began.Before(nextRead) {
			if err := c.tookOver(ctx); err != nil {
				return err
			}
			nextRead = time.Now().Add(min(50*time.Since(began), 30*time.Second)) // a large state topic is read less often
		}
		if !pause.For(ctx, retryEvery) {
			return nil
		}
	}
}

// tookOver returns an error that carries the stop if the link was failed over. It reads only the target, so that a failover is
// noticed while the source is unreachable.
func (c *startCheck) tookOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	exists, err := c.StateLog.Exists(ctx)
	c.neverRan.Store(err == nil && !exists)
	if !exists {
		return nil
	}
	followed := c.View.Start(ctx)
	defer func() { _ = followed() }() // an unreadable state topic is no sign of a failover
	defer cancel()                    // first, or followed would wait for the timeout
	if c.View.Barrier(ctx) == nil {
		if err := c.manager.Superseded(); failoverStop(err) != nil {
			return err
		}
	}
	return nil
}

// check verifies that source and target are reachable and are different clusters. It records the target's cluster id, and
// checks which requests the brokers support.
func (c *startCheck) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	src, err := c.src.ID(ctx)
	if err != nil {
		return c.unreachable(ctx, c.cfg.Source, err)
	}
	dst, err := c.Dst.ID(ctx)
	if err != nil {
		return c.unreachable(ctx, c.cfg.Target, err)
	}
	if src == dst {
		return c.refuseSameID(ctx)
	}
	c.dstID = dst
	return c.checkRequests(ctx)
}

func (c *startCheck) refuseSameID(ctx context.Context) error {
	src, err := c.src.Metadata(ctx)
	if err != nil {
		return c.unreachable(ctx, c.cfg.Source, err)
	}
	dst, err := c.Dst.Metadata(ctx)
	if err != nil {
		return c.unreachable(ctx, c.cfg.Target, err)
	}
	return model.Refused(kafka.ExplainSameID(c.cfg.Source, c.cfg.Target, src, dst))
}

// checkRequests refuses a link whose clusters lack a request that nothing can replace, and logs each promise that is weaker.
func (c *startCheck) checkRequests(ctx context.Context) error {
	src, srcErr := c.src.CheckRequests(ctx, kafka.Source, c.cfg)
	dst, dstErr := c.Dst.CheckRequests(ctx, kafka.Target, c.cfg)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return refusedIf[*kafka.UnsupportedBrokerError](err)
	}
	lacks := slices.Concat(src, dst)
	c.lacks.Store(lacks)
	if c.lacksLogged {
		return nil
	}
	c.lacksLogged = true
	for _, lack := range lacks {
		if lack.Effect == kafka.Weaker {
			c.log.Warn("a request is not offered", "cluster", lack.Cluster, "request", lack.Key.Name(), "consequence", lack.Without)
		}
	}
	return nil
}

// unreachable is the error for a cluster whose id could not be read.
func (c *startCheck) unreachable(ctx context.Context, cluster string, err error) error {
	if kafka.Unsupported(err) {
		if refusal := c.checkRequests(ctx); refusal != nil {
			return refusal
		}
	}
	return fmt.Errorf("reach cluster %s: %w", cluster, err)
}
