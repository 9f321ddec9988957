// Package pending keeps a link's transactions whole. The leader reads the transactional partitions a second time, appends their
// batches to the pending topic on the target, and stores cuts in the state topic. Lanes send a transactional batch only below its
// partition's limit in the newest cut, and a failover takes the rest of that cut from the pending topic.
//
// DESIGN.md has the rules and their reasons. Read cut.go first, then keeper.go and search.go; rest.go is the failover's side.
package pending
