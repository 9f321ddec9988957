package replicator

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestRetire_KeepsTheLinksCounters(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, nil)
	topics := []string{r.topic(1, nil), r.topic(1, nil)}
	for _, topic := range topics {
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
		r.offer(topic)
		r.copied(topic, 0)
	}
	reg := prometheus.NewRegistry()
	reg.MustRegister(NewCollector(false, func() []LinkStatus { return []LinkStatus{r.m.Status()} }))
	counters := func() (sum float64) {
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				sum += m.GetCounter().GetValue()
			}
		}
		return sum
	}
	before, lanes := counters(), []model.Lane{r.id(topics[0], 0)}
	r.m.Release(t.Context(), lanes, model.StateClosed, model.ReasonNone)
	if err := r.m.Retire(t.Context(), lanes); err != nil {
		t.Fatal(err)
	}
	if left, after := len(r.m.Status().Lanes), counters(); left != 1 || before == 0 || after != before {
		t.Errorf("%d lanes are left, and the counters went from %v to %v", left, before, after)
	}
}
