package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Request is an operator's request to start, resume or abort a run.
type Request struct {
	model.FailoverOptions
	By, Reason string
	// TakeOver takes the lease from another process without waiting for its heartbeats to stop.
	TakeOver bool
}

// Check validates failover options. It does no I/O.
func Check(o model.FailoverOptions) error {
	switch {
	case o.Suspect != "" && o.Suspect != SuspectHold && o.Suspect != SuspectFollow:
		return fmt.Errorf("--suspect %s: want %s or %s", o.Suspect, SuspectHold, SuspectFollow)
	case o.Fence != "" && o.Fence != FenceACL && o.Fence != FenceQuota:
		return fmt.Errorf("--fence %s: want %s or %s", o.Fence, FenceACL, FenceQuota)
	case o.Quiet < 0 || o.Quiet > maxQuietSeconds:
		return fmt.Errorf("--quiet %v: want a number of seconds, up to a day", o.Quiet)
	case o.Reserve != nil && (*o.Reserve < 0 || *o.Reserve > model.MaxMarkers):
		return fmt.Errorf("--reserve %d: want a number of offsets from 0 to %d", *o.Reserve, model.MaxMarkers)
	case o.Reserve != nil && o.Planned:
		return errors.New("--reserve is for unplanned failovers: with --planned, everything is copied")
	case o.Transactions != "" && o.Transactions != config.TransactionsWhole && o.Transactions != config.TransactionsAll:
		return fmt.Errorf("--transactions %s: want %s or %s", o.Transactions, config.TransactionsWhole, config.TransactionsAll)
	case o.Fence != "" && !o.Planned:
		return errors.New("--fence belongs to --planned: a source that is gone has no producers to block")
	}
	return nil
}

// UnderwayError says that a link has an unfinished run.
type UnderwayError struct{ Run model.FailoverRun }

// Error implements error.
func (e *UnderwayError) Error() string { return e.state() + ": " + e.remedy().String() }

func (e *UnderwayError) state() string {
	return fmt.Sprintf("run %s of link %s started at %s and is %s", e.Run.ID, e.Run.Plan.Link, timeText(e.Run.Began), e.Run.State)
}

func (e *UnderwayError) remedy() model.Advice {
	return model.CmdResumeRun.With(string(e.Run.Plan.Kind.Command()), e.Run.Plan.Link).In("", " finishes it")
}

// New reads both clusters and plans a failover. It changes nothing.
func (s *Standby) New(ctx context.Context, o model.FailoverOptions) (*Job, error) {
	if o.Reserve != nil && *o.Reserve > 0 && !s.Link.PreservesOffsets() {
		return nil, fmt.Errorf("--reserve needs offsets: preserve, and link %s maps offsets", s.Link.Name)
	}
	p, err := s.Look(ctx, o)
	if err != nil {
		return nil, err
	}
	if unknown := unknownTopics(p, o.Topics); len(unknown) > 0 {
		return nil, s.unknownTopicsError(unknown)
	}
	if o.Transactions == config.TransactionsWhole && p.cut == nil && !o.Planned && !s.Link.KeepsTransactions() {
		return nil, fmt.Errorf("--transactions whole needs transactions: whole, which link %s does not have", s.Link.Name)
	}
	j := &job{Standby: s, opts: o, observed: p, completes: p.cut != nil}
	if s.Link.PreservesOffsets() {
		j.reserve = j.planReserve(ctx)
	}
	done, failedOver := s.linkFailover()
	if run, ok := s.Journal.Open(); ok && (failedOver || len(s.alreadyFailedOver(o.Topics)) > 0 || !onlyGroupsLeft(run)) {
		p.Problems = append(p.Problems, finding.RunOpen.New((&UnderwayError{run}).state(), (&UnderwayError{run}).remedy()))
	} else if failedOver {
		p.Problems = append(p.Problems, finding.FailedOver.New(fmt.Sprintf("link %s was failed over at %s (run %s)", s.Link.Name, timeText(done.Ended), done.ID),
			model.CmdFailbackPlan.With(s.Link.Name).In("", " shows how to reverse it")))
	} else {
		p.Problems = slices.Concat(p.Problems, s.waveFindings(o), j.checkClients(ctx), j.checkHangingTransactions(ctx), j.reserveFindings())
	}
	plan := buildPlan(p, o, j.actions())
	if !failedOver { // otherwise the run has them
		plan.Transactions = p.planCut(j.recordsAtRisk(ctx, p.Lanes))
	}
	plan.Clients = j.clientsText()
	return j.asJob(plan, nil), nil
}

