package changetest

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/feature/cut"
	"lockstep/internal/test/kafkatest"
)

func TestCutMetrics_AreTheAnswerOfStatus(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.says(w.scrape(), `lockstep_cut_whole{link="dr"} 1 `)
		w.omits(w.scrape(), `lockstep_cut_whole{link="back"}`)
		w.src.remove(debits)
		w.awaitSummary("not whole: the cut does not cover t.debits")
		w.says(w.scrape(), `lockstep_cut_whole{link="dr"} 0 `)
		w.dst.remove(debits)
		w.awaitCut()
		w.says(w.scrape(), `lockstep_cut_whole{link="dr"} 1 `)
		w.must("failover", "run", "dr", "--yes")
		w.await(w.hasCause("no_standby", true))
		w.omits(w.scrape(), "lockstep_cut_whole")
	})
}

// It runs in real time, since all archives of a process share an encoder, which cannot belong to one simulation.
func TestCutMetrics_ShowVersion1InAnArchive(t *testing.T) {
	t.Parallel()
	a, b := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, cut.OffsetsTopic))
	w := &cutWorld{world: worldBetween(t, a, b)}
	w.links += fmt.Sprintf("\narchives: [{name: vault, source: a, url: %q, encryption: none, every: 200ms, %s topics: {include: [%s]}}]\n", t.TempDir(), wholeKey, steady)
	w.start()
	w.await(w.statusHas("vault: whole;"))
	w.says(w.scrape(), `lockstep_archive_cut_whole{archive="vault"} 1 `)
	w.omits(w.scrape(), "lockstep_cut_whole") // the links lack the option
	w.open(in(steady, "1"))()
	w.await(w.statusHas("vault: not covered, because of transaction version 1"))
	w.says(w.scrape(), `lockstep_archive_cut_whole{archive="vault"} 0 `)
}
