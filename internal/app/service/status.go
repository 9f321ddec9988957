package service

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/term"
	"lockstep/topicsync"
)

// linkFacts is everything that decides how a link is shown.
type linkFacts struct {
	figures  replicator.LinkStatus // with the lanes of all nodes
	lanes    []api.Lane            // the same lanes
	details  api.Link              // the fields that do not depend on the link's state: names, groups, problems, the failover verdict
	stop     *offsetsync.Stop      // set once the target has taken over
	reversed bool                  // with stop: the link in the other direction copies
	intruder *failover.Intruder    // the first record written to the source after a failover
}

// linkStatus decides the state of a link. The first row that applies wins:
//
//	condition                        state        reason
//	the other direction copies       closed       other_direction
//	failed over, source written to   failed_over  split_brain
//	failed over                      failed_over  failed_over
//	paused                           paused       paused
//	another instance owns it         not_owned    superseded
//	stopped for any other reason     stopped      that reason
//	lanes copy, a topic has problems degraded
//	lanes copy, a schema is refused  degraded
//	otherwise                        that of its lanes
func linkStatus(f linkFacts) api.Link {
	a, s := f.details, f.figures
	a.Owner, a.Term, a.Seal = s.Owner, s.Term, cmp.Or(string(s.Seal), "unknown")
	a.Reason, a.Detail, a.Remedy, a.Since = string(s.Reason), cmp.Or(s.Detail, a.Detail), s.Remedy, s.Since
	a.Advice = s.Advice
	a.State, a.Lanes, a.RPO = api.Summarize(f.lanes)
	a.SourceRoundTripSeconds, a.TargetRoundTripSeconds = api.RoundTripSeconds(s.SourceRoundTrip), api.RoundTripSeconds(s.TargetRoundTrip)
	a.Bottlenecks, a.Rules, a.Masks = api.Bottlenecks(s.Lanes), api.CountRules(s.Lanes...), api.CountMasks(s.Lanes)
	a.RuleEntries = api.CountEntries(s.Lanes)
	if f.stop != nil {
		why := "the link was failed over at "
		if f.reversed {
			why = "the link has copied nothing since "
		}
		a.Since = f.stop.At.UTC()
		a.SafeToFailOver = api.Safety{Answer: "no", Because: []string{why + a.Since.UTC().Format(time.RFC3339)}}
		a.GroupsUnread, a.Kept, a.Alarms, a.Verification, a.Schemas = "", nil, api.AlarmCounts{}, nil, nil // they are no longer synced
	} else if i := f.intruder; i != nil { // only its topic was failed over
		a.Problems = append(slices.Clip(a.Problems), api.TopicProblem{Topic: i.Topic, State: api.SplitBrain, Detail: i.String(),
			Remedy: "point that producer at cluster " + a.Target + " now; what it wrote from that offset on is on no other cluster"})
	}
	switch {
	case f.stop != nil && f.reversed:
		a.State = api.LinkStateClosed
		a.Reason = "other_direction"
		a.Detail = "the link in the other direction is active"
		a.Losses = nil
		a.Remedy = "nothing; a failback switches the direction after a failover"
	case f.stop != nil && f.intruder != nil:
		a.State, a.Reason, a.Detail = api.LinkStateFailedOver, api.SplitBrain, f.intruder.String()
		a.Remedy = "stop that writer now; lockstep failback plan " + a.Name + " lists what it wrote. If production never left " + a.Source + ", lockstep failover discard " + a.Name + " undoes the failover"
	case f.stop != nil:
		a.State, a.Reason = api.LinkStateFailedOver, string(model.ReasonFailedOver)
		a.Detail = "cluster " + a.Target + " has taken over (" + f.stop.By + "); the old source is watched"
		a.Remedy = model.Remedy(model.ReasonFailedOver, model.Lane{Link: a.Name})
	case s.Reason == model.ReasonPaused:
		a.State = api.LinkStatePaused
	case s.Reason == model.ReasonSuperseded:
		a.State = api.LinkStateNotOwned
	case s.Reason != model.ReasonNone:
		a.State = api.LinkStateStopped
	case (a.State == api.LinkStateCopying || a.State == api.LinkStateFinished) && (len(a.Problems) > 0 || a.Schemas != nil && a.Schemas.Refused > 0):
		a.State = api.LinkStateDegraded
	}
	return a
}

