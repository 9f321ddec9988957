// Package linktest is the rig of tests that run parts of a link in process: Lockstep's Kafka client and a state topic, on the
// clusters of kafkatest. It is apart from that package, which imports nothing of the product.
package linktest

import (
	"context"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// Dial returns a client with the default options, closed by t.Cleanup.
func Dial(t testing.TB, name string, c kafkatest.Target) *kafka.Cluster {
	t.Helper()
	return DialWith(t, config.Cluster{Name: name, Brokers: c.Brokers()}, kafka.Options{})
}

// DialWith is Dial with the test's own configuration and options.
func DialWith(t testing.TB, cfg config.Cluster, opts kafka.Options) *kafka.Cluster {
	t.Helper()
	c, err := kafka.Dial(cfg, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// State is one process's connection to the state topic of a link.
type State struct {
	Log  *statelog.Log
	View *offsetsync.View
}

// OpenState creates the state topic if the target lacks it. Give the view its tables, then call Follow.
func OpenState(t testing.TB, dst *kafka.Cluster, link string) State {
	t.Helper()
	log := statelog.New(dst, link, statelog.Options{Poll: 20 * time.Millisecond})
	t.Cleanup(log.Close)
	if err := log.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	return State{log, offsetsync.NewView(log)}
}

// Follow reads the state topic, and keeps reading it until the cleanups that are registered later have run.
func (s State) Follow(t testing.TB) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	wait := s.View.Start(ctx)
	t.Cleanup(func() {
		stop()
		_ = wait() // an error shows in CatchUp
	})
	s.CatchUp(t)
}

// CatchUp waits until the view has read all that was written.
func (s State) CatchUp(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Deadline(time.Minute))
	defer cancel()
	if err := s.View.Barrier(ctx); err != nil {
		t.Fatal(err)
	}
}

// Stored counts the records that were written to the state topic.
func (s State) Stored(t testing.TB, dst kafkatest.Target) (records int64) {
	t.Helper()
	for p := range int32(statelog.Partitions) {
		records += kafkatest.End(t, dst, s.Log.Topic(), p)
	}
	return records
}
