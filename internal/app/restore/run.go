package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/app/service"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/verify"
)

// Progress is the progress of the current step. Done and Total count offsets of the archive.
type Progress struct {
	Step               string
	Done, Total, Bytes int64
	Waits              string // why the step is waiting, if known
	Padding            model.PaddingProgress
}

// Result is the outcome of Run.
type Result struct {
	Copied   int64 `json:"copied"`   // records, by this run
	Verified int64 `json:"verified"` // records
	Promoted bool  `json:"promoted"`
	// Problems are the failures that make the restore incomplete, besides Plan.Lacks.
	Problems []string `json:"problems"`
	// Warnings name configs and replicas that the target cannot have as they were archived, and records that rules could not read.
	Warnings []string `json:"warnings"`
	Complete bool     `json:"complete"`
	// Finished says that no step is left. It differs from Promoted for a restore through rules, which is never promoted.
	Finished bool `json:"finished"`
	// SchemaVersions is how many of the needed schema versions the target's registry has now.
	SchemaVersions int `json:"schema_versions,omitempty"`
	// Damaged says that some of Problems are about unusable objects of the archive, and Expired that expiry deleted some of those
	// during the restore.
	Damaged bool `json:"damaged,omitempty"`
	Expired bool `json:"expired,omitempty"`
	// Offsets is set with --offsets preserve, and has the archived names. A shift does not make the restore incomplete.
	Offsets *model.Offsets `json:"offsets,omitempty"`
	// StoredOffsets is set with --offsets preserve once the topics are promoted. Warnings has its doubts too.
	StoredOffsets *model.StoredOffsets `json:"stored_offsets,omitempty"`
}

// Progress returns the current progress. It may be called from any goroutine.
func (r *Restore) Progress() Progress {
	if f := r.progress.Load(); f != nil {
		return (*f)()
	}
	return Progress{}
}

func (r *Restore) setProgress(p Progress) { r.progress.Store(new(func() Progress { return p })) }

// Recheck repeats the checks of the target, which may have changed during a prompt.
func (r *Restore) Recheck(ctx context.Context) error {
	t, err := r.readTarget(ctx)
	r.staleLinks = nil
	if err != nil {
		return err
	}
	return r.checkTarget(ctx, t)
}

// Run performs the remaining steps: copy, verify and promote. After an error the restore can be planned and run again.
func (r *Restore) Run(ctx context.Context) (Result, error) {
	res := Result{Problems: []string{}, Warnings: []string{}}
	for _, t := range r.Plan.Topics {
		res.Warnings = append(res.Warnings, r.state.Waiting(t.Name)...)
	}
	res.Problems = append(res.Problems, r.Plan.Losses()...)
	if err := r.clearTarget(ctx); err != nil {
		return res, err
	}
	err := r.runSteps(ctx, &res)
	damage := r.server.Damage()
	res.Problems = slices.Insert(res.Problems, 0, xslices.Map(damage, error.Error)...)
	res.Damaged = len(damage) > 0
	res.Expired = errors.Is(errors.Join(damage...), archive.ErrExpired)
	if len(res.Problems) > 0 {
		r.Plan.Transactions.Deny("the restore has problems")
	}
	res.Complete = err == nil && res.Finished && len(res.Problems)+len(r.Plan.Lacks) == 0
	return res, err
}

func (r *Restore) hasProblems(res *Result) bool { return len(res.Problems)+len(r.server.Damage()) > 0 }

// copy runs the link, and repeats that as long as lenient configs let more lanes continue.
func (r *Restore) copy(ctx context.Context, res *Result) error {
	for {
		lanes, problem, err := r.copyOnce(ctx)
		for _, l := range lanes {
			res.Copied += l.Records
		}
		warnOfRuleCounts(lanes, res)
		if err != nil || problem == "" {
			return err
		}
		if !r.relaxConfigs(lanes, res) {
			res.Problems = append(res.Problems, problem)
			return nil
		}
	}
}

