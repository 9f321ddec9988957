package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/model"
)

// lateEvery is the least pause between two reads of the old source's groups.
const lateEvery = 5 * time.Second

// watchLateCommits looks for offsets that are committed on the old source after a failover, and counts its loss, until ctx ends.
func (l *link) watchLateCommits(ctx context.Context) {
	for wait := watchEvery; pause.For(ctx, wait); {
		s := l.Standby(*l.selection.Load())
		s.Src = l.src
		l.countLosses(ctx, s)
		request, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
		rows, err := latecommit.Find(request, s)
		cancel()
		wait = max(lateEvery, time.Duration(s.Link.Groups.Interval))
		if err != nil {
			continue // a source that does not respond is what a failover is for
		}
		if len(rows) > 0 && len(l.lateCommits()) == 0 {
			l.log.Warn("a group has committed on the old source since the failover", "group", rows[0].Group, "topic", rows[0].Topic, "remedy", model.CarryAdvice(l.cfg.Name).String())
		}
		l.late.Store(&rows)
	}
}

func (l *link) lateCommits() []checkpoint.Row {
	if rows := l.late.Load(); rows != nil {
		return *rows
	}
	return nil
}

// withLateCommits returns a pass whose rows show the later commits.
func (l *link) withLateCommits(p checkpoint.Pass) checkpoint.Pass {
	late := l.lateCommits()
	if len(late) == 0 {
		return p
	}
	order := func(a, b checkpoint.Row) int { return cmp.Or(cmp.Compare(a.Group, b.Group), a.Key.Compare(b.Key)) }
	p.Rows = slices.Clone(p.Rows)
	for _, r := range late {
		if i, found := slices.BinarySearchFunc(p.Rows, r, order); found {
			p.Rows[i] = r
		}
	}
	return p
}
