package failback

import (
	"errors"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// Neither the offset map nor another attempt builds on records that the restored topic's configs have changed or removed.
//
//lockstep:race
func TestAppender_RestoreThatIsNotExact(t *testing.T) {
	t.Parallel()
	kafkatest.EachVersion(t, func(t *testing.T, kc *kafkatest.Cluster) {
		ctx, from := t.Context(), kafkatest.Topic(t, kc)
		kafkatest.Produce(t, kc, from, 0, kafkatest.Records(20, 1))
		a := appenderOn(ctx, t, kc)
		a.isRestore = true
		for timestamps, deleted := range map[string]int64{"LogAppendTime": 0, "CreateTime": 10} {
			to := kafkatest.Topic(t, kc, kafkatest.TopicOptions{Configs: map[string]string{"message.timestamp.type": timestamps}})
			m := appendRange{from: kafka.Part{Topic: from}, to: kafka.Part{Topic: to}}
			var before int64 // where the second attempt starts
			for _, m.end = range []int64{deleted, 20} {
				before = kafkatest.End(t, kc, to, 0)
				if _, err := a.appendAll(ctx, []appendRange{m}); err != nil {
					t.Fatal(err)
				}
			}
			tries, err := a.attempts()
			if err = errors.Join(err, a.to.DeleteRecords(ctx, map[kafka.Part]int64{m.to: before})[m.to].Err); err != nil {
				t.Fatal(err)
			}
			there, err := a.findAppended(ctx, m, tries)
			if err == nil {
				_, err = a.mapAppended(ctx, m, there)
			}
			if _, again := a.appendAll(ctx, []appendRange{m}); !errors.Is(err, errInexact) || !errors.Is(again, errInexact) {
				t.Errorf("%s, %d deleted: mapping offsets: %v; resuming: %v", timestamps, deleted, err, again)
			}
		}
	})
}
