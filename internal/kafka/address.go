package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
)

// A broker does not say its id in a response. Behind a load balancer, a request for one broker may reach another, which lists its
// own groups without an error and serves fetches as a follower.

// AddressRemedy says how to fix an [AddressError].
const AddressRemedy = "give each broker an address of its own in advertised.listeners, and route that address to that broker only"

// AddressError says that the address that a broker advertises leads to another broker, or may do so.
type AddressError struct {
	Broker  int32 // AnyBroker for a configured address that no broker advertises
	Address string
	Why     string
	// Unproven says that the address is shared, and that no request was seen to go wrong. A proxy may serve all of them.
	Unproven bool
}

// Error implements error.
func (e *AddressError) Error() string {
	if e.Broker == AnyBroker {
		return fmt.Sprintf("configured address %s does not lead to this cluster: %s", e.Address, e.Why)
	}
	if e.Unproven {
		return fmt.Sprintf("address %s of broker %d is shared: %s; that works only if a proxy there serves every request and lists all groups", e.Address, e.Broker, e.Why)
	}
	return fmt.Sprintf("address %s does not lead to broker %d alone: %s", e.Address, e.Broker, e.Why)
}

// identity is the result of checking which broker responds at an address.
type identity struct {
	at        time.Time // zero: it was never checked
	connects  int       // member.connects at that time
	confirmed bool      // it is the right broker
	wrong     string    // how it showed that it is another one; "" if it did not
}

const (
	// The broker behind a connection never changes. So an identity holds until a connection is opened, apart from these limits.
	identityValid, wrongIdentityValid = 10 * time.Minute, 5 * time.Second
	// electionSettles is the pause before a broker's denial to be the leader is confirmed.
	electionSettles = 500 * time.Millisecond
)

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (r *roster) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil && meta.NodeID >= 0 {
		r.update(meta.NodeID, func(m *member) { m.connects++ })
	}
}

// WrongAddresses checks that each broker's address leads to that broker, and returns those that do not. Brokers that do not
// respond within a second of the others are not judged. A repeated call sends little: only new connections are checked.
func (c *Cluster) WrongAddresses(ctx context.Context) []*AddressError {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	var foreign []*AddressError
	var wg sync.WaitGroup
	wg.Go(func() { foreign = c.otherClusters(ctx) })
	wrong := c.otherBrokers(ctx)
	if wg.Wait(); len(foreign) > 0 {
		return foreign // the client's own list of brokers may be the other cluster's
	}
	return wrong
}

// otherBrokers returns the addresses that lead to a broker with another id, or are shared.
func (c *Cluster) otherBrokers(ctx context.Context) []*AddressError {
	meta, err := c.metadata(ctx, c.admin, []string{})
	if err != nil || len(meta.Brokers) < 2 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(meta.Brokers))
	var mu sync.Mutex // guards why
	why := map[int32]string{}
	c.EachBroker(ctx, ids, witnessWait, func(ctx context.Context, broker int32, heard func()) {
		found := c.identify(ctx, broker, heard).wrong
		mu.Lock()
		defer mu.Unlock()
		why[broker] = found
	})
	var out []*AddressError
	for _, id := range ids {
		if why[id] != "" {
			out = append(out, &AddressError{Broker: id, Address: meta.Brokers[id], Why: why[id]})
		} else if shared := sharedAddress(meta.Brokers, id); shared != "" {
			out = append(out, &AddressError{Broker: id, Address: meta.Brokers[id], Why: shared, Unproven: true})
		}
	}
	return out
}

// checkReached returns an [AddressError] if the admin client's last response from a broker may have come from another one.
func (c *Cluster) checkReached(ctx context.Context, broker int32) error {
	live := c.roster.live()
	if len(live) < 2 {
		return nil
	}
	id := c.identify(ctx, broker, func() {})
	why := id.wrong
	if why == "" && id.at.IsZero() { // the check failed
		why = sharedAddress(live, broker)
	}
	if why == "" {
		return context.Cause(ctx)
	}
	return &AddressError{Broker: broker, Address: live[broker], Why: why}
}

// sharedAddress names another broker that advertises the same address, or returns "".
func sharedAddress(brokers map[int32]string, broker int32) string {
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		if id != broker && brokers[id] == brokers[broker] {
			return fmt.Sprintf("broker %d advertises it too", id)
		}
	}
	return ""
}

