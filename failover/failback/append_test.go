package failback

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/produce"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }

// A process that freezes while it appends, and wakes up after another has resumed its run, is fenced: no record is duplicated.
func TestAppender_FrozenTryIsShutOut(t *testing.T) {
	t.Parallel()
	kafkatest.EachVersion(t, func(t *testing.T, kc *kafkatest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Deadline(time.Minute))
		defer cancel()
		from, to := kafkatest.Topic(t, kc), kafkatest.Topic(t, kc)
		const records = 500
		kafkatest.Produce(t, kc, from, 0, kafkatest.Records(records, 1))
		a := appenderOn(ctx, t, kc)
		tail := []appendRange{{from: kafka.Part{Topic: from}, to: kafka.Part{Topic: to}, end: records}}

		frozen, err := produce.NewProducer(a.to, "tail", produce.DefaultMessageBytes, kgo.ManualPartitioner())
		if err != nil {
			t.Fatal(err)
		}
		defer frozen.Close()
		if _, err := a.beginAttempt(ctx, tail, frozen.Client); err != nil {
			t.Fatal(err)
		}
		var rs []*kgo.Record
		for r, err := range a.records(ctx, tail[0]) {
			if err != nil {
				t.Fatal(err)
			}
			rs = append(rs, produce.RecordOf(r))
			rs[len(rs)-1].Topic = to
		}
		if err := frozen.ProduceSync(ctx, rs[:20]...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if n, err := a.appendAll(ctx, tail); err != nil || n != records {
			t.Fatalf("%d records, %v", n, err)
		}
		if err := frozen.ProduceSync(ctx, rs[20]).FirstErr(); err == nil {
			t.Error("whoever was frozen goes on appending")
		}
		kafkatest.MustEqual(t, kc, kc, []kafkatest.Pair{{Src: from, Dst: to}})
	})
}

// Topics with different size limits are appended in one attempt each. If the second attempt were stored without the first, a
// resumed run would append the first topic again.
func TestAppender_ResumesWithoutDuplicatesWhenTheStateTopicIsSlow(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		ctx, data, state := t.Context(), kafkatest.NewFake(t), kafkatest.NewFake(t)
		const records = 10
		var ranges []appendRange
		var pairs []kafkatest.Pair
		for _, limit := range []string{"100000", "200000"} {
			from := kafkatest.Topic(t, data)
			to := kafkatest.Topic(t, data, kafkatest.TopicOptions{Configs: map[string]string{"max.message.bytes": limit}})
			kafkatest.Produce(t, data, from, 0, kafkatest.Records(records, 1))
			ranges = append(ranges, appendRange{from: kafka.Part{Topic: from}, to: kafka.Part{Topic: to}, end: records})
			pairs = append(pairs, kafkatest.Pair{Src: from, Dst: to})
		}
		state.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			state.KeepControl()
			state.SleepControl(func() { pause.For(ctx, 300*time.Millisecond) })
			return nil, nil, false
		})
		a := appenderOn(ctx, t, data)
		for range 2 {
			a.journal, a.hold = runOf(ctx, t, linktest.Dial(t, "state", state), "dr")
			if n, err := a.appendAll(ctx, ranges); err != nil || n != 2*records {
				t.Fatalf("%d records, %v", n, err)
			}
			a.hold.Close(ctx)
		}
		kafkatest.MustEqual(t, data, data, pairs)
	})
}

// appenderOn returns an appender between topics of one cluster.
func appenderOn(ctx context.Context, t *testing.T, kc kafkatest.Target) *appender {
	t.Helper()
	c := linktest.Dial(t, "backup", kc)
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		t.Fatal(err)
	}
	journal, hold := runOf(ctx, t, c, "link-"+kafkatest.Nonce(8))
	return &appender{from: c, to: c, codecs: codecs, readCommitted: true, journal: journal, runID: "run", hold: hold, log: slog.New(slog.DiscardHandler)}
}

// runOf returns the journal of a link whose state topic is on c, and the hold on a run in it.
func runOf(ctx context.Context, t *testing.T, c *kafka.Cluster, link string) (*failover.Journal, *failover.Hold) {
	t.Helper()
	state := linktest.OpenState(t, c, link)
	journal := failover.NewJournal(state.View, state.Log)
	state.Follow(t)
	_, hold, err := journal.Hold(ctx, "run", false)
	if err != nil {
		t.Fatal(fmt.Errorf("hold the run: %w", err))
	}
	t.Cleanup(func() { hold.Close(context.WithoutCancel(ctx)) })
	return journal, hold
}
