// Package standby opens the state that a link has stored on its target, and runs the operations that need no running service:
// queries, failover, failback, drills, verification, replica repair, and the plans of adoptions and refreshes. Reading the
// state and failing over also work without the source.
//
// Read state.go first: [State] bundles the tables of one state topic. [Offline] (offline means without a service) owns the
// Kafka clients and the goroutines that read state topics. [Runner] runs failovers on top of it.
//
// A stop is the record that keeps a link, or some topics, from copying until it is lifted. A wave is a failover of some
// topics. A base is group sync's record of an offset that it has committed. A slice is the part of a topic that a staging link copies.
package standby
