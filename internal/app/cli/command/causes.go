package command

import (
	"slices"
	"strings"

	"lockstep/internal/model"
)

// Addressed returns the causes with commands that address the same configuration or service as this one.
func (e *Env) Addressed(causes ...model.Cause) []model.Cause {
	causes = slices.Clone(causes)
	for i := range causes {
		steps := slices.Clone(causes[i].Next)
		for j, step := range steps {
			if args, ok := strings.CutPrefix(step.Command, "lockstep "); ok {
				steps[j].Command = e.Line(args)
			}
		}
		causes[i].Next = steps
	}
	return causes
}
