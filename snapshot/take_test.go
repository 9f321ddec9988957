package snapshot

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func dial(t testing.TB, c kafkatest.Target) *kafka.Cluster {
	t.Helper()
	return linktest.DialWith(t, config.Cluster{Name: "primary", Brokers: c.Brokers()}, kafka.Options{Timeout: 10 * time.Second})
}

func take(t testing.TB, k *kafka.Cluster) *Snapshot {
	t.Helper()
	s, err := Take(t.Context(), k)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func commit(t testing.TB, c kafkatest.Target, group string, os ...kadm.Offset) {
	t.Helper()
	var all kadm.Offsets
	for _, o := range os {
		o.LeaderEpoch = -1
		all.Add(o)
	}
	if err := kadm.NewClient(c.Admin()).CommitAllOffsets(t.Context(), group, all); err != nil {
		t.Fatal(err)
	}
}

//lockstep:race
func TestTake_HoldsEverything(t *testing.T) {
	t.Parallel()
	c := kafkatest.NewFake(t)
	adm := kadm.NewClient(c.Admin())
	kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders", Partitions: 2})
	kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "plain"})
	kafkatest.Produce(t, c, "orders", 1, kafkatest.Records(7, 1))
	if _, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("5")}}, "orders"); err != nil {
		t.Fatal(err)
	}
	commit(t, c, "billing", kadm.Offset{Topic: "orders", Partition: 1, At: 3, Metadata: "µ <&>"}, kadm.Offset{Topic: "orders", Partition: 0})
	if _, err := adm.CreateACLs(t.Context(), kadm.NewACLs().Groups("b").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead).Deny("User:x").DenyHosts("10.0.0.1")); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "anna", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "hunter2"}}); err != nil {
		t.Fatal(err)
	}
	s := take(t, dial(t, c))
	zero, seven := int64(0), int64(7)
	for what, pair := range map[string][2]any{
		"missing":   {[]Missing{}, s.Missing},
		"groups":    {[]Group{{Name: "billing", Type: "classic", State: "Empty"}}, s.Groups},
		"positions": {[]Position{{"billing", "orders", 0, 0, ""}, {"billing", "orders", 1, 3, "µ <&>"}}, s.Positions},
		"logs":      {[]Partition{{0, &zero, &zero}, {1, &zero, &seven}}, s.Topics[0].Partitions},
		"settings":  {map[string]string{"retention.ms": "5"}, s.Topics[0].Settings},
		"acls":      {[]ACL{{"DENY", "User:x", "10.0.0.1", "READ", "GROUP", "b", "PREFIXED"}}, s.ACLs},
		"users":     {[]User{{"anna", []string{"SCRAM-SHA-512"}}}, s.Users},
	} {
		if diff := cmp.Diff(pair[0], pair[1]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	if v, own, ok := s.setting(s.Topics[0], "retention.ms"); v != "5" || !own || !ok {
		t.Errorf("retention of orders: %q, %v, %v", v, own, ok)
	}
	if v, own, ok := s.setting(s.Topics[1], "retention.ms"); v != "604800000" || own || !ok {
		t.Errorf("retention of plain: %q, %v, %v", v, own, ok)
	}
	file, _, err := encode(s)
	if err != nil || strings.Contains(string(file), "hunter2") {
		t.Errorf("the file: %v", err)
	}
}

// A part that may not be read, or does not answer, is null and says why; the others are there.
//
//lockstep:race
func TestTake_MissingPartsSayWhy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		request kmsg.Request
		answer  func(kmsg.Request) kmsg.Response
		part    Part
		why     string
		good    bool
	}{
		"permissions are secret": {kmsg.NewPtrDescribeACLsRequest(), func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.DescribeACLsResponse)
			out.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			return out
		}, ACLs, "CLUSTER_AUTHORIZATION_FAILED", true},
		"quotas fail": {kmsg.NewPtrDescribeClientQuotasRequest(), func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
			out.ErrorCode = kerr.UnknownServerError.Code
			return out
		}, Quotas, "UNKNOWN_SERVER_ERROR", false},
		"users are secret": {kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(), func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
			out.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			return out
		}, Users, "CLUSTER_AUTHORIZATION_FAILED", true},
		"settings are secret": {kmsg.NewPtrDescribeConfigsRequest(), func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
			for _, q := range r.(*kmsg.DescribeConfigsRequest).Resources {
				x := kmsg.NewDescribeConfigsResponseResource()
				x.ResourceType, x.ResourceName, x.ErrorCode = q.ResourceType, q.ResourceName, kerr.TopicAuthorizationFailed.Code
				out.Resources = append(out.Resources, x)
			}
			return out
		}, Configs, "topic orders: TOPIC_AUTHORIZATION_FAILED: Not authorized to access topics: [Topic authorization failed.], and 1 more", true},
		"a group is secret": {kmsg.NewPtrOffsetFetchRequest(), func(r kmsg.Request) kmsg.Response {
			out := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			for _, g := range r.(*kmsg.OffsetFetchRequest).Groups {
				x := kmsg.NewOffsetFetchResponseGroup()
				x.Group, x.ErrorCode = g.Group, kerr.GroupAuthorizationFailed.Code
				out.Groups = append(out.Groups, x)
			}
			return out
		}, Groups, "GROUP_AUTHORIZATION_FAILED", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := kafkatest.NewFake(t)
			kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders"})
			kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "payments"})
			commit(t, c, "billing", kadm.Offset{Topic: "orders", At: 0})
			c.ControlKey(tc.request.Key(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				return tc.answer(r), nil, true
			})
			s := take(t, dial(t, c))
			why, lacks := s.Lacks(tc.part)
			if !lacks || !strings.Contains(why, tc.why) || len(s.Missing) != 1 || s.Summary().Good() != tc.good {
				t.Errorf("missing: %+v", s.Missing)
			}
			if tc.part != Groups && !s.without(tc.part) {
				t.Errorf("%s look as if they were known", tc.part)
			}
			if len(s.Topics) != 2 || tc.part != Groups && len(s.Positions) != 1 {
				t.Errorf("the rest is not there: %d topics, %d positions", len(s.Topics), len(s.Positions))
			}
		})
	}
}

