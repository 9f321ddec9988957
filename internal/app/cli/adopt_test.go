package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// matchBackend has 30 partitions: the match of partition 0 outlasts the first request, and partition 1 has no match.
type matchBackend struct {
	cannedBackend
	requests []string
}

func (b *matchBackend) Order(_ context.Context, _ string, o model.Order) (steps []model.OrderStep, _ error) {
	b.requests = append(b.requests, fmt.Sprintf("match %v, dry run %v, %d topics, %d lanes", o.Match, o.DryRun, len(o.Topics), len(o.Lanes)))
	for p := range int32(30 * len(o.Topics)) {
		o.Lanes = append(o.Lanes, model.LaneRef{Topic: "orders", Partition: p})
	}
	for _, l := range o.Lanes {
		s := model.OrderStep{Subject: fmt.Sprint("dr:orders/", l.Partition)}
		switch {
		case l.Partition == 0 && len(b.requests) == 1:
			s.Matching, s.Does = true, "comparing"
		case l.Partition == 1:
			s.Refused = "no match"
		default:
			s.Match, s.Done = &model.Match{ResumeAt: 7, Notes: []model.MatchNote{{Text: "3 records duplicated"}}}, !o.DryRun
		}
		steps = append(steps, s)
	}
	return steps, nil
}

//lockstep:race
func TestAdopt_WaitsForMatchesAndAdoptsThoseShown(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		b := &matchBackend{}
		srv := kafkatest.ServeHTTP(t, api.Handler(b, nil, nil))
		out, errs, code := lockstep(t).Run("topics", "adopt", "dr:orders", "--match", "--yes", "--server", srv.URL)
		if code != ui.ExitPartial || !strings.Contains(out, "adopted 29 of 30") || !strings.Contains(out, "dr:orders/1 is not adopted: no match") ||
			strings.Count(errs, "3 records duplicated") != 29 || !strings.Contains(errs, "1 partition to go") {
			t.Errorf("exit code %d:\n%s%s", code, out, errs)
		}
		want := []string{"match true, dry run true, 1 topics, 0 lanes", "match true, dry run true, 0 topics, 1 lanes", "match true, dry run false, 0 topics, 29 lanes"}
		if diff := cmp.Diff(want, b.requests); diff != "" {
			t.Error(diff)
		}
	})
}
