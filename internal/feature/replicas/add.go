package replicas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

// Addition is the replicas that one topic gets.
type Addition struct {
	Topic string
	// Assign are the new replica lists by partition. A partition that is being reassigned is left alone.
	Assign map[int32][]int32
	// Brokers get new replicas, by Assign or by a reassignment in progress. Down are those of them that are down.
	Brokers, Down []int32
	// Unfinished says that a reassignment in progress keeps a partition from getting its replicas now.
	Unfinished bool
}

// Plan returns an Addition for each topic that has fewer replicas than want gives for it, or that is getting more. It changes nothing.
func Plan(ctx context.Context, c *kafka.Cluster, want map[string]int) (map[string]Addition, error) {
	moving, err := c.Reassignments(ctx)
	if err != nil {
		return nil, explain("list reassignments", c, err)
	}
	brokers, err := c.AllBrokers(ctx)
	if err != nil {
		return nil, err
	}
	meta, err := c.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	return plan(brokers, meta.Topics, moving, want), nil
}

func plan(brokers kafka.Brokers, topics map[string]kafka.TopicMeta, moving map[string]map[int32]kafka.Reassignment, want map[string]int) map[string]Addition {
	out, place := make(map[string]Addition), newPlacer(brokers, topics)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		a := Addition{Topic: name, Assign: make(map[int32][]int32)}
		for _, p := range topics[name].Parts {
			if r, ok := moving[name][p.Partition]; ok {
				if len(r.Adding) > len(r.Removing) {
					a.Brokers = append(a.Brokers, r.Adding...)
				}
				a.Unfinished = a.Unfinished || len(p.Replicas)-len(r.Removing) < want[name]
			} else if next := place.extend(p.Replicas, want[name]); len(next) > len(p.Replicas) {
				a.Assign[p.Partition], a.Brokers = next, append(a.Brokers, next[len(p.Replicas):]...)
			}
		}
		slices.Sort(a.Brokers)
		a.Brokers = slices.Compact(a.Brokers)
		a.Down = slices.DeleteFunc(brokers.Down(), func(id int32) bool { return !slices.Contains(a.Brokers, id) })
		if len(a.Brokers) > 0 || a.Unfinished {
			out[name] = a
		}
	}
	return out
}

// Start has the cluster add the replicas. It returns an error too if that cannot finish until a broker is back.
func (a Addition) Start(ctx context.Context, c *kafka.Cluster) error {
	var err error
	if len(a.Assign) > 0 {
		err = explain("reassign topic "+a.Topic, c, c.Reassign(ctx, a.Topic, a.Assign))
	}
	switch {
	case len(a.Down) > 0 && errors.Is(err, kerr.InvalidReplicaAssignment): // on ZooKeeper
		return fmt.Errorf("%s, so the cluster rejects the new replicas; run the command again when all brokers are up", kafka.BrokersAre(a.Down, "down"))
	case err != nil:
		return err
	case len(a.Down) > 0:
		return fmt.Errorf("the replicas are assigned, but %s; Kafka fills them when all brokers are up", kafka.BrokersAre(a.Down, "down"))
	case a.Unfinished:
		return errors.New("another reassignment of the topic is in progress; run the command again when it has finished")
	}
	return nil
}

const pollEvery = 500 * time.Millisecond

// Await waits until the topics have all their new replicas in sync, or ctx ends, and returns those that do not. It calls
// progress with the number of partitions left.
func Await(ctx context.Context, c *kafka.Cluster, topics []string, progress func(partitions int)) (left []string) {
	for left = slices.Clone(topics); len(left) > 0 && pause.For(ctx, pollEvery); {
		moving, err := c.Reassignments(ctx)
		if err != nil {
			continue // the controller may be moving
		}
		partitions := 0
		left = slices.DeleteFunc(left, func(topic string) bool {
			partitions += len(moving[topic])
			return len(moving[topic]) == 0
		})
		progress(partitions)
	}
	return left
}

// explain adds the remedy to an error of a request about reassignments.
func explain(op string, c *kafka.Cluster, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed): // ALTER implies DESCRIBE
		err = fmt.Errorf("%w; grant it: %s", err, grants.Hint("Alter", "--cluster"))
	case kafka.Unsupported(err), errors.Is(err, kerr.PolicyViolation):
		err = fmt.Errorf("%w; add the replicas with the cluster's own tools, or accept fewer with the link's replication_factor", err)
	}
	return fmt.Errorf("%s on cluster %s: %w", op, c.Name(), err)
}
