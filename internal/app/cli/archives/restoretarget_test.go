package archives_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func TestRestore_RecordsThatTheArchivedConfigsReject(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	both := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	v, src := newVault(t, both[0], both[1], ".*"), both[0]
	v.topic("orders", 1)
	v.produce("orders", 50, 1) // some have no key
	v.topic("large", 1)
	v.write("large", time.Now(), strings.Repeat("x", 3000))
	v.topic("users", 1, "cleanup.policy=compact")
	v.write("users", time.Now(), "a")
	for topic, c := range map[string]kadm.AlterConfig{"orders": {Name: "cleanup.policy", Value: new("compact")}, "large": {Name: "max.message.bytes", Value: new("100")}} {
		_, err := kadm.NewClient(src.Admin()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{c}, topic)
		v.must(err)
	}
	kafkatest.AwaitApplied(t, src)
	v.archive()
	v.restore(3, "--topic-config", "orders:cleanup.polcy=delete").Contains("cleanup.polcy")
	v.restore(3, "--topic-config", "retention.ms=abc").Contains("abc")
	if out := v.restore(0).Contains("orders has records without keys", "52 records copied, 52 verified"); strings.Contains(out.Stderr, "level=") {
		t.Errorf("it logs what it has solved:\n%s", out.Stderr)
	}
	v.wantRecords("orders", v.held("orders"))
	v.wantRecords("large", v.held("large"))
	v.wantConfigs("orders", "cleanup.policy=compact", "retention.ms=604800000")
	v.wantConfigs("users", "cleanup.policy=compact")
	v.wantConfigs("large", "max.message.bytes=100")
}

//lockstep:race
func TestRestore_TopicConfigNamesItsTopics(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	for _, topic := range []string{"a.b", "axb", "users"} {
		v.topic(topic, 1, "cleanup.policy=compact")
		v.write(topic, time.Now(), "a")
	}
	v.archive()
	v.restore(0, "--dry-run", "--topic-config", "cleanup.policy=delete").Contains("changes: cleanup.policy from compact to delete in a.b, axb, users")
	v.restore(3, "--topic-config", "uesrs:cleanup.policy=delete").Contains("uesrs")
	v.restore(2, "--topic-config", ":cleanup.policy=delete")
	v.restore(2, "--topic-config", "(:cleanup.policy=delete")
	v.restore(0, "--topic-config", "a.b:cleanup.policy=delete", "--topic-config", "(?:u).*:segment.ms=700000").Contains("compact to delete in a.b\n")
	v.wantConfigs("a.b", "cleanup.policy=delete")
	v.wantConfigs("axb", "cleanup.policy=compact")
	v.wantConfigs("users", "cleanup.policy=compact", "segment.ms=700000")
	v.restore(0, "--topic-config", "a.b:cleanup.policy=delete")
	v.restore(5, "--topic-config", "a.b,axb:cleanup.policy=delete").Contains("axb has cleanup.policy=compact", "kafka-configs.sh")
}

// Kafka describes a value in its own spelling.
func TestRestore_RepeatsWithOtherSpellingsOnKafka(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	v := newVault(t, kafkatest.NewFake(t), kafkatest.Start(t, kafkatest.Options{}), ".*")
	v.topic("users", 1)
	v.write("users", time.Now(), "a")
	v.archive()
	for range 2 {
		v.restore(0, "--topic-config", "cleanup.policy=compact, delete", "--topic-config", "min.cleanable.dirty.ratio=0.50", "--topic-config", "preallocate=FALSE")
	}
	v.restore(5, "--topic-config", "min.cleanable.dirty.ratio=0.4").Contains("min.cleanable.dirty.ratio=0.5")
}

func TestRestore_SaysAtOnceThatOneBrokerLacksItsCoordinators(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src := kafkatest.NewFake(t)
	keys := []string{"transaction.state.log.replication.factor", "offsets.topic.replication.factor"}
	targets := kafkatest.StartAll(t, kafkatest.Options{Properties: map[string]string{keys[0]: "3"}}, kafkatest.Options{Properties: map[string]string{keys[1]: "3"}})
	v := newVault(t, src, targets[0], ".*")
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.commit(src, "billing", "orders", 4)
	v.archive()
	for i, key := range keys {
		v.dst = targets[i]
		v.restore(3).Contains(key + "=3")
	}
	v.restore(0, "--no-groups")
}

