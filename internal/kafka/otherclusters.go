package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// An address may lead to the broker of the same id in another cluster, as when two Kubernetes clusters use the same service names.
// A client that gets metadata there adopts that cluster's brokers, so this check starts from the configured addresses, with
// clients of its own.

// addressCheck is the last result of otherClusters.
type addressCheck struct {
	at       time.Time
	connects int // roster.connects at that time
	wrong    []*AddressError
}

// addressCheckPause is the minimum time between two checks that find nothing: each opens a connection to every broker.
const addressCheckPause = 30 * time.Second

// otherClusters returns the configured and advertised addresses that respond with another cluster id than the first configured one.
func (c *Cluster) otherClusters(ctx context.Context) []*AddressError {
	now := addressCheck{at: time.Now(), connects: c.roster.connects()}
	if last := c.addressCheck.Load(); last != nil {
		valid := identityValid
		if len(last.wrong) > 0 {
			valid = wrongIdentityValid
		} else if last.connects != now.connects {
			valid = addressCheckPause
		}
		if now.at.Sub(last.at) < valid {
			return last.wrong
		}
	}
	at := c.metadataAt(ctx, c.cfg.Brokers)
	first := slices.IndexFunc(c.cfg.Brokers, func(address string) bool { return at[address].ClusterID != "" })
	if first < 0 {
		c.addressCheck.Store(&now)
		return nil
	}
	own, advertisedBy := at[c.cfg.Brokers[first]], make(map[string]int32)
	for id, address := range own.Brokers {
		advertisedBy[address] = id
	}
	others := slices.DeleteFunc(slices.Collect(maps.Keys(advertisedBy)), func(address string) bool { return slices.Contains(c.cfg.Brokers, address) })
	maps.Copy(at, c.metadataAt(ctx, others))
	for _, address := range slices.Sorted(maps.Keys(at)) {
		broker, advertised := advertisedBy[address]
		if !advertised {
			broker = AnyBroker
		}
		if id := at[address].ClusterID; id != "" && id != own.ClusterID {
			now.wrong = append(now.wrong, &AddressError{Broker: broker, Address: address,
				Why: fmt.Sprintf("the cluster id there is %s, but %s at %s", id, own.ClusterID, c.cfg.Brokers[first])})
		}
	}
	c.addressCheck.Store(&now)
	return now.wrong
}

// metadataAt returns the cluster id and the brokers that each address reports. One that does not respond within a second of
// another is missing.
func (c *Cluster) metadataAt(ctx context.Context, addresses []string) map[string]Meta {
	ctx, cancel := context.WithTimeout(ctx, BrokerPatience)
	defer cancel()
	var mu sync.Mutex // guards out
	out := make(map[string]Meta, len(addresses))
	var wg sync.WaitGroup
	for _, address := range addresses {
		wg.Go(func() {
			cl, err := c.NewClient("address", kgo.SeedBrokers(address), kgo.WithLogger(nil)) // other checks report an unreachable broker
			if err != nil {
				return
			}
			defer cl.Close()
			m, err := checkedMeta(metadataRequest([]string{}).RequestWith(ctx, cl.SeedBrokers()[0]))
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if out[address] = m; len(out) == 1 {
				time.AfterFunc(witnessWait, cancel)
			}
		})
	}
	wg.Wait()
	return out
}
