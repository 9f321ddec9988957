// Package failover plans and runs the switch from a link's source to its target, after an outage or on purpose. It needs
// neither the source nor a running node. Read steps.go first, then observe.go and verdict.go for the plan.
//
// A run is a list of idempotent steps ([Action]). The run is stored in the state topic before and after each step ([Journal]),
// so any machine with the configuration can resume it. A lease ([Hold]) lets only one process work on a link's runs at a time.
//
// The package owns the journal and the last known state of the source ([Sightings], [InventoryLog]). It relies on replicator
// to seal and end lanes, on checkpoint to commit offsets, and on topicsync to promote topics.
//
// Its own terms:
//   - The verdict is the list of findings that says whether a failover is safe.
//   - A wave is a failover of only some topics.
//   - A stop is the record in the state topic that makes nodes stop copying. A lane has ended once its final cursor is stored.
//   - A promotion prepares the target's topic configs, ACLs and quotas for clients.
//   - A base is the stored record of a group's last synced offset in one partition.
//   - A row (checkpoint.Row) is the planned commit for one group in one partition.
//   - A pipeline is a group that also produces. Its offsets are held back until its output is copied.
//   - An adopted copy is a mirror that another replicator began. Its holes are source records that it lacks.
package failover
