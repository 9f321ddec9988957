package pending

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
)

const (
	// explainAfter is how long a cut may take before the progress says why.
	explainAfter = 4 * time.Second
	// nameEvery is how often the source is asked about the transactions that a cut waits for.
	nameEvery = 5 * time.Second
)

// wait is what the oldest observation waits for.
type wait struct {
	text    string
	open    map[kafka.Part]int64 // the first offsets of transactions
	stopped bool                 // a stopped lane that cuts cannot pass
}

func (s *search) waitsFor(ends cut.Offsets) wait {
	if s.surveyErr != nil {
		return wait{text: s.surveyErr.Error()}
	}
	awaited, undecided := s.cutter.Awaited(), s.cutter.Undecided(ends)
	w := wait{text: "the newest transactions are not read yet", open: make(map[kafka.Part]int64)}
	if cause := s.cutter.Cause(); cause != "" {
		w.text += "; the search last started over when " + cause
	}
	for _, part := range s.parts {
		p := nameOf(part)
		if start, ok := undecided[p]; ok {
			w.open[part] = start
		}
		switch r := s.readerOf(p); {
		case ends[p] >= awaited[p] || r != nil && r.next >= awaited[p]:
		case s.scope.Paused[""]:
			return wait{text: "the link is paused"}
		case s.scope.Paused[p.Topic]:
			return wait{text: "topic " + p.Topic + " is paused"}
		case r != nil && r.err != nil:
			return wait{text: r.err.Error()}
		case !isOffsets(part) && len(s.surveys) > 0 && s.surveys[len(s.surveys)-1].Stable[p] < awaited[p]:
			w.open[part] = s.surveys[len(s.surveys)-1].Stable[p]
		case r == nil || r.probes:
			w.text = behindText(p)
			w.stopped = w.stopped || r != nil
		}
	}
	if group := s.cutter.Dependent(ends); group != "" {
		lanes := phrase.List(s.cutter.Passed(ends))
		return wait{text: "the lane of " + lanes + " is stopped or behind, and group " + group + " may have read or written its uncopied records", stopped: true}
	}
	return w
}

// stillWaitsFor returns what must end before the next search: the cause of the last one's failure, or the lag of a lane.
func (l *leader) stillWaitsFor(ctx context.Context, v survey, goal *Cut) wait {
	maps.DeleteFunc(l.blockedBy.open, func(part kafka.Part, start int64) bool { return v.Stable[nameOf(part)] > start })
	if len(l.blockedBy.open) > 0 { // in __consumer_offsets, another transaction may hold the last stable offset
		l.names = l.names.renewed(ctx, l.Source, maps.Clone(l.blockedBy.open), nil)
		if !l.names.ended {
			return l.blockedBy
		}
		l.blockedBy.open = nil
	}
	lanes := StoredPositions(l.View)
	for _, p := range goal.Partitions {
		if at, _ := lanes.of(p.name(), p.ID); at.Cursor < p.Limit && (l.blockedBy.stopped || !v.scope.mayPass(p.name())) {
			return wait{text: behindText(p.name())}
		}
	}
	return wait{}
}

// names is what the source has said about some producers.
type names struct {
	open   map[kafka.Part]int64
	holder opentxn.Report // on open
	ended  bool           // all of open
	at     time.Time

	ids map[int64]string // the transactional ids of uncovered producers; "" if the source does not tell
}

// renewed asks the source what is new or old. It does not change n's maps.
func (n names) renewed(ctx context.Context, src *kafka.Cluster, open map[kafka.Part]int64, uncovered []int64) names {
	if len(open) > 0 && (!maps.Equal(open, n.open) || time.Since(n.at) > nameEvery) {
		holder, stillOpen := opentxn.Holder(ctx, src, open)
		n = names{open, holder, !stillOpen, time.Now(), n.ids}
	}
	if slices.ContainsFunc(uncovered, func(producer int64) bool { _, asked := n.ids[producer]; return !asked }) {
		found := opentxn.TransactionalIDs(ctx, src, uncovered)
		n.ids = make(map[int64]string, len(uncovered))
		for _, producer := range uncovered {
			n.ids[producer] = found[producer]
		}
	}
	return n
}

// explain puts a wait into a progress.
func (n names) explain(w wait, p *Progress) {
	switch {
	case len(w.open) == 0:
		p.HeldBy = w.text
	case maps.Equal(w.open, n.open):
		p.HeldBy = n.holder.Detail
		p.Remedy = n.holder.Advice
	default:
		first := slices.MinFunc(slices.Collect(maps.Keys(w.open)), kafka.CompareParts)
		p.HeldBy = opentxn.OpenText(first, w.open[first])
	}
}

func behindText(p cut.Partition) string {
	return "the lane of " + p.String() + " is behind, paused or stopped"
}
