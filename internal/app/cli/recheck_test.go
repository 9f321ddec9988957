package cli

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// changingBackend has other steps from its second plan on, as a service does when something happens while the prompt is open.
type changingBackend struct {
	orderBackend
	then []model.OrderStep
}

func (b *changingBackend) Order(ctx context.Context, link string, o model.Order) ([]model.OrderStep, error) {
	steps, err := b.orderBackend.Order(ctx, link, o)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.steps = b.then
	if len(o.Lanes) > 0 {
		steps = slices.DeleteFunc(steps, func(s model.OrderStep) bool {
			_, topic, partition, _ := parseLane(s.Subject)
			return !slices.Contains(o.Lanes, model.LaneRef{Topic: topic, Partition: partition})
		})
	}
	return steps, err
}

func confirmedWhileItChanges(t *testing.T, line string, shown, then []model.OrderStep) (sent []model.Order, stderr string, code int) {
	t.Helper()
	b := &changingBackend{orderBackend: orderBackend{steps: shown}, then: then}
	srv := kafkatest.ServeHTTP(t, api.Handler(b, nil, nil))
	_, stderr, code = lockstep(t).Typing("y\n").With("--server", srv.URL).Run(strings.Fields(line)...)
	return b.done(), stderr, code
}

//lockstep:race
func TestConfirmed_AllMeansTheLanesShown(t *testing.T) {
	t.Parallel()
	shown := model.OrderStep{Subject: "dr:orders/2", Does: "deletes target offsets 0 to 9", Deletes: 10, Done: true}
	denied := model.OrderStep{Subject: "dr:orders/3", Refused: "the source does not respond"}
	late, possible := shown, shown
	late.Subject, possible.Subject = "dr:payments/0", denied.Subject
	sent, errs, code := confirmedWhileItChanges(t, "lanes rebuild --link dr --all", []model.OrderStep{shown, denied}, []model.OrderStep{shown, possible, late})
	if len(sent) != 1 || sent[0].All || code != ui.ExitPartial {
		t.Fatalf("exit code %d, orders %+v: %s", code, sent, errs)
	}
	if diff := cmp.Diff([]model.LaneRef{{Topic: "orders", Partition: 2}}, sent[0].Lanes); diff != "" {
		t.Errorf("lanes: -want +got:\n%s", diff)
	}
}

//lockstep:race
func TestConfirmed_ChangedPlanIsNotExecuted(t *testing.T) {
	t.Parallel()
	type steps = []model.OrderStep
	step := func(subject, does string, leaves, deletes int64) model.OrderStep {
		return model.OrderStep{Subject: subject, Does: does, Leaves: leaves, Deletes: deletes, Done: true}
	}
	first, second := step("dr:orders/0", "copies from source offset 5", 0, 0), step("dr:orders/1", "copies from source offset 5", 0, 0)
	for name, c := range map[string]struct {
		line        string
		shown, then steps
		executed    bool
	}{
		"another lane of the topic":  {"topics adopt dr:orders", steps{first}, steps{first, second}, false},
		"a refused step is possible": {"topics accept dr:orders", steps{first, {Subject: second.Subject, Refused: "it copies"}}, steps{first, second}, false},
		"more is deleted":            {"lanes rebuild dr:orders/0", steps{step(first.Subject, "deletes", 0, 5)}, steps{step(first.Subject, "deletes", 0, 6)}, false},
		"records are skipped":        {"lanes retry dr:orders/0", steps{first}, steps{step(first.Subject, first.Does, 3, 0)}, false},
		"another value":              {"topics sync dr", steps{step("dr:orders retention.ms", "set it to 9000", 0, 0)}, steps{step("dr:orders retention.ms", "set it to 1", 0, 0)}, false},
		"another direction":          {"links accept dr", steps{step("dr", "back by 5", 0, 0)}, steps{step("dr", "forward by 5", 0, 0)}, false},
		"a step less":                {"topics adopt dr:orders", steps{first, second}, steps{first}, true},
		"the source's end moves": {"topics adopt dr:orders --from latest", steps{step(first.Subject, "copies from source offset 9", 9, 0)},
			steps{step(first.Subject, "copies from source offset 12", 12, 0)}, true},
	} {
		sent, errs, code := confirmedWhileItChanges(t, c.line, c.shown, c.then)
		if c.executed && (code != ui.ExitOK || len(sent) != 1) || !c.executed && (code != ui.ExitRefused || len(sent) != 0 || !strings.Contains(errs, "the plan changed")) {
			t.Errorf("%s: exit code %d, %d orders: %s", name, code, len(sent), errs)
		}
	}
}
