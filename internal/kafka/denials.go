package kafka

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Brokers log every denial, and a controller logs some as errors. So checks that run every few seconds remember whether this user
// has DESCRIBE where it is optional: on the cluster, and on Kafka's internal topics.

// accessValid is how long a granted or denied DESCRIBE is remembered.
const accessValid = 5 * time.Minute

// Names that no topic has: of the cluster, of its configs, and the start of a group's.
const clusterResource, configsResource, groupResource = "", "cluster configs", "group "

// describeAccess is what a Cluster knows of its user's DESCRIBE. The zero value is ready to use.
type describeAccess struct {
	mu    sync.Mutex // guards known
	known map[string]access
}

type access struct {
	denied bool
	at     time.Time
}

func (d *describeAccess) get(resource string) (denied, known bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a, ok := d.known[resource]
	known = ok && time.Since(a.at) < accessValid
	return known && a.denied, known
}

func (d *describeAccess) set(resource string, denied bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.known == nil {
		d.known = make(map[string]access)
	}
	d.known[resource] = access{denied, time.Now()}
}

// MayDescribeCluster reports whether this user is not known to lack DESCRIBE on the cluster. Brokers list no authorized operation
// to such a user.
func (c *Cluster) MayDescribeCluster(ctx context.Context) bool {
	if denied, known := c.access.get(clusterResource); known {
		return !denied
	}
	probing, cancel := context.WithTimeout(ctx, BrokerPatience)
	defer cancel()
	if c.Require(probing, kmsg.DescribeCluster) != nil {
		return true
	}
	resp, err := hedged(probing, func(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.IncludeClusterAuthorizedOperations = true
		return req.RequestWith(ctx, c.probe)
	})
	if err != nil && ctx.Err() != nil {
		return true // this caller has given up, which tells the others nothing
	}
	denied := err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations == 0
	listed := err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations >= 0
	c.access.set(configsResource, listed && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribeConfigs) == 0)
	c.access.set(clusterResource, denied)
	return !denied
}

// MayDescribeConfigs reports whether this user is not known to lack DESCRIBE or DESCRIBE_CONFIGS on the cluster.
func (c *Cluster) MayDescribeConfigs(ctx context.Context) bool {
	if !c.MayDescribeCluster(ctx) {
		return false
	}
	denied, _ := c.access.get(configsResource)
	return !denied
}

const offsetsTopic, transactionsTopic = "__consumer_offsets", "__transaction_state"

// withoutDenied calls request without the internal topics that were denied lately, and adds their denial to its result.
func (d *describeAccess) withoutDenied(topics []string, request func(topics []string) (Meta, error)) (Meta, error) {
	internal := [...]string{offsetsTopic, transactionsTopic}
	var omitted []string
	for _, name := range internal {
		if denied, _ := d.get(name); denied && slices.Contains(topics, name) {
			topics, omitted = slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return t == name }), append(omitted, name)
		}
	}
	m, err := request(topics)
	if err != nil {
		return m, err
	}
	for _, name := range internal {
		if slices.Contains(omitted, name) {
			m.Topics[name] = TopicMeta{Name: name, Err: kerr.TopicAuthorizationFailed}
		} else if t, listed := m.Topics[name]; listed { // a request for all topics shows a new ACL at once
			d.set(name, errors.Is(t.Err, kerr.TopicAuthorizationFailed))
		}
	}
	return m, nil
}