// identify finds out whether the admin client's connection to a broker ends at that broker.
func (c *Cluster) identify(ctx context.Context, broker int32, heard func()) identity {
	var was identity
	var connects int
	c.roster.update(broker, func(m *member) { was, connects = m.identity, m.connects })
	valid := identityValid
	if was.wrong != "" {
		valid = wrongIdentityValid
	}
	if was.connects == connects && time.Since(was.at) < valid {
		return was
	}
	id, err := c.identifyByConfig(ctx, broker)
	if heard(); err == nil && !id.confirmed && id.wrong == "" {
		id, err = c.identifyByLeader(ctx, broker, heard)
	} else if err == nil && id.wrong != "" && sharedAddress(c.roster.live(), broker) != "" {
		id, err = c.identifyProxied(ctx, broker, id, heard)
	}
	if err != nil {
		return identity{wrong: was.wrong}
	}
	id.at, id.connects = time.Now(), connects
	c.roster.update(broker, func(m *member) { m.identity = id })
	return id
}

// identifyProxied judges a shared address at which another broker responds, as byConfig says. A proxy may list one broker under
// several ids. That does no harm if the id's partitions are served, or if it has none and so no groups either.
func (c *Cluster) identifyProxied(ctx context.Context, broker int32, byConfig identity, heard func()) (identity, error) {
	id, err := c.identifyByLeader(ctx, broker, heard)
	if err != nil || id.confirmed || id.wrong != "" {
		return id, err
	}
	meta, err := c.metadataOf(ctx, c.admin, broker, []string{offsetsTopic})
	if _, coordinates := ledBy(meta, broker); coordinates || errors.Is(meta.Topics[offsetsTopic].Err, kerr.TopicAuthorizationFailed) {
		return byConfig, nil
	}
	return id, err
}

// identifyByConfig describes a config of the broker, which any other broker rejects. Without DESCRIBE_CONFIGS on the cluster it
// learns nothing.
func (c *Cluster) identifyByConfig(ctx context.Context, broker int32) (identity, error) {
	got, err := twice(ctx, func() (Configs, error) {
		return only(c.describeConfigs(ctx, broker, kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(broker))}, []string{"broker.id"}))
	})
	switch {
	case Unsupported(err):
		return identity{}, nil
	case err != nil:
		return identity{}, err
	case errors.Is(got.Err, kerr.InvalidRequest) && strings.Contains(got.Message, "Unexpected broker id"):
		return identity{wrong: "another broker responds there"}, nil
	}
	value, _ := got.Value("broker.id")
	return identity{confirmed: value == strconv.Itoa(int(broker))}, nil
}

// identifyByLeader needs only DESCRIBE on a topic. A broker whose own metadata names broker N as a partition's leader, and which
// denies being that leader, is not broker N. It has to do so twice, because an election reaches its metadata before its logs.
func (c *Cluster) identifyByLeader(ctx context.Context, broker int32, heard func()) (identity, error) {
	var topics []string // all, until one is chosen
	var denied located
	for range mostAsked {
		meta, err := c.metadataOf(ctx, c.admin, broker, topics)
		if heard(); err != nil {
			return identity{}, err
		}
		p, ok := ledBy(meta, broker)
		if !ok {
			break
		}
		parts := []located{p}
		resp, err := listOffsetsRequest(parts, AtStart, false).RequestWith(ctx, BrokerOf(ctx, c.admin, broker))
		if heard(); err != nil {
			return identity{}, err
		}
		got, ok := readOffsets(resp, parts)[p.Part]
		switch {
		case !errors.Is(got.Err, kerr.NotLeaderForPartition):
			return identity{confirmed: ok && got.Err == nil}, nil
		case denied == p:
			return identity{wrong: fmt.Sprintf("the broker that responds there is not the leader of %s", p.Part)}, nil
		}
		if topics, denied = []string{p.Topic}, p; !pause.For(ctx, electionSettles) {
			return identity{}, context.Cause(ctx)
		}
	}
	return identity{}, nil
}

// ledBy returns a partition that a broker leads. One with a follower in sync is preferred: its log is known to be open.
func ledBy(meta Meta, broker int32) (found located, ok bool) {
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		for _, p := range meta.Topics[name].Parts {
			if p.Leader == broker && (!ok || len(p.ISR) > 1) {
				found, ok = located{Part{Topic: name, Partition: p.Partition}, leaderInfo{Leader: Leader{broker, p.Epoch}}}, true
				if len(p.ISR) > 1 {
					return found, true
				}
			}
		}
	}
	return found, ok
}
