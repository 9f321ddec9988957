package topicsync

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/topicsync/drift"
)

// ErrClusterChanged says that a cluster reports a different cluster id than before. It was replaced, so all earlier
// observations are invalid.
var ErrClusterChanged = errors.New("a different cluster now responds under this name")

// errTargetLost says that a mirror was deleted. Only Remake recreates it.
var errTargetLost = errors.New("the target topic existed and is gone; it is not recreated automatically")

// errTargetSmaller says that another client recreated a mirror with too few partitions. Only Remake grows it.
var errTargetSmaller = fmt.Errorf("%w: the topic that now has its name is a different one, with fewer partitions", errTargetLost)

// TopicError is a failed operation on one topic, with a remedy for the operator.
type TopicError struct {
	Op      string // create, grow, describe, read configs of, list end offsets of
	Topic   string // the name on Cluster
	Cluster string
	Hint    string // a command or configuration change; "" if none is known
	Err     error
}

// Error implements error.
func (e *TopicError) Error() string {
	s := fmt.Sprintf("%s topic %q on cluster %s: %v", e.Op, e.Topic, e.Cluster, e.Err)
	if e.Hint != "" {
		s += "; " + e.Hint
	}
	return s
}

// Unwrap returns the broker's error.
func (e *TopicError) Unwrap() error { return e.Err }

// topicError wraps a broker's error. operation is the ACL operation that the hint names after an authorization failure.
func topicError(op, topic, cluster, operation string, err error) *TopicError {
	return &TopicError{Op: op, Topic: topic, Cluster: cluster, Hint: hint(topic, operation, err), Err: err}
}

func hint(topic, operation string, err error) string {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return drift.Grant(operation, "--topic "+topic)
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return drift.Grant(operation, "--cluster")
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return "start more brokers on the target, or set the link's replication_factor"
	case errors.Is(err, kerr.InvalidTopicException):
		return "the target may have a topic whose name differs only in '.' and '_'; give the copy another name with topics.rename"
	}
	return ""
}
