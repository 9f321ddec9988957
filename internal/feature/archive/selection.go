package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// processName names this process in its commits.
func processName() string {
	host, _ := os.Hostname() // the process id alone still helps
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}

func samePatterns(a *config.ArchiveTopics, b config.ArchiveTopics) bool {
	return a != nil && slices.Equal(a.Include, b.Include) && slices.Equal(a.Exclude, b.Exclude)
}

// selector returns what some patterns select.
func selector(patterns config.ArchiveTopics) func(topic string) bool {
	link := config.Archive{Topics: patterns}.Selection()
	return func(topic string) bool {
		selected, _ := link.Selects(topic)
		return selected
	}
}

// recordSelection stores changed patterns in the commit, and why topics appear in it or are missing. all has every topic of the source.
func (r *round) recordSelection(all map[string]kafka.TopicMeta) {
	s, was := r.source, r.state.Selection
	selectedBefore := s.selects
	if !samePatterns(was, s.patterns) {
		r.commit.Selection = &s.patterns
		selectedBefore = selector(xslices.ValueOr(was, config.ArchiveTopics{})) // if they are unknown, any new topic may bring older records
	}
	r.commit.Reasons = make(map[string]Reason)
	for name, t := range r.state.Topics {
		switch now := all[name]; {
		case errors.Is(now.Err, kerr.UnknownTopicOrPartition), !s.selects(name) && t.ID.Differs(now.ID):
			r.commit.Reasons[name] = ReasonDeleted
		case !s.selects(name):
			r.commit.Reasons[name] = ReasonUnselected
		}
	}
	for name := range all {
		switch _, archived := r.state.Topics[name]; {
		case archived, !s.selects(name):
		case selectedBefore(name):
			r.commit.Reasons[name] = ReasonCreated
		default:
			r.commit.Reasons[name] = ReasonSelected
		}
	}
}

// listTopics reads which topics the source has.
func (s *source) listTopics(ctx context.Context) (kafka.Meta, error) {
	meta, err := s.cluster.Metadata(ctx)
	if err == nil {
		s.topics = make(map[string]model.TopicID, len(meta.Topics))
		for name, t := range meta.Topics {
			s.topics[name] = t.ID
		}
	}
	return meta, err
}

// watchOther keeps the source's topics up to date while another writer commits. An error leaves the last ones.
func (w *Writer) watchOther(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, retryAfter)
	defer cancel()
	_, _ = w.source.listTopics(ctx)
}

// unselected returns the topics that the source and the archive have, and that the patterns neither select nor exclude.
func (s *source) unselected(state *State) []string {
	return xslices.Filter(slices.Sorted(maps.Keys(state.Periods)), func(name string) bool {
		_, exists := s.topics[name]
		return exists && !s.selects(name) && !s.excludes(name)
	})
}

// compareOther describes the writer of a state if it archives other topics than this one would, or returns nil.
func (s *source) compareOther(state *State) *model.OtherWriter {
	if samePatterns(state.Selection, s.patterns) {
		return nil
	}
	theirs := func(name string) bool { return len(state.Periods[name]) == 0 } // 0.5.0 stores no patterns
	if state.Selection != nil {
		theirs = selector(*state.Selection)
	}
	other := model.OtherWriter{Process: state.Writer}
	for _, name := range slices.Sorted(maps.Keys(s.topics)) {
		switch _, archived := state.Topics[name]; {
		case archived && !s.selects(name) && !s.excludes(name):
			other.Adds = append(other.Adds, name)
		case !archived && s.selects(name) && !theirs(name):
			other.Lacks = append(other.Lacks, name)
		}
	}
	if len(other.Adds)+len(other.Lacks) == 0 {
		return nil
	}
	return &other
}

// reportSelection updates what the status says of topics without a backup, and logs what is new.
func (w *Writer) reportSelection(was model.ArchiveStatus, st *model.ArchiveStatus) {
	if w.state == nil || w.source.topics == nil {
		return
	}
	st.Unselected, st.OtherWriter = w.source.unselected(w.state), nil
	if w.standsBy() {
		st.Unselected = xslices.Filter(st.Unselected, func(name string) bool { return w.state.period(name).Ended })
		st.OtherWriter = w.source.compareOther(w.state)
	}
	if known := xslices.SetOf(was.Unselected); slices.ContainsFunc(st.Unselected, func(name string) bool { return !known[name] }) {
		w.log.Warn("the archive no longer selects topics that the source still has", "topics", phrase.ListUpTo(problemsShown, st.Unselected),
			"remedy", "correct topics.include, or name them in topics.exclude")
	}
	if o := st.OtherWriter; o != nil && was.OtherWriter == nil {
		w.log.Warn("another process writes the archive with other topics", "process", o.Process, "lacks", phrase.ListUpTo(problemsShown, o.Lacks),
			"adds", phrase.ListUpTo(problemsShown, o.Adds), "remedy", "give both the same topics, or each its own url")
	}
}

// selectionError says why a job has no backup of topics that it is meant to have, although its commits are complete.
func selectionError(st model.ArchiveStatus) error {
	switch {
	case st.State == model.ArchiveNoTopics && len(st.Unselected) > 0:
		return model.Partial(fmt.Errorf("archive %s selects no topic, although the source still has %s", st.Name, phrase.List(st.Unselected)))
	case st.OtherWriter != nil && len(st.OtherWriter.Lacks) > 0:
		return model.Partial(fmt.Errorf("another process writes archive %s, without %s", st.Name, phrase.List(st.OtherWriter.Lacks)))
	}
	return nil
}
