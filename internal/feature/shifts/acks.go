package shifts

import (
	"context"
	"fmt"
	"time"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

const kindAck = "shift-ack"

// View is the part of offsetsync.View that a Log needs.
type View interface {
	statelog.View
	Lane(model.Lane) (offsetsync.LaneState, bool)
}

// Log holds a link's acknowledgements. One covers all partitions of a topic and a shift of any size, since each transaction changes
// that. It ends when either topic is recreated, or with [Log.Expire].
type Log struct {
	view   View
	writer statelog.Writer
	acks   *statelog.Table[string, storedAck] // by source topic
}

type storedAck struct {
	model.ShiftAck
	Identity  model.Identity `json:"identity"`
	Partition int32          `json:"partition"` // one that was shifted; lower ones may not have started
	// Mapped says that the link mapped offsets then. The acknowledgement does not count while it preserves them.
	Mapped bool `json:"mapped,omitempty"`
}

// NewLog returns a Log that view fills. Call it before the view runs.
func NewLog(view View, writer statelog.Writer) *Log {
	l := &Log{view: view, writer: writer, acks: statelog.NewTable(statelog.Named(kindAck), statelog.Lenient[storedAck])}
	view.Handle(kindAck, l.acks.Read)
	return l
}

// Acknowledge executes a model.OrderAcknowledge. offsets is the result of CompareAny.
func (l *Log) Acknowledge(ctx context.Context, link config.Link, offsets *model.Offsets, o model.Order) ([]model.OrderStep, error) {
	does := "allow a failover with this and any later shift of the mirror"
	if !link.PreservesOffsets() {
		does = "stop warning of the Connect sinks that read it"
	}
	named, copied := xslices.SetOf(o.Topics), xslices.Set(offsets.Topics, func(t model.TopicOffsets) string { return t.Topic })
	for _, topic := range o.Topics {
		if !copied[topic] {
			return nil, fmt.Errorf("link %s copies no topic %s", link.Name, topic)
		}
	}
	var steps []model.OrderStep
	var changes []statelog.Change
	for _, t := range offsets.Topics {
		shifted := t.State == model.OffsetsShifted
		if wanted := named[t.Topic] || len(named) == 0 && shifted && t.Acknowledged == nil; !wanted {
			continue
		}
		step := model.OrderStep{Subject: link.Name + ":" + t.Topic, State: string(t.State), Does: does}
		if shifted {
			step.Done = !o.DryRun
			changes = append(changes, l.acks.Set(t.Topic, l.newAck(link, t, o)))
		} else {
			step.Refused = "its offsets are not shifted"
		}
		steps = append(steps, step)
	}
	if o.DryRun {
		return steps, nil
	}
	return steps, statelog.Commit(ctx, l.writer, l.view, "the acknowledgement", changes...)
}

func (l *Log) newAck(link config.Link, t model.TopicOffsets, o model.Order) storedAck {
	st, _ := l.view.Lane(model.Lane{Link: link.Name, Topic: t.Topic, Partition: Worst(t).Partition})
	return storedAck{ShiftAck: model.ShiftAck{By: o.By, Reason: o.Reason, At: time.Now().UTC().Truncate(time.Second)}, Identity: st.Opening.Identity,
		Partition: Worst(t).Partition, Mapped: !link.PreservesOffsets()}
}

// Expire removes the acknowledgements of topics that are equal again, recreated or gone. The view must have read the state topic.
func (l *Log) Expire(ctx context.Context, link string) error {
	var changes []statelog.Change
	for topic, ack := range l.acks.All() {
		if !l.needed(model.Lane{Link: link, Topic: topic}, ack) {
			changes = append(changes, l.acks.Delete(topic))
		}
	}
	return statelog.Commit(ctx, l.writer, l.view, "the end of acknowledgements", changes...)
}

// settledAfter is after how many equal offsets a lane that fills holes no longer counts as shifted.
const settledAfter = 10_000

// staysEqual is false for a shift that only passes through zero, as it does at each end of a backlog's markers.
func staysEqual(st offsetsync.LaneState) bool {
	s := st.Shift()
	return s.By == 0 && (st.Opening.Dense || st.Opening.Fills && (s.EqualFrom == 0 || st.Cursor.Dst-s.EqualFrom >= settledAfter))
}

func (l *Log) needed(id model.Lane, ack storedAck) bool {
	for ; ; id.Partition++ {
		st, started := l.view.Lane(id)
		switch {
		case !started && id.Partition >= ack.Partition:
			return false
		case started && !ack.Identity.Differs(st.Opening.Identity) && !staysEqual(st):
			return true
		}
	}
}
