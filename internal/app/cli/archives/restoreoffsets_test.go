package archives_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/restore"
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
