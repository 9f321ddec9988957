package replicator

import (
	"fmt"
	"time"

	"lockstep/replicator/internal/flow"
)

// The sides of a link, as metrics name them.
const (
	sideSource = "source"
	sideTarget = "target"
)

// noteThrottle records the throttle time of a response.
func (lk *link) noteThrottle(side string, t *flow.Throttle, millis int32) {
	if millis <= 0 {
		return
	}
	t.Set(millis, lk.now())
	lk.metrics.throttle.WithLabelValues(lk.opt.Link, side).Add((time.Duration(millis) * time.Millisecond).Seconds())
}

// throttledLocked says which broker's quota throttles the lane, or "".
func (l *lane) throttledLocked(now time.Time) string {
	if f := l.fetch.via; f != nil {
		if wait := f.throttle.Recent(now); wait > 0 {
			return fmt.Sprintf("a quota on source broker %d throttled Lockstep for %s", f.broker, wait)
		}
	}
	if s := l.send.via; s != nil {
		if wait := s.throttle.Recent(now); wait > 0 {
			return fmt.Sprintf("a quota on target broker %d throttled Lockstep for %s", s.broker, wait)
		}
	}
	return ""
}
