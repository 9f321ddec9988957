package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// soakCluster is a cluster of the soak. It knows which brokers the soak has taken away and sends its requests to the others,
// so that a stale broker cannot mislead the checker as it might a client.
type soakCluster struct {
	*kafkatest.Cluster
	t       testing.TB
	name    string
	link    string // that copies from it
	step    func(string)
	brokers []*kgo.Broker // by id, from 1

	starting atomic.Bool // brokers that count as away may be in sync already

	mu          sync.Mutex // guards the fields below
	away        [3]bool
	unreachable bool // Lockstep cannot reach a broker that Kafka counts on
}

func newSoakCluster(s *soak, name, link string, c *kafkatest.Cluster) *soakCluster {
	return &soakCluster{Cluster: c, t: s.t, name: name, link: link, step: s.step, brokers: ownClient(s.t, c).SeedBrokers()}
}

// setAway is called before a broker leaves, and with "" after it has returned.
func (c *soakCluster) setAway(id int32, how string) {
	c.step(fmt.Sprintf("  %s broker %d is %s", c.name, id, cmp.Or(how, "back")))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.away[id-1] = how != ""
}

func (c *soakCluster) setUnreachable(on bool) {
	c.step(fmt.Sprintf("  a %s broker is out of Lockstep's reach: %t", c.name, on))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unreachable = on
}

// clusterView is a cluster's metadata at one moment.
type clusterView struct {
	present     []int32 // brokers that are not away
	starting    bool    // one of the others is starting
	unreachable bool
	err         error // one of them did not respond
	leaderless  bool  // one of them names no leader for a partition
	partitions  map[soakcheck.Lane]partitionView
}

type partitionView struct {
	kmsg.MetadataResponseTopicPartition
	topicID [16]byte
	lane    soakcheck.Lane
}

func (c *soakCluster) present() (ids []int32, unreachable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, away := range c.away {
		if !away {
			ids = append(ids, int32(i+1))
		}
	}
	return ids, c.unreachable
}

// request sends a request to one broker, once.
func (c *soakCluster) request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	return c.brokers[id-1].Request(ctx, req)
}

// view asks every broker that is not away, and keeps the newest leader epoch of each partition.
func (c *soakCluster) view(ctx context.Context) clusterView {
	v := clusterView{partitions: map[soakcheck.Lane]partitionView{}}
	v.starting = c.starting.Load()
	v.present, v.unreachable = c.present()
	for _, id := range v.present {
		resp, err := c.request(ctx, id, kmsg.NewPtrMetadataRequest())
		if err != nil {
			v.err = fmt.Errorf("%s broker %d: %w", c.name, id, err)
			continue
		}
		for _, t := range resp.(*kmsg.MetadataResponse).Topics {
			for _, p := range t.Partitions {
				lane := soakcheck.Lane{Topic: *t.Topic, Partition: p.Partition}
				v.leaderless = v.leaderless || p.Leader < 0
				if known, ok := v.partitions[lane]; !ok || p.LeaderEpoch > known.LeaderEpoch {
					v.partitions[lane] = partitionView{p, t.TopicID, lane}
				}
			}
		}
	}
	return v
}

func (v clusterView) isAway(broker int32) bool { return !slices.Contains(v.present, broker) }

// ready reports whether every partition accepts writes without waiting for a broker that is away.
func (v clusterView) ready() bool {
	for _, p := range v.partitions {
		if v.isAway(p.Leader) || len(p.ISR) < 2 || slices.ContainsFunc(p.ISR, v.isAway) {
			return false
		}
	}
	return v.err == nil && !v.unreachable && len(v.present) >= 2
}

// belowMinISR reports whether a partition may have fewer than two replicas in sync that respond.
func (v clusterView) belowMinISR() bool {
	for _, p := range v.partitions {
		if len(slices.DeleteFunc(slices.Clone(p.ISR), v.isAway)) < 2 {
			return true
		}
	}
	return v.err != nil
}

// leaderMoved reports whether a partition of an earlier view has another leader now.
func (v clusterView) leaderMoved(before clusterView) bool {
	for lane, p := range v.partitions {
		if old, ok := before.partitions[lane]; ok && old.Leader != p.Leader {
			return true
		}
	}
	return false
}

