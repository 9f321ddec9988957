package configs

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// brokerDefaults changes cluster-wide broker configs until the test ends.
func brokerDefaults(t *testing.T, c *kafkatest.Cluster, configs map[string]string) {
	t.Helper()
	alter := func(op kadm.IncrementalOp) {
		var as []kadm.AlterConfig
		for key, value := range configs {
			as = append(as, kadm.AlterConfig{Op: op, Name: key, Value: &value})
		}
		if rs, err := c.Kadm().AlterBrokerConfigs(context.WithoutCancel(t.Context()), as); err != nil || rs[0].Err != nil {
			t.Fatalf("change %v: %v, %+v", configs, err, rs)
		}
	}
	alter(kadm.SetConfig)
	t.Cleanup(func() { alter(kadm.DeleteConfig) })
	kafkatest.AwaitApplied(t, c)
}

// has checks effective configs of the rig's first topic on the target.
func (r *rig) has(want map[string]string) {
	r.t.Helper()
	kafkatest.AwaitApplied(r.t, r.dst)
	topic := r.scope.Topics[0].Dst
	rs, err := kadm.NewClient(r.dst.Admin()).DescribeTopicConfigs(r.t.Context(), topic)
	if err != nil || rs[0].Err != nil {
		r.t.Fatal(err, rs)
	}
	got := make(map[string]string)
	for _, c := range rs[0].Configs {
		got[c.Key] = c.MaybeValue()
	}
	for key, value := range want {
		if got[key] != value {
			r.t.Errorf("%s of %s is %q, want %q", key, topic, got[key], value)
		}
	}
}

// promotes promotes without the source, and checks what the plan named before.
func (r *rig) promotes(named map[string]string) {
	r.t.Helper()
	r.withoutSource()
	r.plans(named)
	if o := r.order(drift.Order{Promote: true}); o.Condition != drift.OK {
		r.t.Fatalf("%s: %s", o.Condition, o.Why)
	}
}

