package kafka

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

func TestFit_FindsWhatAPolicyAllows(t *testing.T) {
	t.Parallel()
	spec := TopicSpec{Required: []string{"must"}, Fallbacks: map[string][]string{"a": {"2", "3"}},
		NewTopic: NewTopic{Name: "t", Partitions: 1, Replication: 2, Configs: map[string]string{"must": "1", "a": "1", "b": "1", "c": "1"}}}
	for name, c := range map[string]struct {
		allows func(NewTopic) bool
		fixed  bool
		want   string // replication factor, configs and rejected keys; "" for an error
	}{
		"only the required config": {allows: func(n NewTopic) bool { return len(n.Configs) == 1 }, want: "2 map[must:1] [a b c]"},
		"a fallback":               {allows: func(n NewTopic) bool { return n.Configs["a"] == "" || n.Configs["a"] == "3" }, want: "2 map[a:3 b:1 c:1 must:1] [a]"},
		"not the required config":  {allows: func(n NewTopic) bool { return n.Configs["must"] == "" }},
		"only the default factor": {allows: func(n NewTopic) bool { return n.Replication == -1 && n.Configs["b"] == "" },
			want: "-1 map[a:1 c:1 must:1] [b replication factor]"},
		"only three replicas":       {allows: func(n NewTopic) bool { return n.Replication == 3 }, want: "3 map[a:1 b:1 c:1 must:1] [replication factor]"},
		"not the operator's factor": {allows: func(n NewTopic) bool { return n.Replication != 2 }, fixed: true},
		"a config is demanded":      {allows: func(n NewTopic) bool { return n.Configs["b"] != "" && n.Configs["c"] == "" }, want: "2 map[a:1 b:1 must:1] [c]"},
		"a config needs a later one": {allows: func(n NewTopic) bool { return n.Configs["b"] == "" && (n.Configs["a"] != "1" || n.Configs["c"] != "") },
			want: "2 map[a:1 c:1 must:1] [b]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := spec
			spec.FixedReplication = c.fixed
			f := Fit([]TopicSpec{spec}, []error{kerr.PolicyViolation}, func(topics []NewTopic) []error {
				if c.allows(topics[0]) {
					return []error{nil}
				}
				return []error{fmt.Errorf("%w: the allowed configs are must, a, b and c", kerr.PolicyViolation)}
			})[0]
			var keys []string
			for _, r := range f.Rejected {
				if keys = append(keys, r.Key); !errors.Is(r.Err, kerr.PolicyViolation) {
					t.Errorf("%s is rejected with %v", r.Key, r.Err)
				}
			}
			if got := fmt.Sprint(f.Replication, f.Configs, keys); (f.Err != nil) != (c.want == "") || f.Err == nil && got != c.want {
				t.Errorf("got %s, %v; want %q", got, f.Err, c.want)
			}
		})
	}
}

//lockstep:race
func TestFit_TimeoutDropsNoConfig(t *testing.T) {
	t.Parallel()
	spec := TopicSpec{NewTopic: NewTopic{Name: "t", Replication: 1, Configs: map[string]string{"a": "1"}}}
	f := Fit([]TopicSpec{spec}, []error{kerr.PolicyViolation}, func(topics []NewTopic) []error {
		if len(topics[0].Configs) == 0 {
			return []error{nil}
		}
		return []error{kerr.RequestTimedOut}
	})[0]
	if !errors.Is(f.Err, kerr.RequestTimedOut) || len(f.Rejected) > 0 {
		t.Errorf("got %+v", f)
	}
}

//lockstep:race
func TestAlterTopics_AlterConfigsKeepsTheOtherConfigs(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.IncrementalAlterConfigs.Int16(), -1)
	c, ctx := dialFake(t, newFake(t, kfake.MaxVersions(versions)), Options{}), testContext(t)
	before := map[string]string{"cleanup.policy": "compact", "retention.ms": "1000", "retention.bytes": "5000"}
	if err := c.CreateTopic(ctx, false, NewTopic{Name: "t", Partitions: 1, Replication: 1, Configs: before}); err != nil {
		t.Fatal(err)
	}
	change := TopicChange{Topic: "t", Configs: map[string]*string{"retention.ms": new("2000"), "retention.bytes": nil}}
	for _, validateOnly := range []bool{true, false} {
		results, err := c.AlterTopics(ctx, validateOnly, change, TopicChange{Topic: "missing"})
		if err != nil || len(results) != 2 || results.Failed().Name != "missing" {
			t.Fatalf("%+v, %v", results, err)
		}
		want := map[string]string{"cleanup.policy": "compact", "retention.ms": "2000"}
		if validateOnly {
			want = before
		}
		d, err := c.DescribeTopic(ctx, "t")
		if has := d.explicit(); err != nil || !maps.EqualFunc(has, want, func(a *string, b string) bool { return *a == b }) {
			t.Errorf("validate only %t: the topic has %v of %v, %v", validateOnly, slices.Sorted(maps.Keys(has)), d.Values(), err)
		}
	}
}

//lockstep:race
func TestReplacement_KeepsSensitiveConfigs(t *testing.T) {
	t.Parallel()
	d := Configs{Entries: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "secret", IsSensitive: true, Source: kmsg.ConfigSourceDynamicTopicConfig}}}
	if _, result := replacement(d, TopicChange{Configs: map[string]*string{"retention.ms": new("1")}}); !Rejects(result.Err) {
		t.Errorf("got %+v", result)
	}
}
