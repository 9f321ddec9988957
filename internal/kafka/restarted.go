package kafka

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// topicsLoadWithin is how long after an outage a cluster without any topic is taken to be still starting.
const topicsLoadWithin = 20 * time.Second

// outage remembers that a cluster which had topics stopped responding. When a cluster on ZooKeeper starts, its controller sends the
// brokers first and the topics later. In between, every topic looks deleted. The zero value is ready to use.
type outage struct {
	mu        sync.Mutex // guards the fields below
	hadTopics bool
	clusterID string    // of the cluster that had them
	failed    time.Time // the latest failed request since then
}

func (o *outage) noteFailure(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed = time.Now()
}

// doubts notes a response, and reports whether it has no topic although the cluster had some before a recent outage.
func (o *outage) doubts(m Meta) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range m.Topics {
		if !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			o.hadTopics, o.clusterID, o.failed = true, m.ClusterID, time.Time{}
			return false
		}
	}
	return o.hadTopics && o.clusterID == m.ClusterID && time.Since(o.failed) < topicsLoadWithin
}

// loadedMetadata is askMetadata, but returns errNoMetadata while a cluster that has restarted does not know its topics yet.
func (c *Cluster) loadedMetadata(ctx context.Context, cl *kgo.Client, topics []string, patience time.Duration) (Meta, error) {
	m, err := c.askMetadata(ctx, cl, topics, patience)
	if err != nil {
		c.outage.noteFailure(err)
		return m, err
	}
	if noTopics(topics) || !c.outage.doubts(m) {
		return m, nil
	}
	if topics != nil { // those may really be missing
		all, err := c.askMetadata(ctx, cl, nil, patience)
		if err != nil {
			return m, err
		}
		arrived := slices.ContainsFunc(topics, func(name string) bool { _, ok := all.Topics[name]; return ok })
		if !c.outage.doubts(all) && !arrived {
			return m, nil
		}
	}
	return m, errNoMetadata
}
