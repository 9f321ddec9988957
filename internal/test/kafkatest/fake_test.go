package kafkatest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFake_ClosesWhileAControlFunctionSleeps(t *testing.T) {
	t.Parallel()
	fake := NewFake(t, kfake.NumBrokers(1))
	asleep, awake := make(chan struct{}), make(chan struct{})
	fallAsleep := sync.OnceFunc(func() { close(asleep) })
	wake := sync.OnceFunc(func() { close(awake) })
	fake.ControlKey(kmsg.ListGroups.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		defer wake()
		fake.SleepControl(func() {
			fallAsleep()
			<-t.Context().Done()
		})
		return nil, nil, false
	})
	ctx, cancel := context.WithTimeout(t.Context(), Deadline(10*time.Second))
	defer cancel()
	go fake.Admin().RequestSharded(ctx, kmsg.NewPtrListGroupsRequest())
	<-asleep

	unlocked := make(chan struct{})
	go func() {
		defer close(unlocked)
		fake.Close()
		<-awake
		for range 1000 {
			fake.CurrentNode() // takes the lock of the control functions
		}
	}()
	select {
	case <-unlocked:
	case <-ctx.Done():
		t.Fatal("the closed cluster is still locked")
	}
}
