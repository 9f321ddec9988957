package model

import (
	"cmp"
	"fmt"
	"strings"
)

// Subject is one thing that a finding is about. It has the fields that apply. Topics and groups have their names on the source.
type Subject struct {
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Group     string `json:"group,omitempty"`
	Principal string `json:"principal,omitempty"`
	Config    string `json:"config,omitempty"`
	// Name is anything else, such as an ACL, a quota, a schema, a connector or an address.
	Name    string        `json:"name,omitempty"`
	Brokers []BrokerFault `json:"brokers,omitempty"`
	Range   *OffsetRange  `json:"range,omitempty"`
	// Records counts the records concerned. Offsets is set instead where some offsets may be holes or markers.
	Records int64 `json:"records,omitempty"`
	Offsets int64 `json:"offsets,omitempty"`
	// Text is the finding's item, where that says more than Label.
	Text string `json:"-"`
}

// OffsetRange is the source offsets [From, To).
type OffsetRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// OfTopic returns a topic as a subject.
func OfTopic(name string) Subject { return Subject{Topic: name} }

// OfGroup returns a group as a subject.
func OfGroup(name string) Subject { return Subject{Group: name} }

// OfPartition returns a partition, or its lane, as a subject.
func OfPartition(topic string, partition int32) Subject {
	return Subject{Topic: topic, Partition: &partition}
}

// Label returns the subject's name: orders/3, billing in orders/3, orders retention.ms.
func (s Subject) Label() string {
	where := s.Topic
	if s.Partition != nil {
		where = fmt.Sprintf("%s/%d", s.Topic, *s.Partition)
	}
	if s.Group != "" && where != "" {
		return s.Group + " in " + where
	}
	return cmp.Or(s.Group, strings.TrimSpace(where+" "+cmp.Or(s.Config, s.Principal, s.Name)))
}

// String returns the subject as an item of a finding.
func (s Subject) String() string {
	if s.Text != "" {
		return s.Text
	}
	return s.Label()
}

// Saying returns the subject with words after its label.
func (s Subject) Saying(words string) Subject {
	s.Text = s.Label() + " " + words
	return s
}

// Between returns the subject with the offsets [from, to).
func (s Subject) Between(from, to int64) Subject {
	s.Range = &OffsetRange{from, to}
	if to <= from {
		return s.Saying(fmt.Sprintf("at offset %d", from))
	}
	s.Offsets = to - from
	return s.Saying(fmt.Sprintf("offsets %d to %d", from, to-1))
}

// BrokerFault is a broker whose replica does not count for a partition.
type BrokerFault struct {
	ID      int32  `json:"id"`
	Address string `json:"address,omitempty"`
	State   string `json:"state"`
}

// The states of a BrokerFault.
const (
	BrokerDown      = "down"
	BrokerSilent    = "not_responding"
	BrokerOutOfSync = "out_of_sync"
)

// String returns the fault as a clause.
func (b BrokerFault) String() string {
	switch b.State {
	case BrokerDown:
		return fmt.Sprintf("broker %d is down", b.ID)
	case BrokerSilent:
		return fmt.Sprintf("broker %d at %s does not respond", b.ID, b.Address)
	}
	return fmt.Sprintf("broker %d at %s is out of sync", b.ID, b.Address)
}
