package repartition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

var errNoMirror = errors.New("the mirror or one of its partitions is not there yet")

// Refresh empties a topic's mirror, or has it created again, and copies from the start. A compacted mirror must accept DeleteRecords.
func (c *Copier) Refresh(ctx context.Context, name string) error {
	remade := false
	for retry := (pause.Backoff{First: 100 * time.Millisecond, Max: time.Second}); ; {
		err := c.tryRefresh(ctx, name)
		if errors.Is(err, errNoMirror) && !remade {
			c.Remake(name)
			remade = true
		}
		// The partitions' leaders learn of a changed cleanup.policy a moment later.
		if !errors.Is(err, errNoMirror) && !errors.Is(err, kerr.PolicyViolation) || !retry.Wait(ctx) {
			return err
		}
	}
}

func (c *Copier) tryRefresh(ctx context.Context, name string) error {
	c.control.Lock()
	defer c.control.Unlock()
	t := c.find(name)
	switch {
	case t == nil:
		return errors.New("this node no longer copies the topic")
	case t.gone == model.ReasonTargetLost:
		return errNoMirror
	case t.gone != model.ReasonNone:
		return t.goneError()
	}
	t.halt()
	err := t.checkOffered(ctx)
	if err == nil {
		err = t.empty(ctx)
	}
	if err == nil && !c.Config().Repartitions(name) {
		return t.handToLanes(ctx)
	}
	if err == nil {
		err = t.begin(ctx, false)
	}
	if err != nil {
		t.startAgain()
		return err
	}
	t.start()
	return nil
}

// checkOffered fails until the leaders of all partitions of a new mirror have responded to topic sync.
func (t *topic) checkOffered(ctx context.Context) error {
	if err := t.addPartitions(ctx); err != nil {
		return err
	}
	for _, p := range t.partitions {
		if p.ready == nil {
			return errNoMirror
		}
	}
	return nil
}

func (t *topic) handToLanes(ctx context.Context) error {
	if err := t.Journal.Forget(ctx, t.name); err != nil {
		t.start()
		return err
	}
	var ready []topicsync.Ready
	for _, n := range t.numbers() {
		r := *t.partitions[n].ready
		r.BornAfterStart, r.Chosen = false, true // so that start applies
		ready = append(ready, r)
	}
	t.remove(t.name)
	return t.ToLanes(ctx, ready)
}

// mirrorEnds returns the end offsets of the mirror's partitions that hold records.
func (t *topic) mirrorEnds(ctx context.Context) (map[kafka.Part]int64, error) {
	meta, err := t.Target.Metadata(ctx, t.identity.DstTopic)
	mirror := meta.Topics[t.identity.DstTopic]
	if errors.Is(mirror.Err, kerr.UnknownTopicOrPartition) || mirror.ID.Differs(t.identity.Dst) {
		return nil, errNoMirror
	}
	if err := errors.Join(err, mirror.Err); err != nil {
		return nil, fmt.Errorf("describe target topic %s: %w", t.identity.DstTopic, err)
	}
	out := make(map[kafka.Part]int64)
	for _, s := range logscan.Spans(ctx, t.Target, logscan.PartsOf(mirror), false) {
		if s.Err != nil {
			return nil, fmt.Errorf("list the offsets of %s on the target: %w", s.Part, s.Err)
		}
		if s.End > s.Start {
			out[s.Part] = s.End
		}
	}
	return out, nil
}

func (t *topic) empty(ctx context.Context) error {
	ends, err := t.mirrorEnds(ctx)
	if err != nil || len(ends) == 0 {
		return err
	}
	for p, deleted := range t.Target.DeleteRecords(ctx, ends) {
		if deleted.Err != nil {
			return fmt.Errorf("delete the records of %s: %w", p, deleted.Err)
		}
	}
	return nil
}

// Retry starts a topic again, after the target has rejected its records.
func (c *Copier) Retry(name string) {
	c.control.Lock()
	defer c.control.Unlock()
	if t := c.find(name); t != nil {
		t.halt()
		t.start()
	}
}
