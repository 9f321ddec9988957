package validate

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/repartition"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
	"lockstep/topicsync/claims"
)

// mirrorCheck finds what would stop a link's lanes, with the functions that a running link decides by.
type mirrorCheck struct {
	*validator
	pair      *pair
	link      config.Link
	what      string
	src, dst  kafka.Meta
	view      *offsetsync.View
	claims    *claims.Journal
	progress  *repartition.Journal
	runs      *failover.Journal
	shifts    *shifts.Log
	inventory *failover.InventoryLog
	seen      *failover.Sightings
	copies    []topicsync.Wanted // the topics that run has not refused
	stored    bool               // the link has a state topic, and view follows it
}

// mirrors adds a finding for each topic that the link would not copy, or one that all is well. It writes nothing.
func (v *validator) mirrors(ctx context.Context, p *pair) {
	l := p.link
	c := &mirrorCheck{validator: v, pair: p, link: l, what: "link " + l.Name + " mirrors", src: v.metas[l.Source], dst: v.metas[l.Target]}
	log := statelog.New(v.clusters[l.Target], l.Name, statelog.Options{})
	defer log.Close()
	c.view = offsetsync.NewView(log)
	c.claims, c.progress = claims.NewJournal(c.view, log), repartition.NewJournal(c.view, log)
	c.runs, c.shifts = failover.NewJournal(c.view, log), shifts.NewLog(c.view, log)
	c.inventory, c.seen = failover.NewInventoryLog(c.view, log), failover.NewSightings(c.view, log)
	claimer := claims.New(c.claims, v.clusters[l.Source], v.clusters[l.Target], nil)
	defer claimer.Close()
	_, c.stored = c.dst.Topics[log.Topic()]
	if c.stored {
		following, stop := context.WithCancel(ctx)
		followed := c.view.Start(following)
		defer func() { _ = followed() }() // a barrier has reported it
		defer stop()
	}
	before := len(v.found)
	err := c.run(ctx, claimer)
	if _, newer := errors.AsType[*offsetsync.NewerFormatError](err); newer || errors.Is(err, offsetsync.ErrMalformed) {
		p.refused = true
		v.add(c.what, resultFailed, err.Error(), "")
	} else if err != nil {
		v.add(c.what, resultWarning, "not checked: "+err.Error(), "")
	} else if len(v.found) == before {
		v.add(c.what, resultOK, "no other writer, no cycle, and no records of unknown origin", "")
	}
	c.offsets(ctx, c.copies)
	c.libraries(ctx)
}

func (c *mirrorCheck) run(ctx context.Context, claimer *claims.Claimer) error {
	if err := c.readState(ctx); err != nil {
		return err
	}
	state := linkstate.Read(c.link, c.view, c.runs)
	if state.Phase == linkstate.FailedOver {
		c.found = append(c.found, finding{What: c.what, Result: resultOK, Detail: "the link was failed over, and copies nothing", main: true})
		return nil
	}
	if state.Rests() {
		c.pair.idle = true
		c.found = append(c.found, finding{What: c.what, Result: resultOK, Detail: "idle until a failback of the other direction", main: true})
		return nil
	}
	if owner, ok := c.view.Claim(); ok {
		if detail := replicator.OtherSource(c.link.Source, owner, c.src.ClusterID); detail != "" {
			c.pair.refused = true
			c.add(c.what, resultFailed, detail, model.Remedy(model.ReasonSourceReplaced, model.Lane{Link: c.link.Name}))
			return nil
		}
	}
	stopped := state.Stopped()
	wanted := slices.DeleteFunc(c.wanted(), func(w topicsync.Wanted) bool { return stopped[w.Src.Name] })
	refusals, warnings := claimer.Preview(ctx, claims.Request{Link: c.link, Src: c.src, Dst: c.dst, Topics: topicsync.ClaimsOf(wanted)}, standby.RequestTimeout)
	for _, topic := range command.SortedKeys(refusals) {
		r := refusals[topic]
		c.add(c.what, resultFailed, fmt.Sprintf("topic %s: %s: %s", topic, r.Reason, r.Detail), r.Remedy)
	}
	for _, w := range warnings {
		c.add(c.what, resultWarning, w.Detail, w.Remedy)
	}
	wanted = slices.DeleteFunc(wanted, func(w topicsync.Wanted) bool { _, refused := refusals[w.Src.Name]; return refused })
	c.copies = wanted
	c.creation(ctx, wanted)
	return c.lanes(ctx, wanted)
}

