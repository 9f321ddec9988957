package slicelog

import (
	"cmp"
	"context"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Period returns the period of a source topic, or with "" that of topics which have none of their own.
func (s *Log) Period(topic string) model.Period {
	return *cmp.Or(s.get(periodKey(topic)).Period, s.get(periodKey("")).Period, &model.Period{})
}

// SetPeriod stores the period of some source topics.
func (s *Log) SetPeriod(ctx context.Context, p model.Period, topics []string) error {
	values := make(map[string]value)
	for _, topic := range topics {
		if !s.Period(topic).Equal(p) {
			values[periodKey(topic)] = value{Period: &p}
		}
	}
	return s.put(ctx, values)
}

// SetLinkPeriod stores the period of all source topics, also of those that are found later. The excepted ones keep theirs.
func (s *Log) SetLinkPeriod(ctx context.Context, p model.Period, except []string) error {
	values := make(map[string]value)
	for key, v := range s.values.All() {
		if v.Period != nil {
			values[key] = value{}
		}
	}
	if !p.IsZero() {
		values[periodKey("")] = value{Period: &p}
	}
	for _, topic := range except {
		if was := s.Period(topic); !was.Equal(p) {
			values[periodKey(topic)] = value{Period: &was}
		}
	}
	return s.put(ctx, values)
}

func periodKey(topic string) string {
	if topic == "" {
		return statelog.Key(kind, kindPeriod)
	}
	return statelog.Key(kind, kindPeriod, topic)
}
