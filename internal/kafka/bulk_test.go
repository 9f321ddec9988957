package kafka

import (
	"bytes"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The broker responds only once it has all fetches, which it never gets on one connection.
//
//lockstep:race
func TestBulk_ReadsDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	const reads = 3
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	c, ctx, p := dialFake(t, fake, Options{}), testContext(t), Part{Topic: "t"}
	put(t, c, p, 1, "hello")
	arrived, all := 0, make(chan struct{})
	fake.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if arrived++; arrived == reads {
			close(all)
		}
		fake.SleepControl(func() {
			select {
			case <-all:
			case <-ctx.Done():
			}
		})
		return nil, nil, false
	})
	var wg sync.WaitGroup
	for range reads {
		wg.Go(func() {
			if got, err := (Bulk{c}).ReadAt(ctx, p, 0, 1<<20, false); err != nil || !bytes.Contains(got.RecordBatches, []byte("hello")) {
				t.Errorf("read %d bytes with error %v", len(got.RecordBatches), err)
			}
		})
	}
	wg.Wait()
}
