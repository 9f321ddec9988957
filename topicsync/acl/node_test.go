package acl

import (
	"testing"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// node is one process's journal on a link's state topic.
type node struct {
	*Journal
	log  *statelog.Log
	view *offsetsync.View
}

// startNode follows the state topic on dst until the test ends.
func startNode(t *testing.T, dst *kafka.Cluster) node {
	t.Helper()
	n := node{log: statelog.New(dst, "dr", statelog.Options{Poll: 20 * time.Millisecond})}
	t.Cleanup(n.log.Close)
	if err := n.log.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.view = offsetsync.NewView(n.log)
	n.Journal = NewJournal(n.view, n.log)
	wait := n.view.Start(t.Context())
	t.Cleanup(func() { _ = wait() })
	n.catchUp(t)
	return n
}

// catchUp waits until the node has read the whole state topic.
func (n node) catchUp(t *testing.T) {
	t.Helper()
	if err := n.view.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// stored counts the records that were written to the state topic.
func (n node) stored(t *testing.T, dst kafkatest.Target) (records int64) {
	t.Helper()
	for p := range int32(statelog.Partitions) {
		records += kafkatest.End(t, dst, n.log.Topic(), p)
	}
	return records
}
