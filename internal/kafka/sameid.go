package kafka

import (
	"fmt"
	"maps"
)

// SameIDError says that a source and a target report the same cluster id. Lockstep identifies clusters by that id.
type SameIDError struct{ Cause, Remedy string }

// Error implements error.
func (e *SameIDError) Error() string { return e.Cause + ": " + e.Remedy }

// ExplainSameID says what the metadata of all topics shows about two clusters with one id. Different brokers may also be two
// listeners of one cluster, and different topics two users.
func ExplainSameID(srcName, dstName string, src, dst Meta) *SameIDError {
	const check = "check the brokers of both in the configuration, and what the brokers advertise"
	differ := "brokers"
	if maps.Equal(src.Brokers, dst.Brokers) {
		if sameTopics(src, dst) {
			return &SameIDError{fmt.Sprintf("%s and %s are one and the same cluster (id %q)", srcName, dstName, src.ClusterID), check}
		}
		differ = "topics"
	}
	return &SameIDError{
		Cause: fmt.Sprintf("%s and %s share the cluster id %q, but list different %s", srcName, dstName, src.ClusterID, differ),
		Remedy: "if they are separate clusters, create the target again with an id of its own (CLUSTER_ID in a container, " +
			"or kafka-storage.sh format --cluster-id); otherwise " + check,
	}
}

// sameTopics needs only one topic in common, since others may be created or deleted between two requests.
func sameTopics(src, dst Meta) bool {
	for name, t := range src.Topics {
		if other, ok := dst.Topics[name]; ok && other.ID == t.ID {
			return true
		}
	}
	return len(src.Topics) == 0 && len(dst.Topics) == 0
}
