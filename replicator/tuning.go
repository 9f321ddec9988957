package replicator

import (
	"lockstep/internal/rules"
	"lockstep/internal/when"
)

// Tuning is the configuration that may change while lanes copy.
type Tuning struct {
	Start          Start       // where lanes begin that were never copied
	Stop           when.Moment // stop_at: lanes end before their first record with this timestamp or a later one; zero: no end
	PauseOnGap     bool        // a lane stops when the source deleted records before they were read
	BytesPerSecond int64       // fetched from the source by this process; 0 is no limit
	SharedLimit    bool        // BytesPerSecond is for all processes together, each with the share of its lanes
	Rules          *rules.Set  // nil: every record is copied unchanged
	RuleSlices     *RuleSlices // nil if no rule has its own start or stop_at
}

// Tune applies another configuration, from the next opening, gap and fetch response on. A lane restarts only if its rules
// changed, or it had reached a stop_at that is now later or removed.
func (m *Manager) Tune(t Tuning) {
	if was := m.tuned.Swap(&t); was != nil && was.Rules != t.Rules {
		m.drainer.reviewRules(m.all(), nil)
	}
	if !t.Stop.IsZero() || t.RuleSlices != nil {
		m.slicer.hadStop.Store(true)
	}
	m.fetchers.limit.Set(t.BytesPerSecond, t.SharedLimit)
}

// Share sets how many of the link's lanes are assigned to this process. See Tuning.SharedLimit.
func (m *Manager) Share(own, all int) { m.fetchers.limit.Share(own, all) }

// SetRules is Tune for the rules alone.
func (m *Manager) SetRules(set *rules.Set) {
	t := m.tuning()
	t.Rules = set
	m.Tune(t)
}

// Rules returns the present rules.
func (m *Manager) Rules() *rules.Set { return m.tuning().Rules }

func (lk *link) tuning() Tuning { return *lk.tuned.Load() }
