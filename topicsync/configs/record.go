package configs

import (
	"cmp"
	"context"
	"maps"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Record is what the state topic holds of one source topic's copy.
type Record struct {
	V int `json:"v"`
	// N grows with each record of a topic: one that is read late does not take the place of a newer one.
	N int64 `json:"n"`
	// Dst and DstID are the topic on the target. A topic of another id is another one: nothing of it was written by lockstep.
	Dst   string        `json:"dst"`
	DstID model.TopicID `json:"dst_id"`
	// Made says that lockstep created it, or that an operator has handed it over; see drift.Order.Trim.
	Made bool `json:"made,omitempty"`
	// Returned says that it is the former source, and was in sync at the failback: its retention is synced also when that shortens it.
	Returned bool `json:"returned,omitempty"`
	// Others are the configs that other clients had set on it when it was promoted; nil while it is a mirror.
	Others map[string]string `json:"others,omitzero"`
	// Intent are the settings of a topic that is about to be created; nil when none is.
	Intent map[string]string `json:"intent"`
	// Written are the settings that lockstep wrote, or took over at a failback.
	Written map[string]Base `json:"written,omitempty"`
	// Source are the source topic's explicit settings as they were last seen; nil before they were.
	Source map[string]string `json:"source"`
	// Inherited are the configs that the source topic took from its brokers; nil in a record of an earlier version, and until the
	// first pass over a new topic.
	Inherited map[string]string `json:"inherited,omitzero"`
	// Replicas is the source topic's replication factor; 0 where Inherited is nil, and in a record of an earlier version.
	Replicas int `json:"replicas,omitempty"`
	// Limited says why the target forbids the mirror's unlimited retention, so that a failover plan can report it.
	Limited string `json:"limited,omitempty"`
	// Upstream is set when the source topic is itself a mirror.
	Upstream Upstream `json:"upstream,omitzero"`
}

// Base is a setting that lockstep wrote. While a write is under way Was is what stood there before: whether the write
// took effect is not known after a crash.
type Base struct {
	Value   *string `json:"value"` // nil: it was removed
	Was     *string `json:"was,omitempty"`
	Pending bool    `json:"pending,omitempty"`
	// Reverted says that the mirror has the source's value instead, by another client's change.
	Reverted bool `json:"reverted,omitempty"`
}

// equal reports whether two bases say the same.
func (b Base) equal(o Base) bool {
	return same(b.Value, o.Value) && same(b.Was, o.Was) && b.Pending == o.Pending && b.Reverted == o.Reverted
}

// matches reports whether what the target has is what lockstep wrote.
func (b Base) matches(current *string) bool {
	return same(b.Value, current) || b.Pending && same(b.Was, current)
}

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// Made reports whether lockstep created the topic that a source topic is copied to, which has that id on the target.
func (j *Journal) Made(topic string, dst model.TopicID) bool {
	r, ok := j.Of(topic)
	return ok && r.Made && !r.DstID.Differs(dst)
}

// Opened reports whether the mirror of a source topic, which has these explicit configs now, has unlimited retention because
// Lockstep wrote it. The same value from an operator or from the brokers' default means that the mirror is to keep its records.
func (j *Journal) Opened(topic string, explicit map[string]string) bool {
	r, _ := j.Of(topic)
	return explicit[KeyRetention] == Forever && r.owns(KeyRetention, explicit)
}

// Expires reports whether the mirror of a source topic deletes records by time or size, or may.
func (j *Journal) Expires(topic string) bool {
	r, _ := j.Of(topic)
	value := func(key string) string {
		if b := r.Written[key]; b.Value != nil && !b.Reverted {
			return *b.Value
		}
		return cmp.Or(r.Source[key], r.Inherited[key])
	}
	return value("retention.ms") != "-1" || cmp.Or(value("retention.bytes"), "-1") != "-1"
}

// prepared reports whether a pass has compared a topic's effective configs and finished its writes.
func (j *Journal) prepared(t drift.Topic) bool {
	r, ok := j.Of(t.Src)
	for _, b := range r.Written {
		ok = ok && !b.Pending
	}
	return ok && r.Dst == t.Dst && !r.DstID.Differs(t.DstID) && r.Inherited != nil
}

// Intend notes topics that are about to be created, with their settings, by source topic.
func (j *Journal) Intend(ctx context.Context, creations []Creation) error {
	records := make(map[string]Record, len(creations))
	for _, c := range creations {
		r, _ := j.Of(c.Topic)
		r.Dst = c.Dst
		r.DstID = model.TopicID{}
		r.Made = false
		r.Written = nil
		r.Intent = c.Settings
		r.Source = c.Source
		r.Inherited = nil
		r.Replicas = 0
		r.Upstream = Upstream{}
		if r.Intent == nil {
			r.Intent = map[string]string{}
		}
		records[c.Topic] = r
	}
	return j.put(ctx, records)
}

// Creation is a topic that lockstep creates.
type Creation struct {
	Topic, Dst string
	Settings   map[string]string // as they are asked for, and at last as they were taken
	Source     map[string]string // the source topic's explicit settings
	ID         model.TopicID     // of the new topic
}

// Created notes topics that were created.
func (j *Journal) Created(ctx context.Context, creations []Creation) error {
	records := make(map[string]Record, len(creations))
	for _, c := range creations {
		records[c.Topic] = createdRecord(c)
	}
	return j.put(ctx, records)
}

func createdRecord(c Creation) Record {
	r := Record{Dst: c.Dst, DstID: c.ID, Made: true, Source: c.Source, Written: make(map[string]Base, len(c.Settings))}
	for key, value := range c.Settings {
		r.Written[key] = Base{Value: &value}
	}
	return r
}

// recordOf returns what counts of a topic's record for the topic that stands on the target now, whose explicit settings
// are theirs. A topic that was to be created when this process ended, and now has just the settings that it was to get,
// is taken for ours.
func (j *Journal) recordOf(topic, dst string, id model.TopicID, explicit map[string]string) Record {
	r, ok := j.Of(topic)
	switch {
	case !ok, r.Dst != dst:
		return Record{Dst: dst, DstID: id}
	case r.Intent != nil && maps.Equal(r.Intent, explicit):
		return createdRecord(Creation{Topic: topic, Dst: dst, Settings: r.Intent, Source: r.Source, ID: id})
	case r.DstID.Differs(id), r.Intent != nil && r.DstID.IsZero():
		return Record{Dst: dst, DstID: id, Source: r.Source, Inherited: r.Inherited, Replicas: r.Replicas, Upstream: r.Upstream}
	}
	r.Intent, r.DstID = nil, cmp.Or(id, r.DstID)
	return r
}
