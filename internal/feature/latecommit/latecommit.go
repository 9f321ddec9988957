// Package latecommit finds the offsets that groups have committed on the old source since a failover, and carries them over.
package latecommit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// Find returns a row for each partition in which a group would read again on the target what it has committed on the old source
// since the failover. It sends no request unless a failover is done and no failback has followed.
//
// A pipeline's offsets count only if all that the source holds is copied. Otherwise it has to process that input again.
func Find(ctx context.Context, s *failover.Standby) ([]checkpoint.Row, error) {
	lanes := endedLanes(s)
	filter, err := s.Link.SyncFilter()
	if err != nil || len(lanes) == 0 || !s.Link.Groups.Sync {
		return nil, err
	}
	source, err := checkpoint.Observe(ctx, s.Src, func(group string) bool { return filter.Excludes(group) == "" })
	bases := s.Bases.All()
	if err != nil || len(advanced(source, lanes, bases, filter)) == 0 {
		return nil, err
	}
	source, err = checkpoint.Resumable(ctx, s.Src, source, checkpoint.ResumeOptions{Filter: filter, Lanes: checkpoint.StoredLanes(s.View), Bases: bases,
		Selects: func(topic string) bool { ok, _ := s.Link.Selects(topic); return ok }})
	if err != nil {
		return nil, err
	}
	rows, err := inCopiedLogs(ctx, s, advanced(source, lanes, bases, filter), lanes)
	if err != nil {
		return nil, err
	}
	return behindOnTarget(ctx, s, rows, lanes), ctx.Err()
}

