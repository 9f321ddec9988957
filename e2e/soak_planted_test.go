package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// The checker finds nothing after a real outage and unclean election, and then each fault that is planted in the mirror and the reports.
func TestSoak_CatchesPlantedFaults(t *testing.T) {
	kafkatest.Long(t)
	s := startSoak(t, 1)
	outage := slices.DeleteFunc(soakFaults(), func(f soakFault) bool { return f.name != "target: below min ISR" })
	s.run(newSoakPlan(1, outage).next())
	s.run(newSoakPlan(1, withUncleanElections(t).faults[:1]).next())
	s.apps.producers.stop()
	s.report(s.checkCopy())
	finds := func(kind soakcheck.Kind, problems []soakcheck.Problem) {
		t.Helper()
		if !slices.ContainsFunc(problems, func(p soakcheck.Problem) bool { return p.Kind == kind }) {
			t.Errorf("the checker found no %s, only %v", kind, problems)
		}
	}

	s.leftovers = nil
	finds(soakcheck.Unreported, s.compare(s.readAgain(s.target), nil))

	s.observer.stop()
	h := s.observer.history()
	h.Reports = slices.Clone(h.Reports)
	for i := range h.Reports {
		h.Reports[i].Verdict = "yes"
	}
	finds(soakcheck.FalseYes, h.CheckReports())

	for _, node := range s.nodes {
		node.stop()
	}
	first := kafkatest.Read(t, s.dst, soakPlain, 0, true)[0]
	kafkatest.Produce(t, s.dst, soakPlain, 0, []*kgo.Record{{Key: first.Key, Value: first.Value, Headers: first.Headers, Timestamp: first.Timestamp}})
	finds(soakcheck.Duplicate, s.compare(s.readAgain(s.target), nil))

	var lost kadm.Offsets
	lost.AddOffset(soakPlain, 1, kafkatest.Read(t, s.dst, soakPlain, 1, true)[1].Offset, -1)
	if _, err := s.dst.Kadm().DeleteRecords(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
		return kafkatest.LogStart(t, s.dst, soakPlain, 1) > 0, "the record is still there"
	})
	finds(soakcheck.Missing, s.compare(s.readAgain(s.target), nil))
}
