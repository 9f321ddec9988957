package replicator

import (
	"testing"
	"testing/synctest"
)

//lockstep:race
func TestBudget_LargerLimitLetsWaitersGo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(100)
		b.reserve(150)
		got := make(chan int64, 1)
		go func() {
			n, _ := b.awaitRoom(t.Context())
			got <- n
		}()
		synctest.Wait()
		b.SetLimit(120) // still less than what is held
		synctest.Wait()
		if len(got) > 0 {
			t.Fatalf("there is room for %d while more is held than the limit", <-got)
		}
		b.SetLimit(200)
		if n := <-got; n != 50 {
			t.Errorf("room for %d, want 50", n)
		}
		b.SetLimit(40) // what is held goes back as it is settled
		go func() {
			n, _ := b.awaitRoom(t.Context())
			got <- n
		}()
		synctest.Wait()
		b.release(100)
		synctest.Wait()
		if len(got) > 0 {
			t.Fatalf("there is room for %d with 50 held of 40", <-got)
		}
		b.release(20)
		if n := <-got; n != 10 {
			t.Errorf("room for %d, want 10", n)
		}
	})
}
