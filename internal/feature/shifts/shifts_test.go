package shifts

import (
	"context"
	"testing"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// stateTopic holds the lanes of the topic orders, and reads back each write at once.
type stateTopic struct {
	lanes []offsetsync.LaneState
	read  func(statelog.Entry) error
}

func (s *stateTopic) Handle(_ string, fn func(statelog.Entry) error)    { s.read = fn }
func (s *stateTopic) Barrier(context.Context) error                     { return nil }
func (s *stateTopic) Put(_ context.Context, es ...statelog.Entry) error { return s.read(es[0]) }

func (s *stateTopic) Lane(id model.Lane) (offsetsync.LaneState, bool) {
	if int(id.Partition) >= len(s.lanes) {
		return offsetsync.LaneState{}, false
	}
	return s.lanes[id.Partition], true
}

// lanes returns one lane for each shift. Without a cause they are dense.
func lanes(mirror byte, cause model.ShiftCause, by ...int64) (out []offsetsync.LaneState) {
	for _, n := range by {
		out = append(out, offsetsync.LaneState{Cursor: model.Cursor{Src: 100, Dst: 100 + n},
			Opening: offsetsync.Opening{Dense: cause == "", ShiftCause: cause, Identity: model.Identity{DstTopic: "orders", Dst: model.TopicID{mirror}}}})
	}
	return out
}

// compare has orders with two partitions, of which the first has the reason.
func compare(t *testing.T, l *Log, reason model.Reason) *model.Offsets {
	t.Helper()
	return l.Compare(link(t, "preserve"), map[string]int{"orders": 2, "excluded": 1}, map[model.Lane]Observed{{Link: "dr", Topic: "orders"}: {Reason: reason}})
}

func link(t *testing.T, offsets string) config.Link {
	t.Helper()
	c, err := config.Load(config.Source{Text: []byte("clusters: {a: {brokers: ['a:9092']}, b: {brokers: ['b:9092']}}\n" +
		"links: [{name: dr, source: a, target: b, topics: {include: [orders]}, offsets: " + offsets + "}]\n")})
	if err != nil {
		t.Fatal(err)
	}
	return c.Links[0]
}

func TestCompare_States(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lanes  []offsetsync.LaneState
		reason model.Reason
		want   string
	}{
		{lanes(1, "", 0, 0), "", "equal"},
		{lanes(1, "", 0), "", "pending in 1 partition"},
		{nil, model.ReasonPadding, "pending in 2 partitions"},
		{lanes(1, "", 0, 0), model.ReasonTargetLost, "pending in 1 partition"},
		{lanes(1, model.ShiftSeal, 1), "", "shifted by +1 in partition 0 (seal)"},
		{lanes(1, model.ShiftGap, 9, -2), "", "shifted by up to -2 in 2 partitions (gap)"},
		{append(lanes(1, model.ShiftGap, -9), lanes(1, model.ShiftHoles, -2)...), "", "shifted by up to -9 in 2 partitions (holes)"},
		{lanes(1, model.ShiftGap, 1, 1), model.ReasonSourceDeleted, ""},
	} {
		s := &stateTopic{lanes: c.lanes}
		got := ""
		for _, topic := range compare(t, NewLog(s, s), c.reason).Topics {
			got += topic.Detail
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAcknowledge_LastsUntilTheMirrorIsEqualOrNew(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		between []offsetsync.LaneState
		mirror  byte
		want    int
	}{
		"the shift changes":           {lanes(1, model.ShiftHoles, -7, 3), 1, 1},
		"it passes through zero":      {lanes(1, model.ShiftHoles, 0, 0), 1, 1},
		"equal again":                 {lanes(1, "", 0, 0), 1, 0},
		"padded again, without an id": {nil, 0, 0},
		"recreated unnoticed":         {lanes(1, model.ShiftHoles, -1, 0), 2, 0},
	} {
		s := &stateTopic{lanes: lanes(1, model.ShiftHoles, -1, 0)}
		l := NewLog(s, s)
		if _, err := l.Acknowledge(t.Context(), link(t, "preserve"), compare(t, l, ""), model.Order{}); err != nil {
			t.Fatal(err)
		}
		s.lanes = c.between
		if err := l.Expire(t.Context(), "dr"); err != nil {
			t.Fatal(err)
		}
		s.lanes = lanes(c.mirror, model.ShiftHoles, -20, -30)
		if got := compare(t, l, ""); got.Acknowledged != c.want || got.Shifted != 1-c.want {
			t.Errorf("%s: %s", name, Summary(got))
		}
	}
}

func TestAcknowledge_WithMappedOffsetsAllowsNoShiftOfPreservedOnes(t *testing.T) {
	t.Parallel()
	s := &stateTopic{lanes: lanes(1, model.ShiftMapped, -5, 0)}
	l, mapping, partitions := NewLog(s, s), link(t, "map"), map[string]int{"orders": 2}
	if _, err := l.Acknowledge(t.Context(), mapping, l.CompareAny(mapping, partitions, nil), model.Order{}); err != nil {
		t.Fatal(err)
	}
	if mapped, preserved := l.CompareAny(mapping, partitions, nil), compare(t, l, ""); mapped.Acknowledged != 1 || preserved.Shifted != 1 {
		t.Errorf("with map: %s; with preserve: %s", Summary(mapped), Summary(preserved))
	}
}

func TestLog_ReadsTheStoredFormat(t *testing.T) {
	t.Parallel()
	s := &stateTopic{lanes: lanes(1, model.ShiftHoles, -1, 0)}
	l := NewLog(s, s)
	err := s.read(statelog.Entry{Key: "shift-ack/orders", Value: []byte(`{"v":1,"by":"ada","reason":"","at":"2027-01-01T00:00:00Z",` +
		`"identity":{"dst_topic":"orders","dst_id":"01000000000000000000000000000000"},"partition":0}`)})
	if ack := compare(t, l, "").Topics[0].Acknowledged; err != nil || ack == nil || ack.By != "ada" {
		t.Errorf("got %+v, %v", ack, err)
	}
}
