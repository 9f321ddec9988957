package members

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

const (
	// commitWithin is three of the clients' default intervals between commits.
	commitWithin = 15 * time.Second
	checkTimeout = 10 * time.Second
)

// Failover is a run, and what is stored of its groups by their names on the source.
type Failover struct {
	Link   config.Link
	Run    model.FailoverRun
	Groups map[string]Group
	Bases  map[string]map[checkpoint.Key]checkpoint.Base
}

// Watched reports whether a failover has taken all its steps, and so recently that its groups are checked.
func Watched(run model.FailoverRun) bool {
	return run.Plan.Kind == model.KindFailover && (run.State == model.RunDone || run.State == model.RunPartly) && time.Since(run.Ended) < recently
}

// NotFollowed returns the groups that had members on the source, and have none on the target or leave records unread there.
func (f Failover) NotFollowed(ctx context.Context, dst *kafka.Cluster) (out []model.NotFollowed) {
	filter, err := f.Link.Groups.Filter()
	if err != nil || !f.Link.Groups.Sync {
		return nil
	}
	scope := linkstate.ScopeOf(f.Run.Plan)
	moved := func(topic string) bool { ok, _ := f.Link.Selects(topic); return ok && scope.Has(topic) }
	names := xslices.Filter(slices.Sorted(maps.Keys(f.Groups)), func(name string) bool {
		g := f.Groups[name]
		return filter.Excludes(name) == "" && slices.ContainsFunc(g.Topics, moved) && (g.Left.IsZero() || f.Run.Began.Sub(g.Left) < recently)
	})
	if len(names) == 0 {
		return nil
	}
	ctx, done := waiting.Optional(ctx, checkTimeout)
	defer done()
	target := checkpoint.Reread(ctx, dst, xslices.Map(names, filter.Target))
	var unmoved []logscan.Span
	var groupOf []string // of each span
	for _, name := range names {
		g := target.Groups[filter.Target(name)]
		for _, k := range slices.SortedFunc(maps.Keys(f.Bases[name]), checkpoint.Key.Compare) {
			mirror := kafka.Part{Topic: f.Link.TargetTopic(k.Topic), Partition: k.Partition}
			at, committed := g.Offsets[checkpoint.Key{Topic: mirror.Topic, Partition: k.Partition}]
			if committed && !g.Idle() && at.Offset == f.Bases[name][k].Next && moved(k.Topic) && slices.Contains(f.Groups[name].Topics, k.Topic) {
				unmoved = append(unmoved, logscan.Span{Part: mirror, Start: at.Offset})
				groupOf = append(groupOf, name)
			}
		}
	}
	stalled := make(map[string][]string)
	for i, overdue := range f.overdue(ctx, dst, unmoved) {
		if overdue {
			stalled[groupOf[i]] = append(stalled[groupOf[i]], unmoved[i].Part.String())
		}
	}
	for _, name := range names {
		n := model.NotFollowed{Run: f.Run.ID, Group: filter.Target(name), Partitions: stalled[name]}
		switch g, exists := target.Groups[n.Group]; {
		case target.Failed[n.Group] != nil:
			n.State, n.Detail = model.FollowUnknown, "cannot be read on "+dst.Name()+": "+target.Failed[n.Group].Error()
		case !exists || g.Idle():
			n.State, n.Detail = model.FollowNoMembers, "no member on "+dst.Name()
		case len(n.Partitions) > 0:
			n.State, n.Detail = model.FollowNoProgress, "members on "+dst.Name()+", but no commit in "+phrase.List(n.Partitions)+", where records wait"
		default:
			continue
		}
		out = append(out, n)
	}
	return out
}

// overdue reports, for spans without an end, which hold a record that a consumer has had the time to commit.
func (f Failover) overdue(ctx context.Context, dst *kafka.Cluster, spans []logscan.Span) []bool {
	due := time.Now().Add(-commitWithin)
	if len(spans) == 0 || f.Run.Ended.After(due) {
		return nil
	}
	parts := slices.Collect(maps.Keys(xslices.Set(spans, func(s logscan.Span) kafka.Part { return s.Part })))
	ends := dst.ListOffsets(ctx, parts, kafka.AtEnd, true) // first, since a record may arrive between the two
	newer := dst.ListOffsets(ctx, parts, due.UnixMilli(), true)
	for i := range spans {
		s := &spans[i]
		s.End, s.Err = ends[s.Part].Offset, newer[s.Part].Err
		if first := newer[s.Part].Offset; first >= 0 {
			s.End = min(s.End, first)
		}
	}
	return logscan.HoldRecords(ctx, dst, spans)
}
