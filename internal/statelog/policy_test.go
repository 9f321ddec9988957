package statelog

import (
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/test/kafkatest"
)

// withPolicy has a cluster reject topics and changes with a config that allows does not accept. The replication factor is the
// config "replicas". It returns the number of IncrementalAlterConfigs requests.
func withPolicy(fake *kafkatest.Fake, allows func(key, value string) bool) *atomic.Int32 {
	fake.ControlKey(kmsg.CreateTopics.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		topic := req.(*kmsg.CreateTopicsRequest).Topics[0]
		ok := allows("replicas", strconv.Itoa(int(topic.ReplicationFactor)))
		for _, c := range topic.Configs {
			ok = ok && allows(c.Name, *c.Value)
		}
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: kerr.PolicyViolation.Code}}
		return resp, nil, !ok
	})
	var alters atomic.Int32
	fake.ControlKey(kmsg.IncrementalAlterConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		alters.Add(1)
		ok := true
		for _, c := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].Configs {
			ok = ok && allows(c.Name, *c.Value)
		}
		resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
		resp.Resources = []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: kerr.PolicyViolation.Code}}
		return resp, nil, !ok
	})
	return &alters
}

// quietAfterOneCheck fails unless a watch finds nothing, and sends no change in its later checks.
func quietAfterOneCheck(t *testing.T, l *Log, alters *atomic.Int32) {
	t.Helper()
	watch, sent := l.NewWatch(), int32(0)
	for n := range 3 {
		if found, err := watch.Check(testContext(t)); err != nil || len(found) > 0 {
			t.Errorf("check %d found %+v, %v", n, found, err)
		}
		if n > 0 && alters.Load() != sent {
			t.Errorf("check %d sent a rejected value again", n)
		}
		sent = alters.Load()
	}
}

func TestPreview_IsAsDurableAsTheMirrors(t *testing.T) {
	t.Parallel()
	l, _ := newLog(t, kfake.NumBrokers(5))
	got, err := l.Preview(testContext(t), Durability{Replicas: 5, MinISR: 4})
	if err != nil || got.Replication != 5 || got.Configs[keyMinISR] != "4" {
		t.Errorf("preview %+v, %v; want 5 replicas and min ISR 4", got, err)
	}
}

//lockstep:race
func TestEnsure_CreatesWhatThePolicyAllows(t *testing.T) {
	t.Parallel()
	l, fake := newLog(t)
	alters := withPolicy(fake, func(key, value string) bool {
		n, _ := strconv.Atoi(value)
		return key == "cleanup.policy" || key == keyMinISR || key == "replicas" && n == -1 || key == "segment.bytes" && n >= 50<<20
	})
	preview, err := l.Preview(testContext(t), Durability{})
	if exists, _ := l.Exists(testContext(t)); err != nil || exists || preview.Replication != -1 || len(preview.Rejected) != 4 {
		t.Fatalf("preview %+v, %v; the topic exists: %t", preview, err, exists)
	}
	if err := l.Ensure(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if is := configsOf(t, l); is["cleanup.policy"] != "compact" || is["segment.bytes"] != "52428800" || is[keyMinISR] != "2" {
		t.Errorf("the topic has %v", is)
	}
	quietAfterOneCheck(t, l, alters)
}

//lockstep:race
func TestWatch_IgnoredChangeIsNotRepeated(t *testing.T) {
	t.Parallel()
	l, fake := newLog(t)
	createTopic(t, fake, Partitions, map[string]string{"cleanup.policy": "compact", keyMinISR: "1", "segment.bytes": "4194304", "segment.ms": "600000",
		"min.cleanable.dirty.ratio": "0.5"})
	var alters atomic.Int32
	fake.ControlKey(kmsg.IncrementalAlterConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		alters.Add(1)
		return req.ResponseKind(), nil, true
	})
	if err := l.Ensure(testContext(t)); err != nil {
		t.Fatal(err)
	}
	quietAfterOneCheck(t, l, &alters)
}

//lockstep:race
func TestEnsure_NeverWithoutCompaction(t *testing.T) {
	t.Parallel()
	l, fake := newLog(t)
	withPolicy(fake, func(_, value string) bool { return value != "compact" })
	err := l.Ensure(testContext(t))
	if exists, _ := l.Exists(testContext(t)); exists || !errors.Is(err, kerr.PolicyViolation) || strings.Contains(err.Error(), ".sh ") {
		t.Errorf("the topic exists: %t; %v", exists, err)
	}
	createTopic(t, fake, Partitions, map[string]string{"cleanup.policy": "delete"})
	if err := l.Ensure(testContext(t)); err == nil || !strings.Contains(err.Error(), "--delete --topic") || strings.Contains(err.Error(), "--add-config") {
		t.Errorf("a topic that cannot be changed: %v", err)
	}
}

//lockstep:race
func TestEnsure_WithoutAdminRequests(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.CreateTopics.Int16(), -1)
	versions.SetMaxKeyVersion(kmsg.DescribeConfigs.Int16(), -1)
	l, _ := newLog(t, kfake.MaxVersions(versions))
	if err := l.Ensure(testContext(t)); err == nil || !strings.Contains(err.Error(), "CreateTopics is not offered") || !strings.Contains(err.Error(), "16 partitions") {
		t.Errorf("without the topic: %v", err)
	}
	l, _ = ready(t, kfake.MaxVersions(versions), kfake.SeedTopics(Partitions, Topic("dr")))
	if found, err := l.NewWatch().Check(testContext(t)); err != nil || len(found) != 1 || !strings.Contains(found[0].Detail, "DescribeConfigs is not offered") {
		t.Errorf("with a topic made beforehand: %+v, %v", found, err)
	}
}
