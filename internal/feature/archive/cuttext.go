package archive

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/internal/base/phrase"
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
		lines = append(lines, "not covered, because of transaction version 1: "+uncoveredText(c))
	}
	return lines
}

func uncoveredText(c *model.ArchiveCut) string {
	topics := make(map[int64][]string)
	for _, topic := range slices.Sorted(maps.Keys(c.Uncovered)) {
		for _, p := range c.Uncovered[topic] {
			topics[p.ID] = append(topics[p.ID], topic)
		}
	}
	var producers []string
	for _, id := range slices.Sorted(maps.Keys(topics)) {
		producers = append(producers, "producer "+strconv.FormatInt(id, 10)+" ("+phrase.List(topics[id])+")")
	}
	return phrase.List(producers)
}
