package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/when"
)

// Start is where lanes begin that were never copied: at the log's start, at its end, some offsets before its end, or at the first
// record that is not older than a time. With Latest or At, partitions that appear later begin at their start.
type Start struct {
	Latest bool
	At     time.Time     // used when not zero
	Ago    time.Duration // a relative time; used when not zero
	Last   int64         // offsets before the end, or before stop_at; used when not zero
	Day    when.Moment   // a relative day; used when not zero

	ofPeriod bool // At is from a refresh's stored time range, and also applies to partitions that appear later
}

// relative returns Day or Ago.
func (s Start) relative() when.Moment {
	if !s.Day.IsZero() {
		return s.Day
	}
	return when.Moment{Ago: s.Ago, Relative: s.Ago > 0}
}

// RuleSlice replaces the link's Start and Stop, and those of a stored period, for a rule's topics. nil replaces nothing.
type RuleSlice struct {
	Start *Start
	Stop  *when.Moment
}

// RuleSlices are the slices of a link's rules.
type RuleSlices struct {
	ByRule []RuleSlice
	Index  func(topic string) int // of a source topic's rule; negative without one
}

// slicer limits the copy to a slice: the records between start and stop_at. It resolves both to source offsets, and finishes
// the lanes that have reached their end.
type slicer struct {
	*link
	recorder *recorder
	hadStop  atomic.Bool // the link has or had a stop_at
}

// sliced returns t with the Start and Stop of a source topic: its rule's, or else the stored period's, or else the link's.
func (sl *slicer) sliced(t Tuning, topic string) Tuning {
	if sl.opt.Staging && sl.opt.Slices != nil {
		p := sl.opt.Slices.Period(topic)
		if !p.From.IsZero() {
			t.Start = Start{At: p.From, ofPeriod: true}
		}
		if !p.To.IsZero() {
			t.Stop = when.Moment{At: p.To}
		}
	}
	if t.RuleSlices != nil {
		if i := t.RuleSlices.Index(topic); i >= 0 {
			return t.under(t.RuleSlices.ByRule[i])
		}
	}
	return t
}

func (t Tuning) under(r RuleSlice) Tuning {
	t.Start = *cmp.Or(r.Start, &t.Start)
	t.Stop = *cmp.Or(r.Stop, &t.Stop)
	return t
}

// startOffset is Start.offset for a source topic.
func (sl *slicer) startOffset(topic string, born bool) int64 {
	return sl.sliced(sl.tuning(), topic).Start.offset(born)
}

// Special offsets that listOffsets resolves by a topic's relative start. The second is for a partition that is newer than the link.
const (
	atRelativeStart     int64 = -100
	atRelativeStartBorn int64 = -101
)

// offset returns the special offset or timestamp for listOffsets. born says that the partition is newer than the link.
func (s Start) offset(born bool) int64 {
	switch relative := s.setting() != ""; {
	case relative && born:
		return atRelativeStartBorn
	case relative:
		return atRelativeStart
	case born && !s.ofPeriod:
		return kafka.AtStart
	case s.Latest:
		return kafka.AtEnd
	case !s.At.IsZero():
		return s.At.UnixMilli()
	}
	return kafka.AtStart
}

// setting names a relative start in the state topic. It is "" for any other.
func (s Start) setting() string {
	switch {
	case s.Last > 0:
		return "start-last"
	case s.relative().Relative:
		return "start-" + s.relative().Name()
	}
	return ""
}

// listOffsets lists source offsets at the link's isolation level: at[i], a special offset or a timestamp, is for parts[i]. A
// timestamp after every record gives the end offset from before the lookup, so that records which arrive meanwhile are not
// skipped.
func (sl *slicer) listOffsets(ctx context.Context, parts []kafka.Part, at []int64) map[kafka.Part]kafka.Offset {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	tuning := sl.tuning()
	byQuery := make(map[int64][]kafka.Part)
	out := make(map[kafka.Part]kafka.Offset, len(parts))
	countBack := make(map[kafka.Part]int64)
	for i, p := range parts {
		query := at[i]
		if query == atRelativeStart || query == atRelativeStartBorn {
			t := sl.sliced(tuning, p.Topic)
			query = sl.relativeStart(t, p.Topic, query == atRelativeStartBorn)
			if t.Start.Last > 0 {
				countBack[p] = t.Start.Last
			}
		}
		byQuery[query] = append(byQuery[query], p)
		out[p] = kafka.Offset{Offset: -1, Err: errors.New("no response")}
	}
	for at, parts := range byQuery {
		var ends map[kafka.Part]kafka.Offset
		if at != kafka.AtStart && at != kafka.AtEnd {
			ends = sl.src.ListOffsets(ctx, parts, kafka.AtEnd, !sl.opt.ReadUncommitted)
		}
		for p, o := range sl.firstAt(ctx, parts, at) {
			if end, ok := ends[p]; ok && o.Err == nil && o.Offset < 0 {
				o = end
			}
			out[p] = o
		}
	}
	if len(countBack) > 0 {
		for p, start := range sl.src.ListOffsets(ctx, slices.Collect(maps.Keys(countBack)), kafka.AtStart, false) {
			out[p] = kafka.Offset{Offset: max(start.Offset, out[p].Offset-countBack[p]), Err: cmp.Or(out[p].Err, start.Err)}
		}
	}
	return out
}

