package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// linkEnv is what the tasks of a link share. A task embeds it, and holds its own state.
type linkEnv struct {
	standby.State
	cfg       config.Link // at the link's start
	log       *slog.Logger
	clusters  map[string]config.Cluster // of the configuration, at the link's start
	node      string                    // this node's id
	src       *kafka.Cluster
	dstID     string // the target's cluster id, set by startCheck
	manager   *replicator.Manager
	placement placement
	selection atomic.Pointer[config.Link] // as last reloaded, with the sinks that were found
	ready     atomic.Bool                 // the first pass over the topics is done
}

// selects returns a topic's name on the target, and whether the link selects the topic.
func (e *linkEnv) selects(topic string) (dst string, ok bool) {
	cfg := e.selection.Load()
	ok, _ = cfg.Selects(topic)
	return cfg.TargetTopic(topic), ok
}

// state returns the state of the link and of its topics.
func (e *linkEnv) state() linkstate.State { return e.LinkState(*e.selection.Load()) }

func (e *linkEnv) waveTopics() ownership.Moved { return e.state().WaveTopics() }

// owned reports whether this instance has claimed the link.
func (e *linkEnv) owned() bool {
	select {
	case <-e.manager.Owned():
		return true
	default:
		return false
	}
}

// startWait is how long a request waits for a link that is starting, as it does after each election.
const startWait = 2 * time.Second

// startPollEvery is how often such a request checks the link.
const startPollEvery = 50 * time.Millisecond

// waitUntilStarted returns an error unless this instance owns the link and has started it within startWait, as operators' commands require.
func (e *linkEnv) waitUntilStarted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for {
		err := e.checkStarted()
		if err == nil || !pause.For(ctx, startPollEvery) {
			return err
		}
	}
}

func (e *linkEnv) checkStarted() error {
	if !e.owned() {
		return errors.New("this instance does not own the link, or not yet")
	}
	if !e.ready.Load() {
		return errors.New("the link has not started yet")
	}
	return nil
}

var errOtherSource = errors.New("the link copied from another cluster")

// sameSource checks that the source is reachable and has the cluster id that the link has copied from.
func (e *linkEnv) sameSource(ctx context.Context) error {
	id, err := e.src.ID(ctx)
	if err != nil {
		return err
	}
	if claim, ok := e.View.Claim(); ok && claim.SourceCluster != "" && claim.SourceCluster != id {
		return fmt.Errorf("cluster %s has id %s, but %w with id %s", e.src.Name(), id, errOtherSource, claim.SourceCluster)
	}
	return nil
}

func (e *linkEnv) sourceWithin(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return e.sameSource(ctx)
}

// holdsGroups returns why group sync is suspended, if it is: the source was replaced, or the link is paused or superseded.
func (e *linkEnv) holdsGroups() (h checkpoint.Hold) {
	if r, _ := e.manager.Replaced(); r != nil {
		h.Source = r.Detail
	}
	for _, p := range e.View.Pauses() {
		if p.Topic == "" {
			h.Writes = fmt.Sprintf("the link is paused by %s since %s", p.By, p.At.UTC().Format(time.RFC3339))
		}
	}
	if err := e.manager.Superseded(); err != nil {
		h.Writes = err.Error()
	}
	return h
}

// holdsSettings returns why the link must not change the target, or "": the link is paused or superseded, or its source was replaced.
func (e *linkEnv) holdsSettings() string {
	h := e.holdsGroups()
	return cmp.Or(h.Writes, h.Source)
}

// holdsTopic says why a topic may not be written now, and what ends that; or "".
func (e *linkEnv) holdsTopic(topic string) (why string, remedy model.Advice) {
	if r, _ := e.manager.Replaced(); r != nil {
		return r.Detail, model.LaneAdvice(model.ReasonSourceReplaced, model.Lane{Link: e.cfg.Name}, 0)
	}
	for _, p := range e.View.Pauses() {
		if p.Topic == topic {
			return fmt.Sprintf("the topic is paused by %s since %s", p.By, p.At.UTC().Format(time.RFC3339)), p.Advice(e.cfg.Name)
		}
	}
	return e.holdsSettings(), nil
}
