package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/kafka"
)

// checkRequests refuses a link whose clusters lack a request that nothing can replace, and logs each promise that is weaker.
func (l *link) checkRequests(ctx context.Context) error {
	src, srcErr := l.src.CheckRequests(ctx, kafka.Source, l.cfg)
	dst, dstErr := l.Dst.CheckRequests(ctx, kafka.Target, l.cfg)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return refusedIf[*kafka.UnsupportedBrokerError](err)
	}
	lacks := slices.Concat(src, dst)
	if l.lacks.Swap(&lacks) != nil {
		return nil // logged by an earlier attempt to start
	}
	for _, lack := range lacks {
		if lack.Effect == kafka.Weaker {
			l.log.Warn("a request is not offered", "cluster", lack.Cluster, "request", lack.Key.Name(), "consequence", lack.Without)
		}
	}
	return nil
}

// unreachable is the error for a cluster whose id could not be read.
func (l *link) unreachable(ctx context.Context, cluster string, err error) error {
	if kafka.Unsupported(err) {
		if refusal := l.checkRequests(ctx); refusal != nil {
			return refusal
		}
	}
	return fmt.Errorf("reach cluster %s: %w", cluster, err)
}

// lacking returns the requests that the link's clusters do not offer, as far as that is known.
func (l *link) lacking() []kafka.Lack {
	if lacks := l.lacks.Load(); lacks != nil {
		return *lacks
	}
	return nil
}