func TestRestore_NeedsNoUnlimitedRetentionForNewRecords(t *testing.T) {
	t.Parallel()
	v, _, dst := fakeVault(t)
	v.topic("orders", 1, "retention.ms=604800000")
	v.write("orders", time.Now(), "a", "b")
	v.archive()
	forbidden := func(name string, value *string) bool { return name == "retention.ms" && value != nil && *value == "-1" }
	dst.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		switch req := req.(type) {
		case *kmsg.CreateTopicsRequest:
			if topic := req.Topics; len(topic) == 1 && topic[0].Topic == "orders" && slices.ContainsFunc(topic[0].Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return forbidden(c.Name, c.Value) }) {
				return &kmsg.CreateTopicsResponse{Version: req.Version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: "orders", ErrorCode: kerr.PolicyViolation.Code}}}, nil, true
			}
		case *kmsg.IncrementalAlterConfigsRequest:
			if r := req.Resources[0]; r.ResourceName == "orders" && slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return forbidden(c.Name, c.Value) }) {
				return &kmsg.IncrementalAlterConfigsResponse{Version: req.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{
					{ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: kerr.PolicyViolation.Code}}}, nil, true
			}
		}
		return nil, nil, false
	})
	v.restore(0).Contains("2 verified")
	v.wantConfigs("orders", "retention.ms=604800000")
}

func TestRestore_NamesAnOpenTransactionOnKafka(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	v := newVault(t, c, c, "orders")
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	dying, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.TransactionalID("dying"), kgo.TransactionTimeout(10*time.Minute))
	v.must(err)
	v.must(errors.Join(dying.BeginTransaction(), dying.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()))
	dying.Close()
	opened := time.Now()
	v.produce("orders", 1000, 2)
	const lacks = "orders/0: offsets 10 to 1010 are not archived"
	v.archive()
	v.read(0, "list").Contains("note: " + lacks)
	v.restore(0, "--rename", "young.{topic}").Contains("note: "+lacks, "warning: "+lacks)

	first := newVault(t, c, c, "orders") // only the brokers know the transaction's age
	pause.For(t.Context(), time.Until(opened.Add(time.Minute+time.Second)))
	for prefix, v := range map[string]*vault{"old.": v, "first.": first} {
		v.run(5, "run", "--once", "-c", v.config).Contains(lacks)
		v.read(0, "list").Contains("incomplete: " + lacks)
		v.restore(5, "--rename", prefix+"{topic}").Contains("lacks: " + lacks)
		v.export(5, t.TempDir()).Contains(lacks)
	}
}

func TestRestore_WarnsOfATimeThatIsAboutToExpire(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	at := v.archive()
	v.edit("every:", "keep_for: 30d, every:")
	v.archive()
	if out := v.restore(0, "--dry-run", "--at", at); strings.Contains(out.Stdout, "keep_for") {
		t.Error(out.Stdout)
	}
	v.must(v.writer(func(a *config.Archive) { a.KeepFor = config.Duration(time.Second) }).Once(t.Context()))
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
		plan := v.restore(0, "--dry-run").Stdout
		return strings.Contains(plan, "keep_for:"), plan
	})
}

// writer returns one with settings that a configuration may not have.
func (v *vault) writer(change func(*config.Archive)) *archive.Writer {
	v.Helper()
	cfg, err := config.Load(config.Source{File: v.config})
	v.must(err)
	change(&cfg.Archives[0])
	w, err := archive.NewWriter(cfg.Archives[0], linktest.DialWith(v.T, cfg.Clusters["primary"], kafka.Options{}), slog.New(slog.DiscardHandler))
	v.must(err)
	w.AddRegistry(cfg.Clusters["primary"])
	return w
}

//lockstep:race
func TestWriter_NamesTheRegistryThatHoldsBackExpiry(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.sourceRegistry("http://" + kafkatest.Address(t))
	w := v.writer(func(a *config.Archive) { a.KeepFor = config.Duration(time.Hour) })
	defer parallel.Start(t.Context(), w.Run)()
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		s := w.Status()
		return strings.Contains(fmt.Sprint(s.Problems), "refused") && strings.Contains(s.ExpiryError, "refused"), fmt.Sprintf("%+v", s)
	})
}

func TestRestore_TopicsHaveTheTargetsDefaultReplicas(t *testing.T) {
	t.Parallel()
	dst := kafkatest.NewFake(t, kfake.ClusterID("target"), kfake.BrokerConfigs(map[string]string{"default.replication.factor": "3", "min.insync.replicas": "2"}))
	v := newVault(t, kafkatest.NewFake(t), dst, ".*")
	v.topic("orders", 1, "min.insync.replicas=1")
	v.topic("chosen", 1)
	v.produce("orders", 10, 1)
	v.archive()
	v.restore(0, "--topic-config", "chosen:min.insync.replicas=1")
	for topic, want := range map[string]string{"orders": "3 replicas, min ISR 2", "chosen": "3 replicas, min ISR 1"} {
		if got := kafkatest.Durability(t, dst, topic); got != want {
			t.Errorf("%s has %s, want %s", topic, got, want)
		}
	}
}
