package standby

import (
	"log/slog"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/kafka"
)

// Pool holds reference-counted Kafka clients, so that the links of one cluster share them.
type Pool struct {
	log *slog.Logger

	mu   sync.Mutex // guards open
	open map[*kafka.Cluster]*poolEntry
}

// poolEntry holds the configuration of a cluster's clients, and the number of Take calls without a Give.
type poolEntry struct {
	cfg  config.Cluster
	refs int
}

// NewPool returns an empty pool.
func NewPool(log *slog.Logger) *Pool {
	return &Pool{log: log, open: make(map[*kafka.Cluster]*poolEntry)}
}

// Take returns the clients for cfg; those of an older configuration stay valid for their users. It opens no connection. The
// caller releases them with Give.
func (p *Pool) Take(cfg config.Cluster) (*kafka.Cluster, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for k, u := range p.open {
		if u.cfg.Equal(cfg) {
			u.refs++
			return k, nil
		}
	}
	k, err := kafka.Dial(cfg, kafka.Options{Logger: p.log})
	if err != nil {
		return nil, err
	}
	p.open[k] = &poolEntry{cfg: cfg, refs: 1}
	return k, nil
}

// Give releases clients that Take returned, and closes them after their last user. It ignores nil.
func (p *Pool) Give(k *kafka.Cluster) {
	p.mu.Lock()
	u := p.open[k]
	last := false
	if u != nil {
		u.refs--
		last = u.refs == 0
	}
	if last {
		delete(p.open, k)
	}
	p.mu.Unlock()
	if last {
		k.Close()
	}
}

// Clusters are the clients of one configuration's clusters, each created on first use.
type Clusters struct {
	Config *config.Config
	pool   *Pool
}

// NewClusters returns the clusters of cfg, in a pool of their own. The caller closes them.
func NewClusters(cfg *config.Config, log *slog.Logger) Clusters { return Clusters{cfg, NewPool(log)} }

// Named returns the clients of a cluster that the configuration has, for work that belongs to no link. It opens no connection.
func (c Clusters) Named(name string) (*kafka.Cluster, error) {
	return c.pool.Take(c.Config.Clusters[name])
}

// Source returns the clients with which a link uses its source.
func (c Clusters) Source(l config.Link) (*kafka.Cluster, error) {
	return c.pool.Take(c.Config.ClusterOf(l, l.Source))
}

// Target returns the clients with which a link uses its target.
func (c Clusters) Target(l config.Link) (*kafka.Cluster, error) {
	return c.pool.Take(c.Config.ClusterOf(l, l.Target))
}

// Close closes all clients. Nothing may use them any more.
func (c Clusters) Close() {
	for k := range c.pool.open {
		k.Close()
	}
}

// RequestTimeout bounds one round of requests to a cluster.
const RequestTimeout = 20 * time.Second
