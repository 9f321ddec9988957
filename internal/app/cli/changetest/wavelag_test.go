package changetest

import (
	"testing"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// A group reads two topics, and only one moves. Its offset of that topic stays behind on the source for good.
func TestWave_LagOfAGroupThatStays(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.commitFor("both", orders, 0, 0)
		w.synced()
		member := w.src.joinAs("both", "app", steady)
		w.src.commitAs(member, steady, kafkatest.End(w.t, w.src.Target, steady, 0))
		w.must("failover", "run", w.link, "--topics", orders, "--yes", "--force")
		w.awaitPasses()
		w.lockstep().Line(ui.ExitOK, "lag --group both --crit 2", "1 group at most 0 records behind")
		w.src.use(steady)
		w.awaitPasses()
		w.lockstep().Line(2, "lag --group both --crit 2", "3 records behind")
	}, orders)
}
