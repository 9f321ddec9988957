package replicator

import (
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
