package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

const (
	maxBacklog = 1_000_000_000
	// otherBytes is room for the copies on the target, of which MirrorMaker 2 makes several, and for the backlog of a case
	// that has its own.
	otherBytes = 4 * maxBacklog
)

// backlogsOf returns the topics of the shared backlogs that some cases read.
func backlogsOf(cases []string) (topics []string) {
	for _, c := range throughputCases() {
		if (slices.Contains(cases, c.name) || slices.Contains(cases, caseVerify) && c.verified()) && !slices.Contains(topics, c.backlog.topic) {
			topics = append(topics, c.backlog.topic)
		}
	}
	return topics
}

// checkDisk returns an error if the cases could need more than the free bytes of dir.
func checkDisk(cases []string, dir string, free int64) error {
	most := 0
	for i := range cases {
		later := backlogsOf(cases[i:])
		most = max(most, len(slices.DeleteFunc(backlogsOf(cases[:i+1]), func(topic string) bool { return !slices.Contains(later, topic) })))
	}
	if slices.Contains(cases, caseReplicated) {
		most += 2 // MirrorMaker 2's copies are there three times
	}
	if need := int64(most)*maxBacklog + otherBytes; free < need {
		return fmt.Errorf("%s has %.1f GB free, and these cases need up to %d GB; free some, or set TMPDIR", dir, float64(free)/1e9, need/1e9)
	}
	return nil
}

// clearSource deletes the source's topics, except the backlogs of the remaining cases.
func (s *stage) clearSource(ctx context.Context, remaining []string) error {
	keep := backlogsOf(remaining)
	maps.DeleteFunc(s.loaded, func(topic string, _ int64) bool { return !slices.Contains(keep, topic) })
	return s.src.deleteTopics(ctx, keep)
}

// clearTarget deletes the target's topics, so that one run's files do not slow down the next.
func (s *stage) clearTarget(ctx context.Context) error { return s.dst.deleteTopics(ctx, nil) }

func (c *cluster) deleteTopics(ctx context.Context, except []string) error {
	topics, err := c.Kadm().ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	deleted, err := c.Kadm().DeleteTopics(ctx, slices.DeleteFunc(topics.Names(), func(name string) bool { return slices.Contains(except, name) })...)
	if err != nil {
		return fmt.Errorf("delete topics: %w", err)
	}
	for _, d := range deleted {
		if d.Err != nil && !notYet(d.Err) {
			return fmt.Errorf("delete topic %s: %w", d.Topic, d.Err)
		}
	}
	return nil
}
