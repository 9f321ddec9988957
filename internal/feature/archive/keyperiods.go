package archive

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// KeyPeriod is a time in which commits were encrypted for the same keys.
type KeyPeriod struct {
	Commit int64     `json:"commit"` // the first
	From   time.Time `json:"from"`
	Keys   []string  `json:"keys"` // the ends of their public keys; empty if the writer did not record them
	// Whole is the first commit of the period whose restore needs no earlier period; zero while there is none.
	Whole time.Time `json:"whole,omitzero"`
}

// beginKeyPeriod is called before a commit with other keys is applied.
func (s *State) beginKeyPeriod(c *commit) {
	s.KeyPeriods = append(s.KeyPeriods, KeyPeriod{Commit: c.Number, From: c.Time, Keys: c.Keys})
	s.LastRunOfOldKeys = s.LastRun
	for _, r := range s.Runs {
		r.OldKeysUntil = r.Next
	}
}

// needsOldKeys reports whether a restore of a run reads, or will read, a commit from before the newest key period.
func (s *State) needsOldKeys(r *Run) bool {
	open := r.Copies.Open.ID
	return r.reads(s.LastRunOfOldKeys, r.OldKeysUntil) || open != 0 && open <= s.LastRunOfOldKeys
}

// settleKeyPeriod is called after each commit.
func (s *State) settleKeyPeriod() {
	n := len(s.KeyPeriods)
	if n == 0 || !s.KeyPeriods[n-1].Whole.IsZero() {
		return
	}
	for _, r := range s.Runs {
		if s.needsOldKeys(r) {
			return
		}
	}
	s.KeyPeriods[n-1].Whole = s.Time
}

// Access says what a key opens, if that is not all commits.
type Access struct {
	From time.Time `json:"from"` // the first commit that it opens
	// Whole is the first commit from which it restores everything; zero if the newest one still needs another key.
	Whole time.Time `json:"whole,omitzero"`
}

// Access returns nil if the key opens the oldest commit. s is the newest state.
func (a *Archive) Access(ctx context.Context, s *State) (*Access, error) {
	t, err := a.timeline(ctx)
	if err != nil || !t.keysChanged(s) {
		return nil, err
	}
	access := &Access{From: s.Time, Whole: t.wholeFrom(s)}
	if c, err := a.commit(ctx, t.closed+1); err == nil {
		access.From = c.Time
	} else if !Unusable(err) {
		return nil, err
	}
	return access, nil
}

func (t timeline) wholeFrom(s *State) (from time.Time) {
	for _, p := range s.KeyPeriods {
		if p.Commit > t.closed && s.loss == nil {
			from = cmp.Or(from, p.Whole)
		}
	}
	return from
}

// keysChanged reports whether the oldest commits were written for other keys, as opposed to replaced.
func (t timeline) keysChanged(s *State) bool {
	return t.passedOver() > 0 || t.closed > 0 && (len(s.KeyPeriods) == 0 || slices.ContainsFunc(s.KeyPeriods, func(p KeyPeriod) bool { return p.Commit == t.closed+1 }))
}
