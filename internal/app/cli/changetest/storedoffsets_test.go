package changetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// withBusySourceGone returns a world whose source has taken 300 records in a second, and was last seen that long ago.
func withBusySourceGone(t *testing.T, unseen time.Duration) *world {
	t.Helper()
	w := preservingWorld(t)
	w.await(w.copied)
	<-time.After(3 * time.Second)
	kafkatest.Produce(t, w.src.Target, trimmed, 0, kafkatest.Records(300, 1))
	<-time.After(3 * time.Second)
	w.node.Stop()
	w.src.Target.(*kafkatest.Fake).Close()
	<-time.After(unseen)
	return w
}

func TestStoredOffsets_PlanAndResultAgree(t *testing.T) {
	t.Parallel()
	for unseen, warning := range map[time.Duration]string{time.Minute: "", 9 * time.Minute: "may have got beyond the reserve: t.trimmed/0", time.Hour: "not known how far"} {
		t.Run(unseen.String(), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withBusySourceGone(t, unseen)
				if warning != "" {
					w.prints("failover plan dr", warning, "--reserve", "lockstep translate")
					w.prints("failover run dr --force --yes -o json", `"stored_offsets"`, warning)
					return
				}
				if plan := w.must("failover", "plan", "dr", "-o", "json"); strings.Contains(plan, "reserve_short") {
					t.Errorf("a needless warning:\n%s", plan)
				}
				w.prints("failover run dr --force --yes", "are valid in 2 topics, if their jobs had stopped reading")
				if end := kafkatest.End(t, w.dst.Target, trimmed, 0); end < 60*250 {
					t.Errorf("the mirror ends at offset %d, want a minute of the source's rate", end)
				}
			})
		})
	}
}

func TestStoredOffsets_OnlyAChosenReserveSpendsTheTimeout(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"", "--reserve 20000"} {
		kafkatest.Simulate(t, func(t *testing.T) {
			w := withBusySourceGone(t, time.Minute)
			fake := w.dst.Target.(*kafkatest.Fake)
			fake.ControlKey(int16(kmsg.WriteTxnMarkers), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				fake.SleepControl(func() { <-time.After(time.Second) })
				return nil, nil, false
			})
			out, err := w.run(strings.Fields("failover run dr --force --yes --timeout 15s " + flags)...)
			switch {
			case flags != "":
				w.says(fmt.Sprint(err), "exit code 4")
			case err != nil:
				t.Fatal(err)
			default:
				w.says(out, "the reserve is incomplete: t.trimmed/0 from offset", "for lack of time", "are valid in 1 topic")
			}
		})
	}
}

func TestStoredOffsets_FailbackOfDeletedTopicsSaysThatItRenumbers(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		w.await(w.copied)
		_, err := w.src.admin.DeleteTopic(t.Context(), trimmed)
		w.src.check(err)
		w.prints("failback plan dr --topics "+trimmed, "WARNING", "the restored records are numbered from offset 0", "with --reverse")
		translates := func(flag, field string, want map[int]int) {
			for from, to := range want {
				w.prints(fmt.Sprintf("translate --link dr %s --topic %s --partition 0 --offset %d -o json", flag, trimmed, from), fmt.Sprintf(`"%s": %d,`, field, to))
			}
		}
		// The topic had the offsets 4 and 5, and one job has read records that were not copied.
		translates("", "target_offset", map[int]int{5: 5, 9: 6})
		w.prints("failback run dr --yes --topics "+trimmed, "warning: offsets that are stored outside Kafka may skip records", "before producers start")
		translates("--reverse", "source_offset", map[int]int{5: 1, 9: 2})
		kafkatest.Produce(t, w.src.Target, trimmed, 0, kafkatest.Records(20, 1))
		w.await(w.copied)
		translates("--reverse", "source_offset", map[int]int{5: 1, 6: 2})
	})
}

func TestSinks_NamedOnShiftedTopicsUntilAcknowledged(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t)
		const configs = "t.configs"
		kafkatest.Topic(t, w.src.Target, kafkatest.TopicOptions{Name: configs, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		for name, c := range map[string]struct{ class, topic string }{
			"search": {"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", trimmed}, "lake": {"io.confluent.connect.s3.S3SinkConnector", trimmed},
			"table": {"io.confluent.connect.jdbc.JdbcSinkConnector", trimmed}, "unshifted": {"S3Sink", steady},
		} {
			value := fmt.Appendf(nil, `{"properties":{"connector.class":%q,"topics":%q}}`, c.class, c.topic)
			kafkatest.Produce(t, w.src.Target, configs, 0, []*kgo.Record{{Key: []byte("connector-" + name), Value: value}})
		}
		w.start().await(func() error { return w.copiedTopic(configs) })
		w.prints("failover plan dr --planned", "2 Connect sinks (lake on t.trimmed, search on t.trimmed) may drop", "topics acknowledge dr:t.trimmed", "safe: yes")
		w.must("topics", "acknowledge", "dr:"+trimmed, "--yes")
		w.restart()
		if plan := w.must("failover", "plan", "dr", "--planned", "-o", "json"); strings.Contains(plan, "sink_offsets_outside") {
			t.Errorf("the acknowledgement has not ended the warning:\n%s", plan)
		}
	})
}

func TestStoredOffsets_NotValidInAnUnsealedPartition(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withLostTail(t)
		w.needSeal(trimmed)
		failMarkers(w.dst.Target, kerr.NotEnoughReplicas)
		w.dst.Target.(*kafkatest.Fake).Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.AddPartitionsToTxn}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		out, err := w.run("failover", "run", "dr", "--topics", trimmed, "--force", "--yes")
		w.says(out+fmt.Sprint(err), "exit code 5", "not sealed", "may skip records where the reserve is incomplete: t.trimmed/0")
	})
}

// A job that has stored offset 0 would be out of range if the reverse link padded up to the end of the reserve.
func TestStoredOffsets_EmptyPartitionKeepsItsStartThereAndBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const empty = "t.empty"
		w := withTrimmed(t)
		w.links = linksThatPreserve
		kafkatest.Topic(t, w.src.Target, kafkatest.TopicOptions{Name: empty, Partitions: 1})
		w.start().await(w.offsetsAre("3 topics equal"))
		w.must("failover", "run", "dr", "--reserve", "50", "--force", "--yes")
		w.failBackWith("keep")
		w.await(w.offsetsAre("3 topics equal"))
		w.restart()
		w.prints("failover run back --planned --yes", "are valid in 3 topics")
		if start, end := kafkatest.LogStart(t, w.dst.Target, empty, 0), kafkatest.End(t, w.dst.Target, empty, 0); start != 0 || end != 50 {
			t.Errorf("the partition has the offsets %d to %d, want 0 to 50", start, end)
		}
	})
}
