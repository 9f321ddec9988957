package service

import (
	"errors"
	"slices"

	"lockstep/api"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/model"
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
	a.safety, a.findings = r.safety(s)
	if r.link == nil {
		return a
	}
	a.verification = r.link.apiVerification()
	if diagnosis.NeedsGroups(shown) {
		a.groups = r.link.groupView().All()
	}
	return a
}

// causes diagnoses a link.
func (r *running) causes(shown api.Link, lanes []api.Lane, a assessment) []api.Cause {
	if r.presumedIdle() {
		return []api.Cause{}
	}
	f := diagnosis.Facts{Link: shown, Lanes: lanes, Groups: a.groups, Findings: a.findings, Source: r.source.outage.Load(), Target: r.target.outage.Load()}
	f.Renames = standby.Renames(r.cfg)
	if r.failed() {
		f.Err = r.err
	}
	l := r.link
	if l == nil {
		return diagnosis.Diagnose(f)
	}
	f.Truncated = l.truncatedAt()
	if why := l.waits.Load(); why != nil && f.Err == nil {
		f.Err = *why
	}
	f.Findings = append(slices.Clip(f.Findings), latecommit.Findings(r.cfg, l.lateCommits())...)
	if run, open := l.Runs.Open(); open {
		f.Run = &run
	}
	if r.failed() { // what it last saw of the clusters may be long out of date
		return diagnosis.Diagnose(f)
	}
	// The verdict may notice an outage before the probes do.
	if down, err := a.safety.SourceDown, l.facts.sourceErr.Load(); f.Source == nil && down != nil && err != nil && !errors.Is(*err, errOtherSource) {
		f.Source = &diagnosis.Outage{Since: r.source.lastResponse(), Err: *err}
	}
	if check := l.facts.target.Load(); f.Target == nil && check != nil && check.health.Err != nil {
		f.Target = &diagnosis.Outage{Since: r.target.lastResponse(), Err: check.health.Err}
	}
	return diagnosis.Diagnose(f)
}
