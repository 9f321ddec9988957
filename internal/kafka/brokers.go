package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Broker is a member of a cluster.
type Broker struct {
	ID   int32
	Rack string // "" if it has none, or if it is down and the cluster does not report it
	Down bool
}

// Brokers are the members of a cluster by id, those that are down included. Metadata lists only the others, so nothing lasting
// may be derived from its count.
type Brokers []Broker

// Down returns the ids of the brokers that are down.
func (bs Brokers) Down() (ids []int32) {
	for _, b := range bs {
		if b.Down {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// BrokersAre returns a clause such as "broker 3 is down" or "brokers 2, 3 are down".
func BrokersAre(ids []int32, state string) string {
	if len(ids) == 1 {
		return fmt.Sprintf("broker %d is %s", ids[0], state)
	}
	return fmt.Sprintf("brokers %s are %s", phrase.ListUpTo(10, ids), state)
}

// AllBrokers returns the brokers that the metadata lists, and as down those that only appear as replicas.
func (m Meta) AllBrokers() Brokers {
	all := make(map[int32]Broker, len(m.Brokers))
	for id := range m.Brokers {
		all[id] = Broker{ID: id, Rack: m.Racks[id]}
	}
	for _, t := range m.Topics {
		for _, p := range t.Parts {
			for _, id := range p.Replicas {
				if _, ok := all[id]; !ok {
					all[id] = Broker{ID: id, Down: true}
				}
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), byID)
}

func byID(a, b Broker) int { return int(a.ID) - int(b.ID) }

// Replicas returns how many replicas, and how many in-sync replicas, every partition has at least; 0 without partitions.
func (t TopicMeta) Replicas() (assigned, inSync int) {
	for i, p := range t.Parts {
		if i == 0 {
			assigned, inSync = len(p.Replicas), len(p.ISR)
		}
		assigned, inSync = min(assigned, len(p.Replicas)), min(inSync, len(p.ISR))
	}
	return assigned, inSync
}

// AllBrokers returns the cluster's brokers. Before Kafka 4.0, one that is down is missing unless a topic that this user may describe
// has a replica on it.
func (c *Cluster) AllBrokers(ctx context.Context) (Brokers, error) {
	if all, ok := c.registered(ctx); ok {
		return all, nil
	}
	meta, err := c.Metadata(ctx)
	return meta.AllBrokers(), err
}

// fencedVersion is the first version of DescribeCluster that lists fenced brokers (KIP-1073).
const fencedVersion = 2

// registeredTimeout bounds DescribeCluster, for which there is a fallback.
const registeredTimeout = 5 * time.Second

// registered returns the brokers that are registered with the controller, and false if the cluster does not list them.
func (c *Cluster) registered(ctx context.Context) (all Brokers, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, registeredTimeout)
	defer cancel()
	if c.Require(ctx, kmsg.DescribeCluster) != nil {
		return nil, false
	}
	resp, err := hedged(ctx, func(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.IncludeFencedBrokers = true
		return req.RequestWith(ctx, c.admin)
	})
	if err != nil || resp.ErrorCode != 0 || resp.Version < fencedVersion || len(resp.Brokers) == 0 {
		return nil, false
	}
	for _, b := range resp.Brokers {
		member := Broker{ID: b.NodeID, Down: b.IsFenced}
		if b.Rack != nil {
			member.Rack = *b.Rack
		}
		all = append(all, member)
	}
	slices.SortFunc(all, byID)
	return all, true
}

// ReplicationFor returns the replication factor for a new topic: want, or the number of the cluster's brokers if that is lower.
// Brokers that are down count, so the topic may have to wait for them. live is the number of brokers in the metadata.
func (c *Cluster) ReplicationFor(ctx context.Context, topic string, want, live int) (int, error) {
	if want <= live {
		return want, nil
	}
	if all, ok := c.registered(ctx); ok {
		return min(want, max(len(all), live)), nil
	}
	meta, err := c.Metadata(ctx)
	if err != nil {
		return 0, err
	}
	// An older KRaft controller does not list fenced brokers, but places replicas on them.
	known := max(len(meta.AllBrokers()), live)
	validate := func(replicas int) error {
		return c.CreateTopic(ctx, true, NewTopic{Name: topic, Partitions: 1, Replication: int16(replicas)})
	}
	for ; want > known; want-- {
		err := validate(want)
		if err == nil {
			// That shows brokers only on a cluster that counts them for such a request. Redpanda does not.
			if err = validate(math.MaxInt16); LacksBrokers(err) {
				break
			}
		}
		if action, _ := Classify(err); action == Retry || action == Refresh {
			return 0, fmt.Errorf("count the brokers of cluster %s: %w", c.Name(), err)
		}
	}
	return want, nil
}

// LacksBrokers reports whether a cluster rejected a replication factor because too few brokers are available. One on ZooKeeper
// does so while a broker is down, and KRaft during a controlled shutdown. Other services use the same code for their own rules,
// such as odd factors only, so Kafka's two messages decide.
func LacksBrokers(err error) bool {
	if !errors.Is(err, kerr.InvalidReplicationFactor) {
		return false
	}
	return strings.Contains(err.Error(), "larger than available brokers") || strings.Contains(err.Error(), "Unable to replicate the partition")
}

// ErrBrokersDown says that a topic cannot get all its replicas until brokers are back.
var ErrBrokersDown = errors.New("waiting for brokers")

// ExplainShortage wraps an error for which [LacksBrokers] holds in [ErrBrokersDown], if the cluster has enough brokers for that
// many replicas. Other errors stay as they are.
func (bs Brokers) ExplainShortage(err error, replicas int) error {
	down := bs.Down()
	if !LacksBrokers(err) || replicas > len(bs) || replicas < 0 && len(down) == 0 { // the cluster's own default may be too high
		return err
	}
	cause := "a broker is shutting down"
	if len(down) > 0 {
		cause = BrokersAre(down, "down")
	}
	return fmt.Errorf("%w: %s, and the topic needs all its replicas: %w", ErrBrokersDown, cause, err)
}

// UnregisterAdvice says what to do about brokers that are down. KRaft places new replicas on them until they are unregistered.
var UnregisterAdvice = model.Command{Line: "kafka-cluster.sh unregister --bootstrap-server HOST:PORT --id ID"}.In("start the brokers, or on KRaft unregister those that are gone for good: ", "")

const keyMinISR = "min.insync.replicas"

// CheckWritable returns [ErrBrokersDown] for a topic that the cluster would create with so many replicas on brokers that are down
// that it rejects every write. It goes by the newest metadata, and sends nothing while enough brokers are up.
func (c *Cluster) CheckWritable(ctx context.Context, t NewTopic) error {
	live, replicas := len(c.roster.live()), int(t.Replication)
	if live == 0 || replicas <= live {
		return nil
	}
	text, explicit := t.Configs[keyMinISR]
	if !explicit {
		text, _, _ = c.BrokerConfig(ctx, keyMinISR) // a default that cannot be read holds no topic back
	}
	minISR, _ := strconv.Atoi(text)
	if minISR <= live {
		return nil
	}
	if placed, err := c.ReplicationFor(ctx, t.Name, replicas, live); err != nil || placed < replicas {
		return err // without that many brokers, the cluster rejects the factor or ignores it
	}
	all, _ := c.AllBrokers(ctx) // without them the error names none
	return all.BelowMinISR(live, minISR)
}

// BelowMinISR returns [ErrBrokersDown] for a topic that needs more in-sync replicas than brokers are up.
func (bs Brokers) BelowMinISR(live, minISR int) error {
	cause := "registered brokers are down"
	if down := bs.Down(); len(down) > 0 {
		cause = BrokersAre(down, "down")
	}
	return fmt.Errorf("%w: %s, and with min.insync.replicas=%d the topic accepts no writes on %s", ErrBrokersDown, cause, minISR, phrase.Count(live, "broker"))
}
