package configs

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

//lockstep:race
func TestPart_MinISRFollowsTheSourcesDefault(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewFake(t, kfake.BrokerConfigs(map[string]string{KeyMinISR: "2"}))
	r := newRig(t, src, kafkatest.NewFake(t))
	cases := map[string]struct {
		source, replicas, inSync int
		want                     string
	}{
		"equal":       {3, 3, 3, "2"},
		"one-down":    {3, 3, 2, "2"},
		"catching-up": {3, 3, 1, ""},
		"smaller":     {3, 2, 2, ""},
		"both-small":  {2, 2, 2, "2"},
		"single":      {1, 1, 1, ""},
	}
	for name, c := range cases {
		r.both(name, name, nil, nil)
		topic := &r.scope.Topics[len(r.scope.Topics)-1]
		topic.Replicas, topic.DstReplicas, topic.DstInSync = c.source, c.replicas, c.inSync
	}
	check := func(when string) {
		for name, c := range cases {
			if got := explicit(t, r.dst, name)[KeyMinISR]; got != c.want {
				t.Errorf("%s, %s has %s=%q, want %q", when, name, KeyMinISR, got, c.want)
			}
		}
	}
	if got := states(r.pass().Items)["catching-up "+KeyMinISR]; got != drift.Pending {
		t.Errorf("a value that waits for the ISR is %q", got)
	}
	check("as a standby")
	for i := range r.scope.Topics {
		r.scope.Topics[i].Replicas = 0 // a promotion does not query the source
	}
	r.order(drift.Order{Promote: true})
	check("after the promotion")
}

// A mirror with one replica has min.insync.replicas=1 under any default. That stays until its new replicas have caught up.
//
//lockstep:race
func TestPart_MinISRWaitsForNewReplicas(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.BrokerConfigs(map[string]string{KeyMinISR: "2"}))
	r := newRig(t, src, dst)
	r.both("orders", "orders", nil, nil)
	for _, step := range []struct {
		replicas, inSync int
		want             string
	}{{1, 1, "1"}, {3, 1, "1"}, {3, 3, ""}} {
		topic := &r.scope.Topics[0]
		topic.Replicas, topic.DstReplicas, topic.DstInSync = 3, step.replicas, step.inSync
		r.pass()
		if got := explicit(t, dst, "orders")[KeyMinISR]; got != step.want {
			t.Errorf("with %d of %d replicas in sync the mirror sets %q, want %q", step.inSync, step.replicas, got, step.want)
		}
	}
}

// The target accepts min.insync.replicas and never reports it, as Redpanda does.
func TestPart_MinISRIsNeverReported(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t, kfake.BrokerConfigs(map[string]string{KeyMinISR: "2"})), kafkatest.NewFake(t)
	relay := kafkatest.NewRelay(t, dst)
	relay.Edit(func(resp kmsg.Response) {
		if described, ok := resp.(*kmsg.DescribeConfigsResponse); ok {
			for i, r := range described.Resources {
				described.Resources[i].Configs = slices.DeleteFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Name == KeyMinISR })
			}
		}
	})
	r := newRig(t, src, relay)
	r.both("inherited", "inherited", nil, nil)
	r.both("explicit", "explicit", map[string]string{KeyMinISR: "2"}, nil)
	for i := range r.scope.Topics {
		r.scope.Topics[i].Replicas, r.scope.Topics[i].DstReplicas = 3, 3
	}
	r.pass()
	changes := relay.Sent()[kmsg.IncrementalAlterConfigs]
	for _, i := range r.pass().Items {
		if i.Name == KeyMinISR && i.State != drift.Excluded {
			t.Errorf("%s is %s: %s", i.Topic, i.State, i.Why)
		}
	}
	if n := relay.Sent()[kmsg.IncrementalAlterConfigs] - changes; n > 0 {
		t.Errorf("the second pass sent %d changes", n)
	}
	set(t, src, "explicit", map[string]*string{KeyMinISR: new("3")})
	if r.pass(); explicit(t, dst, "explicit")[KeyMinISR] != "3" {
		t.Error("a new value was not written")
	}
}