// wanted returns the topics that the link would copy, and reports those whose names on the target do not work.
func (c *mirrorCheck) wanted() []topicsync.Wanted {
	var colliding map[string]string // the check of topic names reports them
	if c.link.RenamesByPattern() {
		colliding = topicsync.Colliding(c.link, c.cfg.Links, c.src.Topics, c.claims)
	}
	wanted, skipped := topicsync.Select(c.link, c.src.Topics, c.dst.Topics, colliding)
	for _, s := range skipped {
		if by, _ := c.link.Excludes(s.Topic); by == config.ExcludedBadName || by == config.ExcludedNameTooLong {
			c.add(c.what, resultFailed, fmt.Sprintf("topic %s: %s", s.Topic, s.Why), "change "+c.link.RenameKey()+", or exclude the topic with topics.exclude")
		}
	}
	if !slices.ContainsFunc(c.cfg.Links, func(l config.Link) bool { return l.ReverseOf == c.link.Name }) {
		return wanted
	}
	for _, w := range wanted {
		if back, ok := c.link.SourceTopic(w.Dst.Name); ok && back != w.Src.Name {
			c.add(c.what, resultWarning, fmt.Sprintf("topic %s cannot fail back: its mirror %s would be copied to %s, which gets the same name", w.Src.Name, w.Dst.Name, back),
				fmt.Sprintf("put {match: '%s', to: '%s'} first in topics.renames", regexp.QuoteMeta(w.Src.Name), w.Dst.Name))
		}
	}
	return wanted
}

func (c *mirrorCheck) readState(ctx context.Context) error {
	if !c.stored {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	return c.view.Barrier(ctx)
}

// lanes adds a finding for the first lane of each topic that would stop when it is opened.
func (c *mirrorCheck) lanes(ctx context.Context, wanted []topicsync.Wanted) error {
	var parts []kafka.Part
	states := make(map[model.Lane]*offsetsync.LaneState) // from before the offsets: a running link only adds to the log
	for _, w := range wanted {
		for p := range int32(len(w.Src.Parts)) {
			if st, ok := c.view.Lane(c.lane(w, p)); ok {
				states[c.lane(w, p)] = &st
			}
			if int(p) < len(w.Dst.Parts) {
				parts = append(parts, kafka.Part{Topic: w.Dst.Name, ID: w.Dst.ID, Partition: p})
			}
		}
	}
	var starts, ends map[kafka.Part]kafka.Offset
	if dst := c.clusters[c.link.Target]; len(parts) > 0 {
		ends, starts = dst.ListOffsets(ctx, parts, kafka.AtEnd, false), dst.ListOffsets(ctx, parts, kafka.AtStart, false)
	}
	if err := c.readState(ctx); err != nil {
		return err
	}
	var unknown error
	var copying []offsetsync.LaneState
	for _, w := range wanted {
		ident, _ := w.Identity()
		if c.progress.Takes(c.link, w.Src.Name) {
			c.repartitioned(w, starts, ends)
			continue
		}
		for p := range int32(len(w.Src.Parts)) {
			id, part := c.lane(w, p), kafka.Part{Topic: w.Dst.Name, ID: w.Dst.ID, Partition: p}
			err := errors.Join(starts[part].Err, ends[part].Err)
			if _, opened := c.view.Lane(id); opened && states[id] == nil {
				continue // by a running link, just now
			}
			if err != nil {
				unknown = fmt.Errorf("list the offsets of %s on cluster %s: %w", part, c.link.Target, err)
				continue
			}
			if c.beingPadded(id, w.Dst.ID, ends[part].Offset) {
				continue
			}
			reason, detail := replicator.Obstacle(p, ident, states[id], starts[part].Offset, ends[part].Offset)
			if _, exists := ends[part]; !exists && states[id] != nil {
				reason, detail = model.ReasonTargetLost, fmt.Sprintf("target %s was copied to, but no longer exists or may not be described", part)
			}
			if reason != model.ReasonNone {
				c.stops(id, reason, detail)
				break
			}
			if states[id] != nil {
				copying = append(copying, *states[id])
			}
		}
	}
	c.recreatedByName(ctx, copying)
	return unknown
}

// repartitioned adds a finding if a repartitioned topic would stop.
func (c *mirrorCheck) repartitioned(w topicsync.Wanted, starts, ends map[kafka.Part]kafka.Offset) {
	ident, _ := w.Identity()
	holdsRecords := slices.ContainsFunc(w.Dst.Parts, func(p kafka.PartMeta) bool {
		part := kafka.Part{Topic: w.Dst.Name, ID: w.Dst.ID, Partition: p.Partition}
		return starts[part].Err == nil && ends[part].Offset > starts[part].Offset
	})
	if stop := c.progress.Obstacle(c.link, w.Src.Name, ident, !holdsRecords); stop != nil {
		c.add(c.what, resultFailed, fmt.Sprintf("topic %s: %s: %s", w.Src.Name, stop.Reason, stop.Detail), stop.Remedy.String())
	}
}

func (c *mirrorCheck) stops(id model.Lane, reason model.Reason, detail string) {
	remedy := model.Remedy(reason, id)
	if reason == model.ReasonNotEmpty {
		remedy += "; " + standby.AdoptCopiesAgain
	}
	c.add(c.what, resultFailed, fmt.Sprintf("topic %s: %s: %s", id.Topic, reason, detail), remedy)
}

func (c *mirrorCheck) lane(w topicsync.Wanted, p int32) model.Lane {
	return model.Lane{Link: c.link.Name, Topic: w.Src.Name, Partition: p}
}
