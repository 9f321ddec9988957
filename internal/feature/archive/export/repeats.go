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
	run, t := s.Runs[st.run], s.Topics[st.topic]
	earlier := e.earlierRun(st)
	_, remains := e.firstOffsets[earlier]
	began := s.LastPeriod(st.topic).BeganBy
	unsure := earlier != 0 && !remains && began != archive.ReasonCreated
	for _, r := range t.Restores {
		from, restored := r.From[st.partition]
		if !restored || r.Topic != st.topic {
			continue
		}
		first, remains := e.firstOffsets[from.Run]
		thinned := r.At.Before(e.State.Kept.From) && strings.Contains(s.Settings.Config(t, "cleanup.policy"), "compact")
		if remains && first <= from.Offset && !thinned {
			st.restored = append(st.restored, r.Producers...)
		} else {
			unsure = unsure || remains || len(e.exported[from.Run].whole) > 0
		}
	}
	if unsure && st.next == run.From && st.next < st.end && run.Records > 0 && st.exported.whole.skip(st.next) == st.next {
		e.mayRepeat[st.topic] = true
	}
	if r := e.repeated[st.run]; r.end > st.next {
		st.leaveOutRepeat(min(r.end, st.end), r.day)
		st.next = min(r.end, st.end)
	}
}

// earlierRun returns the newest run before a stream's of which the place has files, or 0.
func (e *exporter) earlierRun(st *stream) (earlier archive.RunID) {
	for _, id := range e.runsInPlace[partition{st.topic, st.partition}] {
		if id < st.run {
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
