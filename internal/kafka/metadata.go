package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// Meta is one broker's metadata response.
type Meta struct {
	ClusterID  string
	Controller int32            // -1 when unknown
	Brokers    map[int32]string // id → host:port
	Racks      map[int32]string // id → rack, only for brokers that have one
	Topics     map[string]TopicMeta
}

// TopicMeta is one topic. With Err set (it does not exist, or may not be described) there are no Parts.
type TopicMeta struct {
	Name     string
	ID       model.TopicID // zero where the cluster has no topic ids
	Internal bool
	Err      error
	Parts    []PartMeta // by partition
}

// PartMeta is one partition. Leader is -1 while there is none; Err is then set too.
type PartMeta struct {
	Partition int32
	Leader    int32
	Epoch     int32 // the leader epoch; -1 if the broker does not report it
	Err       error
	Replicas  []int32
	ISR       []int32
}

// Part returns one partition of a topic.
func (t TopicMeta) Part(partition int32) (PartMeta, bool) {
	if 0 <= partition && int(partition) < len(t.Parts) && t.Parts[partition].Partition == partition {
		return t.Parts[partition], true
	}
	i, ok := slices.BinarySearchFunc(t.Parts, partition, func(p PartMeta, n int32) int { return cmp.Compare(p.Partition, n) })
	if !ok {
		return PartMeta{}, false
	}
	return t.Parts[i], true
}

// ID returns the cluster's own id.
func (c *Cluster) ID(ctx context.Context) (string, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	m, err := c.metadata(ctx, c.admin, []string{})
	return m.ClusterID, err
}

// Metadata requests metadata for the named topics, or for all topics when none is named. It never auto-creates a topic. Errors
// of one topic or partition are in its Err; the returned error means that there is no metadata at all. A broker that the
// controllers have fenced, or that has older leader epochs than were seen before, is not trusted.
func (c *Cluster) Metadata(ctx context.Context, topics ...string) (Meta, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	if len(topics) == 0 {
		topics = nil
	}
	return c.metadata(ctx, c.admin, topics)
}

// MetadataWith is Metadata for the named topics through a client of NewClient, which thereby learns the brokers' current addresses.
func (c *Cluster) MetadataWith(ctx context.Context, cl *kgo.Client, topics ...string) (Meta, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	return c.metadata(ctx, cl, topics)
}

// metadata requests metadata through cl, which thereby learns the brokers' current addresses. Nil topics means all, an empty
// list none. ctx needs a deadline, because the client retries until then.
func (c *Cluster) metadata(ctx context.Context, cl *kgo.Client, topics []string) (Meta, error) {
	var err error
	// A try that times out closes its connection, also for other requests. A slow cluster must not cause that on every call.
	patience := max(metadataPatience, slowMetadataFactor*time.Duration(c.metadataTook.Load()))
	for try := range metadataTries {
		var m Meta
		began := time.Now()
		if m, err = c.loadedMetadata(ctx, cl, topics, patience<<try); err == nil {
			c.metadataTook.Store(int64(min(time.Since(began), metadataPatience)))
			c.roster.list(m.Brokers)
			c.epochs.note(m)
			c.connections.worked.Store(true)
			return m, nil
		}
		if c.onlyControllers(ctx, err) {
			break
		}
		if action, _ := Classify(err); action != Refresh && action != Retry || !pause.For(ctx, metadataPause<<try) {
			break
		}
	}
	return Meta{}, fmt.Errorf("query cluster %s for metadata: %w", c.cfg.Name, c.explain(withCause(ctx, NameRequest(kmsg.Metadata, err))))
}

// errNoMetadata is the response of a broker on ZooKeeper that has just started: until the controller sends it metadata, it
// lists no broker and reports every topic as unknown.
var errNoMetadata = fmt.Errorf("the broker has no metadata yet: %w", kerr.BrokerNotAvailable)

// askMetadata requests metadata once. A broker that hangs must not hold back the response that the others would give at once.
func (c *Cluster) askMetadata(ctx context.Context, cl *kgo.Client, topics []string, patience time.Duration) (Meta, error) {
	first, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	known := clientBrokers(first, cl)
	if len(known.Brokers) < 2 {
		ask := func(ctx context.Context) (Meta, error) { return c.metadataOf(ctx, cl, AnyBroker, topics) }
		var err error
		if len(c.cfg.Brokers) > 1 {
			known, err = hedged(first, ask)
		} else {
			known, err = ask(first)
		}
		if err != nil || len(known.Brokers) < 2 || noTopics(topics) {
			return known, err
		}
	}
	m, err := c.currentMetadata(ctx, cl, known, topics, patience)
	if err == nil && !sameBrokers(known, m) {
		teachBrokers(ctx, cl, m)
	}
	return m, err
}

// noTopics reports whether a request is for the brokers alone; nil means all topics.
func noTopics(topics []string) bool { return topics != nil && len(topics) == 0 }

func checkedMeta(resp *kmsg.MetadataResponse, err error) (Meta, error) {
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && len(resp.Brokers) == 0 {
		err = errNoMetadata
	}
	if err != nil {
		return Meta{}, err
	}
	return readMeta(resp), nil
}

