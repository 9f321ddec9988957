package archives_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/restore"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestRestore_PreservesOffsets(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 2)
	v.topic("payments", 1)
	v.produce("orders", 50, 1)
	v.produce("payments", 5, 2, kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	v.produce("payments", 5, 3, kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	v.produce("payments", 5, 4)
	var start kadm.Offsets
	start.AddOffset("orders", 0, 30, -1)
	_, err := kadm.NewClient(v.src.Admin()).DeleteRecords(t.Context(), start)
	v.must(err)
	v.commit(v.src, "billing", "orders", 45)
	v.archive()

	v.restore(2, "--offsets", "keep").Contains("--offsets", "neither map nor preserve")
	// One topic at a time: unlike Kafka, kfake would fence the lanes of orders with the seal of payments.
	v.restore(0, "--offsets", "preserve", "--topics", "orders").Contains("30 empty records", "offsets: equal in orders")
	v.restore(0, "--offsets", "preserve", "--topics", "payments", "--rename", "{topic}-filled").Contains("offsets: equal in payments")
	if got := kafkatest.Read(t, v.dst, "payments-filled", 0, true)[9].Offset; got != 16 {
		t.Errorf("the last record behind the holes has offset %d, want 16", got)
	}
	v.dst = kafkatest.NewRelay(t, v.dst, kmsg.WriteTxnMarkers)
	v.restore(0, "--offsets", "preserve", "--topics", "payments").Contains("payments is shifted by -")
	v.wantRecords("orders", v.held("orders"))
	v.wantRecords("payments", v.held("payments"))
	v.wantUnread("billing", "orders", 5)
	if got := kafkatest.Read(t, v.dst, "orders", 0, false); got[0].Offset != 30 || got[19].Offset != 49 {
		t.Errorf("the records have the offsets %d to %d, want 30 to 49", got[0].Offset, got[19].Offset)
	}

	var again restore.Result
	v.must(json.Unmarshal([]byte(v.restore(0, "--offsets", "preserve", "--topics", "payments", "-o", "json").Stdout), &again))
	shift := kafkatest.Read(t, v.dst, "payments", 0, true)[9].Offset - kafkatest.Read(t, v.src, "payments", 0, true)[9].Offset
	if want := []model.PartitionShift{{Shift: shift, Cause: model.ShiftHoles}}; again.Offsets.Shifted != 1 || !slices.Equal(again.Offsets.Topics[0].Partitions, want) {
		t.Errorf("the repeated restore reports %+v, want %+v", again.Offsets, want)
	}
	v.restore(0, "--offsets", "preserve", "--topics", "orders").Contains("offsets: equal in orders")
	v.restore(3, "--topics", "orders").Contains("orders") // it must not pass for the restore above
}

// withTwoCommits returns a vault whose topic ends at the offsets 1,000 and 5,000 in two commits, and their times.
func withTwoCommits(t *testing.T) (v *vault, times [2]time.Time) {
	t.Helper()
	v, _, _ = fakeVault(t)
	v.topic("orders", 1)
	for i, n := range []int{1000, 4000} {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { return time.Since(times[0]) > time.Second, "a rate needs a second" })
		v.produce("orders", n, uint64(i))
		var err error
		times[i], err = time.Parse(time.RFC3339, v.archive())
		v.must(err)
	}
	return v, times
}

func TestRestore_ReservesWhatTheSourceMayHaveHandedOut(t *testing.T) {
	t.Parallel()
	v, times := withTwoCommits(t)
	first, inTenSeconds := "--at "+archive.TimeText(times[0]), int64(4000*10/(times[1].Sub(times[0]).Seconds()+0.01))
	for name, c := range map[string]struct {
		flags, says string
		least, most int64 // the restored topic's end
	}{
		"newest":  {"", "markers in 1 partition", 5000 + inTenSeconds, 105_000},
		"earlier": {first, "markers in 1 partition", 5000 + inTenSeconds, 101_000},
		"chosen":  {first + " --reserve 7", "valid in 1 topic, up to 7 offsets beyond", 5007, 5007},
		"none":    {"--reserve 0", "valid in 1 topic, up to the end of the copy", 5000, 5000},
		"short":   {first + " --reserve 0", "or leave out --reserve 0", 1000, 1000},
	} {
		flags := strings.Fields("--offsets preserve --rename " + name + ".{topic} " + c.flags)
		v.restore(0, flags...).Contains(c.says)
		end := kafkatest.End(t, v.dst, name+".orders", 0)
		repeated := v.restore(0, append(flags, "--reserve", "9999")...).Contains("0 records copied", "warning: --reserve has no effect")
		if strings.Contains(repeated.Stderr, "markers in") {
			t.Errorf("%s: the repeated restore announces a reserve:\n%s", name, repeated.Stderr)
		}
		if again := kafkatest.End(t, v.dst, name+".orders", 0); end < c.least || end > c.most || again != end {
			t.Errorf("%s: the topic ends at offset %d and then at %d, want %d to %d", name, end, again, c.least, c.most)
		}
	}
}

func TestRestore_ReserveOfARecreatedTopicCoversItsLastCommit(t *testing.T) {
	t.Parallel()
	v, times := withTwoCommits(t)
	_, err := kadm.NewClient(v.src.Admin()).DeleteTopic(t.Context(), "orders")
	v.must(err)
	v.topic("orders", 1)
	v.archive()
	v.restore(0, "--offsets", "preserve", "--at", archive.TimeText(times[0]), "--reserve", "1")
	if end := kafkatest.End(t, v.dst, "orders", 0); end != 5001 {
		t.Errorf("the topic ends at offset %d, want 5001", end)
	}
}

func TestRestore_SaysBeforehandWhatBecomesOfOffsets(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 5, 1, kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	v.archive()
	v.restore(2, "--reserve", "5").Contains("--reserve: it needs --offsets preserve")
	v.restore(2, "--offsets", "preserve", "--reserve", "-1").Contains("--reserve -1: want a number")
	v.restore(0, "--dry-run").Contains("stored outside Kafka need translation")
	v.restore(0, "--dry-run", "--offsets", "preserve").Contains("1,000 markers in 1 partition", "kafka-go", "not known how far the source has got")
	v.dst = kafkatest.NewRelay(t, v.dst, kmsg.WriteTxnMarkers)
	v.restore(0, "--dry-run", "--offsets", "preserve").Contains("cannot keep their offsets")
}
