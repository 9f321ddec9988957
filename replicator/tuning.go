package replicator

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"lockstep/internal/rules"
	"lockstep/internal/when"
)

// Tuning is the configuration that may change while lanes copy.
type Tuning struct {
	Start          Start       // where lanes begin that were never copied
	Stop           when.Moment // before which records lanes end; the zero value is no end
	PauseOnGap     bool        // a lane stops when the source deleted records before they were read
	BytesPerSecond int64       // fetched from the source by this process; 0 is no limit
	SharedLimit    bool        // BytesPerSecond is for all processes together, each with the share of its lanes
	Rules          *rules.Set  // nil: every record is copied unchanged
	RuleSlices     *RuleSlices // nil if no rule has its own start or stop_at
}

// Tune applies another configuration, from the next opening, gap and fetch response on. Only lanes whose rules changed restart.
func (m *Manager) Tune(t Tuning) {
	if was := m.tuned.Swap(&t); was != nil && was.Rules != t.Rules {
		m.reviewRules(m.all(), nil)
	}
	if !t.Stop.IsZero() || t.RuleSlices != nil {
		m.hadStop.Store(true)
	}
	m.applyLimit()
}

// Share tells the manager how many of the link's lanes are assigned to this process. See Tuning.SharedLimit.
func (m *Manager) Share(own, all int) {
	m.limitMu.Lock()
	m.ownLanes, m.allLanes = own, all
	m.limitMu.Unlock()
	m.applyLimit()
}

// burstsPerSecond bounds the limiter's burst, and the fetch responses that are requested at one time, to a share of one second's
// bytes. Responses are counted when they arrive, so both add to the limit.
const burstsPerSecond = 4

func (m *Manager) applyLimit() {
	m.limitMu.Lock()
	defer m.limitMu.Unlock()
	t := m.tuning()
	limit := float64(t.BytesPerSecond)
	if limit <= 0 {
		m.limiter.SetLimit(rate.Inf)
		return
	}
	if t.SharedLimit && m.allLanes > 0 {
		limit *= float64(max(1, m.ownLanes)) / float64(m.allLanes)
	}
	m.limiter.SetBurst(max(1, int(limit/burstsPerSecond)))
	m.limiter.SetLimit(rate.Limit(limit))
}

// SetRules is Tune for the rules alone.
func (m *Manager) SetRules(set *rules.Set) {
	t := m.tuning()
	t.Rules = set
	m.Tune(t)
}

// Rules returns the present rules.
func (m *Manager) Rules() *rules.Set { return m.tuning().Rules }

func (m *Manager) tuning() Tuning { return *m.tuned.Load() }

// limit delays a fetcher so that the link stays under its bytes per second. It waits for at most one burst at a time, so
// that a new limit applies soon.
func (m *Manager) limit(ctx context.Context, n int64) {
	for n > 0 && m.limiter.Limit() != rate.Inf {
		part := min(n, int64(m.limiter.Burst()))
		if m.limiter.Tokens() < float64(part) {
			m.rateLimited.set(time.Now()) // the limiter's clock
		}
		switch err := m.limiter.WaitN(ctx, int(part)); {
		case err == nil:
			n -= part
		case part <= int64(m.limiter.Burst()):
			return // ctx has ended
		} // else the limit sank meanwhile, and less is asked for
	}
}