// requestMetadata sends the request past the client's metadata cache where it can. The client copies every partition of a response
// to a plain request into that cache, which costs more than decoding it. It also learns the brokers' addresses from such responses,
// so the plain request is sent when the client knows other brokers than the cluster reports.
func requestMetadata(ctx context.Context, cl *kgo.Client, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	if noTopics := req.Topics != nil && len(req.Topics) == 0; noTopics || len(cl.DiscoveredBrokers()) == 0 {
		return req.RequestWith(ctx, cl)
	}
	raw, err := cl.Request(ctx, Pinned{req, req.MaxVersion()})
	if err != nil {
		return nil, err
	}
	if resp := raw.(*kmsg.MetadataResponse); resp.ErrorCode == 0 && sameBrokers(clientBrokers(ctx, cl), readBrokers(resp)) {
		return resp, nil
	}
	return req.RequestWith(ctx, cl)
}

// clientBrokers returns the cluster id and the brokers that a client knows, without a request.
func clientBrokers(ctx context.Context, cl *kgo.Client) Meta {
	if len(cl.DiscoveredBrokers()) == 0 {
		return Meta{}
	}
	cached, err := cl.RequestCachedMetadata(ctx, metadataRequest([]string{}), 0) // from memory while it knows any broker
	if err != nil {
		return Meta{}
	}
	return readBrokers(cached)
}

func sameBrokers(a, b Meta) bool {
	return a.ClusterID == b.ClusterID && maps.Equal(a.Brokers, b.Brokers)
}

// The library gives up at once when the broker that it chose refuses the connection and its next choice is the same
// one; with one broker down another try finds a living one.
const (
	// slowMetadataFactor times the duration of the last response is the least timeout of a first try: it may have to connect too.
	slowMetadataFactor = 3

	metadataTries    = 5
	metadataPatience = 2 * time.Second       // timeout of the first try; doubles with each further one
	metadataPause    = 10 * time.Millisecond // before the second try, and twice as long before each further one
)

func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, 0, len(topics))
	}
	for _, name := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, t)
	}
	return req
}

// withCause adds why a context ended to an error that only says that it ended.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// readBrokers returns all of a response but its topics.
func readBrokers(resp *kmsg.MetadataResponse) Meta {
	m := Meta{
		Controller: resp.ControllerID,
		Brokers:    make(map[int32]string, len(resp.Brokers)),
		Racks:      map[int32]string{},
	}
	if resp.ClusterID != nil {
		m.ClusterID = *resp.ClusterID
	}
	for _, b := range resp.Brokers {
		m.Brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if b.Rack != nil && *b.Rack != "" {
			m.Racks[b.NodeID] = *b.Rack
		}
	}
	return m
}

func readMeta(resp *kmsg.MetadataResponse) Meta {
	m := readBrokers(resp)
	m.Topics = make(map[string]TopicMeta, len(resp.Topics))
	for i := range resp.Topics {
		if t := readTopic(&resp.Topics[i]); t.Name != "" {
			m.Topics[t.Name] = t
		}
	}
	return m
}

func readTopic(r *kmsg.MetadataResponseTopic) TopicMeta {
	t := TopicMeta{ID: r.TopicID, Internal: r.IsInternal, Err: kerr.ErrorForCode(r.ErrorCode)}
	if r.Topic != nil {
		t.Name = *r.Topic
	}
	t.Parts = slices.Grow(t.Parts, len(r.Partitions))
	for i := range r.Partitions {
		p := &r.Partitions[i]
		pm := PartMeta{
			Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch,
			Err: kerr.ErrorForCode(p.ErrorCode), Replicas: p.Replicas, ISR: p.ISR,
		}
		if pm.Leader < 0 && pm.Err == nil {
			pm.Err = kerr.LeaderNotAvailable
		}
		t.Parts = append(t.Parts, pm)
	}
	sortParts(t.Parts)
	return t
}

// sortParts orders partitions, which brokers list in any order. Numbered from 0 without a hole, each is swapped straight into place.
func sortParts(parts []PartMeta) {
	for i := range parts {
		for to := int(parts[i].Partition); to != i; to = int(parts[i].Partition) {
			if to < 0 || to >= len(parts) || int(parts[to].Partition) == to {
				slices.SortFunc(parts, func(a, b PartMeta) int { return cmp.Compare(a.Partition, b.Partition) })
				return
			}
			parts[i], parts[to] = parts[to], parts[i]
		}
	}
}

// leaderOf finds the leader of a partition in the metadata, or says why there is none. A leader that only has an
// error for a replica (REPLICA_NOT_AVAILABLE) is a leader.
func (m Meta) leaderOf(p Part) (leaderInfo, error) {
	t, ok := m.Topics[p.Topic]
	switch {
	case !ok:
		return leaderInfo{}, kerr.UnknownTopicOrPartition
	case t.Err != nil:
		return leaderInfo{}, t.Err
	case p.ID.Differs(t.ID):
		return leaderInfo{}, fmt.Errorf("topic %s has id %s, expected %s: %w: %w", p.Topic, t.ID, p.ID, ErrRecreated, kerr.UnknownTopicID)
	}
	pm, ok := t.Part(p.Partition)
	if !ok {
		return leaderInfo{}, kerr.UnknownTopicOrPartition
	}
	if pm.Leader < 0 {
		return leaderInfo{}, pm.Err
	}
	return leaderInfo{Leader: Leader{Broker: pm.Leader, Epoch: pm.Epoch}, id: t.ID}, nil
}

// leaderInfo is a leader together with the topic's id at that time.
type leaderInfo struct {
	Leader
	id model.TopicID
}
