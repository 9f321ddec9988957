package archive

import (
	"fmt"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
)

// CutLines returns sentences for the label "transactions". c may be nil.
func CutLines(c *model.ArchiveCut) (lines []string) {
	if c == nil {
		return nil
	}
	when := fmt.Sprintf("the cut is of %s, %s before the commit", TimeText(c.At), c.Age())
	switch {
	case c.NotWhole != "":
		lines = append(lines, "not whole: "+c.NotWhole)
	case c.Whole:
		lines = append(lines, "whole; "+when)
	default:
		lines = append(lines, "whole only for covered producers; "+when)
	}
	if c.HeldBy != "" {
		lines = append(lines, "the next cut waits: "+c.HeldBy)
	}
	if len(c.Uncovered) > 0 {
		lines = append(lines, "not covered, because of transaction version 1: "+cut.UncoveredText(c.Uncovered))
	}
	return lines
}