// firstAt is [logscan.FirstAt] on the source. If the broker has missed records and reading fails, it returns how far the read got,
// since the end offset would skip them.
func (sl *slicer) firstAt(ctx context.Context, parts []kafka.Part, at int64) map[kafka.Part]kafka.Offset {
	found, unfinished := logscan.FirstAt(ctx, sl.src, parts, at, !sl.opt.ReadUncommitted)
	var cause error
	for p, u := range unfinished {
		cause = u.Err
		if found[p].Offset < 0 {
			found[p] = kafka.Offset{Offset: u.Offset, LeaderEpoch: -1, Timestamp: -1}
		}
	}
	if cause != nil {
		sl.log.Warn("lanes may start with older records, because the source could not be read up to their start time", "partitions", len(unfinished), "error", cause)
	}
	return found
}

// relativeStart returns the timestamp or special offset at which a topic starts, or from which Last counts back. A partition
// that is newer than the link (born) counts back from the time that storeNow stored, so that it loses nothing that was written since.
func (sl *slicer) relativeStart(t Tuning, topic string, born bool) int64 {
	now := sl.sliceNow(t.Start.setting(), topic)
	if t.Start.Last == 0 {
		return max(0, t.Start.relative().From(now).UnixMilli())
	}
	switch stop, stops := sl.stopAt(t, topic); {
	case stops && (!born || stop < now.UnixMilli()):
		return stop
	case born:
		return now.UnixMilli()
	}
	return kafka.AtEnd
}

// sliceNow returns the time from which a relative setting counts in a topic.
func (sl *slicer) sliceNow(setting, topic string) time.Time {
	if sl.opt.Slices != nil {
		if now, ok := sl.opt.Slices.Now(setting, topic); ok {
			return now
		}
	}
	return sl.now()
}

// relativeSettings names the relative starts and stops of the link and its rules.
func (t Tuning) relativeSettings() (starts, stops []string) {
	all := []RuleSlice{{}}
	if t.RuleSlices != nil {
		all = append(all, t.RuleSlices.ByRule...)
	}
	for _, r := range all {
		own := t.under(r)
		if s := own.Start.setting(); s != "" && !slices.Contains(starts, s) {
			starts = append(starts, s)
		}
		if s := own.stopSetting(); s != "" && !slices.Contains(stops, s) {
			stops = append(stops, s)
		}
	}
	return starts, stops
}

// storeNow stores the present time for each relative setting that has none yet, so that restarts and other nodes agree on it.
func (sl *slicer) storeNow(ctx context.Context) error {
	if sl.opt.Slices == nil {
		return nil
	}
	starts, stops := sl.tuning().relativeSettings()
	return sl.setNow(ctx, nil, slices.DeleteFunc(append(starts, stops...), func(setting string) bool {
		_, stored := sl.opt.Slices.Now(setting, "")
		return stored
	}))
}

func (sl *slicer) setNow(ctx context.Context, topics, settings []string) error {
	if len(settings) == 0 || sl.opt.Slices == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := sl.opt.Slices.SetNow(ctx, sl.now(), settings, topics); err != nil {
		return fmt.Errorf("store the time from which start and stop_at count: %w", err)
	}
	return nil
}

// RenewStop makes each relative stop_at count from the present time.
func (m *Manager) RenewStop(ctx context.Context) error {
	_, stops := m.tuning().relativeSettings()
	return m.slicer.setNow(ctx, nil, stops)
}

// RenewSlice makes each relative start and stop_at count from the present time in some source topics, or without topics in all.
func (m *Manager) RenewSlice(ctx context.Context, topics []string) error {
	starts, stops := m.tuning().relativeSettings()
	return m.slicer.setNow(ctx, topics, append(starts, stops...))
}
