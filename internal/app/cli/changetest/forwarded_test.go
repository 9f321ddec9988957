package changetest

import (
	"errors"
	"fmt"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// withForwardedTail returns a reversed link whose logs end in the same five records, in another order:
//
//	offset  end+0  end+1  end+2  end+3  end+4
//	a       t0     t1     t2     n0     n1
//	b       n0     n1     t0     t1     t2
func withForwardedTail(w *world, beforeFailback ...func(end int64)) (end int64) {
	w.synced()
	w.failOver()
	end = kafkatest.End(w.t, w.dst.Target, orders, 0)
	kafkatest.Produce(w.t, w.src.Target, orders, 0, kafkatest.Records(3, 7))
	kafkatest.Produce(w.t, w.dst.Target, orders, 0, kafkatest.Records(2, 8))
	for _, step := range beforeFailback {
		step(end)
	}
	w.failBackWith("forward")
	w.await(func() error {
		if got := kafkatest.Read(w.t, w.dst.Target, orders, 0, true); int64(len(got)) < end+5 {
			return fmt.Errorf("a has %d records", len(got))
		}
		return nil
	})
	return end
}

func (w *world) resumesAt(want int64) func() error {
	return func() error {
		if got := w.dst.committed(orders); got != want {
			return fmt.Errorf("the group resumes at %d, want %d", got, want)
		}
		return nil
	}
}

func TestForwardedTail_AGroupWithinItDoesNotBlockAFailover(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		w.src.commit(orders, end+3)
		w.await(w.resumesAt(end + 1))
		w.awaitPasses()
		w.must("failover", "run", w.link, "--planned", "--quiet", "0.1", "--yes")
		w.await(w.resumesAt(end + 1))
	}, orders)
}

func TestForwardedTail_IsCountedAfterTheNextFailback(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		w.failOver()
		w.failBackWith("keep")
		w.src.commit(orders, end+2)
		w.await(w.resumesAt(end), w.planCounts(0, 2)) // t0 and t1
		w.says(w.must("translate", w.link, "--reverse", "--topic", orders, "--partition", "0", "--offset", fmt.Sprint(end+3), "-o", "csv"),
			fmt.Sprintf("%s,0,%d", orders, end+1))
	}, orders)
}

// The group's offset on the target stays before the tail, so there is nothing to commit.
func TestForwardedTail_RepeatsGrowAsTheGroupReadsOn(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		for _, read := range []int64{1, 2} {
			w.src.commit(orders, end+read)
			w.await(w.resumesAt(end), w.planCounts(0, read))
		}
	}, orders)
}

// planCounts returns a check of what the plan says that the group of orders skips and repeats.
func (w *world) planCounts(skips, repeats int64) func() error {
	return func() error {
		p, err := w.plan()
		if len(p.Groups) != 1 || p.Groups[0].Skips.Records != skips || p.Groups[0].Again != repeats {
			return errors.Join(err, fmt.Errorf("want %d skips and %d repeats: %+v", skips, repeats, p.Groups))
		}
		return nil
	}
}

func TestForwardedTail_AnOffsetPastItSkipsIt(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		w.src.commit(orders, end+2)
		w.await(w.resumesAt(end))
		w.dst.commit(orders, end+3)
		w.awaitPasses()
		w.await(w.planCounts(3, 2))
		w.dst.commit(orders, kafkatest.End(w.t, w.dst.Target, orders, 0)) // it has read n0 and n1
		w.awaitPasses()
		w.await(w.planCounts(3, 0))
		w.says(w.must("groups", "repair", groupOf(orders), "--link", w.link, "--dry-run"), "before 3 records that it would skip; it reads 2 records again")
	}, orders)
}

func TestForwardedTail_ARepairCountsItAfterTheNextFailback(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		w.failOver()
		w.failBackWith("keep")
		w.src.commit(orders, end+2) // it has read t0 and t1
		w.await(w.resumesAt(end))
		w.dst.commit(orders, kafkatest.End(w.t, w.dst.Target, orders, 0))
		w.awaitPasses()
		w.await(w.planCounts(3, 0))
		w.says(w.must("groups", "repair", groupOf(orders), "--link", w.link, "--dry-run"), "before 3 records that it would skip; it reads 2 records again")
		w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes")
		w.await(w.resumesAt(end), w.planCounts(0, 2))
	}, orders)
}

func TestForwardedTail_AJumpedRecordIsNoRepeat(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w)
		w.src.commit(orders, end+2)
		w.await(w.resumesAt(end))
		w.dst.commit(orders, end+1)
		w.awaitPasses()
		w.src.deleteGroup(orders)
		w.await(w.hasCause("suspect_source", true))
		w.src.commit(orders, kafkatest.End(w.t, w.src.Target, orders, 0))
		w.await(w.hasCause("suspect_source", false), w.planCounts(1, 2))
		w.says(w.must("groups", "show", groupOf(orders), "--link", w.link), "would skip up to 1", "would read again 2")
	}, orders)
}

func TestForwardedTail_AJumpOverItSkipsIt(t *testing.T) {
	for name, c := range map[string]struct {
		failbacks int
		read      int64
	}{"unread": {1, 0}, "after the records before it": {1, 2}, "after the next failback": {2, 0}, "partly read after the next failback": {2, 2}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				end := withForwardedTail(w)
				for range c.failbacks - 1 {
					w.failOver()
					w.failBackWith("keep")
				}
				w.src.commit(orders, end+c.read)
				w.await(w.resumesAt(end))
				w.awaitPasses()
				w.src.deleteGroup(orders)
				w.await(w.hasCause("suspect_source", true))
				w.src.commit(orders, kafkatest.End(w.t, w.src.Target, orders, 0))
				w.await(w.outcomeIs(5-c.read, 0))
				w.must("groups", "repair", groupOf(orders), "--link", w.link, "--yes")
				w.await(w.outcomeIs(0, c.read))
			}, orders)
		})
	}
}

func TestForwardedTail_AGroupThatHasReadItIsNotAhead(t *testing.T) {
	simulate(t, func(w *world) {
		end := withForwardedTail(w, func(end int64) { w.src.commit(orders, end+3) })
		w.src.commit(orders, end+2)
		w.awaitPasses()
		w.dst.commit(orders, end+4)
		w.await(func() error {
			g, err := w.node.Client.Group(w.t.Context(), w.link, groupOf(orders))
			if err != nil {
				return err
			}
			p := g.Positions[0]
			if g.State != "moved_on_target" || p.RecordsAgain == nil || p.Outcome == nil {
				return fmt.Errorf("the group is %s: %+v", g.State, p)
			}
			return same(-*p.RecordsAgain, p.Outcome.Skips.Records)
		})
	}, orders)
}
