package changetest

import (
	"regexp"
	"strings"
	"testing"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func TestStartLatest_TheAdviceLeadsToTheHistory(t *testing.T) {
	simulate(t, func(w *world) {
		w.links = strings.Replace(w.links, "name: dr,", "name: dr, start: latest,", 1)
		w.node = servicetest.StartBetween(w.t, w.src.Target, w.dst.Target, w.links)
		w.await(w.hasLanes(4), w.hasCause("group_before_start", true))
		const advice = "when its lanes have stopped as target_lost, run lockstep lanes rebuild --link dr --all"
		status, _ := w.run("status")
		w.says(status, "delete the mirror of", "lockstep lanes rebuild --link dr --all")
		w.says(w.lockstep().Want(0, "lanes", "rebuild", w.link, "--all", "--yes").Text(), "nothing to do", "delete the mirror of", advice)
		w.says(w.refused("lanes", "rebuild", "dr:"+orders+"/0", "--yes"), "delete the mirror of "+orders, advice)

		for range 2 {
			plan := w.must("failover", "plan", w.link)
			named := regexp.MustCompile(`delete\s+the\s+mirror\s+of\s+(\S+)`).FindStringSubmatch(plan)
			if named == nil {
				w.t.Fatalf("no advice in:\n%s", plan)
			}
			w.dst.remove(named[1])
			w.await(w.hasCause("target_lost", true))
			w.must("lanes", "rebuild", "--link", w.link, "--all", "--yes")
			w.await(func() error { return w.copiedTopic(named[1]) })
		}
		w.await(w.copied, w.shows("copying", "yes", ""))
		if plan := w.must("failover", "plan", w.link); strings.Contains(plan, "never copied") {
			w.t.Error(plan)
		}
	}, orders)
}

func TestStartLatest_NoAdviceDeletesAMirrorWhileTheSourceIsDown(t *testing.T) {
	simulate(t, func(w *world) {
		w.links = strings.Replace(w.links, "name: dr,", "name: dr, start: latest,", 1)
		w.node = servicetest.StartBetween(w.t, w.src.Target, w.dst.Target, w.links)
		w.await(w.hasCause("group_before_start", true))
		w.src.Target.(*kafkatest.Fake).Close()
		w.await(w.hasCause("source_down", true))
		status, _ := w.run("status")
		plan, _ := w.run("failover", "plan", w.link)
		if strings.Contains(status+plan, "kafka-topics.sh") {
			w.t.Error(status, plan)
		}
	}, orders)
}
