// Package slicelog stores what a link that copies a slice of its topics must remember across restarts and nodes: what "now" was for
// its relative times, the period that --from and --to gave, which lanes have reached stop_at, and the topic configs that a refresh
// has to restore.
//
// The records are in partition 0 of the link's state topic, under slice/. Releases without this package skip them.
package slicelog

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

const (
	kind        = "slice"
	kindNow     = "now"     // slice/now/SETTING, and slice/now/SETTING/TOPIC after a refresh of some topics
	kindPeriod  = "period"  // slice/period, and slice/period/TOPIC for a topic that has another
	kindEnd     = "end"     // slice/end/TOPIC/PARTITION
	kindConfigs = "configs" // slice/configs/TOPIC
)

// End says that a lane has reached stop_at.
type End struct {
	Stop  int64         `json:"stop"`  // stop_at in milliseconds since 1970
	Src   int64         `json:"src"`   // the lane's cursor
	Topic model.TopicID `json:"topic"` // the source topic's id
}

// Configs are the explicit configs that a mirror had before a refresh changed them. A nil value was not set.
type Configs struct {
	Mirror string             `json:"mirror"`
	Values map[string]*string `json:"values"`
}

// value is the stored form of all kinds; each sets one field.
type value struct {
	V       int           `json:"v"`
	Now     int64         `json:"now,omitempty"` // milliseconds since 1970
	End     *End          `json:"end,omitempty"`
	Configs *Configs      `json:"configs,omitempty"`
	Period  *model.Period `json:"period,omitempty"`
}

// writer is a [statelog.Log].
type writer interface {
	Put(ctx context.Context, entries ...statelog.Entry) error
}

// Log reads and writes the records of one link. Its methods may be called from any goroutine.
type Log struct {
	view *offsetsync.View
	log  writer

	mu      sync.Mutex // guards the maps; a leaf
	values  map[string]value
	configs map[string]Configs      // by source topic
	periods map[string]model.Period // by source topic; "" is the link's
}

// New returns the log of the view's link. Call it before the view runs.
func New(view *offsetsync.View, log writer) *Log {
	s := &Log{view: view, log: log, values: make(map[string]value), configs: make(map[string]Configs), periods: make(map[string]model.Period)}
	view.Handle(kind, s.read)
	return s
}

func (s *Log) read(e statelog.Entry) error {
	var v value
	if e.Value != nil {
		if err := offsetsync.DecodeJSON(e.Key, e.Value, &v); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch what, topic, _ := strings.Cut(strings.TrimPrefix(e.Key, kind+"/"), "/"); what { // a topic name needs no escaping
	case kindConfigs:
		setOrDelete(s.configs, topic, v.Configs)
	case kindPeriod:
		setOrDelete(s.periods, topic, v.Period)
	default:
		s.values[e.Key] = v
	}
	return nil
}

func setOrDelete[V any](m map[string]V, key string, v *V) {
	if v == nil {
		delete(m, key)
	} else {
		m[key] = *v
	}
}

// put stores values by key, and returns when they have been read back. The zero value deletes its key.
func (s *Log) put(ctx context.Context, values map[string]value) error {
	if len(values) == 0 {
		return nil
	}
	entries := make([]statelog.Entry, 0, len(values))
	for key, v := range values {
		e := statelog.Entry{Key: key}
		if v != (value{}) {
			var err error
			v.V = 1
			if e.Value, err = json.Marshal(v); err != nil {
				return fmt.Errorf("encode %s: %w", key, err)
			}
		}
		entries = append(entries, e)
	}
	if err := s.log.Put(ctx, entries...); err != nil {
		return err
	}
	return s.view.Barrier(ctx)
}

// Now returns what "now" is for a relative setting in a topic, or in the link as a whole if topic is "". It reports false if none
// is stored.
func (s *Log) Now(setting, topic string) (time.Time, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := max(s.values[nowKey(setting, "")].Now, s.values[nowKey(setting, topic)].Now)
	return time.UnixMilli(ms), ms > 0
}

// SetNow stores "now" for settings in some topics, or without topics in all.
func (s *Log) SetNow(ctx context.Context, now time.Time, settings, topics []string) error {
	if len(topics) == 0 {
		topics = []string{""}
	}
	values := make(map[string]value)
	for _, setting := range settings {
		for _, topic := range topics {
			values[nowKey(setting, topic)] = value{Now: now.UnixMilli()}
		}
	}
	return s.put(ctx, values)
}

func nowKey(setting, topic string) string {
	if topic == "" {
		return statelog.Key(kind, kindNow, setting)
	}
	return statelog.Key(kind, kindNow, setting, topic)
}

// End returns where a lane last reached stop_at, and false if it never did.
func (s *Log) End(l model.Lane) (End, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if end := s.values[endKey(l)].End; end != nil {
		return *end, true
	}
	return End{}, false
}

// SetEnds stores that lanes have reached stop_at.
func (s *Log) SetEnds(ctx context.Context, ends map[model.Lane]End) error {
	values := make(map[string]value, len(ends))
	for l, end := range ends {
		values[endKey(l)] = value{End: &end}
	}
	return s.put(ctx, values)
}

func endKey(l model.Lane) string {
	return statelog.Key(kind, kindEnd, l.Topic, strconv.Itoa(int(l.Partition)))
}

// Configs returns the configs that are still to be restored, by source topic.
func (s *Log) Configs() map[string]Configs {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.configs)
}

// SetConfigs stores configs to be restored, by source topic. nil says that a topic's are restored.
func (s *Log) SetConfigs(ctx context.Context, configs map[string]*Configs) error {
	values := make(map[string]value, len(configs))
	for topic, c := range configs {
		values[statelog.Key(kind, kindConfigs, topic)] = value{Configs: c}
	}
	return s.put(ctx, values)
}
