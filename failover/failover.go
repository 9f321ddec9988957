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
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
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
func (e *UnderwayError) Error() string { return linkstate.Unfinished(e.Run).Error() }

// New reads both clusters and plans a failover. It changes nothing.
func (s *Standby) New(ctx context.Context, o model.FailoverOptions) (*Job, error) {
	if o.Reserve != nil && *o.Reserve > 0 && !s.Link.PreservesOffsets() {
		return nil, fmt.Errorf("--reserve needs offsets: preserve, and link %s maps offsets", s.Link.Name)
	}
	p, err := s.Look(ctx, o)
	if err != nil {
		return nil, err
	}
	copied := xslices.Set(p.Lanes, func(l Lane) string { return l.Topic })
	if unknown := xslices.Filter(o.Topics, func(topic string) bool { return !copied[topic] }); len(unknown) > 0 {
		return nil, s.unknownTopicsError(unknown)
	}
	if o.Transactions == config.TransactionsWhole && p.cut == nil && !o.Planned && !s.Link.KeepsTransactions() {
		return nil, fmt.Errorf("--transactions whole needs transactions: whole, which link %s does not have", s.Link.Name)
	}
	j := &job{Standby: s, opts: o, observed: p, drains: o.Planned, completes: p.cut != nil, reserves: s.Link.PreservesOffsets()}
	state := s.State()
	switch r := state.Check(linkstate.RunFailover, o.Topics...); {
	case r == nil:
		p.Problems = slices.Concat(p.Problems, s.waveFindings(o), j.checkClients(ctx), j.checkHangingTransactions(ctx), j.reserveFindings(), j.markerFindings())
	case r.Unfinished:
		p.Problems = append(p.Problems, r.Finding(finding.RunOpen))
	case state.Phase == linkstate.Idle:
		p.Problems = append(p.Problems, r.Finding(finding.NoTopics))
	default:
		p.Problems = append(p.Problems, r.Finding(finding.FailedOver))
	}
	plan := buildPlan(p, o, j.actions(nil))
	if !o.Planned && p.cut == nil { // a cut's records are not on the target yet
		plan.RPO = sumRisks(p, s.countedLosses(ctx, &p, countInRun))
	}
	if state.Whole == nil { // otherwise the run has them
		plan.Transactions = p.planCut(j.recordsAtRisk(ctx, p.Lanes))
	}
	plan.Clients = j.clientsText()
	plan.LinkState = state.Phase.Name()
	plan.Moves = model.Moves{Topics: len(topicsWhere(p.Lanes, func(Lane) bool { return true })), Groups: countGroups(p.Groups)}
	return &Job{Plan: plan, Standby: s, Picture: &j.observed, Actions: j.actions}, nil
}

// buildPlan returns the steps, the expected loss and the verdict of a failover from the observed state p.
func buildPlan(p Picture, o model.FailoverOptions, actions []Action) model.FailoverPlan {
	found, groups := JudgeGroups(p, o)
	return finding.VerdictOf(found).In(model.FailoverPlan{Link: p.Link.Name, Kind: model.KindFailover, Options: o, Excluded: p.scope.Excluded, At: p.At.UTC(),
		Steps: Steps(actions), RPO: p.cut.countLeftOut(risks(p.completed())), Earlier: p.sumEarlier(), Groups: withReads(outcomes(p.Groups), groups, p.Link.Name), Offsets: p.offsets.compared})
}

// LinkStop returns the stop of the whole link, if there is one that has not been lifted.
func LinkStop(view *offsetsync.View) (offsetsync.Stop, bool) {
	if stop := linkstate.Of(linkstate.Records{Stops: view.Stops()}).Stop; stop != nil {
		return *stop, true
	}
	return offsetsync.Stop{}, false
}

func (s *Standby) unknownTopicsError(unknown []string) error {
	text := "link " + s.Link.Name + " copies no topic " + phrase.List(unknown)
	if near := input.Nearest(unknown[0], slices.Sorted(maps.Keys(s.mirrorNames(linkstate.Scope{})))); near != "" && near != unknown[0] {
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
	scope := linkstate.ScopeOf(run.Plan)
	if freeze := run.Step(StepFreeze); freeze != nil && freeze.State != model.RunDone && !run.Started(StepStop) || s.mustRedrain(run) {
		scope = s.newScope(scope.Topics) // an operator may have excluded a topic that the run was waiting for
	}
	needsSource := run.Plan.Options.Planned && (!run.Started(StepStop) || s.mustRedrain(run))
	p, err := s.look(waitingForSource(ctx, needsSource), run.Plan.Options, scope)
	if err != nil {
		return nil, err
	}
	j := &job{Standby: s, opts: run.Plan.Options, observed: p, resumed: true,
		drains: run.Step(StepDrain) != nil, completes: run.Step(StepComplete) != nil, reserves: run.Step(StepReserve) != nil}
	if p.Source != nil && s.mustRedrain(run) && run.Step(StepDrain).State == model.RunDone {
		if err := j.becomeUnplanned(ctx, scope); err != nil {
			return nil, err
		}
	}
	return &Job{Plan: run.Plan, Standby: s, Picture: &j.observed, Unfinished: &run, Actions: j.actions, replan: j.replan}, nil
}