// Reading returns the groups that can still commit on the old source, since they have members there.
func Reading(ctx context.Context, s *failover.Standby) (names []string) {
	lanes := endedLanes(s)
	synced := s.Bases.All()
	source, _ := checkpoint.Observe(ctx, s.Src, func(group string) bool { return len(synced[group]) > 0 }) // Find reports the error
	for name, g := range source.Groups {
		ended := slices.ContainsFunc(slices.Collect(maps.Keys(g.Offsets)), func(k checkpoint.Key) bool { _, ok := lanes[k]; return ok })
		if ended && g.State != "" && !g.Idle() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// endedLanes returns the lanes of the failovers that are done. One that is not commits the newest offsets when it is resumed.
func endedLanes(s *failover.Standby) map[checkpoint.Key]offsetsync.Mapped {
	state := s.State()
	if state.Phase != linkstate.InWaves && state.Phase != linkstate.FailedOver {
		return nil
	}
	lanes := make(map[checkpoint.Key]offsetsync.Mapped)
	for id, m := range s.View.Maps() {
		if m.Fault == nil && state.Topic(id.Topic) == linkstate.Moved {
			lanes[checkpoint.Key{Topic: id.Topic, Partition: id.Partition}] = m
		}
	}
	return lanes
}

// advanced returns the source's offsets that are beyond those that were synced last, in order.
func advanced(source checkpoint.Picture, lanes map[checkpoint.Key]offsetsync.Mapped, bases map[string]map[checkpoint.Key]checkpoint.Base,
	filter *config.GroupFilter) (rows []checkpoint.Row) {
	for name, g := range source.Groups {
		for k, c := range g.Offsets {
			lane, ended := lanes[k]
			if b, synced := bases[name][k]; !ended || synced && (c.Offset <= b.Source || b.Past.Rewound) {
				continue
			}
			row := checkpoint.Row{Group: name, DstGroup: filter.Target(name), Key: k, DstTopic: lane.Identity.DstTopic, Source: c.Offset,
				Translated: lane.Map.Translate(c.Offset).Offset, Target: -1}
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b checkpoint.Row) int { return cmp.Or(cmp.Compare(a.Group, b.Group), a.Key.Compare(b.Key)) })
	return rows
}

// inCopiedLogs leaves out the rows whose offsets mean other records: those of another cluster, of a topic that was recreated on
// either side, or beyond the end of the log.
func inCopiedLogs(ctx context.Context, s *failover.Standby, rows []checkpoint.Row, lanes map[checkpoint.Key]offsetsync.Mapped) ([]checkpoint.Row, error) {
	src, srcErr := s.Src.Metadata(ctx)
	dst, dstErr := s.Dst.Metadata(ctx)
	claim, _ := s.View.Claim()
	if err := errors.Join(srcErr, dstErr); err != nil || claim.SourceCluster != src.ClusterID {
		return nil, err
	}
	part := func(r checkpoint.Row) kafka.Part { return kafka.Part{Topic: r.Topic, Partition: r.Partition} }
	ends := s.Src.ListOffsets(ctx, slices.Collect(maps.Keys(xslices.Set(rows, part))), kafka.AtEnd, false)
	return xslices.Filter(rows, func(r checkpoint.Row) bool {
		was, end := lanes[r.Key].Identity, ends[part(r)]
		mirror, exists := dst.Topics[r.DstTopic]
		return exists && !was.Dst.Differs(mirror.ID) && !was.Src.Differs(src.Topics[r.Topic].ID) && end.Err == nil && r.Source <= end.Offset
	}), nil
}

// behindOnTarget completes the rows with the target's offsets, and returns those in which records would be read again.
func behindOnTarget(ctx context.Context, s *failover.Standby, rows []checkpoint.Row, lanes map[checkpoint.Key]offsetsync.Mapped) (late []checkpoint.Row) {
	if len(rows) == 0 {
		return nil
	}
	target := checkpoint.Reread(ctx, s.Dst, xslices.SortedKeys(rows, func(r checkpoint.Row) string { return r.DstGroup }))
	for _, r := range rows {
		g, read := target.Groups[r.DstGroup]
		key := checkpoint.Key{Topic: r.DstTopic, Partition: r.Partition}
		if target.Failed[r.DstGroup] != nil || !read && target.Partial != nil || g.Unstable[key] != nil {
			continue
		}
		if c, ok := g.Offsets[key]; ok {
			r.Target = c.Offset
		}
		r.Again = outcome.Partition{Map: lanes[r.Key].Map}.Of(outcome.Offsets{Source: r.Source, Translated: r.Translated, Target: max(r.Target, 0)}).Behind
		r.Blocked = read && !g.Idle()
		r.State, r.Detail = checkpoint.StateFailedOver, "the group has committed on the old source since the failover: "+model.CarryAdvice(s.Link.Name).String()
		if r.Again > 0 {
			late = append(late, r)
		}
	}
	return late
}

// Carry commits rows of Find on the target, and returns them with their states. An offset that has changed there since stays.
func Carry(ctx context.Context, s *failover.Standby, rows []checkpoint.Row) ([]checkpoint.Row, error) {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].State, rows[i].Write = checkpoint.StatePending, true
	}
	rows = checkpoint.Apply(ctx, s.Dst, rows)
	bases := s.Bases.All()
	for i := range rows {
		r := &rows[i]
		r.Base, r.Save = checkpoint.Base{Source: r.Source, Next: r.Translated, At: time.Now(), Past: bases[r.Group][r.Key].Past}, r.State == checkpoint.StateSynced
		if r.DstGroup != r.Group {
			r.Base.DstGroup = r.DstGroup
		}
	}
	return rows, s.Bases.Save(ctx, rows)
}

// Outcomes sums up rows of Find by group.
func Outcomes(rows []checkpoint.Row) (out []model.GroupOutcome) {
	for _, r := range rows {
		if len(out) == 0 || out[len(out)-1].Group != r.Group {
			out = append(out, model.GroupOutcome{Group: r.Group, State: finding.LaterCommits.Name, Detail: fmt.Sprintf("it has committed %d in %s on the old source", r.Source, r.Key)})
		}
		out[len(out)-1].Again += r.Again
	}
	return out
}

// Findings returns the warning about rows of Find, if there are any.
func Findings(link config.Link, rows []checkpoint.Row) []model.Finding {
	var groups []model.Subject
	var again int64
	for _, o := range Outcomes(rows) {
		groups = append(groups, model.Subject{Group: o.Group, Records: o.Again})
		again += o.Again
	}
	if len(groups) == 0 {
		return nil
	}
	detail := fmt.Sprintf("%s (%s) committed offsets on %s that the failover did not sync, and would read %s again on %s", phrase.Count(len(groups), "group"),
		phrase.List(xslices.Map(groups, model.Subject.String)), link.Source, phrase.GroupedCount(again, "record"), link.Target)
	return []model.Finding{finding.LaterCommits.About(detail, model.CarryAdvice(link.Name), groups...)}
}
