package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/handover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

func (o Options) preservesOffsets() bool { return o.Offsets == "preserve" }

func (o Options) checkOffsets() error {
	switch {
	case o.Offsets != "" && o.Offsets != "map" && !o.preservesOffsets():
		return fmt.Errorf("%w --offsets: %q is neither map nor preserve", ErrOptions, o.Offsets)
	case o.preservesOffsets() && o.Rules != nil:
		return fmt.Errorf("%w --offsets preserve: it cannot be combined with --rules, which may drop records", ErrOptions)
	case o.Reserve != nil && *o.Reserve != 0 && !o.preservesOffsets():
		return fmt.Errorf("%w --reserve: it needs --offsets preserve", ErrOptions)
	}
	if err := failover.Check(model.FailoverOptions{Reserve: o.Reserve}); err != nil {
		return fmt.Errorf("%w %w", ErrOptions, err)
	}
	return nil
}

// Reserve is the markers that follow the restored records.
type Reserve struct {
	Markers    int64 `json:"markers"`
	Partitions int   `json:"partitions"`
	// Warnings say where offsets that are stored outside Kafka will not be valid.
	Warnings []string `json:"warnings"`
}

// planOffsets says what becomes of the offsets that are stored outside Kafka. It assumes that the target's brokers lead equally many partitions.
func (r *Restore) planOffsets(ctx context.Context, target targetState) {
	if !r.o.preservesOffsets() {
		if r.o.Rules == nil {
			r.notef("offsets that are stored outside Kafka need translation afterwards; --offsets preserve keeps them valid")
		}
		return
	}
	r.Plan.Reserve = &Reserve{Warnings: []string{}}
	if own := target.restores[r.Plan.Link]; own.promotion != nil && len(own.nonEmpty) > 0 {
		r.Plan.Reserve.Warnings = append(r.Plan.Reserve.Warnings, r.ignoredReserve(*own.promotion)...)
		return
	}
	r.planPadding()
	options := handover.Options{Target: r.o.Target.Name, Reserve: r.o.Reserve, Refused: r.dst.RefusesMarkers(ctx)}
	sources := r.archivedSources(ctx)
	var partitions []handover.Partition
	var shifted []string
	for _, t := range r.Plan.Topics {
		if r.willBeShifted(t.Name, options.Refused) {
			shifted = append(shifted, t.Name)
			continue
		}
		for p, id := range r.state.Topics[t.Name].Runs {
			end := r.state.Runs[id].Next
			partitions = append(partitions, handover.Partition{Topic: t.Name, Partition: int32(p), Leader: int32(len(partitions) % max(1, len(target.meta.Brokers))),
				Copy: model.Cursor{Src: end, Dst: end}, Source: sources[kafka.Part{Topic: t.Name, Partition: int32(p)}]})
		}
	}
	plan := handover.NewPlan(partitions, options)
	if !options.Refused {
		r.Plan.Reserve.Markers, r.Plan.Reserve.Partitions = plan.Markers()
	}
	if len(shifted) > 0 {
		r.Plan.Reserve.Warnings = append(r.Plan.Reserve.Warnings, "the records of "+phrase.List(shifted)+
			" cannot keep their offsets, because markers cannot take all offsets without a record: offsets that are stored outside Kafka need translation")
	}
	for _, f := range plan.Findings() {
		if f.Level == model.LevelNote {
			r.notef("%s", f.Detail)
		} else {
			r.Plan.Reserve.Warnings = append(r.Plan.Reserve.Warnings, phrase.Clauses(f.Detail, f.Remedy))
		}
	}
}

// willBeShifted reports whether a partition of a topic certainly needs more markers than its lane may write.
func (r *Restore) willBeShifted(topic string, noMarkers bool) bool {
	t := r.state.Topics[topic]
	policy := cmp.Or(r.flagConfigs[topic][configs.KeyCleanup], r.state.Settings.Config(t, configs.KeyCleanup))
	var skipped int64
	for _, s := range r.Plan.Skipped {
		skipped = max(skipped, s.Records[topic]/int64(len(t.Runs)))
	}
	return slices.ContainsFunc(t.Runs, func(id archive.RunID) bool {
		run := r.state.Runs[id]
		start := r.startOffset(run)
		holes, longest := run.Next-start-run.Records, skipped
		if policy == "compact" { // such a topic gets no padding
			longest = max(longest, start)
		}
		if noMarkers {
			return holes > 0 || longest > 0
		}
		return holes > model.MaxMarkers+model.MarkersPerRecord*run.Records || longest > model.MaxMarkers
	})
}