// buildPlan returns the steps, the expected loss and the verdict of a failover from the observed state p.
func buildPlan(p Picture, o model.FailoverOptions, actions []Action) model.FailoverPlan {
	found := Judge(p, o)
	plan := model.FailoverPlan{Link: p.Link.Name, Kind: model.KindFailover, Options: o, At: p.At.UTC(), Safe: "yes", Because: model.Texts(found, model.LevelUnsafe),
		Notes: append(model.Texts(found, model.LevelWarning), model.Texts(found, model.LevelNote)...), Findings: found,
		Steps: Steps(actions), RPO: p.cut.countLeftOut(risks(p.completed())), Groups: outcomes(p.Groups), Offsets: p.offsets.compared}
	if len(plan.Because) > 0 {
		plan.Safe = "no"
	}
	return plan
}

// LinkStop returns the stop of the whole link, if there is one that has not been lifted.
func LinkStop(view *offsetsync.View) (offsetsync.Stop, bool) {
	for _, s := range view.Stops() {
		if !s.Lifted && len(s.Topics) == 0 {
			return s, true
		}
	}
	return offsetsync.Stop{}, false
}

// linkFailover returns the run that has failed over the whole link, unless its stop was lifted.
func (s *Standby) linkFailover() (model.FailoverRun, bool) {
	if stop, ok := LinkStop(s.View); ok {
		return s.Journal.Run(stop.ID)
	}
	return model.FailoverRun{}, false
}

func unknownTopics(p Picture, topics []string) (unknown []string) {
	for _, t := range topics {
		if !slices.ContainsFunc(p.Lanes, func(l Lane) bool { return l.Topic == t }) {
			unknown = append(unknown, t)
		}
	}
	return unknown
}

func (s *Standby) unknownTopicsError(unknown []string) error {
	text := "link " + s.Link.Name + " copies no topic " + phrase.List(unknown)
	if near := input.Nearest(unknown[0], slices.Sorted(maps.Keys(s.mirrorNames(nil)))); near != "" && near != unknown[0] {
		text += "; did you mean " + near + "?"
	}
	return errors.New(text)
}

// Resume returns the job of the link's newest unfinished failover. Running it resumes the earlier ones too.
func (s *Standby) Resume(ctx context.Context) (*Job, error) {
	run, err := s.Unfinished(ctx, model.KindFailover)
	if err != nil {
		return nil, err
	}
	return s.JobOf(ctx, run)
}

// JobOf checks both clusters and returns the job of a stored failover.
func (s *Standby) JobOf(ctx context.Context, run model.FailoverRun) (*Job, error) {
	p, err := s.Look(ctx, run.Plan.Options)
	if err != nil {
		return nil, err
	}
	j := &job{Standby: s, opts: run.Plan.Options, observed: p, resumed: true, completes: run.Step(StepComplete) != nil}
	if run.Step(StepReserve) != nil {
		j.reserve = &reservePlan{}
	}
	return j.asJob(run.Plan, &run), nil
}

func (j *job) asJob(plan model.FailoverPlan, run *model.FailoverRun) *Job {
	return &Job{Plan: plan, Standby: j.Standby, Picture: &j.observed, Unfinished: run, Actions: func(h *Hold) []Action {
		j.hold = h
		return j.actions()
	}}
}
