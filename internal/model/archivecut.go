package model

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"lockstep/internal/base/phrase"
)

// ArchiveCut says whether a commit of an archive with transactions: whole is restored with whole transactions.
type ArchiveCut struct {
	Whole    bool   `json:"whole"`               // NotWhole and Uncovered are empty
	NotWhole string `json:"not_whole,omitempty"` // why any transaction may be partial
	// The cut has everything that was written before At, which is AgeSeconds before the commit. At is zero if there is no cut.
	At         time.Time `json:"cut_at,omitzero"`
	AgeSeconds float64   `json:"age_seconds"`
	Stale      bool      `json:"stale"`             // the age is over three intervals, and over a minute
	HeldBy     string    `json:"held_by,omitempty"` // why the cut is not newer
	// Uncovered has by topic up to ten recent producers whose transactions may be partial.
	Uncovered map[string][]UncoveredProducer `json:"uncovered,omitempty"`
}

// UncoveredProducer uses transaction version 1, in which nothing tells its transactions apart.
type UncoveredProducer struct {
	ID     int64     `json:"producer_id"`
	SeenAt time.Time `json:"seen_at"`
}

// Age is AgeSeconds, rounded for a message.
func (c *ArchiveCut) Age() time.Duration {
	age := time.Duration(c.AgeSeconds * float64(time.Second))
	if age < 10*time.Second {
		return age.Round(time.Millisecond)
	}
	return age.Round(time.Second)
}

// Lines returns sentences for the label "transactions". c may be nil.
func (c *ArchiveCut) Lines() (lines []string) {
	if c == nil {
		return nil
	}
	when := fmt.Sprintf("the cut is of %s, %s before the commit", c.At.UTC().Format("2006-01-02T15:04:05.000Z"), c.Age())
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
		lines = append(lines, "not covered, because of transaction version 1: "+c.uncoveredText())
	}
	return lines
}

func (c *ArchiveCut) uncoveredText() string {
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
