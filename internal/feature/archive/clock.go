package archive

import (
	"cmp"
	"fmt"
	"time"
)

// ClockStep says that a commit is dated before the one before it, because one of the two clock readings was wrong.
type ClockStep struct {
	Commit int64     `json:"commit"`
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
}

func (c ClockStep) String() string {
	return fmt.Sprintf("the writer's clock went back from %s to %s at commit %d", TimeText(c.From), TimeText(c.To), c.Commit)
}

// date gives a commit its time: rounded up, and later than the commit before unless that is too far ahead to be a small skew.
func (c *commit) date(now, previous time.Time) {
	c.Time = time.UnixMilli(now.UnixMilli() + 1).UTC()
	if previous.Sub(c.Time) > time.Minute {
		c.SetBack = append(c.SetBack, ClockStep{c.Number, previous, c.Time})
	} else if !c.Time.After(previous) {
		c.Time = previous.Add(time.Millisecond)
	}
}

// postpone gives a dated commit a later time, after it has listed offsets again.
func (c *commit) postpone(now time.Time) {
	if later := time.UnixMilli(now.UnixMilli() + 1).UTC(); later.After(c.Time) {
		c.Time = later
	}
	if n := len(c.SetBack); n > 0 && c.SetBack[n-1].Commit == c.Number {
		c.SetBack[n-1].To = c.Time
	}
}

// closer chooses between the states that two stretches of commits have for a time; later may be nil. If both are valid for
// that time it chooses the earlier one, which cannot hold records written afterwards.
func closer(at time.Time, earlier, later *State) *State {
	fits := func(s *State) bool { return s.Number > 0 && !s.Time.After(at) && at.Sub(s.Time) <= s.Tolerance() }
	switch {
	case later == nil || earlier.Time.Equal(at):
		return earlier
	case later.Time.Equal(at) || earlier.Time.After(at):
		return later
	case fits(earlier) && fits(later):
		earlier.twin = later.Time
		return earlier
	case earlier.Time.After(later.Time):
		return earlier
	}
	return later
}

// Twin returns the time of a later commit that fits the requested time as well as this state, or zero.
func (s *State) Twin() time.Time { return s.twin }

// clock counts the time that has passed for certain. It never goes back, and it leaves out a jump unless the step before was as
// long: one reading cannot tell an outage from a wrong clock. State.age adds what later commits confirm.
type clock struct {
	Doubted time.Duration `json:"doubted_ns,omitempty"` // what it has left out; negative after steps back
	Jump    time.Duration `json:"jump_ns,omitempty"`    // the last step beyond the tolerance, while it vouches for the next
	JumpAt  time.Time     `json:"jump_at,omitzero"`
	// Settled is its reading at the newest commit that was complete but for young transactions. It is zero if that is CompleteAt.
	Settled time.Time `json:"settled,omitzero"`
}

// step advances the clock from one commit to the next.
func (c *clock) step(previous time.Time, h Head) {
	if previous.IsZero() {
		return
	}
	if previous.Sub(c.JumpAt) > min(c.Jump/2, 24*time.Hour) {
		c.Jump, c.JumpAt = 0, time.Time{}
	}
	step := h.Time.Sub(previous)
	c.Doubted += step - min(max(step, 0), max(h.Tolerance(), c.Jump))
	if step > h.Tolerance() {
		c.Jump, c.JumpAt = step, h.Time
	} else if step < 0 {
		c.Jump, c.JumpAt = 0, time.Time{}
	}
}

// expiryTime is the clock's reading at the state's commit.
func (s *State) expiryTime() time.Time { return s.Time.Add(-s.Clock.Doubted) }

// settledTime is the reading from which keep_for counts back, or zero.
func (s *State) settledTime() time.Time { return cmp.Or(s.Clock.Settled, s.CompleteAt) }

// applyTime updates what depends on the time and the completeness of the commit that was just applied.
func (s *State) applyTime(previous time.Time) {
	settled, doubted := s.settledTime(), s.Clock.Doubted
	settles := len(s.Behind) == 0 && len(s.unread()) == 0 && s.loss == nil
	s.Clock.step(previous, s.Head)
	s.applyDoubts(previous, doubted, settles)
	if s.CompleteAt.After(s.Time) {
		s.CompleteAt = time.Time{}
	}
	if settles {
		settled = s.expiryTime()
		if len(s.Problems()) == 0 {
			s.CompleteAt = s.Time
		}
	}
	s.Clock.Settled = settled
	if settled.Equal(s.CompleteAt) {
		s.Clock.Settled = time.Time{}
	}
}

// ClockNotes describes the steps of the writer's clock since a time.
func (s *State) ClockNotes(since time.Time) (notes []string) {
	for _, step := range s.SetBack {
		if step.To.After(since) {
			notes = append(notes, step.String()+", so some commits have wrong times")
		}
	}
	if c := s.Clock; s.KeepFor > 0 && c.Jump > s.KeepFor && c.Doubted > s.KeepFor/2 && c.JumpAt.After(since) {
		notes = append(notes, fmt.Sprintf("the commit of %s came %s after the one before; the clock may be wrong, so expiry does not count all of that",
			TimeText(c.JumpAt), c.Jump.Round(time.Second)))
	}
	return notes
}

// dated is a commit's time in milliseconds.
type dated struct{ number, millis int64 }

// misdated describes the commits whose times are out of order, or after now.
func misdated(commits []dated, now time.Time) (out []string) {
	future := now.Add(time.Hour).UnixMilli()
	describe := func(wrong []dated) {
		text := objectName(commitFolder, wrong[0].number) + " is"
		if len(wrong) > 1 {
			text = fmt.Sprintf("%s to %s are", objectName(commitFolder, wrong[0].number), objectName(commitFolder, wrong[len(wrong)-1].number))
		}
		out = append(out, fmt.Sprintf("%s wrongly dated, from %s", text, TimeText(time.UnixMilli(wrong[0].millis))))
	}
	for i := 1; i <= len(commits); i++ {
		// Either the commits before a step back are ahead, or those after it are behind: the fewer ones.
		before, next := commits[i-1].millis, future
		if i < len(commits) {
			next = commits[i].millis
		}
		if next >= before {
			continue
		}
		from, to := i, i
		for from > 0 && commits[from-1].millis > next {
			from--
		}
		for to < len(commits) && commits[to].millis < before {
			to++
		}
		if before > future || i-from <= to-i {
			describe(commits[from:i])
		} else {
			describe(commits[i:to])
		}
	}
	return out
}