// A position that a transaction is about to change was true a moment ago, and is again a moment later.
//
//lockstep:race
func TestSettled_JoinsLooks(t *testing.T) {
	t.Parallel()
	k := func(p int32) checkpoint.Key { return checkpoint.Key{Topic: "t", Partition: p} }
	at := func(off int64) checkpoint.Committed { return checkpoint.Committed{Offset: off} }
	was := checkpoint.Group{Offsets: map[checkpoint.Key]checkpoint.Committed{k(0): at(5), k(1): at(6)}, Unstable: map[checkpoint.Key]error{k(2): kerr.UnstableOffsetCommit, k(3): kerr.UnstableOffsetCommit}}
	now := checkpoint.Group{Offsets: map[checkpoint.Key]checkpoint.Committed{k(1): at(7), k(2): at(8)}, Unstable: map[checkpoint.Key]error{k(0): kerr.UnstableOffsetCommit, k(3): kerr.UnstableOffsetCommit}}
	got := settled(was, now)
	want := map[checkpoint.Key]checkpoint.Committed{k(0): at(5), k(1): at(7), k(2): at(8)}
	if diff := cmp.Diff(want, got.Offsets); diff != "" || len(got.Unstable) != 1 || got.Unstable[k(3)] == nil {
		t.Errorf("%v (-want +got):\n%s", got.Unstable, diff)
	}
}

// Ten thousand topics take few requests, and so do many groups.
func TestTake_ManyTopicsAndGroups(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const topics, groups = 10_000, 500
	c := kafkatest.NewFake(t)
	names := make([]string, topics)
	for i := range names {
		names[i] = fmt.Sprintf("topic-%05d", i)
	}
	if _, err := kadm.NewClient(c.Admin()).CreateTopics(t.Context(), 1, 1, nil, names...); err != nil {
		t.Fatal(err)
	}
	for i := range groups {
		commit(t, c, fmt.Sprintf("group-%04d", i), kadm.Offset{Topic: names[i], At: 0}, kadm.Offset{Topic: names[i+groups], At: 0})
	}
	var requests atomic.Int64
	c.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		requests.Add(1)
		return nil, nil, false
	})
	began := time.Now()
	s := take(t, dial(t, c))
	t.Logf("%d requests, %s", requests.Load(), time.Since(began))
	if len(s.Topics) != topics || len(s.Groups) != groups || len(s.Positions) != 2*groups || len(s.Missing) > 0 {
		t.Errorf("%d topics, %d groups, %d positions, missing %v", len(s.Topics), len(s.Groups), len(s.Positions), s.Missing)
	}
	if n := requests.Load(); n > 100 {
		t.Errorf("%d requests", n)
	}
	file, _, err := encode(s)
	if err != nil || len(file) > 2<<20 {
		t.Errorf("the file has %d bytes, %v", len(file), err)
	}
}

// offsets import reads a whole snapshot as it is.
func TestSnapshot_HasTheFormOfPositions(t *testing.T) {
	t.Parallel()
	text := document(t, sample("a", time.Now()))
	ps, err := reset.Parse(text, "")
	if err != nil || len(ps) != 1 || ps[0].Group != "billing" || ps[0].Offset != 5 || *ps[0].Metadata != "µ \x00 <&>\u2028" {
		t.Errorf("%+v, %v", ps, err)
	}
}
