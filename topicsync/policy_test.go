package topicsync

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/test/kafkatest"
)

// capped allows only the default replication factor, limited retention and batches of 8 MiB.
func capped(_ *kmsg.CreateTopicsRequest, t kmsg.CreateTopicsRequestTopic) (*kerr.Error, string) {
	ok := t.ReplicationFactor == -1
	for _, c := range t.Configs {
		n, _ := strconv.Atoi(*c.Value)
		ok = ok && n >= 0 && (c.Name != keyMaxMessage || n <= 8<<20)
	}
	if ok {
		return nil, ""
	}
	return kerr.PolicyViolation, "not allowed"
}

func without(key kmsg.Key) kfake.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(key.Int16(), -1)
	return kfake.MaxVersions(versions)
}

func opening(o *Options) { o.Link.Configs.Retention, o.Open = "open", func() bool { return true } }

//lockstep:race
func TestSyncer_CreatesWhatThePolicyAllows(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Configs: map[string]string{"retention.ms": "5000", keyMaxMessage: "16777216"}})
	picky(dst, capped)

	fixed, _ := syncer(t, src, dst, func(o *Options) { o.Link.ReplicationFactor = 2 })
	mustOnce(t, fixed)
	if st := state(t, fixed, "orders"); st.State != TopicFailed || !strings.Contains(st.Remedy, "replication_factor") {
		t.Errorf("with the operator's replication factor: %+v", st)
	}

	s, _ := syncer(t, src, dst, opening)
	meta, err := s.o.Src.Metadata(within(t))
	if err != nil {
		t.Fatal(err)
	}
	wanted, _ := Select(s.o.Link, meta.Topics, nil, nil)
	rs := Preview(within(t), s.o.Link, s.o.Src, s.o.Dst, wanted, 3)
	if len(rs) != 1 || rs[0].Err != nil || rs[0].Replication != -1 || strings.Join(rs[0].Refused, " ") != keyMaxMessage || exists(t, dst, "orders") {
		t.Fatalf("preview %+v", rs)
	}
	mustOnce(t, s)
	if got := configOf(t, s, "orders"); got["retention.ms"] != "5000" || got[keyMaxMessage] != "8388608" || state(t, s, "orders").State != TopicCopied {
		t.Errorf("the mirror has %v", got)
	}
}

func TestApply_RequestsDoNotGrowWithRejectedTopics(t *testing.T) {
	t.Parallel()
	c := kafkatest.NewFake(t)
	asked := picky(c, capped)
	for _, r := range applied(t, dial(t, "dst", c, ""), creates(200)) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	if n := asked.Load(); n != 5 { // the rejected creation, its first and last topic alone, one validation, the creation
		t.Errorf("%d requests", n)
	}
}

// Some services allow no change of cleanup.policy later.
//
//lockstep:race
func TestSyncer_CompactedByDefaultIsSetAtCreation(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t), kafkatest.NewFake(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	src.ControlKey(kmsg.DescribeConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "cleanup.policy", Value: new("compact"), Source: kmsg.ConfigSourceStaticBrokerConfig}}}}
		return resp, nil, true
	})
	s, _ := syncer(t, src, dst, nil)
	mustOnce(t, s)
	if got := configOf(t, s, "orders"); got["cleanup.policy"] != "compact" {
		t.Errorf("the mirror has %v", got)
	}
}

//lockstep:race
func TestSyncer_RequestsThatAreNotOffered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		src, dst  []kfake.Opt
		state     TopicState
		detail    string
		retention string // of the mirror
	}{
		"CreateTopics":     {dst: []kfake.Opt{without(kmsg.CreateTopics)}, state: TopicFailed, detail: "CreateTopics is not offered"},
		"CreatePartitions": {dst: []kfake.Opt{without(kmsg.CreatePartitions), kfake.SeedTopics(1, "orders")}, state: TopicFailed, detail: "CreatePartitions is not offered"},
		"DeleteRecords":    {dst: []kfake.Opt{without(kmsg.DeleteRecords)}, state: TopicCopied, retention: "5000"},
		"DescribeConfigs":  {src: []kfake.Opt{without(kmsg.DescribeConfigs)}, state: TopicCopied, retention: "-1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.NewFake(t, c.src...), kafkatest.NewFake(t, c.dst...)
			kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 2, Configs: map[string]string{"retention.ms": "5000"}})
			s, _ := syncer(t, src, dst, opening)
			mustOnce(t, s)
			if st := state(t, s, "orders"); st.State != c.state || !strings.Contains(st.Detail, c.detail) || (st.Remedy == "") != (c.state == TopicCopied) {
				t.Fatalf("status %+v", st)
			}
			if c.retention != "" && configOf(t, s, "orders")["retention.ms"] != c.retention {
				t.Errorf("the mirror has %v", configOf(t, s, "orders"))
			}
		})
	}
}
