package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/model"
)

//lockstep:race
func TestMaskLines_SumPartitionsAndStayShort(t *testing.T) {
	t.Parallel()
	var sent, lanes []model.LaneStatus
	add := func(topic string, partition int32, masks ...model.MaskCount) {
		sent = append(sent, model.LaneStatus{Lane: model.Lane{Link: "qa", Topic: topic, Partition: partition}, Rules: &model.RuleStatus{Masks: masks}})
	}
	for i := range 1000 {
		topic := fmt.Sprintf("t%03d", i)
		add(topic, 0, model.MaskCount{Mask: "value.a", Checked: 2}, model.MaskCount{Mask: "value.unchecked"})
		add(topic, 1, model.MaskCount{Mask: "value.unchecked"}, model.MaskCount{Mask: "value.a", Checked: 3, Matched: 1})
	}
	for i := range 7 {
		add("users", int32(i), model.MaskCount{Mask: fmt.Sprint("tag \x1b", i), Checked: 4})
	}
	wire, err := json.Marshal(sent) // as nodes send them to the leader
	if err = errors.Join(err, json.Unmarshal(wire, &lanes)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	a := &app{new(command.Env)}
	a.Stdout = &out
	if err := a.maskLines(api.CountMasks(lanes), nil); err != nil {
		t.Fatal(err)
	}
	words := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"CHECKED qa:users", "qa:t000 value.a 1 5", "and 997 more", "has matched nothing in qa:users", "warning: 2 more masks"} {
		if !strings.Contains(words, want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
	if strings.Count(out.String(), "\n") > 25 || strings.Contains(words, "\x1b") {
		t.Errorf("too long, or with a control character:\n%q", &out)
	}
}
