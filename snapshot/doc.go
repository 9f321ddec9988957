// Package snapshot stores dated copies of a Kafka cluster's state other than records: committed offsets (positions, in its
// names), topics with their start and end offsets, topic configs (settings), ACLs, quotas and user names. Read snapshot.go first.
//
// [Take] reads a cluster into a [Snapshot], which is one JSON document. A [Store] holds snapshots in a directory or an object
// store, and detects damaged ones. [Compare] lists the differences between two. [Targets] and [Before.Undo] return the offsets
// that a restore should commit; checkpoint/reset plans and commits them. [Keeper] takes snapshots on a schedule.
//
// A part that could not be read is listed in [Snapshot.Missing] and is null in the document, so an empty part really was
// empty. The package knows no links and no service, and never reads a secret.
package snapshot