// endsTimeout bounds reading the archive's newest commits.
const endsTimeout = time.Minute

// archivedSources says how far the source's partitions have got, by the archive's newest commits. Without those, that is unknown.
func (r *Restore) archivedSources(ctx context.Context) map[kafka.Part]handover.Source {
	ctx, done := waiting.Optional(ctx, endsTimeout)
	defer done()
	topics := xslices.Map(r.Plan.Topics, func(t Topic) string { return t.Name })
	ends, err := r.o.Archive.NewestEnds(ctx, r.state, topics)
	if err != nil {
		r.o.Log.Warn("cannot read the newest end offsets of the archive", "error", err)
	}
	sources := make(map[kafka.Part]handover.Source)
	for _, topic := range topics {
		for p := range r.state.Topics[topic].Runs {
			source := handover.Source{Unknown: true}
			if p < len(ends[topic]) {
				end := ends[topic][p]
				source = handover.Source{End: end.Offset, Rate: end.Rate, Unseen: cmp.Or(end.Until, time.Now()).Sub(end.At), Unknown: !end.Measured}
			}
			sources[kafka.Part{Topic: topic, Partition: int32(p)}] = source
		}
	}
	return sources
}

// ignoredReserve warns if an earlier attempt has chosen another reserve than --reserve.
func (r *Restore) ignoredReserve(chosen model.FailoverOptions) []string {
	if r.o.Reserve == nil || !r.o.preservesOffsets() || chosen.Reserve != nil && *chosen.Reserve == *r.o.Reserve {
		return nil
	}
	return []string{"--reserve has no effect, because an earlier run of this restore has chosen the reserve; for another one, delete the topics and restore them again"}
}

func (r *Restore) reportStoredOffsets(run model.FailoverRun, res *Result) {
	res.StoredOffsets = run.StoredOffsets
	doubts := handover.Warnings(run.StoredOffsets)
	res.Warnings = append(res.Warnings, slices.Concat(r.ignoredReserve(run.Plan.Options), doubts)...)
	if len(doubts) > 0 {
		res.Warnings = append(res.Warnings, "lockstep translate needs a link named "+r.Plan.Link+" in its configuration: see lockstep runbook 'archive#after-a-restore'")
	}
	if r.o.preservesOffsets() && res.Promoted && run.StoredOffsets == nil {
		res.Warnings = append(res.Warnings, "an earlier release has finished this restore, without a reserve: an offset that is stored outside Kafka and lies beyond the restored records skips new ones")
	}
}

// planPadding notes how much padding comes before the records.
func (r *Restore) planPadding() {
	var offsets int64
	for _, t := range r.Plan.Topics {
		for _, id := range r.state.Topics[t.Name].Runs {
			offsets += r.startOffset(r.state.Runs[id])
		}
	}
	if offsets > 0 {
		r.notef("to keep their offsets, the topics are first padded with up to %s, which are deleted again", phrase.GroupedCount(offsets, "empty record"))
	}
}

// compareOffsets says which restored topics have their archived offsets, or returns nil if offsets are mapped.
func (r *Restore) compareOffsets(s *standby.State) *model.Offsets {
	partitions := make(map[string]int)
	for _, t := range r.Plan.Topics {
		partitions[t.Name] = t.Partitions
	}
	return s.Shifts.Compare(r.link(), partitions, nil)
}

// halfPaddedTopics returns the target's topics in which a restore was interrupted while it padded. Their lanes have no state yet,
// and they may or may not hold padding.
func halfPaddedTopics(s *standby.State, meta kafka.Meta) (names []string) {
	for src, dst := range s.Claims.Held() {
		now := meta.Topics[dst]
		for _, p := range now.Parts {
			o, pads := s.View.Padding(model.Lane{Link: s.StateLog.Link(), Topic: src, Partition: p.Partition})
			if pads && !now.ID.Differs(o.Identity.Dst) {
				names = append(names, dst)
				break
			}
		}
	}
	return names
}
