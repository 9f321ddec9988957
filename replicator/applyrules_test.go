package replicator

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/recovery"
)

// evenOnly keeps the records of topic orders whose n is even, and removes their secret.
func evenOnly(t *testing.T, onError string) *rules.Set {
	t.Helper()
	set, err := rules.New(config.Link{Rules: []config.Rule{{Topics: []string{"orders"}, Format: "json", Keep: "int(value.n) % 2 == 0", OnError: onError,
		Allow: []string{"key as any", "value as any", "headers as any"}, Mask: []config.Mask{{Field: "value.secret", With: "remove"}}}}}, rules.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func numbered(from, to int) (values []string) {
	for n := from; n < to; n++ {
		values = append(values, fmt.Sprintf(`{"n":%d,"secret":"hidden"}`, n))
	}
	return values
}

// newRuledLane is newOpenLane under rules.
func newRuledLane(t *testing.T, set *rules.Set) (*lane, *sender) {
	t.Helper()
	_, l, s := newOpenLane(t)
	l.rules = l.rules.withRulesLocked(chooseRules(set, "orders", false))
	return l, s
}

// feedValues prepares one chunk from source offset 100 on, with a batch for each list of values.
func feedValues(t *testing.T, l *lane, batches ...[]string) {
	t.Helper()
	var raw []byte
	next := int64(100)
	for _, values := range batches {
		rs := make([]batch.Record, len(values))
		for i, v := range values {
			rs[i] = batch.Record{Offset: next + int64(i), Timestamp: l.m.now().UnixMilli(), Value: []byte(v)}
		}
		built, err := l.m.codecs.Encode(rs, batch.CodecNone, 0)
		if err != nil {
			t.Fatal(err)
		}
		binary.BigEndian.PutUint64(built[0].Bytes, uint64(next))
		raw, next = append(raw, built[0].Bytes...), next+int64(len(rs))
	}
	l.accept(chunk{gen: l.gen, from: 100, raw: raw, buf: newBuffer(l.m.budget, int64(len(raw))), at: l.m.now()})
	for l.m.preparers.prepareNext(l) {
	}
}

// sentValues acknowledges whatever the lane sends, and returns the values of each batch.
func sentValues(t *testing.T, l *lane, s *sender) (sent [][]string) {
	t.Helper()
	if p := l.takePlan(); len(p.jumps) > 0 {
		l.planStored(p)
	}
	for o := takeMerged(l, s); o != nil; o = takeMerged(l, s) {
		var values []string
		if err := l.m.codecs.Decode(o.raw, func(r batch.Record) error { values = append(values, string(r.Value)); return nil }); err != nil {
			t.Fatal(err)
		}
		sent = append(sent, values)
		l.settle(o, l.landing.cursor.Dst, nil)
	}
	return sent
}

//lockstep:race
func TestRules_WhatALaneSends(t *testing.T) {
	t.Parallel()
	const n0, n2, n4 = `{"n":0}`, `{"n":2}`, `{"n":4}`
	large := `{"n":2,"text":"` + strings.Repeat("x", 200) + `"}`
	for name, c := range map[string]struct {
		batches [][]string
		change  func(*lane)
		want    [][]string
		next    int64
		reason  model.Reason
	}{
		"small batches become one": {batches: slices.Collect(slices.Chunk(numbered(0, 6), 1)), want: [][]string{{n0, n2, n4}}, next: 106},
		"all are filtered":         {batches: [][]string{numbered(1, 2), numbered(3, 4)}, next: 102},
		"one by one": {batches: [][]string{numbered(0, 3), numbered(3, 6)}, change: func(l *lane) { l.prepare.singlyTo = 103 },
			want: [][]string{{n0}, {n2}, {n4}}, next: 106},
		"unreadable": {batches: [][]string{numbered(0, 2), {n2, `{"n":3}`, "hidden", n4}}, want: [][]string{{n0, n2}}, next: 104, reason: model.ReasonUnreadable},
		"too large, before an unreadable one": {batches: [][]string{numbered(0, 2), {large}, {n4, "hidden"}}, change: withoutMerging,
			want: [][]string{{n0}}, next: 101, reason: model.ReasonTooLarge},
		"too large, at the end of the chunk": {batches: [][]string{numbered(0, 2), {large}, {n4}}, change: withoutMerging,
			want: [][]string{{n0}}, next: 101, reason: model.ReasonTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, s := newRuledLane(t, evenOnly(t, "stop"))
			if c.change != nil {
				c.change(l)
			}
			feedValues(t, l, c.batches...)
			if sent := sentValues(t, l, s); !slices.EqualFunc(sent, c.want, slices.Equal) {
				t.Errorf("sent %q, want %q", sent, c.want)
			}
			if got := l.status(l.m.now()); got.Cursor.Src != c.next || got.Reason != c.reason || strings.Contains(got.Detail, "hidden") {
				t.Errorf("the lane is at %d, %s %s: %s", got.Cursor.Src, got.State, got.Reason, got.Detail)
			}
			if l.load.buffered != 0 || l.m.budget.Used() != 0 {
				t.Errorf("the lane holds %d bytes, the budget %d", l.load.buffered, l.m.budget.Used())
			}
		})
	}
}

func TestRules_RecordsThatAreFetchedAgainCountOnce(t *testing.T) {
	t.Parallel()
	l, _ := newRuledLane(t, evenOnly(t, "drop"))
	for n := range uint64(2) {
		l.begin(offsetsync.Opening{N: 2 + n, Term: testTerm, Origin: model.Cursor{Src: 100, SrcEpoch: -1}})
		feedValues(t, l, append(numbered(0, 6), "hidden"))
	}
	want := model.RuleStatus{Filtered: 3, Dropped: 1, Masks: model.MaskCounts{{Mask: "value.secret", Checked: 3, Matched: 3}}}
	if got := *l.status(l.m.now()).Rules; !reflect.DeepEqual(got, want) {
		t.Errorf("counted %+v", got)
	}
}

// registry fakes a schema registry without a cache: each id takes a request.
type registry struct {
	down  atomic.Bool
	panic bool
}

func (*registry) Rewrites(string) rules.Rewrites { return rules.Rewrites{Value: true} }

func (r *registry) Target(ctx context.Context, _ string, id int32) (int32, error) {
	if r.panic {
		panic("hidden")
	}
	if r.down.Load() {
		return 0, errors.New("connection refused")
	}
	return id + 1, ctx.Err()
}

func rewriting(t *testing.T, r *registry) *rules.Set {
	t.Helper()
	set, err := rules.New(config.Link{}, rules.Options{IDs: r})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

//lockstep:race
func TestRules_LaneWaitsForTheRegistryWithoutAPreparer(t *testing.T) {
	t.Parallel()
	r := new(registry)
	r.down.Store(true)
	l, s := newRuledLane(t, rewriting(t, r))
	feedValues(t, l, []string{"before", "\x00\x00\x00\x00\x01a", "after"}) // returns although the registry is down
	if sent := sentValues(t, l, s); len(sent) != 1 || !slices.Equal(sent[0], []string{"before"}) {
		t.Fatalf("sent %q while the registry is down", sent)
	}
	kafkatest.Eventually(t, fakePatience, func() (bool, string) {
		l.checkOverdue(l.m.now().Add(time.Minute))
		got := l.status(l.m.now())
		return got.State == model.StateRetrying && got.Reason == model.ReasonRegistry && strings.Contains(got.Detail, "offset 101"), fmt.Sprintf("%+v", got)
	})
	r.down.Store(false)
	kafkatest.Eventually(t, fakePatience, func() (bool, string) { return l.m.preparers.prepareNext(l), "the chunk still waits" })
	if sent := sentValues(t, l, s); len(sent) != 1 || !slices.Equal(sent[0], []string{"\x00\x00\x00\x00\x02a", "after"}) {
		t.Errorf("sent %q afterwards", sent)
	}
	if got := l.status(l.m.now()); got.State != model.StateCopying || got.Cursor.Src != 103 || l.m.budget.Used() != 0 {
		t.Errorf("%d bytes are held by %+v", l.m.budget.Used(), got)
	}
}

//lockstep:race
func TestRules_PanicShowsNoContent(t *testing.T) {
	t.Parallel()
	l, _ := newRuledLane(t, rewriting(t, &registry{panic: true}))
	feedValues(t, l, []string{"\x00\x00\x00\x00\x01a"})
	if got := l.status(l.m.now()); got.Reason != model.ReasonInternal || strings.Contains(got.Detail, "hidden") {
		t.Errorf("the lane is %s %s: %s", got.State, got.Reason, got.Detail)
	}
}

func TestRules_ComparisonsApplyThem(t *testing.T) {
	t.Parallel()
	set := evenOnly(t, "stop")
	f := newFakes(t, 1, func(o *Options) { o.Tuning.Rules = set })
	write := func(c kafkatest.Target, topic string, values []string) {
		var rs []*kgo.Record
		for _, v := range values {
			rs = append(rs, &kgo.Record{Value: []byte(v)})
		}
		kafkatest.Produce(t, c, topic, 0, rs)
	}
	write(f.src, f.topic, numbered(0, 5))
	f.copied(0)
	f.m.Flush(t.Context())
	if err := f.m.view.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	st, _ := f.m.view.Lane(f.lane(0))
	compare := func(set *rules.Set) Comparison {
		return CompareSources(t.Context(), f.m.opt.Source, f.m.opt.Target, []Copy{CopyOf(f.lane(0), st).Under(set)})[0]
	}
	if got := compare(set); got.matched == nil {
		t.Errorf("under the same rules: %+v", got)
	}
	for _, other := range []*rules.Set{nil, evenOnly(t, "drop")} {
		if got := compare(other); got != (Comparison{}) {
			t.Errorf("under other rules: %+v", got)
		}
	}
	// The same offset map over the records of another topic simulates a recreated topic.
	other := kafkatest.Topic(t, f.src)
	write(f.src, other, numbered(2, 7))
	c := CopyOf(f.lane(0), st)
	under := recovery.RulesOf(set, f.topic, st.Map)
	c.Src.Topic = other
	if same, compared, err := (recovery.Comparer{Src: f.m.src, Dst: f.m.dst, Codecs: f.m.codecs, From: c.Src, To: c.Dst, Rules: under}).Same(t.Context(), 4, 2); same || !compared || err != nil {
		t.Errorf("another record: same %v, compared %v, %v", same, compared, err)
	}
	c.Src.Topic = f.topic
	for _, set := range []*rules.Set{set, nil} {
		if got, err := CommonUnder(t.Context(), set, f.m.opt.Source, f.m.opt.Target, f.m.codecs, c.Src, c.Dst, st, 0, 5); got != 5 || err != nil {
			t.Errorf("common up to %d, %v", got, err)
		}
	}
}

//lockstep:race
func TestRules_TopicThatLosesItsRuleStopsAndResumes(t *testing.T) {
	t.Parallel()
	set := evenOnly(t, "drop")
	f := newFakes(t, 1, func(o *Options) { o.Tuning.Rules = set })
	f.await(0, func(s model.LaneStatus) bool { return s.State == model.StateCopying })
	without, err := rules.New(config.Link{Rules: []config.Rule{{Topics: []string{"other"}, Format: "json"}}}, rules.Options{})
	if err != nil {
		t.Fatal(err)
	}
	f.m.SetRules(without)
	f.produce(0, 3)
	if s := f.stopped(0, model.ReasonRules); s.Cursor.Src != 0 {
		t.Errorf("the lane went on to source offset %d", s.Cursor.Src)
	}
	f.m.SetRules(set)
	f.copied(0)
}

//lockstep:race
func TestRules_LaneCopiesNothingWhileCompactionIsUnknown(t *testing.T) {
	t.Parallel()
	f := newFakes(t, 1, nil)
	f.await(0, func(s model.LaneStatus) bool { return s.State == model.StateCopying })
	var allowed atomic.Bool
	f.src.ControlKey(int16(kmsg.DescribeConfigs), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.src.KeepControl()
		req := r.(*kmsg.DescribeConfigsRequest)
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, asked := range req.Resources {
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName,
				ErrorCode: kerr.TopicAuthorizationFailed.Code})
		}
		return resp, nil, !allowed.Load()
	})
	f.m.SetRules(evenOnly(t, "drop"))
	f.produce(0, 3)
	s := f.await(0, func(s model.LaneStatus) bool {
		f.m.lane(s.Lane).checkOverdue(time.Now().Add(time.Minute))
		return s.Reason == model.ReasonNotAuthorized
	})
	if s.State != model.StateRetrying || s.Cursor.Src != 0 || !strings.Contains(s.Detail, "DESCRIBE_CONFIGS") {
		t.Errorf("the lane is %s at source offset %d: %s", s.State, s.Cursor.Src, s.Detail)
	}
	allowed.Store(true)
	f.copied(0)
}