// await waits until ok accepts every partition.
func (c *soakCluster) await(ok func(partitionView) bool, otherwise func()) {
	c.t.Helper()
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		v := c.view(c.t.Context())
		for lane, p := range v.partitions {
			if !ok(p) {
				otherwise()
				return false, fmt.Sprintf("%s on the %s has leader %d, replicas %v and ISR %v", lane, c.name, p.Leader, p.Replicas, p.ISR)
			}
		}
		return v.err == nil, fmt.Sprint(v.err)
	})
}

// awaitInSync waits for all replicas and gives the partitions to their preferred leaders, as operators do after a restart.
func (c *soakCluster) awaitInSync() {
	c.t.Helper()
	c.await(func(p partitionView) bool { return len(p.ISR) == len(p.Replicas) }, func() {})
	c.await(func(p partitionView) bool { return p.Leader == p.Replicas[0] }, func() {
		c.admin(kmsg.NewPtrElectLeadersRequest(), func(kmsg.Response) int16 { return 0 })
	})
}

// admin sends a request through any broker that is present, until the error code that code picks is none or one of done.
func (c *soakCluster) admin(req kmsg.Request, code func(kmsg.Response) int16, done ...error) {
	c.t.Helper()
	try := 0
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		present, _ := c.present()
		try++
		resp, err := c.request(c.t.Context(), present[try%len(present)], req)
		if err == nil {
			err = kerr.ErrorForCode(code(resp))
		}
		return err == nil || slices.ContainsFunc(done, func(e error) bool { return errors.Is(err, e) }),
			fmt.Sprintf("%s on the %s: %v", kmsg.NameForKey(req.Key()), c.name, err)
	})
}

// withReplicas changes the replicas of the soak's topics and the state topic while meanwhile runs.
func (c *soakCluster) withReplicas(change func([]int32) []int32, meanwhile func()) {
	before := c.view(c.t.Context())
	lanes := slices.DeleteFunc(slices.Collect(maps.Keys(before.partitions)), func(l soakcheck.Lane) bool { return strings.HasPrefix(l.Topic, "__") })
	for _, change := range []func([]int32) []int32{change, slices.Clone[[]int32]} {
		c.step("  " + c.name + " partitions are reassigned")
		c.assign(lanes, func(lane soakcheck.Lane) []int32 { return change(before.partitions[lane].Replicas) })
		c.awaitInSync()
		meanwhile()
		meanwhile = func() {}
	}
	// Kafka gives a new partition as many replicas as the first one of its topic has at that moment.
	for lane, p := range c.view(c.t.Context()).partitions {
		if len(p.Replicas) < 3 && !strings.HasPrefix(lane.Topic, "__") && before.lacksPartition(lane) {
			c.assign([]soakcheck.Lane{lane}, func(soakcheck.Lane) []int32 { return []int32{1, 2, 3} })
		}
	}
}

// lacksPartition reports whether the view has a lane's topic without that partition.
func (v clusterView) lacksPartition(lane soakcheck.Lane) bool {
	_, hadTopic := v.partitions[soakcheck.Lane{Topic: lane.Topic}]
	_, hadPartition := v.partitions[lane]
	return hadTopic && !hadPartition
}

func (v clusterView) lanesOf(topic string) []soakcheck.Lane {
	return byTopic(slices.Collect(maps.Keys(v.partitions)))[topic]
}

func byTopic(lanes []soakcheck.Lane) map[string][]soakcheck.Lane {
	return xslices.Group(lanes, func(l soakcheck.Lane) string { return l.Topic })
}

// assign starts the reassignment of partitions.
func (c *soakCluster) assign(lanes []soakcheck.Lane, replicas func(soakcheck.Lane) []int32) {
	for topic, ofTopic := range byTopic(lanes) {
		partitions := xslices.Map(ofTopic, func(lane soakcheck.Lane) kmsg.AlterPartitionAssignmentsRequestTopicPartition {
			return kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: lane.Partition, Replicas: replicas(lane)}
		})
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: partitions}}
		c.admin(req, reassignmentError, kerr.UnknownTopicOrPartition) // deleted in this round
	}
}

func reassignmentError(r kmsg.Response) int16 {
	resp := r.(*kmsg.AlterPartitionAssignmentsResponse)
	code := resp.ErrorCode
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			code = cmp.Or(code, p.ErrorCode)
		}
	}
	return code
}
