package ui

import (
	"fmt"
	"strconv"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// The ends of a step, as they are shown.
const (
	outcomeDone    = "done"
	outcomeRefused = "refused"
	outcomeFailed  = "failed"
	outcomePending = "not yet"
)

func outcome(s model.OrderStep) string {
	switch {
	case s.Done:
		return outcomeDone
	case s.Refused != "":
		return outcomeRefused
	case s.Error != "":
		return outcomeFailed
	}
	return outcomePending
}

// MaxSteps is how many steps a table shows; JSON has all of them.
const MaxSteps = 20

// planTable shows what is going to happen.
func planTable(steps []model.OrderStep, ofGroups bool) *Table {
	t := &Table{Head: []string{"SUBJECT", "STATE", "DOES", "SKIPS", "DELETES"}}
	shown := steps[:min(len(steps), MaxSteps)]
	for _, s := range shown {
		does, costs := s.Does, []string{phrase.Grouped(s.Leaves), phrase.Grouped(s.Deletes)}
		if s.Refused != "" {
			does = "refused: " + s.Refused
		}
		if s.Refused != "" || ofGroups {
			costs = []string{"-", "-"}
		}
		t.Add(s.Subject, s.State, does, costs[0], costs[1])
	}
	if n := len(steps) - len(shown); n > 0 {
		t.Add(fmt.Sprintf("and %s more", phrase.Grouped(int64(n))), "", "-o json lists all", "", "")
	}
	return t
}

// planSummary says in one line each what the whole plan costs.
func planSummary(steps []model.OrderStep) string {
	var leaves, deletes int64
	refusals, final := 0, 0
	for _, s := range steps {
		if s.Refused != "" {
			refusals++
			continue
		}
		leaves, deletes = leaves+s.Leaves, deletes+s.Deletes
		if !s.CanUndo {
			final++
		}
	}
	out := []string{phrase.GroupedCount(len(steps)-refusals, "step")}
	if refusals > 0 {
		out[0] += fmt.Sprintf(", %d refused", refusals)
	}
	if leaves > 0 {
		out = append(out, phrase.GroupedCount(leaves, "source offset")+" will be skipped and recorded as a gap")
	}
	if deletes > 0 {
		out = append(out, "up to "+phrase.GroupedCount(deletes, "record")+" will be deleted on the target")
	}
	if final > 0 {
		out = append(out, phrase.GroupedCount(final, "step")+" cannot be undone")
	}
	return strings.Join(out, "\n")
}

// resultTable shows how steps ended. Of many, those that are done are only counted.
func resultTable(steps []model.OrderStep) *Table {
	t := &Table{Head: []string{"SUBJECT", "RESULT", "DETAIL"}}
	many := len(steps) > MaxSteps
	counts := make(map[string]int)
	for _, s := range steps {
		result := outcome(s)
		counts[result]++
		if many && (result == outcomeDone || counts[result] > MaxSteps/2) {
			continue
		}
		t.Add(s.Subject, result, resultDetail(s))
	}
	if many {
		for _, result := range []string{outcomeDone, outcomePending, outcomeFailed, outcomeRefused} {
			if counts[result] > 0 {
				t.Add(strconv.Itoa(counts[result])+" in all", result, "")
			}
		}
	}
	return t
}

func resultDetail(s model.OrderStep) string {
	switch outcome(s) {
	case outcomeRefused:
		return s.Refused
	case outcomeFailed:
		return s.Error
	}
	return s.Does
}
