package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/kafka/login"
	"lockstep/internal/model"
)

// Options are a Cluster's dependencies and limits. The zero value is usable.
type Options struct {
	Logger *slog.Logger // nothing is logged when nil
	// Dialer opens the TCP connection below TLS; nil means the default dialer. Tests cut connections with it.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
	// Hooks are installed in every client, for metrics.
	Hooks []kgo.Hook
	// Timeout bounds each call that sends requests, retries included; 15 s when 0.
	Timeout time.Duration
}

// Part identifies a topic partition. Produce and fetch requests use the topic's name up to version 12, and its id after. ID is
// zero if unknown.
type Part struct {
	Topic     string
	ID        model.TopicID
	Partition int32
}

// String returns "topic/partition".
func (p Part) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Partition) }

// CompareParts orders partitions by topic and number.
func CompareParts(a, b Part) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// Leader is a partition's leader and its leader epoch. Epoch is -1 if unknown.
type Leader struct {
	Broker int32
	Epoch  int32
}

// Cluster holds the clients of one Kafka cluster, one for each role: a write that blocks on one connection holds up
// every other connection of the same client to that broker.
type Cluster struct {
	cfg  config.Cluster
	opts Options
	log  *slog.Logger
	auth *auth

	admin, read, produce *kgo.Client
	probe, controller    *kgo.Client
	offsets              *kgo.Client
	throttles            *throttles
	connections          *connections
	logins               *failedLogins
	waits                *waits

	roster roster
	epochs seenEpochs
	outage outage
	access describeAccess

	commits, bulk ways
	addressCheck  atomic.Pointer[addressCheck] // nil before the first one
	capabilities  atomic.Pointer[Capabilities] // nil until first queried
	metadataTook  atomic.Int64                 // the duration of the last try that got metadata, at most metadataPatience

	mu      sync.Mutex               // guards the fields below
	leaders map[partKey]cachedLeader // for the reads of read.go; a stale entry costs one retry
}

// partKey finds a partition whether or not its topic's id is known.
type partKey struct {
	topic     string
	partition int32
}

// TopicKey returns the key by which a request groups partitions. The name is not enough: the lanes of a recreated topic change to
// its new id one by one.
func (p Part) TopicKey() Part { return Part{Topic: p.Topic, ID: p.ID} }

func (p Part) key() partKey { return partKey{p.Topic, p.Partition} }

const (
	connIdle       = 9 * time.Minute // below the brokers' connections.max.idle.ms of 10 min
	maxAnswerBytes = 1 << 30         // a first batch may exceed every limit that the request names
	defaultTimeout = 15 * time.Second
	minMetadataAge = 100 * time.Millisecond // of the admin client, and between two refreshes of Leaders
)

