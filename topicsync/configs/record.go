package configs

import (
	"cmp"
	"context"
	"maps"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Record is the state topic's entry for one source topic and its mirror.
type Record struct {
	V int `json:"v"`
	// N increases with each record of a topic. Only nodes of earlier versions compare it; this one goes by the state topic's order.
	N int64 `json:"n"`
	// Dst and DstID identify the target topic. If its id has changed, it was recreated, and Lockstep owns none of its configs.
	Dst   string        `json:"dst"`
	DstID model.TopicID `json:"dst_id"`
	// Made says that Lockstep created the target topic, or that an operator has handed it over; see drift.Order.Trim.
	Made bool `json:"made,omitempty"`
	// Returned says that the target topic is the former source, and was in sync at the failback. Lockstep may then shorten its retention.
	Returned bool `json:"returned,omitempty"`
	// Others are the configs that other clients had set on the target topic at its promotion; nil while it is a mirror.
	Others map[string]string `json:"others,omitzero"`
	// Intent holds the configs with which the target topic is about to be created; nil otherwise.
	Intent map[string]string `json:"intent"`
	// Written are the configs that Lockstep wrote or took ownership of.
	Written map[string]Base `json:"written,omitempty"`
	// Source are the source topic's last known explicit configs; nil if they were never read.
	Source map[string]string `json:"source"`
	// Inherited are the configs that the source topic took from its brokers; nil in a record of an earlier version, and until the
	// first pass after the mirror's creation or a failback.
	Inherited map[string]string `json:"inherited,omitzero"`
	// Replicas is the source topic's last known replication factor; 0 if unknown.
	Replicas int `json:"replicas,omitempty"`
	// Limited says why the target forbids the mirror's unlimited retention, so that a failover plan can report it.
	Limited string `json:"limited,omitempty"`
	// Upstream is set when the source topic is itself a mirror.
	Upstream Upstream `json:"upstream,omitzero"`
}

// Base is the value that Lockstep last wrote for a config. While the write is Pending, Was holds Lockstep's previous value:
// after a crash the topic may have either.
type Base struct {
	Value   *string `json:"value"` // nil: the config was deleted
	Was     *string `json:"was,omitempty"`
	Pending bool    `json:"pending,omitempty"`
	// Reverted says that another client has replaced Value by the source's value.
	Reverted bool `json:"reverted,omitempty"`
}

func (b Base) equal(o Base) bool {
	return same(b.Value, o.Value) && same(b.Was, o.Was) && b.Pending == o.Pending && b.Reverted == o.Reverted
}

// matches reports whether the target's current value is one that Lockstep wrote.
func (b Base) matches(current *string) bool {
	return same(b.Value, current) || b.Pending && same(b.Was, current)
}

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// Made reports whether Lockstep created the mirror of a source topic, or an operator handed it over. dst is the mirror's
// current topic id.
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

// Expires reports whether the mirror of a source topic has limited retention by time or size. An unknown retention.ms counts
// as limited.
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

// Intend records topics that are about to be created, with their configs, so that they are recognised as Lockstep's after a crash.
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

// Creation is a target topic that Lockstep creates.
type Creation struct {
	Topic, Dst string
	Settings   map[string]string // the configs: as requested for Intend, as accepted for Created
	Source     map[string]string // the source topic's explicit configs
	ID         model.TopicID     // of the new topic
}

// Created records that Lockstep has created topics, and owns their configs.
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

// recordOf returns the part of a topic's record that is valid for the current target topic, given its name, id and explicit
// configs. If a process stopped between Intend and Created, a topic with exactly the intended configs counts as created by Lockstep.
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
	r.Intent = nil
	r.DstID = cmp.Or(id, r.DstID)
	return r
}