// show returns the status of a link.
func (r *running) show() api.Link {
	s := r.status()
	f := r.facts(s, apiview.Lanes(s.Lanes))
	shown := linkStatus(f)
	var a assessment
	if f.stop == nil { // after a failover, linkStatus has the verdict
		a = r.assess(s, shown)
		shown.SafeToFailOver, shown.Verification = a.safety, a.verification
	}
	shown.Causes = r.causes(shown, f.lanes, a)
	return shown
}

// facts collects the facts of a link, apart from those of assess.
func (r *running) facts(s replicator.LinkStatus, lanes []api.Lane) linkFacts {
	a := api.Link{Name: r.cfg.Name, Source: r.cfg.Source, Target: r.cfg.Target, ReverseOf: r.cfg.ReverseOf, Groups: api.Counts{ByState: map[string]int{}}}
	a.Staging = r.cfg.Staging()
	if l := r.link; l != nil {
		if why := l.startCheck.waits.Load(); why != nil {
			a.Detail = "the link cannot start yet: " + why.Error()
		}
		a.SourceBrokers, a.TargetBrokers = l.clusters[a.Source].Brokers, l.clusters[a.Target].Brokers
		a.WithoutRule = l.withoutRule()
		claim, _ := l.View.Claim()
		a.SourceID, a.TargetID, a.Pauses = claim.SourceCluster, claim.TargetCluster, l.Pauses()
		a.Problems = slices.Concat(problems(l.syncer.Topics(), time.Now()), l.stateWatch.problems(), l.mirrorMaker.problems(time.Now()))
		a.Groups, a.Alarms = r.groupView().Counts(), countAlarms(l.groups.alarms.All())
		for _, u := range l.syncer.Unmatched() {
			a.Unmatched = append(a.Unmatched, api.Unmatched{Pattern: u.Pattern, Hint: u.Hint})
		}
		a.Kept, a.GroupsUnread, a.Drill = apiview.Kept(l.keeper.Report()), groupsUnread(l.groups.Last()), apiDrill(l.Drills.History(), time.Now())
		a.Schemas = l.schemaSync.status()
		a.Losses, a.NotFollowed = l.lossWatch.losses.Load(), l.lossWatch.notFollowed.Load()
		a.Offsets = r.offsets(s.Lanes)
	}
	f := linkFacts{figures: s, lanes: lanes, details: a, intruder: r.splitBrain()}
	if over := r.failedOver.Load(); over != nil {
		f.stop, f.reversed = &over.stop, over.rests()
	}
	return f
}

// ownStatus returns the link's status with the lanes of this node, in buffer if they fit. The lanes of a failed or failed-over link
// are shown as stopped or closed, whatever their last state was.
func (r *running) ownStatus(buffer []model.LaneStatus) (s replicator.LinkStatus) {
	s.Link = r.cfg.Name
	if r.link != nil {
		s = r.link.manager.StatusInto(buffer)
		s.Lanes = r.link.repartitioning.addCopied(s.Lanes)
		if r.failedOver.Load() != nil {
			s.Seal = replicator.SealWay(r.link.View)
		}
		if !r.cfg.WritesMarkers() || slices.ContainsFunc(r.link.startCheck.lacks.Load(), kafka.Lack.NoSeal) {
			s.Seal = term.WayNone // known before the first seal is needed
		}
	}
	if r.failedOver.Load() != nil {
		clearSpeed(&s)
		s.Reason = model.ReasonNone // a reason from before the failover no longer applies
		for i := range s.Lanes {
			l := &s.Lanes[i]
			l.State = model.StateClosed
			l.Reason = model.ReasonFailedOver
			l.Detail = "the target has taken over"
			l.Remedy = ""
		}
	} else if r.failed() {
		clearSpeed(&s)
		s.Reason, s.Detail, s.Since, s.Remedy = stopReason(r.err), r.err.Error(), r.at.UTC(), stoppedRemedy
		if owned, ok := errors.AsType[*replicator.OwnedError](r.err); ok {
			s.Owner, s.Remedy = owned.Owner, deposedRemedy
		} else if r.link != nil && r.link.placement.Shared() {
			s.Remedy = stoppedNodesRemedy
		}
		for i := range s.Lanes {
			l := &s.Lanes[i]
			if l.State != model.StateClosed && l.State != model.StateFinished {
				l.SrcStart, l.SrcStable, l.SrcEnd, l.Readable = -1, -1, -1, -1 // the source is no longer read
			}
			if l.State != model.StateStopped && l.State != model.StateClosed {
				l.State = model.StateStopped
				l.Reason = s.Reason
				l.Detail = s.Detail
				l.Since = s.Since
				l.Remedy = s.Remedy
			}
		}
	}
	if s.Reason == model.ReasonSuperseded && r.link != nil {
		r.link.describeOwner(&s)
	}
	return s
}