// Dial builds the clients of a cluster. It opens no connection, so it fails only for an unusable configuration, such as an
// unreadable certificate file. The caller closes the Cluster.
func Dial(cfg config.Cluster, opts Options) (*Cluster, error) {
	if len(cfg.Brokers) == 0 {
		return nil, fmt.Errorf("dial cluster %s: no brokers are configured", cfg.Name)
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	opts.Timeout = cmp.Or(opts.Timeout, defaultTimeout)
	log := opts.Logger.With("cluster", cfg.Name)
	a, err := newAuth(cfg, opts.Dialer, log)
	if err != nil {
		return nil, fmt.Errorf("dial cluster %s: %w", cfg.Name, err)
	}
	c := &Cluster{
		cfg: cfg, opts: opts, log: log, auth: a, waits: newWaits(),
		leaders: map[partKey]cachedLeader{}, throttles: &throttles{},
		connections: newConnections(),
	}
	c.logins = &failedLogins{c, newLogAdapter(log)}
	if err := c.dialRoles(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) dialRoles() (err error) {
	c.admin, err = c.NewClient("admin")
	if err != nil {
		return err
	}
	c.offsets, err = c.NewClient(offsetsRole)
	if err != nil {
		return err
	}
	c.commits.all, c.commits.most = []*way{{cl: c.offsets}}, commitWays
	c.read, err = c.NewClient("read")
	if err != nil {
		return err
	}
	c.bulk.all, c.bulk.most = []*way{{cl: c.read}}, bulkWays
	c.probe, err = c.NewClient("probe")
	if err != nil {
		return err
	}
	c.controller, err = c.NewClient(controllerRole)
	if err != nil {
		return err
	}
	c.produce, err = c.NewClient("produce")
	return err
}

// Name returns the cluster's name in the configuration.
func (c *Cluster) Name() string { return c.cfg.Name }

// IsArchive reports whether the cluster is an archive at one point in time, whose logs never change.
func (c *Cluster) IsArchive() bool { return c.cfg.DialArchive != nil }

// Rack returns the rack that fetch requests name, "" for none.
func (c *Cluster) Rack() string { return c.cfg.Rack }

// Admin returns the client for metadata, offsets and groups, and for reading configs and ACLs.
func (c *Cluster) Admin() *kgo.Client { return c.admin }

// Read returns the client for single reads; long polls do not belong on it.
func (c *Cluster) Read() *kgo.Client { return c.read }

// Produce returns the client for produce pipelines. Nothing else may be sent with it.
func (c *Cluster) Produce() *kgo.Client { return c.produce }

// NewFetch returns a client for one fetch shard: a client has one fetch connection per broker, and a broker serves
// one request of a connection at a time. The caller closes it.
func (c *Cluster) NewFetch() (*kgo.Client, error) { return c.NewClient("fetch") }

// NewClient returns a further client with the cluster's brokers and authentication. Role "admin" gets a metadata
// cache of 100 ms and reports client metrics to the brokers; no other role does. The caller closes it.
func (c *Cluster) NewClient(role string, extra ...kgo.Opt) (*kgo.Client, error) {
	return c.newClient(role, nil, extra)
}

func (c *Cluster) newClient(role string, timedOut *timedOutDials, extra []kgo.Opt) (*kgo.Client, error) {
	dials := &failedDials{}
	opts := append(c.baseOpts(role, dials, timedOut), extra...)
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("create %s client of cluster %s: %w", role, c.cfg.Name, err)
	}
	dials.client.Store(cl)
	return cl, nil
}

func (c *Cluster) baseOpts(role string, dials *failedDials, timedOut *timedOutDials) []kgo.Opt {
	peers := &login.Peers{Bootstrap: c.cfg.Brokers}
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.cfg.Brokers...),
		kgo.ClientID(cmp.Or(c.cfg.ClientID, "lockstep")),
		kgo.WithLogger(newLogAdapter(c.log.With("role", role))),
		kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			c.connections.dialing(addr)
			if err := timedOut.skip(ctx, addr); err != nil {
				return nil, err
			}
			conn, err := c.dialWatched(ctx, role, network, addr)
			if err == nil {
				peers.Dialed(addr, conn)
			}
			return conn, err
		}),
		kgo.BrokerMaxReadBytes(maxAnswerBytes),
		kgo.ConnIdleTimeout(connIdle),
		// Below the deadline of a call, so that its error is what really failed and not the deadline.
		kgo.RetryTimeout(c.opts.Timeout * 3 / 4),
		kgo.WithHooks(append([]kgo.Hook{dials, timedOut, c.throttles, c.connections, &c.roster}, c.opts.Hooks...)...),
	}
	if c.auth.login != nil {
		opts = append(opts, kgo.SASL(peers.Mechanism(c.auth.login)), kgo.WithHooks(c.logins))
	}
	if role == "admin" {
		return append(opts, kgo.MetadataMinAge(minMetadataAge))
	}
	return append(opts, kgo.MetadataMinAge(time.Second), kgo.DisableClientMetrics())
}

// Close closes the cluster's own clients. Those from NewFetch and NewClient stay open, but their tokens are no longer renewed.
func (c *Cluster) Close() {
	c.commits.close()
	c.bulk.close()
	for _, cl := range []*kgo.Client{c.admin, c.read, c.produce, c.probe, c.controller, c.offsets} {
		if cl != nil {
			cl.Close()
		}
	}
	if c.auth.login != nil {
		c.auth.login.Close()
	}
}

// deadline bounds a call by Options.Timeout, unless ctx expires sooner, and tracks the call as a wait for the cluster.
func (c *Cluster) deadline(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := c.beginWait(c.waits.trackerOf(ctx))
	ctx, cancel := context.WithTimeoutCause(ctx, c.opts.Timeout, errNoAnswer)
	return ctx, func() {
		wait.End(ctx)
		cancel()
	}
}

// errNoAnswer is the context's cause when a call's own deadline passes: no broker responded in time.
var errNoAnswer = errors.New("no response from the cluster in time")

// failedDials makes a client refresh its metadata when a dial fails. Requests addressed to a broker id never trigger a
// refresh, so a broker that came back at another address would stay unreachable for minutes.
type failedDials struct {
	client atomic.Pointer[kgo.Client]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *failedDials) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, errDialSkipped) {
		return
	}
	if cl := f.client.Load(); cl != nil {
		cl.ForceMetadataRefresh()
	}
}
