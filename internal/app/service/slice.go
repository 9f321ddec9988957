package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/when"
	"lockstep/replicator"
)

// tuningOf returns the replicator's settings, with the start and stop_at of a link and its rules.
func tuningOf(cfg config.Link) (t replicator.Tuning, err error) {
	t = replicator.Tuning{PauseOnGap: cfg.OnGap == "pause", BytesPerSecond: cfg.Limits.BytesPerSecond, SharedLimit: !cfg.Allows().LimitPerNode}
	t.Start, t.Stop, err = parseSlice(cfg)
	if err != nil {
		return t, err
	}
	for i, r := range cfg.Rules {
		if r.Start+r.StopAt == "" {
			continue
		}
		start, stop, err := parseSlice(config.Link{Start: r.Start, StopAt: r.StopAt})
		if err != nil {
			return t, fmt.Errorf("rules[%d]: %w", i, err)
		}
		if t.RuleSlices == nil {
			t.RuleSlices = &replicator.RuleSlices{ByRule: make([]replicator.RuleSlice, len(cfg.Rules)), Index: cfg.RuleIndex}
		}
		if r.Start != "" {
			t.RuleSlices.ByRule[i].Start = &start
		}
		if r.StopAt != "" {
			t.RuleSlices.ByRule[i].Stop = &stop
		}
	}
	return t, nil
}

func parseSlice(cfg config.Link) (start replicator.Start, stop when.Moment, err error) {
	if cfg.StopAt != "" && cfg.StopAt != config.StopNever {
		if stop, err = when.ParseStop(cfg.StopAt, time.UTC, time.Now()); err != nil {
			return start, stop, fmt.Errorf("parse stop_at: %w", err)
		}
	}
	if cfg.StartsEarliest() || cfg.Start == "latest" || cfg.StartsLast() > 0 {
		return replicator.Start{Latest: cfg.Start == "latest", Last: cfg.StartsLast()}, stop, nil
	}
	at, err := when.ParseStart(cfg.Start, time.UTC, time.Now())
	switch {
	case err != nil:
		return start, stop, fmt.Errorf("parse start: %w", err)
	case at.Zone != nil:
		return replicator.Start{Day: at}, stop, nil
	}
	return replicator.Start{At: at.At, Ago: at.Ago, Latest: at.Relative && at.Ago == 0}, stop, nil
}

// sliceOnce stores the slice of a run with Mode.Once, before any lane starts. A relative stop_at counts from this run, so that a daily
// run copies the next day's records.
func (l *link) sliceOnce(ctx context.Context) error {
	if r := l.how.Refresh; r != nil {
		if len(r.Order.Topics) > 0 {
			return nil
		}
		// Topics that are copied for the first time start in the period. The others get it when they are emptied.
		return l.Slices.SetLinkPeriod(ctx, r.Order.Period, slices.Collect(maps.Keys(l.CopiedMirrors(l.cfg))))
	}
	if !l.how.Period.IsZero() {
		if err := l.checkContinues(ctx); err != nil {
			return err
		}
		if err := l.Slices.SetLinkPeriod(ctx, l.how.Period, nil); err != nil {
			return fmt.Errorf("store the period: %w", err)
		}
	}
	return l.manager.RenewStop(ctx)
}

// checkContinues refuses a period that the lanes cannot copy from their offsets. It must start where the stored one starts or ends,
// and must not end before a record that is copied.
func (l *link) checkContinues(ctx context.Context) error {
	refuse := func(topic, why string) error {
		return model.Refused(fmt.Errorf("topic %s is already copied %s; to replace the copy, give --from and --to to lockstep links refresh %s", topic, why, l.cfg.Name))
	}
	p, copied, cursors := l.how.Period, l.CopiedMirrors(l.cfg), make(map[kafka.Part]int64)
	next := l.Repartitioned.Cursors()
	for _, id := range l.View.Lanes() {
		if st, ok := l.View.Lane(id); ok {
			next[id] = st.Cursor.Src
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(next), model.Lane.Compare) {
		rule, _ := l.cfg.RuleFor(id.Topic)
		was := l.Slices.Period(id.Topic)
		if copied[id.Topic] == "" {
			continue
		}
		if rule.Start == "" && !p.From.IsZero() && !p.From.Equal(was.From) && !p.From.Equal(was.To) {
			return refuse(id.Topic, standby.SliceText(l.SliceOf(l.cfg, id.Topic))+", and --from cannot move its lanes")
		}
		if rule.StopAt == "" && !p.To.IsZero() && (was.To.IsZero() || p.To.Before(was.To)) {
			cursors[kafka.Part{Topic: id.Topic, Partition: id.Partition}] = next[id]
		}
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	ends, _ := logscan.FirstAt(ctx, l.src, slices.Collect(maps.Keys(cursors)), p.To.UnixMilli(), false)
	for part, end := range ends {
		if end.Err != nil && !errors.Is(end.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("list the offset of %s at --to: %w", part, end.Err)
		}
		if end.Err == nil && 0 <= end.Offset && end.Offset < cursors[part] {
			return refuse(part.Topic, "beyond "+when.Text(p.To))
		}
	}
	return nil
}

// logPeriod says that an earlier --from or --to still applies.
func (l *link) logPeriod() {
	if p := l.Slices.Period(""); l.cfg.Allows().Slices && !p.IsZero() && l.how.Period.IsZero() && l.how.Refresh == nil {
		l.log.Info("an earlier --from or --to applies until the link is refreshed", "slice", standby.SliceText(standby.WithPeriod(l.cfg, p)))
	}
}

// warnOfLostKeys logs the compacted topics of which a run has left out records. A refresh has them in its plan.
func (l *link) warnOfLostKeys(ctx context.Context) {
	if !l.cfg.Allows().Slices || l.how.Refresh != nil {
		return
	}
	check := standby.KeyCheck{Source: l.src, Slice: func(topic string) config.Link { return l.SliceOf(l.cfg, topic) }}
	check.Started = func(p kafka.Part) (int64, bool) {
		st, ok := l.View.Lane(model.Lane{Link: l.cfg.Name, Topic: p.Topic, Partition: p.Partition})
		if !ok || st.Map == nil {
			return 0, false
		}
		src, _ := st.Map.Start()
		return src, true
	}
	for _, lost := range check.Run(ctx, slices.Collect(maps.Keys(l.CopiedMirrors(l.cfg)))) {
		l.log.Warn("the slice leaves out records of a compacted topic", "topic", lost.Topic, "detail", lost.Detail, "remedy", lost.Remedy)
	}
}
