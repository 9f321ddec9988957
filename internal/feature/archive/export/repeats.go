package export

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
)

// A topic that was truncated, selected again or restored has records twice in the archive, and the earlier ones are exported. Those
// expire first, so the name of a file, which may be empty, says that the later ones need no export.

// repeat is the offsets below end of a run, which an earlier run has too. day is that of the last of those records.
type repeat struct {
	end int64
	day day
}

// partition names one in the place.
type partition struct {
	topic  string
	number int32
}

// leaveOutRepeats makes a placed stream skip the records that are exported from an earlier run, and notes where it cannot tell.
func (e *exporter) leaveOutRepeats(s *archive.State, st *stream) {
	run, t, part := s.Runs[st.run], s.Topics[st.topic], partition{st.topic, st.partition}
	earlier := e.earlierRun(part, st.run)
	e.runsInPlace[part] = append(e.runsInPlace[part], st.run)
	for _, r := range t.Restores {
		from := r.From[st.partition]
		first, remains := e.firstOffsets[from.Run]
		thinned := r.At.Before(e.State.Kept.From) && strings.Contains(s.Settings.Config(t, "cleanup.policy"), "compact")
		switch {
		case r.Topic != st.topic:
		case remains && first <= from.Offset && !thinned:
			st.restored = append(st.restored, r.Producers...)
		case remains || earlier != 0:
			st.doubtful = append(st.doubtful, r.Producers...)
		}
	}
	_, remains := e.firstOffsets[earlier]
	began := s.LastPeriod(st.topic).BeganBy
	fromStart := st.next == run.From && st.next < st.end && st.exported.whole.skip(st.next) == st.next
	if earlier != 0 && !remains && fromStart && run.Records > 0 && began != archive.ReasonCreated && began != archive.ReasonRestored {
		e.mayRepeat[st.topic] = true
	}
	if r := e.repeated[st.run]; r.end > st.next {
		st.leaveOutRepeat(min(r.end, st.end), r.day)
		st.next = min(r.end, st.end)
	}
}

// earlierRun returns the newest run before another that the place has or gets, or 0.
func (e *exporter) earlierRun(part partition, run archive.RunID) (earlier archive.RunID) {
	for _, id := range e.runsInPlace[part] {
		if id < run {
			earlier = max(earlier, id)
		}
	}
	return earlier
}

// leaveOutRepeat asks for a file whose name covers the offsets up to end, unless the place has one.
func (s *stream) leaveOutRepeat(end int64, d day) {
	if s.exported.whole.skip(s.next) < end {
		s.repeatDay = &d
	}
}

func (e *exporter) noteRepeats() {
	if len(e.mayRepeat) > 0 {
		e.notef("some records of %s may now be in the place twice: the archive got them again, and their first copies have expired", phrase.List(slices.Sorted(maps.Keys(e.mayRepeat))))
	}
}
