package failback

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func TestRetentionOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		policy, ms, bytes string
		want              time.Duration
	}{
		{"delete", "3600000", "-1", time.Hour},
		{"delete", "-1", "-1", 0},
		{"delete", "9223372036854775807", "-1", 0},
		{"delete", "", "-1", 0},
		{"delete", "3600000", "1000", 0},
		{"compact", "3600000", "-1", 0},
	} {
		if got := retentionOf(map[string]string{"cleanup.policy": c.policy, "retention.ms": c.ms, "retention.bytes": c.bytes}); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestFindExported_ResumesUnlessRecordsHaveExpired(t *testing.T) {
	t.Parallel()
	ctx, fake := t.Context(), kafkatest.NewFake(t)
	dst, topic := linktest.Dial(t, "backup", fake), kafkatest.Topic(t, fake)
	journal, hold := runOf(ctx, t, dst, "dr")
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		t.Fatal(err)
	}
	j := &job{Options: Options{Forth: &failover.Standby{Dst: dst, Journal: journal}}, hold: hold, codecs: codecs}
	attempt := func() *tailWriter {
		w := &tailWriter{run: "run", topic: topic, lastExported: make(map[string]int64)}
		if err := j.findExported(ctx, w); err != nil {
			t.Fatal(err)
		}
		return w
	}
	attempt()
	first := time.Now().Add(-time.Hour).Truncate(time.Second)
	for i, at := range []time.Time{first, time.Now()} {
		r := &kgo.Record{Topic: topic, Timestamp: at, Headers: []kgo.RecordHeader{{Key: headerRun, Value: []byte("run")}, {Key: headerOffset, Value: []byte(strconv.Itoa(i))}}}
		if err := fake.Admin().ProduceSync(ctx, r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if w := attempt(); w.lastExported["/"] != 1 || !w.first.Equal(first) {
		t.Errorf("a resumed run finds %v, written from %s on", w.lastExported, w.first)
	}
	part := kafka.Part{Topic: topic}
	if err := dst.DeleteRecords(ctx, map[kafka.Part]int64{part: 1})[part].Err; err != nil {
		t.Fatal(err)
	}
	if w := attempt(); len(w.lastExported) > 0 {
		t.Errorf("after records have expired, a resumed run skips %v", w.lastExported)
	}
}

// Storing the current end offset instead would hide the exported records from the next attempt, which would duplicate them.
//
//lockstep:race
func TestFindExported_UnreadableStartIsNotOverwritten(t *testing.T) {
	t.Parallel()
	ctx, fake := t.Context(), kafkatest.NewFake(t)
	dst := linktest.Dial(t, "backup", fake)
	journal, hold := runOf(ctx, t, dst, "dr")
	stored := []string{"not an offset"}
	if err := failover.KeepAll(ctx, hold, keptExport, stored); err != nil {
		t.Fatal(err)
	}
	j := &job{Options: Options{Forth: &failover.Standby{Dst: dst, Journal: journal}}, hold: hold}
	w := &tailWriter{run: "run", topic: kafkatest.Topic(t, fake)}
	if err := j.findExported(ctx, w); err == nil {
		t.Error("an unreadable start offset is accepted")
	}
	if got, err := failover.KeptOf[string](journal, w.run, keptExport); err != nil || !slices.Equal(got, stored) {
		t.Errorf("the journal has %s, want %q", journal.Kept(w.run, keptExport), stored)
	}
}
