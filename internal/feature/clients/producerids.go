package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
)

// A partition takes two producers with one id for the same, and acknowledges a batch that looks like a retry without storing it.
// Each broker hands out ids in ascending order, from blocks of 1,000. Clients can skip ids only by taking them.
const (
	// MoveTimeout bounds [MoveProducerIDs].
	MoveTimeout = 15 * time.Second
	// idMargin covers the producers that have an id of the newest block, and have not written yet.
	idMargin = 1000
	// maxDistance is how many ids a cluster may be behind.
	maxDistance = 50_000
	// firstIDTimeout bounds the first id of each broker, for which the other brokers wait.
	firstIDTimeout = 3 * time.Second
	// idsAtOnce is how many requests are in flight to one broker, so that the round trip hardly counts.
	idsAtOnce = 256
)

var errSlow = errors.New("the broker is slow")

// CheckProducerIDs says why [MoveProducerIDs] is known to fail, or returns nil. It takes one id from each broker, as any producer that
// starts does, and stores nothing. topic is any topic's name.
func CheckProducerIDs(ctx context.Context, c *kafka.Cluster, topic string, highest int64) error {
	return eachBrokerBehind(ctx, c, topic, highest, func(context.Context, *kgo.Broker) error { return nil })
}

// MoveProducerIDs takes producer ids until every broker hands out only ids well above highest. A broker that is down needs
// nothing, since it starts with a new block.
func MoveProducerIDs(ctx context.Context, c *kafka.Cluster, topic string, highest int64) error {
	return eachBrokerBehind(ctx, c, topic, highest, func(ctx context.Context, broker *kgo.Broker) error {
		g, ctx := errgroup.WithContext(ctx)
		for range idsAtOnce {
			g.Go(func() error {
				for {
					if id, err := takeID(ctx, broker); err != nil || id >= highest+idMargin {
						return err
					}
				}
			})
		}
		return g.Wait()
	})
}

// eachBrokerBehind calls move for the brokers whose ids are not known to be well above highest, unless the cluster is too far behind.
func eachBrokerBehind(ctx context.Context, c *kafka.Cluster, topic string, highest int64, move func(context.Context, *kgo.Broker) error) error {
	ctx, done := waiting.Optional(ctx, MoveTimeout)
	defer done()
	meta, err := c.Metadata(ctx, topic)
	if err != nil {
		return err
	}
	brokers := slices.Sorted(maps.Keys(meta.Brokers))
	if len(brokers) == 0 {
		return errors.New("the cluster lists no broker")
	}
	cl, err := c.NewClient("clients")
	if err != nil {
		return err
	}
	defer cl.Close()
	ids := make([]int64, len(brokers))
	errs := make([]error, len(brokers))
	first, cancelFirst := context.WithTimeoutCause(ctx, firstIDTimeout, errSlow)
	defer cancelFirst()
	parallel.For(len(brokers), len(brokers), func(i int) { ids[i], errs[i] = takeID(first, kafka.BrokerOf(first, cl, brokers[i])) })
	if behind := highest - slices.Max(ids); behind > maxDistance && slices.Contains(errs, nil) {
		return fmt.Errorf("they are %s behind, and the limit is %s", phrase.Grouped(behind), phrase.Grouped(maxDistance))
	}
	parallel.For(len(brokers), len(brokers), func(i int) {
		if errors.Is(errs[i], errSlow) || errs[i] == nil && ids[i] < highest+idMargin {
			errs[i] = move(ctx, cl.Broker(int(brokers[i])))
		}
		if errs[i] != nil {
			errs[i] = fmt.Errorf("broker %d: %w", brokers[i], errs[i])
		}
	})
	return cmp.Or(errs...)
}

// takeID retries while the broker waits for its next block.
func takeID(ctx context.Context, broker *kgo.Broker) (int64, error) {
	for backoff := (pause.Backoff{First: 20 * time.Millisecond, Max: retryPause}); ; {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, broker)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		switch {
		case err == nil:
			return resp.ProducerID, nil
		case !kafka.Transient(err) || !backoff.Wait(ctx):
			return 0, cmp.Or(context.Cause(ctx), err)
		}
	}
}
