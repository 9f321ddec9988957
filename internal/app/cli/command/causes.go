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
			steps[j].Command = e.AddressedCommand(step.Command)
		}
		causes[i].Next = steps
	}
	return causes
}

// AddressedCommand is [Env.Addressed] for one command line. That of another program stays as it is.
func (e *Env) AddressedCommand(line string) string {
	if args, ok := strings.CutPrefix(line, "lockstep "); ok {
		return e.Line(args)
	}
	return line
}
