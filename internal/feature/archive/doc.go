// Package archive keeps a cluster's records, committed offsets, topic configs, ACLs and quotas in an object store, as one
// append-only log of commits. DESIGN.md describes the format.
//
// A [Writer] creates the next commit only if it is absent, which alone stores each record once through crashes and with several
// writers. [Archive.At] returns the [State] after a commit, a [Reader] finds the batches of that state, and [Archive.Check] follows
// the hashes. Package serve presents a Reader as a Kafka cluster.
package archive
