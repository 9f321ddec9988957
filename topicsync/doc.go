// Package topicsync creates a link's mirrors on the target, adds partitions to them, and offers their lanes for copying. Read
// pass.go first.
//
// A pass fetches both clusters' metadata, plans the changes (Plan is pure) and applies them. A topic that the link selects is
// "wanted". Its mirror is created with the source's partition count and explicit topic configs. To "offer" a lane is to hand
// it to [Lanes], once its target partition's leader responds. A mirror that existed and was deleted is "lost", and is
// recreated only at an operator's command (Remake). The package never shrinks or deletes a topic, and touches only the link's mirrors.
//
// A [Syncer] runs one pass at a time, in the goroutine that called Run or Once. Concurrent requests of a pass have all
// returned when it ends. It stores only its claims and which topics it created; a new Syncer learns everything else from the
// two clusters and from Options.Known.
//
// A [Keeper] runs separate passes for everything else, with one drift.Part for each kind: topic configs (package configs),
// ACLs (acl), quotas and SCRAM users (quota), and partition and replica counts ([Sizes]).
package topicsync
