package connect

import (
	"context"

	"lockstep/config"
	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

const (
	kindSink      = "sink" // keys are sink/GROUP
	recordVersion = 1
)

type sinkRecord struct {
	V           int    `json:"v"`
	ConfigTopic string `json:"config_topic"`
}

// Sinks stores the sinks that were found in a link's state topic, so that all nodes and commands select the same groups, also
// without the source. Its methods may be called from any goroutine. A nil Sinks stores nothing.
type Sinks struct {
	records *drift.Journal[string, sinkRecord] // by group
}

// NewSinks returns the sinks of the view's link. It has to be called before the view runs.
func NewSinks(view drift.StateReader, log drift.StateWriter) *Sinks {
	keys := statelog.Spread(kindSink) // in the partition of the group's offsets, and so read before them
	return &Sinks{drift.NewJournal[string, sinkRecord](view, log, drift.Format[string]{Kind: kindSink, Shape: "GROUP", Version: recordVersion,
		Key: keys.Format, Parse: keys.Parse})}
}

// Apply returns the link with the stored sinks, including those that are stored later.
func (s *Sinks) Apply(link config.Link) config.Link {
	if s == nil {
		return link
	}
	return link.WithSinks(s.configTopic)
}

// Store adds sinks.
func (s *Sinks) Store(ctx context.Context, found Found) error {
	if s == nil {
		return nil
	}
	records := make(map[string]*sinkRecord)
	for group, topic := range found {
		if s.configTopic(group) != topic {
			records[group] = &sinkRecord{recordVersion, topic}
		}
	}
	return s.records.Put(ctx, records)
}

func (s *Sinks) configTopic(group string) string {
	r, _ := s.records.Get(group)
	return r.ConfigTopic
}
