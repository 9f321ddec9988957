package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// three returns the shared pair and a third cluster. The test's topics are deleted from all of them.
func three(t *testing.T) (a, b, c *kafkatest.Cluster) {
	t.Helper()
	a, b = pair(t)
	c = kafkatest.Shared(t, kafkatest.Kafka3, 1)
	t.Cleanup(func() { whole.tidy.sweep(t, c) })
	return a, b, c
}

// copying is a service with one link that copies the topics which match a pattern.
func copying(t *testing.T, src, dst kafkatest.Target, pattern, rename string) *service {
	t.Helper()
	c := linkBetween(src, dst, nil)
	c.links[0].include, c.links[0].rename = []string{pattern}, rename
	return newService(t, c)
}

// startTogether starts services at the same moment.
func startTogether(services ...*service) {
	for _, s := range services {
		s.launch()
	}
	for _, s := range services {
		s.awaitReady(s.now())
	}
}

// outcomes waits until partition 0 of the topic is copying or stopped in every service, and returns "copying" or the reason.
func outcomes(t *testing.T, topic string, services ...*service) (out []string) {
	t.Helper()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		out = nil
		for _, s := range services {
			switch l, err := s.client.Lane(t.Context(), s.link(), topic, 0); {
			case err == nil && l.State == "stopped":
				out = append(out, l.Reason)
			case err == nil && l.State == "copying":
				out = append(out, l.State)
			default:
				return false, fmt.Sprintf("link %s: %+v, %v", s.link(), l, err)
			}
		}
		return true, ""
	})
	return out
}

// Topics of the same name appear on two sources at the same moment.
func TestClaims_TwoSourcesAtOnce(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, dst, c := three(t)
	prefix := kafkatest.TopicName(t)
	sources := []*kafkatest.Cluster{a, c}
	services := []*service{copying(t, a, dst, beginning(prefix), ""), copying(t, c, dst, beginning(prefix), "")}
	var topics []string
	create := func(n int) {
		for range n {
			topics = append(topics, fmt.Sprint(prefix, "-", len(topics)))
			for _, src := range sources {
				kafkatest.CreateTopic(t, src, kafkatest.TopicOptions{Name: topics[len(topics)-1]})
			}
		}
	}
	create(3)
	startTogether(services...)
	create(5)
	for _, topic := range topics {
		got := outcomes(t, topic, services...)
		winner := slices.Index(got, "copying")
		if winner < 0 || got[1-winner] != "other_link" {
			t.Fatalf("%s: the lanes are %q, want one copying and one other_link", topic, got)
		}
		for i, src := range sources {
			kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, uint64(i)))
		}
		services[winner].equal(sources[winner], dst, topic)
	}
	for _, s := range services {
		s.stop()
	}
}

// A refused link changes nothing of the mirror, a retry does not get past the refusal, and the mirror is free once its writer
// excludes the topic.
func TestClaims_RefusedUntilReleased(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	prefix := kafkatest.TopicName(t)
	mirror := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-copy"})
	other := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix, Partitions: 3, Configs: map[string]string{"max.message.bytes": "123456"}})
	first, second := copying(t, src, dst, exactly(mirror), "").start(), copying(t, src, dst, exactly(other), "{topic}-copy")
	outcomes(t, mirror, first)
	second.command("validate").want(t, 1).says(t, "link "+first.link()+" already writes", "topics.exclude")
	second.start()
	checkRemedy(t, second.stopsAs(other, 2, "other_link").Remedy)
	second.command("lanes", "retry", "--link", second.link(), "--all", "--yes").says(t, "already writes")
	second.stopsAs(other, 0, "other_link")
	second.status().says(t, "stopped: other_link", "lockstep runbook two-links", "lockstep links remove "+first.link())
	if n, size := partitions(t, dst, mirror), setting(t, dst, mirror, "max.message.bytes"); n != 1 || size == "123456" {
		t.Errorf("the refused link changed the mirror: %d partitions, max.message.bytes=%s", n, size)
	}

	kafkatest.Produce(t, src, other, 2, kafkatest.Records(10, 1))
	first.reconfigure(func(c *conf) { c.links[0].include = []string{exactly(prefix + "-none")} })
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		l := second.lane(other, 2)
		return l.State == "copying" && l.SourceOffset == 10, fmt.Sprintf("%+v", l)
	})
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: other, Dst: mirror}})
	first.stop()
	second.stop()
}

// Three processes copy in a ring under the same names, and start at the same moment.
func TestClaims_RingOfSameNames(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b, c := three(t)
	prefix := kafkatest.TopicName(t)
	created, everywhere := kafkatest.Topic(t, a, kafkatest.TopicOptions{Name: prefix + "-a"}), prefix+"-all"
	clusters := []*kafkatest.Cluster{a, b, c}
	var ring []*service
	for i, src := range clusters {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: everywhere})
		ring = append(ring, copying(t, src, clusters[(i+1)%3], beginning(prefix), ""))
	}
	startTogether(ring...)
	if got := outcomes(t, created, ring...); !slices.Equal(got, []string{"copying", "copying", "cycle"}) {
		t.Fatalf("a topic of the first cluster: the lanes are %q", got)
	}
	got := outcomes(t, everywhere, ring...)
	if !slices.Equal(slices.Sorted(slices.Values(got)), []string{"copying", "copying", "cycle"}) {
		t.Fatalf("a topic of all clusters: the lanes are %q", got)
	}
	ring[2].command("validate").want(t, 1).says(t, "would copy it back", "topics.exclude")
	kafkatest.Produce(t, a, created, 0, kafkatest.Records(1, 1))
	kafkatest.Produce(t, clusters[(slices.Index(got, "cycle")+1)%3], everywhere, 0, kafkatest.Records(1, 1))
	ends := func() (out []int64) {
		for _, c := range clusters {
			out = append(out, kafkatest.End(t, c, created, 0), kafkatest.End(t, c, everywhere, 0))
		}
		return out
	}
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { return slices.Min(ends()) > 0, fmt.Sprint(ends()) })
	for _, s := range ring {
		s.stop()
	}
	if got := ends(); slices.Max(got) != 1 {
		t.Errorf("one record was written to each topic; their end offsets are %v", got)
	}
}

