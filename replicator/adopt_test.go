package replicator

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// matchOf is the match of a target that holds the source's first n records.
func matchOf(n int64) (Match, error) {
	m := offsetsync.NewMap(0, 0)
	return Match{Match: model.Match{ResumeAt: n, TargetEnd: n}, Map: m}, m.Append(model.Span{N: n})
}

// preparedAs matches every lane with run.
func preparedAs(run func(context.Context) (Match, error)) func(context.Context, []MatchRequest) []PreparedMatch {
	return func(_ context.Context, reqs []MatchRequest) (out []PreparedMatch) {
		for range reqs {
			out = append(out, PreparedMatch{Run: run})
		}
		return out
	}
}

// copiedByAnother returns a topic of 40 records, of which the target holds the first n.
func (r *rig) copiedByAnother(src, dst kafkatest.Target, n int) string {
	topic := r.topic(1, nil)
	kafkatest.Produce(r.t, src, topic, 0, kafkatest.Records(40, 1))
	kafkatest.Produce(r.t, dst, topic, 0, kafkatest.Records(40, 1)[:n])
	return topic
}

//lockstep:race
func TestMatch_WriteAfterTheMatchIsNoticed(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		run := func(context.Context) (Match, error) { return matchOf(29) }
		r := newRig(t, src, dst, func(o *Options) { o.Adopting.Prepare = preparedAs(run) })
		topic := r.copiedByAnother(src, dst, 30)
		r.offer(topic)
		r.stopsAs(topic, 0, model.ReasonNotEmpty)
		steps := r.order(model.Order{Kind: model.OrderAdopt, Topics: []string{topic}, Match: true})
		if len(steps) != 1 || steps[0].Done || !strings.Contains(steps[0].Error, "another producer wrote") {
			t.Fatalf("steps %+v", steps)
		}
		r.stopsAs(topic, 0, model.ReasonNotEmpty)
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 30 {
			t.Errorf("the target holds %d records, want the 30 that it had", n)
		}
	})
}

//lockstep:race
func TestMatch_OutlastsItsOrderAndIsNotRepeated(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	var runs atomic.Int32
	finish := make(chan struct{})
	short, endOrder := context.WithCancel(t.Context())
	defer endOrder()
	run := func(ctx context.Context) (Match, error) {
		runs.Add(1)
		endOrder()
		select {
		case <-finish:
		case <-ctx.Done():
			return Match{}, ctx.Err()
		}
		m, err := matchOf(30)
		m.Notes = []model.MatchNote{{Kind: model.NoteMissing, Source: [2]int64{3, 5}}}
		return m, err
	}
	r := newRig(t, src, dst, func(o *Options) { o.Adopting.Prepare = preparedAs(run) })
	topic := r.copiedByAnother(src, dst, 30)
	r.offer(topic)
	r.stopsAs(topic, 0, model.ReasonNotEmpty)
	order := model.Order{Kind: model.OrderAdopt, Topics: []string{topic}, Match: true}
	if steps, err := r.m.Order(short, order); err != nil || !steps[0].Matching || steps[0].Done {
		t.Fatalf("steps %+v, %v", steps, err)
	}
	close(finish)
	r.does(order)
	r.copied(topic, 0)
	r.equal(topic, kafkatest.CompareOptions{})
	if gaps := r.m.view.Gaps(); runs.Load() != 1 || len(gaps) != 1 || gaps[0].From != 3 || gaps[0].To != 5 {
		t.Errorf("%d matches, gaps %+v", runs.Load(), gaps)
	}
}

//lockstep:race
func TestMatch_DelaysNoOtherLane(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	endless := func(ctx context.Context) (Match, error) { <-ctx.Done(); return Match{}, ctx.Err() }
	r := newRig(t, src, dst, func(o *Options) { o.Adopting = Adopting{Prepare: preparedAs(endless), Automatic: true} })
	occupied, empty := r.copiedByAnother(src, dst, 30), r.topic(1, nil)
	r.offer(occupied)
	r.produce(empty, 0, 10)
	r.offer(empty)
	r.copied(empty, 0)
	kafkatest.Eventually(t, orderPatience, func() (bool, string) {
		s := r.m.lane(r.id(occupied, 0)).status(time.Now())
		return s.State == model.StateOpening && s.Detail == comparingRecords, fmt.Sprintf("%+v", s)
	})
}
