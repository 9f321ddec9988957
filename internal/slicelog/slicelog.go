// Package slicelog stores what a link that copies a slice of its topics must remember across restarts and nodes: what "now" was for
// its relative times, the period that --from and --to gave, which lanes have reached stop_at, and the topic configs that a refresh
// has to restore.
//
// The records are in partition 0 of the link's state topic, under slice/. Releases without this package skip them.
package slicelog

import (
	"cmp"
	"context"
	"strconv"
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
	Now     int64         `json:"now,omitempty"` // milliseconds since 1970
	End     *End          `json:"end,omitempty"`
	Configs *Configs      `json:"configs,omitempty"`
	Period  *model.Period `json:"period,omitempty"`
}

// Log reads and writes the records of one link. Its methods may be called from any goroutine.
type Log struct {
	view *offsetsync.View
	log  statelog.Writer

	values  *statelog.Table[string, value] // by key
	configs *statelog.Table[string, value] // the few that are of kindConfigs, by source topic
}

// New returns the log of the view's link. Call it before the view runs.
func New(view *offsetsync.View, log statelog.Writer) *Log {
	whole := statelog.Keys[string]{
		Format: func(key string) (string, int32) { return key, statelog.LinkPartition },
		Parse:  func(key string) (string, bool) { return key, true },
	}
	decode := statelog.Strict[value](offsetsync.DecodeJSON)
	s := &Log{view: view, log: log, values: statelog.NewTable(whole, decode), configs: statelog.NewTable(statelog.Named(kind, kindConfigs), decode)}
	view.Handle(kind, s.read)
	return s
}

func (s *Log) read(e statelog.Entry) error { return cmp.Or(s.values.Read(e), s.configs.Read(e)) }

// get returns the zero value if a key has none.
func (s *Log) get(key string) value {
	v, _ := s.values.Get(key)
	return v
}

// put stores values by key, and returns when they have been read back. The zero value deletes its key.
func (s *Log) put(ctx context.Context, values map[string]value) error {
	var changes []statelog.Change
	for key, v := range values {
		if v == (value{}) {
			changes = append(changes, s.values.Delete(key))
		} else {
			changes = append(changes, s.values.Set(key, v))
		}
	}
	return statelog.Commit(ctx, s.log, s.view, "", changes...)
}

// Now returns what "now" is for a relative setting in a topic, or in the link as a whole if topic is "". It reports false if none
// is stored.
func (s *Log) Now(setting, topic string) (time.Time, bool) {
	ms := max(s.get(nowKey(setting, "")).Now, s.get(nowKey(setting, topic)).Now)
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
	if end := s.get(endKey(l)).End; end != nil {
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
	due := make(map[string]Configs)
	for topic, v := range s.configs.All() {
		if v.Configs != nil {
			due[topic] = *v.Configs
		}
	}
	return due
}

// SetConfigs stores configs to be restored, by source topic. nil says that a topic's are restored.
func (s *Log) SetConfigs(ctx context.Context, configs map[string]*Configs) error {
	values := make(map[string]value, len(configs))
	for topic, c := range configs {
		values[statelog.Key(kind, kindConfigs, topic)] = value{Configs: c}
	}
	return s.put(ctx, values)
}
