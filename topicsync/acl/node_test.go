package acl

import (
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/test/linktest"
)

// node is one process's journal on a link's state topic.
type node struct {
	*Journal
	linktest.State
}

func startNode(t *testing.T, dst *kafka.Cluster) node {
	t.Helper()
	state := linktest.OpenState(t, dst, "dr")
	journal := NewJournal(state.View, state.Log)
	state.Follow(t)
	return node{journal, state}
}