// applyArchivedConfigs runs the link once more, which replaces the lenient configs by the archived ones.
func (r *Restore) applyArchivedConfigs(ctx context.Context, res *Result) error {
	r.relaxed.Store(nil)
	_, problem, err := r.copyOnce(ctx)
	if problem != "" && !r.hasProblems(res) {
		res.Problems = append(res.Problems, problem)
	}
	return err
}

// copyOnce runs the link once. A partial copy is returned as problem, not as an error.
func (r *Restore) copyOnce(ctx context.Context) (lanes []model.LaneStatus, problem string, _ error) {
	c, err := service.NewCopy(r.cfg, r.o.Log)
	if err != nil {
		return nil, "", err
	}
	r.progress.Store(new(func() Progress { return r.copyProgress(c.Lanes()) }))
	err = c.Run(ctx)
	r.setProgress(r.Progress()) // freeze the progress, so that c can be garbage collected
	lanes = c.Lanes()
	switch _, rewrite := errors.AsType[schemas.RewriteError](err); {
	case ctx.Err() != nil:
		return lanes, "", context.Cause(ctx)
	case rewrite && model.IsRefused(err): // only an attempt shows that a registry forbids imports
		return lanes, "", schemaError(err)
	case model.IsPartial(err):
		return lanes, strings.NewReplacer("link "+r.Plan.Link+": ", "", r.Plan.Link+":", "").Replace(err.Error()), nil
	}
	return lanes, "", err
}

func (r *Restore) copyProgress(lanes []model.LaneStatus) Progress {
	p := Progress{Step: "copying", Padding: model.PaddingOf(lanes)}
	for _, t := range r.Plan.Topics {
		p.Total += t.Offsets
	}
	for _, l := range lanes {
		p.Done += max(l.Cursor.Src-r.startOffset(r.state.Runs[r.state.Topics[l.Topic].Runs[l.Partition]]), 0)
		p.Bytes += l.Bytes
		if l.Detail != "" && !Overcomes(l.Reason) {
			p.Waits = fmt.Sprintf("%s/%d is %s: %s", l.Topic, l.Partition, l.State, l.Detail)
		}
	}
	if err := r.server.StoreError(); err != nil {
		p.Waits = err.Error()
	}
	return p
}

// verify checks that every partition is copied up to its archived end offset, and compares the records unless NoVerify is set.
func (r *Restore) verify(ctx context.Context, offline *standby.Offline, res *Result) error {
	s, err := offline.Open(ctx, r.Plan.Link)
	if err != nil {
		return err
	}
	for _, t := range r.Plan.Topics {
		for p, id := range r.state.Topics[t.Name].Runs {
			lane, _ := s.View.Lane(model.Lane{Link: r.Plan.Link, Topic: t.Name, Partition: int32(p)})
			if end := r.state.Runs[id].Next; lane.Cursor.Src < end {
				res.Problems = append(res.Problems, fmt.Sprintf("%s/%d: offsets %d to %d are not restored", t.Name, p, lane.Cursor.Src, end-1))
			}
		}
	}
	res.Offsets = r.compareOffsets(s)
	if r.o.NoVerify {
		return nil
	}
	var differing []string
	res.Verified, differing, err = r.compareDigests(ctx)
	if err != nil || len(differing) == 0 {
		return err
	}
	report, err := offline.Verify(ctx, r.Plan.Link, verify.Options{Topics: differing, Progress: func(p verify.Progress) {
		r.setProgress(Progress{Step: "comparing record by record", Done: p.Done, Total: p.Total, Bytes: p.Bytes})
	}})
	if errors.Is(err, verify.ErrTopics) { // a topic that was never copied
		res.Problems = append(res.Problems, err.Error())
		err = nil
	}
	res.Verified += report.Records
	for _, l := range report.Lanes {
		if what := describeDifference(l); what != "" {
			res.Problems = append(res.Problems, fmt.Sprintf("%s/%d: %s", l.Topic, l.Partition, what))
		}
	}
	return err
}

