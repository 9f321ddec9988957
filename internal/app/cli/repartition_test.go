package cli

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// repartitionedLink returns a link's file for the topic users, whose two partitions have alternating timestamps and one key.
func repartitionedLink(t *testing.T) (file string, dst *kafkatest.Fake) {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "users", Partitions: 2})
	began := time.Now().Add(-time.Minute)
	for i := range int32(6) {
		kafkatest.Produce(t, src, "users", i%2, []*kgo.Record{{Key: []byte("k"), Value: fmt.Append(nil, i), Timestamp: began.Add(time.Duration(i) * time.Second)}})
	}
	return withLinkKeys(t, configFor(t, src, dst), "purpose: staging, unmasked: [users], repartition: [users],"), dst
}

func wantUsersInOrder(t *testing.T, dst *kafkatest.Fake) {
	t.Helper()
	got := ""
	for _, r := range slices.Concat(kafkatest.Read(t, dst, "users", 0, true), kafkatest.Read(t, dst, "users", 1, true)) {
		got += string(r.Value)
	}
	if got != "012345" {
		t.Errorf("the mirror has %q", got)
	}
}

// Topic sync offers a partition when its leader on the target responds, so the partitions of a new mirror come one by one.
func TestRepartition_MergesPartitionsThatAreOfferedLater(t *testing.T) {
	t.Parallel()
	file, dst := repartitionedLink(t)
	written := dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "users", Observe: true, Count: -1})
	var first atomic.Pointer[kmsg.ListOffsetsRequest]
	dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "users", Partitions: []int32{1}, Err: kerr.UnknownServerError, Count: -1,
		When: func(r kmsg.Request) bool { // topic sync asks first, and then for that partition alone
			req, _ := r.(*kmsg.ListOffsetsRequest)
			first.CompareAndSwap(nil, req)
			return written.Hits() == 0 && (first.Load() == req || len(req.Topics[0].Partitions) == 1)
		}})
	lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
	wantUsersInOrder(t, dst)
}

//lockstep:race
func TestRepartition_LosesNothingThatTheTargetRejects(t *testing.T) {
	t.Parallel()
	for rejection, stops := range map[*kerr.Error]bool{kerr.InvalidRecord: true, kerr.TopicAuthorizationFailed: false} {
		t.Run(rejection.Message, func(t *testing.T) {
			t.Parallel()
			file, dst := repartitionedLink(t)
			dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "users", Err: rejection})
			if stops {
				mustContain(t, lockstep(t).Want(ui.ExitPartial, "run", "--once", "-c", file).Stderr, "lanes retry dr:users/0")
			}
			lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
			wantUsersInOrder(t, dst)
		})
	}
}
