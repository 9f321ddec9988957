package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Capabilities are the requests that every responding broker of a cluster offers. The zero value offers none.
type Capabilities struct {
	brokers           map[int32]map[int16]offer // by broker and request key; never changed
	sealByTransaction bool                      // the cluster's seal_by_transaction
}

// offer is the range of versions in which a broker accepts a request.
type offer struct{ min, max int16 }

// Capabilities returns what the cluster offers. The first call asks every broker, because a cluster in the middle of an
// upgrade has brokers of two versions; one that does not respond is skipped. The result is kept until ForgetVersions. For a link
// with markers: none it lacks WriteTxnMarkers.
func (c *Cluster) Capabilities(ctx context.Context) (Capabilities, error) {
	if known := c.capabilities.Load(); known != nil {
		return *known, nil
	}
	brokers, err := c.askOffers(ctx)
	if err != nil {
		return Capabilities{}, fmt.Errorf("query cluster %s for its API versions: %w", c.Name(), err)
	}
	if c.cfg.NoMarkers {
		for _, offers := range brokers {
			delete(offers, kmsg.WriteTxnMarkers.Int16())
		}
	}
	caps := Capabilities{brokers: brokers, sealByTransaction: c.cfg.SealByTransaction && !c.cfg.NoMarkers}
	c.capabilities.Store(&caps)
	return caps, nil
}

// ForgetVersions makes the next Capabilities ask the brokers again.
func (c *Cluster) ForgetVersions() { c.capabilities.Store(nil) }

// Offers reports whether every broker accepts the request.
func (c Capabilities) Offers(key kmsg.Key) bool { return c.MaxVersion(key) >= 0 }

// MaxVersion returns the highest version of the request that every broker accepts, -1 if one does not offer it.
func (c Capabilities) MaxVersion(key kmsg.Key) int16 {
	lowest := int16(-1)
	for _, offers := range c.brokers {
		o, ok := offers[key.Int16()]
		if !ok {
			return -1
		}
		if lowest < 0 || o.max < lowest {
			lowest = o.max
		}
	}
	return lowest
}

// Seals are the ways to seal that a target offers. Its ACLs decide which of them Lockstep may use.
type Seals struct {
	Direct      bool // WriteTxnMarkers to each leader
	Transaction bool // an empty aborted transaction
	ByAlter     bool // ALTER on the cluster allows Direct; before Kafka 3.8 only CLUSTER_ACTION does
}

// Any reports whether the target can be sealed at all.
func (s Seals) Any() bool { return s.Direct || s.Transaction }

// listGroupsByType is the version of ListGroups that came with Kafka 3.8, as did KIP-1037, which has no version of its own.
const listGroupsByType = 5

// Seals returns the ways to seal that the cluster offers as a target. One without WriteTxnMarkers is not Apache Kafka, and a
// producer id that has both transactions and plain batches may crash its brokers: that needs seal_by_transaction.
func (c Capabilities) Seals() Seals {
	direct := c.Offers(kmsg.WriteTxnMarkers)
	transactions := c.Offers(kmsg.FindCoordinator) && c.Offers(kmsg.AddPartitionsToTxn) && c.Offers(kmsg.EndTxn)
	return Seals{
		Direct:      direct,
		Transaction: transactions && (direct || c.sealByTransaction),
		ByAlter:     direct && (c.MaxVersion(kmsg.ListGroups) >= listGroupsByType || !c.Offers(kmsg.ListGroups)),
	}
}

// askOffers asks all brokers at once. It fails only if none responds.
func (c *Cluster) askOffers(ctx context.Context) (map[int32]map[int16]offer, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	meta, err := c.metadata(ctx, c.admin, []string{})
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards brokers and err
	brokers := make(map[int32]map[int16]offer, len(meta.Brokers))
	err = errors.New("its metadata lists no broker")
	c.EachBroker(ctx, slices.Collect(maps.Keys(meta.Brokers)), 0, func(ctx context.Context, broker int32, _ func()) {
		offers, failed := twice(ctx, func() (map[int16]offer, error) { return c.brokerOffers(ctx, broker) })
		mu.Lock()
		defer mu.Unlock()
		if failed != nil {
			err = fmt.Errorf("broker %d: %w", broker, failed)
			return
		}
		if brokers[broker] = offers; len(brokers) == 1 {
			time.AfterFunc(offersPatience, cancel)
		}
	})
	if len(brokers) == 0 {
		return nil, err
	}
	return brokers, nil
}

// offersPatience is how long the other brokers are waited for after the first response. It is short because a failover
// waits too, and a broker that is skipped matters only if it is the one with the oldest version.
const offersPatience = time.Second

// brokerOffers asks one broker which requests it accepts.
func (c *Cluster) brokerOffers(ctx context.Context, broker int32) (map[int16]offer, error) {
	return offersOf(ctx, BrokerOf(ctx, c.admin, broker))
}

func offersOf(ctx context.Context, broker kmsg.Requestor) (map[int16]offer, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "lockstep", "1"
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	out := make(map[int16]offer, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		out[k.ApiKey] = offer{k.MinVersion, k.MaxVersion}
	}
	return out, nil
}
