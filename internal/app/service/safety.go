package service

import (
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// safety reports whether a failover would be safe now. It applies the failover plan's checks to this node's cached state, and
// sends no requests.
func (r *running) safety(s replicator.LinkStatus) (api.Safety, []model.Finding) {
	if !r.cfg.Allows().Failover {
		return api.SafetyNotApplicable(), nil
	}
	l := r.link
	if l != nil && !l.placement.Leads() { // a follower serves the request only if no leader is reachable
		return api.Safety{Answer: "unknown", Because: []string{"no leader is reachable, and this node knows only its own lanes; lockstep failover plan " + r.cfg.Name + " checks without one"}}, nil
	}
	if l == nil || !l.ready.Load() || len(s.Lanes) == 0 && l.Inventory.Stored().Topics == nil {
		return api.Safety{Answer: "unknown", Because: []string{"the link has not started yet on this node; if the source is down, lockstep failover plan " + r.cfg.Name + " checks without it"}}, nil
	}
	if why := l.missingInput(); why != "" && !r.over() && l.stateWatch.lost.Load() == nil {
		return api.Safety{Answer: "unknown", Because: []string{why}}, nil
	}
	known := failover.Known{Lanes: s.Lanes, Topics: l.syncer.Topics(), Groups: l.groups.Last(), Outcomes: l.keeper.Report().Outcomes, Lacks: l.startCheck.lacks.Load(),
		Source: l.inventoryKeeper.sourceErr.Load(), TargetStarts: l.inventoryKeeper.targetStarts.Load(), Target: l.targetWatch.check.Load().health}
	target := l.Standby(*l.selection.Load())
	target.Registry, target.Problems = l.schemaSync.registry, append(target.Problems, l.oldInputs(time.Now())...)
	for _, f := range l.stateWatch.findings() {
		if f.Vital {
			target.Problems = append(target.Problems, standby.StateFinding(l.cfg.Name, f.Detail, f.Remedy))
		}
	}
	target.Problems = append(target.Problems, l.addressWatch.findings.Load()...)
	picture := target.FromNode(known)
	found := failover.Judge(picture, model.FailoverOptions{})
	out := api.Safety{Answer: "yes", Because: model.Texts(found, model.LevelUnsafe), Warnings: model.Texts(found, model.LevelWarning), Notes: model.Texts(found, model.LevelNote)}
	out.Transactions = picture.Cut()
	if known.Source != nil {
		records, asOf := picture.Missing()
		out.SourceDown = &api.SourceDown{LastSeen: asOf.UTC(), Records: records}
	}
	if len(out.Because) > 0 {
		out.Answer = "no"
	}
	return out, found
}
