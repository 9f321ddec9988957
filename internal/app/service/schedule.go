package service

import (
	"context"
	"time"

	"lockstep/internal/base/pause"
)

// schedule is a task that the leader runs at an interval. The time of the last run comes from the state topic, so it survives a
// restart, and a run by an operator counts.
type schedule struct {
	poll  time.Duration // between checks whether a run is due
	retry time.Duration // least time between two attempts, and before the first
	every func() time.Duration
	last  func() time.Time
	run   func(context.Context)
}

// follow runs a schedule until ctx ends, except while the link is paused or not active.
func (e *linkEnv) follow(ctx context.Context, s schedule) {
	for tried := time.Now(); pause.For(ctx, s.poll); {
		if s.due(tried, time.Now()) && e.holdsSettings() == "" {
			s.run(ctx)
			tried = time.Now()
		}
	}
}

// due reports whether it is time for a run. A last run in the future comes from a wrong clock, and must not stop the schedule.
func (s schedule) due(tried, now time.Time) bool {
	every := s.every()
	return every > 0 && now.Sub(s.last()).Abs() >= every && now.Sub(tried) >= s.retry
}