// Three processes copy in a ring, and each puts a prefix before the names.
func TestClaims_RingOfPrefixes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, b, c := three(t)
	topic := kafkatest.Topic(t, a)
	kafkatest.Produce(t, a, topic, 0, kafkatest.Records(10, 1))
	pattern := ".*" + exactly(topic)
	ring := []*service{copying(t, a, b, pattern, "a.{topic}"), copying(t, b, c, pattern, "b.{topic}"), copying(t, c, a, pattern, "c.{topic}")}
	startTogether(ring...)
	l := ring[2].stopsAs("b.a."+topic, 0, "cycle")
	if !strings.Contains(l.Detail, ring[0].link()) || !strings.Contains(l.Detail, ring[1].link()) {
		t.Errorf("the detail %q does not name both links upstream", l.Detail)
	}
	ring[1].reached(ends{"a." + topic: {10}})
	for _, s := range ring {
		s.stop()
	}
	ring[2].once(5)
	var all []string
	for _, cluster := range []*kafkatest.Cluster{a, b, c} {
		listed, err := cluster.Kadm().ListTopics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, slices.DeleteFunc(listed.Names(), func(name string) bool { return !strings.HasSuffix(name, topic) })...)
	}
	if want := []string{topic, "a." + topic, "b.a." + topic}; !slices.Equal(all, want) {
		t.Errorf("the three clusters have %q, want %q", all, want)
	}
}

// forgetClaims deletes the claims from a state topic, which leaves it as a release without claims wrote it.
func forgetClaims(t *testing.T, dst *kafkatest.Cluster, link string) {
	t.Helper()
	state := stateTopic(link)
	kept := make([][]*kgo.Record, partitions(t, dst, state))
	for p := range kept {
		for _, r := range kafkatest.Read(t, dst, state, int32(p), false) {
			if !strings.HasPrefix(string(r.Key), "mirror") {
				kept[p] = append(kept[p], &kgo.Record{Key: r.Key, Value: r.Value})
			}
		}
	}
	deleteTopic(t, dst, state)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: state, Partitions: int32(len(kept)), Configs: map[string]string{"cleanup.policy": "compact"}})
	for p, records := range kept {
		if len(records) > 0 {
			kafkatest.Produce(t, dst, state, int32(p), records)
		}
	}
}

// A link whose state has lanes and no claims keeps its mirrors against a new link, and resumes.
func TestClaims_StateWithoutClaims(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	some := sequel()
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
	kafkatest.Produce(t, src, topic, 0, some(10))
	old := copying(t, src, dst, exactly(topic), "")
	old.once(0)
	forgetClaims(t, dst, old.link())
	second, back := copying(t, src, dst, exactly(topic), ""), copying(t, dst, src, exactly(topic), "")
	startTogether(second, back)
	second.stopsAs(topic, 1, "other_link")
	back.stopsAs(topic, 1, "cycle")
	kafkatest.Produce(t, src, topic, 1, some(10))
	old.start().equal(src, dst, topic)
	for _, s := range []*service{old, second, back} {
		s.stop()
	}
}

// A user who may not read the state topic of the link upstream copies all the same, and is told.
func TestClaims_UpstreamUnreadable(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	a, dst := pair(t)
	b := kafkatest.Start(t, kafkatest.Options{Authorizer: true, HeapMB: 400, Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin"},
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep", "admin": "admin"}}})
	topic := kafkatest.Topic(t, a)
	kafkatest.Produce(t, a, topic, 0, kafkatest.Records(10, 1))
	up := linkBetween(a, b, []string{topic})
	up.backupUser = "admin"
	upstream := newService(t, up)
	upstream.once(0)
	allow := func(topic string, ops ...kadm.ACLOperation) {
		acl := kadm.NewACLs().Allow("User:lockstep").AllowHosts().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(ops...)
		if _, err := b.Kadm().CreateACLs(t.Context(), acl); err != nil {
			t.Fatal(err)
		}
	}
	allow(topic, kadm.OpRead, kadm.OpDescribeConfigs)
	down := linkBetween(b, dst, []string{topic})
	down.primaryMore, down.links[0].rename = sasl("lockstep"), "b.{topic}"
	s := newService(t, down)
	s.command("validate").says(t, "may not describe the state topics of other links on cluster primary")
	allow(stateTopic(upstream.link()), kadm.OpDescribe)
	s.start().reached(ends{topic: {10}})
	want := "state topic " + stateTopic(upstream.link()) + " on cluster primary cannot be read by this user"
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(s.now().log(), want), s.now().log() })
	s.stop()
}