func describeDifference(l verify.Lane) string {
	if c := l.Counts; c.Total() > 0 {
		return fmt.Sprintf("the target differs from the archive: %d records are missing, %d extra, %d changed, %d reordered", c.Missing, c.Extra, c.Changed, c.Reordered)
	}
	for _, skipped := range l.NotCompared {
		if skipped.Source.To > skipped.Source.From {
			return fmt.Sprintf("offsets %d to %d could not be compared (%s)", skipped.Source.From, skipped.Source.To-1, skipped.Reason)
		}
	}
	return l.Error
}

// checkFailoverFindings plans the failover, and adds its findings about topic configs, replicas, ACLs and quotas to the result.
func (r *Restore) checkFailoverFindings(ctx context.Context, runner *standby.Runner, res *Result) error {
	plan, err := runner.PlanFailover(ctx, r.Plan.Link, model.FailoverOptions{})
	res.addFindings(plan.Findings, r.o.ACLs && len(r.state.Settings.ACLs) > 0)
	return err
}

// addFindings adds the findings that concern a restore as problems or warnings. restoresACLs says that --acls is given and the
// archive has ACLs.
func (res *Result) addFindings(findings []model.Finding, restoresACLs bool) {
	for _, f := range findings {
		switch from := finding.Named(f.Kind).Restore; {
		case f.Kind == finding.ACLsOff.Name && restoresACLs:
			res.Problems = append(res.Problems, f.Detail)
		case from == "":
		case f.Reason == finding.RetentionLimited: // only a standby needs unlimited retention; checkRetention checks the final value
		case f.Level == model.LevelUnsafe, f.Level == from:
			res.Problems = append(res.Problems, f.Detail)
		default:
			res.Warnings = append(res.Warnings, f.Detail)
		}
	}
}

// forcedPrefix starts the stored reason of a failover that ran despite problems.
const forcedPrefix = "incomplete "

// promote runs or resumes the link's failover. It forces the failover, whose checks are meant for a running standby: the copy
// has just been checked.
func (r *Restore) promote(ctx context.Context, runner *standby.Runner, earlier []model.FailoverRun, res *Result) (err error) {
	r.setProgress(Progress{Step: "placing groups and applying configs"})
	request := api.FailoverRequest{Resume: len(earlier) > 0, Force: true, TakeOver: true, By: standby.Operator(), Reason: strings.TrimSuffix("restore: "+r.o.Reason, ": ")}
	if r.o.preservesOffsets() {
		request.Options.Reserve = r.o.Reserve
		runner.Archived = r.archivedSources(ctx) // the copy may have taken hours
	}
	if r.hasProblems(res) {
		request.Reason = forcedPrefix + request.Reason
	}
	if request.Resume && strings.HasPrefix(earlier[0].Reason, forcedPrefix) {
		res.Problems = append(res.Problems, "an earlier run finished this restore with --force; delete the topics to restore them again")
	}
	var run model.FailoverRun
	if request.Resume && len(failover.OpenRuns(earlier)) == 0 {
		run = earlier[0]
		res.Problems = append(res.Problems, r.unappliedConfigs(ctx)...)
	} else if run, err = runner.Failover(ctx, r.Plan.Link, request); err != nil {
		return err
	}
	res.Promoted = run.State == model.RunDone
	res.Finished = res.Promoted
	r.reportStoredOffsets(run, res)
	for _, step := range run.Plan.Steps {
		if step.State == model.RunPartly {
			res.Problems = append(res.Problems, step.Detail)
		}
	}
	for _, g := range run.Plan.Groups {
		res.Problems = append(res.Problems, fmt.Sprintf("group %s is not placed: %s", g.Group, g.Detail))
	}
	res.Problems = append(res.Problems, r.checkRetention(ctx)...)
	return nil
}
