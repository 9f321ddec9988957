package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// RepairOptions say what Repair does.
type RepairOptions struct {
	Share Share // whose blocks are read to find damage
	// Rekey also archives again, under the writer's keys, what the newest commit needs from before they were changed.
	Rekey    bool
	Progress func(step, unit string, done, total int64)
}

// RepairResult says what Repair did.
type RepairResult struct {
	Repaired int      `json:"repaired"` // damaged objects
	Faults   []string `json:"faults"`   // the first of them
	Patched  int64    `json:"patched"`  // offsets that every time has again
	Copied   int      `json:"copied"`   // partitions that were archived again from their log start offset
	// Lost says what earlier times still lack, because the source no longer has it.
	Lost []string `json:"lost"`
}

// Repair archives again what damaged objects held. Another process may write the archive meanwhile: it stands by only while Repair
// needs commits. Repair excludes Run and Once.
func (w *Writer) Repair(ctx context.Context, o RepairOptions) (RepairResult, error) {
	defer w.close()
	w.registry.once, w.repairs = true, true
	result := RepairResult{Faults: []string{}, Lost: []string{}}
	if dir := bucket.Directory(w.cfg.URL); dir != "" && !input.Exists(dir) {
		return result, fmt.Errorf("%w at %s", ErrEmpty, bucket.Describe(w.cfg.URL))
	}
	if err := w.open(ctx); err != nil {
		return result, err
	}
	if err := w.archive.bucket.CheckOwner(); err != nil {
		w.log.Warn("the archive's writer may be unable to read what this repair adds; give it the new files with chown", "detail", err)
	}
	report, err := w.archive.Check(ctx, o.Share, func(done, commits int64) { o.Progress("checking", "commits", done, commits) })
	if err == nil {
		err = w.load(ctx)
	}
	if err != nil {
		return result, err
	}
	known := maps.Clone(w.state.Runs)
	begun := func(id RunID) bool { return known[id] == nil }
	err = w.takeOver(ctx, func() bool {
		reading := w.backlog && slices.ContainsFunc(slices.Collect(maps.Keys(w.state.Behind)), begun)
		return w.state.loss != nil || len(w.again) > 0 || reading || o.Rekey && !slices.Equal(w.state.Keys, w.key.names)
	})
	if err != nil {
		return result, err
	}
	if _, ok := w.state.Unnamed(); ok {
		result.Copied = len(xslices.Filter(slices.Collect(maps.Keys(w.state.Runs)), begun))
	}
	done, err := w.patchFaults(ctx, report, &result, o.Progress)
	if err != nil {
		return result, err
	}
	for id, run := range w.state.Runs {
		if o.Rekey && w.state.needsOldKeys(run) && cmp.Or(w.again[id], w.state.Again[id]) == "" {
			w.again[id] = forKeys
		}
	}
	copies := 0
	err = w.takeOver(ctx, func() bool {
		left := len(w.state.Again)
		copies = max(copies, left)
		o.Progress("archiving again", "partitions", int64(copies-left), int64(copies))
		return len(w.again)+left > 0
	})
	if err == nil {
		err = w.cutAfterRepair(ctx)
	}
	result.Copied += copies
	if err != nil || len(done) == 0 {
		return result, err
	}
	receipt := w.newPatch(w.state.Number)
	receipt.Repaired = done
	receipt.Patches, err = w.archive.listPatches(ctx)
	if err != nil {
		return result, err
	}
	receipt.Patches = patchesOf(receipt.Patches, w.state.Kept.After, math.MaxInt64)
	if err := w.archive.createPatch(ctx, receipt, nil); err != nil {
		return result, err
	}
	result.Repaired, result.Faults, result.Patched = report.Damaged, report.Faults, w.patched
	return result, nil
}

// takeOver commits while that is needed, without standing by for another writer.
func (w *Writer) takeOver(ctx context.Context, needed func() bool) error {
	const attempts = 10 // in a row without progress
	for left := attempts; needed(); {
		w.hurried, w.otherWrote = w.standsBy(), time.Time{}
		backlog, err := w.step(ctx)
		switch {
		case err != nil:
			return err
		case w.standsBy():
		case backlog:
			left = attempts
		case left == 0:
			return model.Partial(fmt.Errorf("some partitions are not archived again: %s; a running writer keeps trying",
				cmp.Or(w.expiryError(), phrase.ListUpTo(problemsShown, w.state.Problems()))))
		case needed() && !pause.For(ctx, min(time.Duration(w.cfg.Every), time.Second)):
			return context.Cause(ctx)
		default:
			left--
		}
	}
	return nil
}

// patchFaults patches the segments that have faults, and marks the runs that need a copy. It returns the faults with what is lost.
func (w *Writer) patchFaults(ctx context.Context, report Report, result *RepairResult, progress func(string, string, int64, int64)) ([]repaired, error) {
	lost := make(map[part][]string)
	var numbers []int64
	for _, fault := range report.faults {
		lost[fault.part] = nil
		if n := fault.number(); n > 0 && n <= w.state.Number {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	for i := 0; i < len(numbers); {
		progress("patching", "faults", int64(i), int64(len(numbers)))
		before, after, first, err := w.statesAround(ctx, numbers[i])
		if err != nil {
			return nil, err
		}
		i, _ = slices.BinarySearch(numbers, after.Number+1)
		ranges, err := w.archive.findDamage(ctx, before, after, first, report.bad)
		if err == nil {
			err = w.patch(ctx, ranges)
		}
		if err != nil {
			return nil, err
		}
		w.markDamaged(ranges)
		for _, l := range mergeLost(ranges) {
			text := fmt.Sprintf("%s: offsets %d to %d, since %s; earlier times that need them can be restored only with --force", l.of, l.from, l.patchedFrom-1, l.why)
			result.Lost, lost[l.object] = append(result.Lost, text), append(lost[l.object], text)
		}
	}
	// The gap is reported with the first commit that may have caused it.
	if g, ok := w.state.Unnamed(); ok {
		if i := slices.IndexFunc(report.faults, func(f *objectError) bool { return f.Block == "" && strings.HasPrefix(f.Object, commitFolder) }); i >= 0 {
			first := report.faults[i].part
			result.Lost, lost[first] = append(result.Lost, g.String()), append(lost[first], g.String())
		}
	}
	var done []repaired
	for p, texts := range lost {
		done = append(done, repaired{p, texts})
	}
	return done, nil
}

// mergeLost returns the ranges that are not wholly patched, and joins adjacent ones.
func mergeLost(ranges []*lostRange) (out []lostRange) {
	for _, l := range ranges {
		if n := len(out) - 1; l.from < l.patchedFrom && n >= 0 && out[n].in == l.in && out[n].patchedFrom == l.from && out[n].why == l.why {
			out[n].patchedFrom = l.patchedFrom
		} else if l.from < l.patchedFrom {
			out = append(out, *l)
		}
	}
	return out
}

// statesAround returns the usable states before a commit and from it on, and the number after which the commits between them begin.
func (w *Writer) statesAround(ctx context.Context, number int64) (before, after *State, first int64, _ error) {
	t, err := w.archive.timeline(ctx)
	if err != nil {
		return nil, nil, 0, err
	}
	states := t.states()
	next, _ := slices.BinarySearch(states[1:], number)
	if before, first, err = w.archive.lastUsable(ctx, t, states[:next+1]); err != nil {
		return nil, nil, 0, err
	}
	for _, n := range states[next+1:] {
		if after, err = w.archive.storedState(ctx, n); !Unusable(err) {
			return before, after, first, err
		}
	}
	return before, w.state, first, nil
}
