package checkpoint

import "lockstep/internal/statelog"

// The first parts of keys in the state topic. A group has separate records for each topic, and its bases in a topic with very
// many partitions are split further, so that a large group does not exceed the record size limit.
const (
	kindBase    = "group"   // group/<group>/<topic>, group/<group>/<topic>/<slice>
	kindHistory = "history" // history/<group>/<topic>/<slot>
)

// recordVersion is the version of both kinds. A field may be added without a new version if readers that ignore it stay correct.
const recordVersion = 1

// partitionOf returns the partition of the state topic that holds all of a group's records.
func partitionOf(group string) int32 { return statelog.PartitionOf(group, 0) }
