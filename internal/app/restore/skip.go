package restore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/when"
)

// Skip is a period whose records are not restored.
type Skip struct{ From, To time.Time }

// ParseSkip reads FROM..TO. It rejects relative times, with which the same command would not resume a restore.
func ParseSkip(text string, now time.Time) (Skip, error) {
	from, to, ok := strings.Cut(text, "..")
	if !ok {
		return Skip{}, fmt.Errorf("%q is not FROM..TO, as in 2026-12-24T09:00:00Z..2026-12-24T09:30:00Z", text)
	}
	first, err := when.ParseMoment(strings.TrimSpace(from), now)
	if err != nil {
		return Skip{}, err
	}
	last, err := when.ParseMoment(strings.TrimSpace(to), now)
	s := Skip{first.From(now), last.From(now)}
	switch {
	case err != nil:
		return Skip{}, err
	case !s.From.Before(s.To):
		return Skip{}, fmt.Errorf("%q does not end after it begins", text)
	case first.Relative || last.Relative:
		return Skip{}, fmt.Errorf("%q would mean another period when the restore is resumed: write %s", text, s)
	}
	return s, nil
}

func (s Skip) String() string { return archive.TimeText(s.From) + ".." + archive.TimeText(s.To) }

// selectRecords applies --include-expired and --skip to the archive's state.
func (r *Restore) selectRecords(ctx context.Context, topics []string) error {
	if r.o.IncludeExpired {
		if err := r.o.Archive.History(ctx, r.state); archive.Unusable(err) && r.o.Force {
			r.lackf("records that the source had deleted or compacted: %v", err)
		} else if err != nil {
			return err
		}
	}
	for _, s := range r.o.Skips {
		skipped, err := r.o.Archive.Skip(ctx, r.state, topics, s.From, s.To)
		if err != nil {
			return fmt.Errorf("--skip %s: %w", s, err)
		}
		if len(skipped.Later) > 0 {
			r.notef("--skip %s leaves out nothing of %s: the archive got those records later, and cannot tell when they were written", s, phrase.List(skipped.Later))
		}
		if len(skipped.Unsure) > 0 {
			r.notef("--skip %s leaves out the first records of %s: if they were selected in that period rather than created, that includes all older ones", s, phrase.List(skipped.Unsure))
		}
		r.Plan.Skipped = append(r.Plan.Skipped, skipped)
	}
	return nil
}
