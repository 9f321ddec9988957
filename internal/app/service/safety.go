package service

import (
	"fmt"
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grace"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/replicator"
)

// judgement is a node's verdict on a failover now.
type judgement struct {
	safety   api.Safety
	findings []model.Finding
	groups   []outcome.Group // those that would skip or repeat records
	// hasGroups says that the groups were judged, so that those which are not in groups skip and repeat nothing.
	hasGroups bool
}

// judge reports whether a failover would be safe now. It applies the failover plan's checks to this node's cached state, and
// sends no requests.
func (r *running) judge(s replicator.LinkStatus) judgement {
	if !r.cfg.Allows().Failover {
		return judgement{safety: api.SafetyNotApplicable()}
	}
	l := r.link
	if l != nil && !l.placement.Leads() { // a follower serves the request only if no leader is reachable
		return judgement{safety: api.Safety{Answer: "unknown", Because: []string{"no leader is reachable, and this node knows only its own lanes; lockstep failover plan " + r.cfg.Name + " checks without one"}}}
	}
	if l == nil || !l.ready.Load() || len(s.Lanes) == 0 && l.Inventory.Stored().Topics == nil {
		return judgement{safety: api.Safety{Answer: "unknown", Because: []string{"the link has not started yet on this node; if the source is down, lockstep failover plan " + r.cfg.Name + " checks without it"}}}
	}
	if why := l.missingInput(); why != "" && !r.over() && l.stateWatch.lost.Load() == nil {
		return judgement{safety: api.Safety{Answer: "unknown", Because: []string{why}}}
	}
	known := failover.Known{Lanes: s.Lanes, Topics: l.syncer.Topics(), Groups: l.groups.Last(), Outcomes: l.keeper.Report().Outcomes, Lacks: l.startCheck.lacks.Load(),
		Source: l.inventoryKeeper.sourceErr.Load(), TargetStarts: l.inventoryKeeper.targetStarts.Load(), Target: r.targetHealth()}
	target := l.Standby(*l.selection.Load())
	target.Registry, target.Problems = l.schemaSync.registry, append(target.Problems, l.oldInputs(time.Now())...)
	for _, f := range l.stateWatch.findings() {
		if f.Vital {
			target.Problems = append(target.Problems, standby.StateFinding(l.cfg.Name, f.Detail, f.Remedy))
		}
	}
	target.Problems = append(target.Problems, l.addressWatch.findings.Load()...)
	picture := target.FromNode(known)
	found, groups := failover.JudgeGroups(picture, model.FailoverOptions{})
	v := finding.VerdictOf(found)
	out := api.Safety{Answer: v.Safe, Because: v.Because, Warnings: v.Warnings, Notes: v.Notes, Transactions: picture.Cut()}
	if known.Source != nil {
		records, asOf := picture.Missing()
		out.SourceDown = &api.SourceDown{LastSeen: asOf.UTC(), Records: records}
	}
	return judgement{out, found, groups, picture.Link.Groups.Sync}
}

// targetHealth returns the latest check of the target, with the probe's outage. A check waits longer for a response than the probe.
func (r *running) targetHealth() failover.TargetHealth {
	health := r.link.targetWatch.check.Load().health
	if outage := r.target.outage.Load(); outage != nil && health.Err == nil {
		health.Err = outage.Err
	}
	return health
}

// missingInput says what the verdict still waits for after this node started to lead, "" for nothing.
func (l *link) missingInput() string {
	if l.targetWatch.check.Load().at.IsZero() {
		return "the target has not been checked yet"
	}
	if groups := l.groups.Last().Lasting(); l.selection.Load().Groups.Sync && groups.At.IsZero() && groups.Err == nil {
		return "the source's groups have not been read yet"
	}
	if s := l.Schemas.Status(); l.schemaSync.registry != nil && !l.cfg.Schemas.Sync && s.At.IsZero() && s.Error == "" && l.inventoryKeeper.sourceErr.Load() == nil && l.holdsSettings() == "" {
		return "the schemas of the records have not been checked yet"
	}
	return ""
}

// oldInputs names what this node knows too little of to say yes. A plan reads all of it from the clusters.
func (l *link) oldInputs(now time.Time) (out []model.Finding) {
	old := func(format string, args ...any) {
		out = append(out, finding.InputsOld.New(fmt.Sprintf(format, args...),
			model.CmdFailoverPlan.With(l.cfg.Name, "").In("", " reads the clusters directly")))
	}
	if check := l.targetWatch.check.Load(); !check.at.IsZero() && now.After(check.expires) {
		old("the target was last checked at %s", check.at.UTC().Format(time.RFC3339))
	}
	if err := l.targetWatch.stateErr.Load(); err != nil {
		old("this node has not read the state topic to its end for more than %s: %v", grace.Period, err)
	}
	cfg, groups := l.selection.Load().Groups, l.groups.Last()
	overdue := now.Sub(groups.At) > groupsLate+time.Duration(cfg.Interval)+2*groups.Took
	if cfg.Sync && !groups.At.IsZero() && overdue && l.inventoryKeeper.sourceErr.Load() == nil {
		old("the source's groups were last read at %s", groups.At.UTC().Format(time.RFC3339))
	}
	return out
}

// inputsText changes whenever the inputs of missingInput and oldInputs could change the verdict.
func (r *running) inputsText(now time.Time) string {
	l, health := r.link, r.targetHealth()
	return fmt.Sprintln(l.inventoryKeeper.sourceErr.Load() == nil, health.Err == nil, health.Faults, health.NoController, l.missingInput(), len(l.oldInputs(now)),
		l.groups.Last().Steady == nil)
}