// TestReal_BrokerDefaults changes the defaults of two clusters of its own, so its cases run one after the other.
func TestReal_BrokerDefaults(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	type configs = map[string]string
	cs := kafkatest.StartAll(t, kafkatest.Options{Version: kafkatest.Kafka3}, kafkatest.Options{})
	v3, v4 := cs[0], cs[1]
	start := func(t *testing.T, src, dst *kafkatest.Cluster, source configs, created bool) *rig {
		kafkatest.AwaitApplied(t, src)
		kafkatest.AwaitApplied(t, dst)
		r, topic := newRig(t, src, dst), kafkatest.TopicName(t)
		r.both(topic, topic, source, nil)
		r.scope.Topics[0].DstPartitions = 1
		if created {
			r.made(topic, nil, source)
		}
		return r
	}
	prepare := func(r *rig) {
		if errs := r.part.Prepare(r.ctx(), r.scope); len(errs) > 0 {
			r.t.Fatal(errs)
		}
	}

	t.Run("DefaultBrokersOfTwoVersions", func(t *testing.T) {
		for _, pair := range []struct {
			src, dst *kafkatest.Cluster
			after    string
		}{{v3, v4, unbounded}, {v4, v3, hour}} {
			r := start(t, pair.src, pair.dst, nil, true)
			prepare(r)
			if o := r.settled(); len(o.Items) > 0 {
				t.Errorf("%#v", o.Items)
			}
			r.promotes(configs{})
			r.eventually(r.scope.Topics[0].Dst, configs{KeyAfterMax: pair.after})
		}
	})
	t.Run("ChangeWhileTheLinkRuns", func(t *testing.T) {
		r := start(t, v3, v4, nil, false)
		prepare(r)
		brokerDefaults(t, v4, configs{"log.message.timestamp.type": logAppendTime, "log.retention.ms": "1000", "log.cleanup.policy": "compact", "log.roll.ms": hour})
		r.has(configs{KeyTimestampType: createTime, KeyRetention: week, KeyCleanup: "delete"}) // before any pass
		brokerDefaults(t, v3, configs{"log.retention.ms": month, "message.max.bytes": "3000000"})
		r.settled()
		want := configs{KeyTimestampType: createTime, KeyRetention: month, KeyCleanup: "delete", keyMaxMessage: "3000000"}
		r.has(want)
		r.promotes(configs{"segment.ms": "default target"})
		r.has(want)
	})
	t.Run("CompactedByDefault", func(t *testing.T) {
		brokerDefaults(t, v3, configs{"log.cleanup.policy": "compact", "log.cleaner.delete.retention.ms": month, "log.cleaner.min.compaction.lag.ms": day,
			"log.cleaner.max.compaction.lag.ms": week, "log.message.timestamp.type": logAppendTime})
		want := configs{KeyCleanup: "compact", keyDeleteRetention: month, keyMinCompaction: day, keyMaxCompaction: week, KeyTimestampType: createTime}
		r := start(t, v3, v4, nil, true)
		prepare(r)
		r.has(want)
		r.promotes(configs{})
		want[KeyTimestampType] = logAppendTime
		r.has(want)
		r.plans(configs{})

		occupied := start(t, v3, v4, nil, false)
		kafkatest.Produce(t, v4, occupied.scope.Topics[0].Dst, 0, kafkatest.Records(3, 1))
		prepare(occupied)
		occupied.has(configs{KeyCleanup: "delete"})
	})
	t.Run("NeverShorterOnAForeignTopic", func(t *testing.T) {
		brokerDefaults(t, v4, configs{"log.retention.ms": month})
		r := start(t, v3, v4, configs{KeyRetentionBytes: "1000"}, false)
		r.scope.Link.Configs.Force = true
		prepare(r)
		r.promotes(configs{KeyRetention: "excluded target", KeyRetentionBytes: "excluded target"})
		r.has(configs{KeyRetention: month, KeyRetentionBytes: Forever})

		brokerDefaults(t, v4, configs{"log.cleanup.policy": "compact"})
		r = start(t, v3, v4, nil, false)
		prepare(r)
		r.promotes(configs{KeyRetention: "excluded target"})
		r.has(configs{KeyCleanup: "delete", KeyRetention: Forever})
	})
	t.Run("OldTimestampBound", func(t *testing.T) {
		r := start(t, v3, v4, configs{keyDifferenceMax: day}, true)
		prepare(r)
		r.promotes(configs{})
		r.has(configs{KeyBeforeMax: day, KeyAfterMax: day})

		brokerDefaults(t, v3, configs{"log.message.timestamp.difference.max.ms": hour})
		r = start(t, v4, v3, nil, true)
		prepare(r)
		old := kafkatest.Records(1, 1)
		old[0].Timestamp = time.Now().AddDate(0, 0, -2)
		kafkatest.Produce(t, v3, r.scope.Topics[0].Dst, 0, old)
		r.promotes(configs{})
		r.has(configs{keyDifferenceMax: unbounded, KeyBeforeMax: unbounded, KeyAfterMax: hour})
	})
	t.Run("Rejected", func(t *testing.T) {
		r := start(t, v3, v4, configs{"message.downconversion.enable": "false"}, true)
		prepare(r)
		r.promotes(configs{"message.downconversion.enable": "refused target"})
	})
	t.Run("NotSynced", func(t *testing.T) {
		brokerDefaults(t, v3, configs{"log.retention.ms": Forever})
		brokerDefaults(t, v4, configs{"log.message.timestamp.type": logAppendTime})
		r := start(t, v3, v4, nil, true)
		r.scope.Link.Configs.Sync = false
		prepare(r)
		r.promotes(configs{KeyRetention: "excluded configuration destroys", KeyTimestampType: "excluded configuration", KeyAfterMax: "excluded configuration"})
		r.eventually(r.scope.Topics[0].Dst, configs{})
	})
}
