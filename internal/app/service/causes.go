package service

import (
	"cmp"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/replicator"
)

// assessment holds the parts of a link's status that read the stored state of every lane or group, and so take most of the time.
type assessment struct {
	safety       api.Safety
	findings     []model.Finding
	verification *api.Verification
	groups       []api.Group // nil if none needs attention
}

// assess judges a link that has not failed over.
func (r *running) assess(s replicator.LinkStatus, shown api.Link) (a assessment) {
	judged := r.judge(s)
	a.safety, a.findings = judged.safety, judged.findings
	if r.link == nil {
		return a
	}
	a.verification = r.link.verifier.status()
	if diagnosis.NeedsGroups(shown) {
		a.groups = r.groupView().All()
	}
	return a
}

// causes diagnoses a link.
func (r *running) causes(shown api.Link, lanes []api.Lane, a assessment) []api.Cause {
	if r.presumedIdle() {
		return []api.Cause{}
	}
	f := diagnosis.Facts{Link: shown, Lanes: lanes, Groups: a.groups, Findings: a.findings, Source: r.sourceOutage(), Target: r.target.outage.Load()}
	f.Renames = standby.Renames(r.cfg)
	if r.failed() {
		f.Err = r.err
	}
	l := r.link
	if l == nil {
		return diagnosis.Diagnose(f)
	}
	truncation, _ := l.Truncated.Get(statelog.Only{})
	f.Truncated = truncation.At
	for _, lane := range l.groups.Last().Lanes {
		f.ActiveActive = f.ActiveActive || lane.Inverse != nil && lane.Map != nil // without a map, the opposite link is a guess
	}
	f.Err = cmp.Or(f.Err, l.startCheck.waits.Load())
	f.Findings = append(slices.Clip(f.Findings), latecommit.Findings(r.cfg, l.lossWatch.lateCommits.Load())...)
	f.Findings = append(f.Findings, r.unarchived()...)
	f.Run, f.Uncopied = l.state().Open, r.uncopied(time.Now())
	f.Tail = standby.Tail(l.Standby(r.cfg), shown.Reason == api.SplitBrain)
	if r.failed() { // what it last saw of the clusters may be long out of date
		return diagnosis.Diagnose(f)
	}
	// The verdict may notice an outage before the probe does.
	if err := l.targetWatch.check.Load().health.Err; f.Target == nil && err != nil {
		f.Target = &diagnosis.Outage{Since: r.target.responded.Load(), Err: err}
	}
	return diagnosis.Diagnose(f)
}

// unarchived applies the active configuration, so the finding ends with the reload that adds the archive.
func (r *running) unarchived() []model.Finding {
	var back *failover.Standby
	for _, o := range r.all.now() {
		if o.cfg.ReverseOf == r.cfg.Name && o.link != nil {
			back = o.link.Standby(*o.link.selection.Load())
		}
	}
	return standby.Unarchived(r.all.config(), r.link.Standby(*r.link.selection.Load()), back)
}
