package statelog

import (
	"context"
	"strconv"

	"lockstep/internal/kafka"
)

// CheckWritable returns [kafka.ErrBrokersDown] if the topic exists, and needs more in-sync replicas than the target has brokers up.
func (l *Log) CheckWritable(ctx context.Context) error {
	meta, err := l.dst.Metadata(ctx, l.topic)
	if err != nil {
		return l.errorf("look up", err)
	}
	live := len(meta.Brokers)
	assigned, inSync := meta.Topics[l.topic].Replicas()
	if assigned <= live {
		return nil
	}
	is, _ := l.configs(ctx) // a value that cannot be read holds no link back
	minISR, _ := strconv.Atoi(is[keyMinISR])
	if min(minISR, assigned) <= max(live, inSync) {
		return nil
	}
	lower := alterConfig(l.bootstrap(meta), l.topic, keyMinISR, strconv.Itoa(live)).Prefixed("if they are gone, also run: ")
	return l.errorf("write", kafka.UnregisterAdvice.And(lower).Wrap(meta.AllBrokers().BelowMinISR(live, minISR)))
}