const (
	stoppedNodesRemedy = "fix the cause, then send each node SIGHUP or change their configuration files: the link starts again"
	stoppedRemedy      = "fix the cause, then send the process SIGHUP or change its configuration file: the link starts again"
	deposedRemedy      = "none if that instance should own the link; to run the link here again, stop that instance, then send this process SIGHUP"
)

// failed reports whether the link has ended with an error.
func (r *running) failed() bool { return r.over() && r.err != nil }

// status returns the link's status with the lanes of all nodes.
func (r *running) status() replicator.LinkStatus { return r.withOthers(r.ownStatus(nil)) }

func (r *running) withOthers(s replicator.LinkStatus) replicator.LinkStatus {
	if r.link != nil {
		s.Lanes = r.link.placement.WithOthers(s.Lanes)
	}
	return s
}

// clearSpeed drops the round trips and bottlenecks of a link that no longer runs: they are stale.
func clearSpeed(s *replicator.LinkStatus) {
	s.SourceRoundTrip, s.TargetRoundTrip = 0, 0
	for i := range s.Lanes {
		s.Lanes[i].Bottleneck = model.Bottleneck{}
	}
}

// stopReason classifies the error that stopped a link.
func stopReason(err error) model.Reason {
	var owned *replicator.OwnedError
	var newer *offsetsync.NewerFormatError
	var configs *statelog.SettingsError
	switch {
	case errors.Is(err, model.ErrInvalidConfig):
		return model.ReasonInvalidConfig
	case errors.As(err, &owned):
		return model.ReasonSuperseded
	case errors.As(err, &newer), errors.As(err, &configs), errors.Is(err, offsetsync.ErrMalformed):
		return model.ReasonStateTopic
	case errors.Is(err, topicsync.ErrClusterChanged): // the target: a replaced source ends no link
		return model.ReasonTargetLost
	}
	if _, reason := kafka.Classify(err); reason != model.ReasonNone {
		return reason
	}
	return model.ReasonRefused
}

// waitsLong is how long a topic may wait before it is shown as a problem.
const waitsLong = 10 * time.Second

// problems picks the topics that should be copied and are not.
func problems(topics []topicsync.TopicStatus, now time.Time) (out []api.TopicProblem) {
	for _, t := range topics {
		waits := t.State == topicsync.TopicWaiting && now.Sub(t.Since) > waitsLong
		if waits || t.State == topicsync.TopicFailed || t.State == topicsync.TopicTargetLost {
			out = append(out, api.TopicProblem{Topic: t.Topic, State: string(t.State), Detail: t.Detail, Remedy: t.Remedy})
		}
	}
	return out
}

// withoutRule returns the source's topics that are not copied for lack of a rule.
func (l *link) withoutRule() []string {
	cfg := l.selection.Load()
	if !cfg.Staging() {
		return nil
	}
	var skipped []string
	for _, t := range l.syncer.Topics() {
		if t.State == topicsync.TopicSkipped {
			skipped = append(skipped, t.Topic)
		}
	}
	return cfg.WithoutRule(skipped)
}

func countAlarms(as []checkpoint.Alarm) api.AlarmCounts {
	critical := xslices.Count(as, func(a checkpoint.Alarm) bool { return a.Severity == checkpoint.Critical })
	return api.AlarmCounts{Critical: critical, Warning: len(as) - critical}
}

// groupsUnread returns why the link's groups have not been read; "" once they have.
func groupsUnread(p checkpoint.Pass) string {
	switch {
	case !p.At.IsZero():
		return ""
	case p.Err != nil:
		return p.Err.Error()
	}
	return api.GroupsNotReadYet
}
