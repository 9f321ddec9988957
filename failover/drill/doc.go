// Package drill rehearses a failover without disturbing the running link. Read run.go first: it lists the checks.
//
// A drill translates every group's committed offsets, compares the records around them on both clusters, consumes on the
// target with copies of groups, writes to and seals a scratch topic, dry-runs the promotion, measures the lag and estimates a
// failover's duration. A copy of a group is a temporary group on the target with the translated offsets of a real one.
//
// The package owns the scratch topic, the copies of groups, and the reports in the state topic ([Reports]). Topic and group
// names contain the drill's start time, so a later drill can delete those of a killed one.
//
// The checks do their I/O through [Observer], which only reads, and [Trials], which writes only to the drill's own topics and
// groups. [Sides] implements both on real clusters. A read pauses between fetches, to leave the brokers' capacity to the link.
//
// Every check ends as ok, warning, failed or "could not be run", which never counts as ok. Run starts goroutines only for
// copies of groups, and waits for them.
package drill
