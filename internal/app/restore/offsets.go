package restore

import (
	"fmt"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

func (o Options) preservesOffsets() bool { return o.Offsets == "preserve" }

func (o Options) checkOffsets() error {
	switch {
	case o.Offsets != "" && o.Offsets != "map" && !o.preservesOffsets():
		return fmt.Errorf("%w --offsets: %q is neither map nor preserve", ErrOptions, o.Offsets)
	case o.preservesOffsets() && o.Rules != nil:
		return fmt.Errorf("%w --offsets preserve: it cannot be combined with --rules, which may drop records", ErrOptions)
	}
	return nil
}

// planPadding notes how much padding comes before the records.
func (r *Restore) planPadding() {
	if !r.o.preservesOffsets() {
		return
	}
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
