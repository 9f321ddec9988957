package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/input"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/discard"
	"lockstep/internal/feature/handover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
	"lockstep/topicsync/claims"
)

// RunOptions says what kind of runs are planned and executed. The zero value means failovers.
type RunOptions struct {
	Kind     model.FailoverKind
	Export   string // of a failback: see failback.Options
	Fallback string // likewise
	Node     string // likewise
}

// ExportName is the default name of a failback's file; %s is the run's ID.
const ExportName = difference.TailPrefix + "%s.jsonl"

// DiscardExport returns the name of a discard's file, in place of a failback's.
func DiscardExport(name string) string { return difference.NotATail(name, "lockstep-discard-") }

// unsafeRemedy returns the remedy for an unsafe plan. Only a failover offers --force.
func (o RunOptions) unsafeRemedy() string {
	if o.Kind == model.KindFailback || o.Kind == model.KindDiscard {
		return "fix them first"
	}
	return "--force overrides that"
}

// refuseUnsafe rejects a new run whose plan is not safe, unless it is forced.
func (o RunOptions) refuseUnsafe(plan model.FailoverPlan, req api.FailoverRequest) error {
	if !req.Resume && !req.Abort && plan.Safe != "yes" && !req.Force {
		return api.Refused(o.unsafeRemedy(), "it is not safe, because %s: nothing was done", plan.Because[0])
	}
	return nil
}

// planner plans a new run of one link, or returns its unfinished run.
type planner interface {
	New(ctx context.Context, o model.FailoverOptions) (*failover.Job, error)
	Resume(ctx context.Context) (*failover.Job, error)
}

// Runner plans and executes failovers, failbacks and discards, in a command or in a service. It uses only the configuration
// and the clusters, never a running link.
type Runner struct {
	RunOptions
	Offline *Offline
	// Planned is called with the plan before it runs, and Changed whenever a step starts or finishes. Both are optional.
	Planned func(model.FailoverPlan)
	Changed func(model.FailoverRun)
	// Progress is failback.Options.Progress. Optional.
	Progress func(done, total int64)
	// Archived is failover.Standby.Archived. Optional.
	Archived map[kafka.Part]handover.Source
}

var _ api.FailoverKeeper = (*Runner)(nil)

// PlanFailover implements api.FailoverKeeper. Unlike a run, it does not wait for a state topic whose brokers are down.
func (r *Runner) PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error) {
	planning, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var unread *failover.Job
	stop := parallel.Start(waiting.Untracked(ctx), func(ctx context.Context) {
		if unread = r.awaitUnreadState(ctx, link, o); unread != nil {
			giveUp()
		}
	})
	job, err := r.plan(planning, link, o)
	stop()
	if unread == nil && err != nil {
		return model.FailoverPlan{}, err
	}
	return r.withCauses(ctx, cmp.Or(unread, job)), nil
}

func (r *Runner) awaitUnreadState(ctx context.Context, name string, o model.FailoverOptions) *failover.Job {
	link, known := r.Offline.cfg.Link(name)
	if !known || cmp.Or(r.Kind, model.KindFailover) != model.KindFailover {
		return nil
	}
	dst, err := r.Offline.clusters.Target(link)
	if err != nil {
		return nil // the plan reports it
	}
	empty := NewState(dst, name, r.Offline.log)
	defer empty.StateLog.Close()
	return empty.Standby(link).AwaitUnreadState(ctx, o, empty.StateLog.FindEnd)
}

func (r *Runner) plan(ctx context.Context, link string, o model.FailoverOptions) (*failover.Job, error) {
	check := failover.Check
	if r.Kind == model.KindFailback {
		check = failback.Check
	}
	if err := check(o); err != nil {
		return nil, api.BadRequest("--help lists the choices", "%v", err)
	}
	p, err := r.planner(ctx, link)
	if err != nil {
		return nil, err
	}
	if s, ok := p.(*failover.Standby); ok { // a failback matches its patterns itself
		o.Topics, err = expandTopics(o.Topics, s.View.Lanes(), s.State().Excludes)
		if err != nil {
			return nil, api.BadRequest("lockstep topics list "+link+" shows the topics", "%v", err)
		}
	}
	return p.New(ctx, o)
}

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]*$`)

// expandTopics replaces each regular expression by the topics of the lanes that it matches, apart from excluded ones. Names stay as they are.
func expandTopics(patterns []string, lanes []model.Lane, excluded func(topic string) bool) (names []string, err error) {
	copied := slices.DeleteFunc(xslices.SortedKeys(lanes, func(l model.Lane) string { return l.Topic }), excluded)
	for _, p := range patterns {
		if topicName.MatchString(p) {
			names = append(names, p)
			continue
		}
		found, err := input.Matching(p, copied)
		if err != nil {
			return nil, fmt.Errorf("--topics %s: %w", p, err)
		}
		if len(found) == 0 { // an empty list would mean the whole link
			return nil, fmt.Errorf("--topics %s matches no topic that the link has copied", p)
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (r *Runner) planner(ctx context.Context, link string) (planner, error) {
	s, err := r.Offline.ForFailover(ctx, link)
	if err != nil {
		return nil, err
	}
	if r.Kind == model.KindDiscard {
		return r.discarder(ctx, s)
	}
	if r.Kind != model.KindFailback {
		s.Archived = r.Archived
		s.Problems = append(s.Problems, r.Offline.stateFindings(ctx, link)...)
		return s, nil
	}
	return failback.Options{Forth: s, Links: r.Offline.cfg.Links, Open: r.Offline.openReverseState,
		Export: r.Export, Fallback: r.Fallback, Node: r.Node, Progress: r.Progress}, nil
}

func (r *Runner) discarder(ctx context.Context, s *failover.Standby) (planner, error) {
	state, err := r.Offline.Open(ctx, s.Link.Name)
	if err != nil {
		return nil, err
	}
	place := difference.Place{Name: DiscardExport(cmp.Or(r.Export, ExportName)), Fallback: r.Fallback, Node: r.Node}
	return discard.Options{Standby: s, Configs: state.Configs, Export: place}, nil
}

// Failover implements api.FailoverKeeper.
func (r *Runner) Failover(ctx context.Context, link string, req api.FailoverRequest) (model.FailoverRun, error) {
	job, err := r.job(ctx, link, req)
	if err != nil {
		return model.FailoverRun{}, err
	}
	if r.Planned != nil {
		r.Planned(r.withCauses(ctx, job))
	}
	if err := r.refuseUnsafe(job.Plan, req); err != nil {
		return model.FailoverRun{}, err
	}
	do := job.Run
	if req.Abort {
		do = job.Abort
	}
	run, err := do(ctx, failover.Request{By: req.By, Reason: req.Reason, TakeOver: req.TakeOver}, r.Changed)
	if (run.Plan.Kind == model.KindDiscard || run.Plan.Options.Lossless) && model.IsRefused(err) { // abort, since an unfinished run would block a failback
		job.Unfinished = &run
		if _, abortErr := job.Abort(ctx, failover.Request{}, nil); abortErr == nil {
			return model.FailoverRun{}, api.Refused("", "%v; %s", err, map[model.FailoverKind]string{model.KindDiscard: "the failover is not discarded", model.KindFailback: "the failback is aborted"}[run.Plan.Kind])
		}
	}
	if req.Abort && err == nil && run.Plan.Kind == model.KindFailover {
		if earlier, ok := abortedWithFence(job.Standby.Journal.Runs()); ok && earlier.ID != run.ID {
			_, err = r.Failover(ctx, link, req)
			return run, err
		}
	}
	if run.Plan.Kind != model.KindDiscard && (run.State == model.RunDone || run.State == model.RunPartly) {
		run.Plan.Causes = unarchivedCauses(r.Offline.cfg, job.Standby)
	}
	var busy *failover.BusyError
	var underway *failover.UnderwayError
	if errors.As(err, &busy) || errors.As(err, &underway) || errors.Is(err, failover.ErrFinal) {
		return run, api.Refused("lockstep failover status "+link+" tells more", "%v", err)
	}
	return run, err
}

func (r *Runner) job(ctx context.Context, link string, req api.FailoverRequest) (*failover.Job, error) {
	if !req.Resume && !req.Abort {
		return r.plan(ctx, link, req.Options)
	}
	p, err := r.planner(ctx, link)
	if err != nil {
		return nil, err
	}
	if s, ok := p.(*failover.Standby); ok {
		if run, ok := abortedWithFence(s.Journal.Runs()); ok && req.Abort {
			return s.JobOf(ctx, run)
		}
		if open, _ := s.Journal.Open(); open.Plan.Kind == model.KindDiscard {
			if p, err = r.discarder(ctx, s); err != nil {
				return nil, err
			}
		}
	}
	job, err := p.Resume(ctx)
	if err != nil {
		return nil, api.Refused("lockstep failover list "+link+" shows the runs", "%v", err)
	}
	return job, nil
}

// abortedWithFence returns a failover whose abort could not remove its fence, if only aborted runs have followed it.
func abortedWithFence(runs []model.FailoverRun) (model.FailoverRun, bool) {
	for _, run := range slices.Backward(runs) {
		if run.State != model.RunAborted {
			break
		}
		if fence := run.Step(failover.StepFence); run.Plan.Kind == model.KindFailover && fence != nil && fence.Warning != "" {
			return run, true
		}
	}
	return model.FailoverRun{}, false
}

// FailoverRuns implements api.FailoverKeeper.
func (r *Runner) FailoverRuns(ctx context.Context, link string) ([]model.FailoverRun, error) {
	s, err := r.Offline.ForFailover(ctx, link)
	if err != nil {
		return nil, err
	}
	return RunsOf(r.Offline.cfg, s), nil
}

// ForFailover opens a link's state, and returns it with the clients, store and hooks that a failover needs.
func (o *Offline) ForFailover(ctx context.Context, name string) (*failover.Standby, error) {
	if err := RefuseStaging(o.cfg, name); err != nil {
		return nil, err
	}
	state, src, err := o.openWithSource(ctx, name)
	if err != nil {
		return nil, err
	}
	cfg := o.LinkConfig(name)
	fence := src
	if as := cfg.Failover.FenceAs; as != "" {
		if fence, err = o.clusters.Named(as); err != nil {
			return nil, err
		}
	}
	s := state.Standby(cfg)
	s.Src = src
	s.Fence = fence
	s.Store = state.NewStore()
	s.Hooks = o.cfg.Hooks
	s.Log = o.log
	s.Registry = schemas.NewSyncer(o.cfg, cfg, state.Schemas).Sampling(src)
	s.Rules = o.rulesIfAny(cfg)
	s.Parts, _ = state.Parts(src, o.cfg, cfg, func(string) bool { return true }, nil, func() *rules.Set { return s.Rules }, o.log)
	return s, nil
}

// Standby returns the link's target and state, enough to decide whether a failover is safe. A run needs [Offline.ForFailover].
func (s *State) Standby(link config.Link) *failover.Standby {
	settings := func(topic string) map[string]string {
		r, _ := s.Configs.Of(topic)
		return r.Source
	}
	return &failover.Standby{Link: s.Sinks.Apply(link), Sinks: s.Sinks, Dst: s.Dst, View: s.View, Bases: s.Bases, Journal: s.Runs, Seen: s.Seen, Inventory: s.Inventory, Shifts: s.Shifts,
		Stable: s.Stable, Cuts: s.Cuts, Expires: s.Configs.Expires, Copies: s.Configs.Copies, Claimed: s.Claims.Held, Settings: settings, Applications: s.Applications, Verified: s.Verified, Differences: s.Differences, Problems: ClaimFindings(s.Claims)}
}

// rulesIfAny returns a link's rules, or nil if they cannot be opened: that must not prevent a failover.
func (o *Offline) rulesIfAny(link config.Link) *rules.Set {
	set, err := schemas.OpenRules(o.cfg, link)
	if err != nil {
		o.log.Warn("records that the link changed cannot be compared", "link", link.Name, "error", err)
		return nil
	}
	return set
}

// RefuseStaging returns the refusal of a failover, failback or drill for a staging link. It needs no cluster.
func RefuseStaging(cfg *config.Config, name string) error {
	if link, _ := cfg.Link(name); !link.Allows().Failover {
		return api.Refused("use a link with purpose: standby", "link %s has purpose: staging, so its target is not a standby: failover, failback and drills are refused", name)
	}
	return nil
}

// openReverseState is failback.Options.Open. Without a state topic it returns nil, or creates the topic if create is set.
func (o *Offline) openReverseState(ctx context.Context, link config.Link, create bool) (*failback.State, error) {
	dst, err := o.clusters.Target(link)
	if err != nil {
		return nil, err
	}
	log := statelog.New(dst, link.Name, statelog.Options{Logger: o.log})
	defer log.Close()
	if create {
		err = log.EnsureFor(ctx, func(ctx context.Context) (statelog.Durability, error) {
			src, err := o.clusters.Source(link)
			if err != nil {
				return statelog.Durability{}, err
			}
			return topicsync.Durability(ctx, link, src)
		})
	} else if exists, existsErr := log.Exists(ctx); existsErr != nil || !exists {
		return nil, existsErr
	}
	if err != nil {
		return nil, err
	}
	state, err := o.Open(ctx, link.Name)
	if err != nil {
		return nil, err
	}
	return &failback.State{View: state.View, Store: state.NewStore(), Bases: state.Bases, Made: state.Configs, Configs: state.Configs, ACLs: state.acls, Quotas: state.quotas, Sinks: state.Sinks,
		Differences: state.Differences}, nil
}

// ClaimFindings names the state topics of other links that could not be read.
func ClaimFindings(j *claims.Journal) (out []model.Finding) {
	for _, w := range j.Warnings() {
		out = append(out, finding.OtherLinksUnknown.New(w.Detail, model.StoredAdvice(w.Remedy)))
	}
	return out
}

// StateFinding returns the failover finding for a problem with a link's state topic.
func StateFinding(link, detail string, remedy model.Advice) model.Finding {
	remedy = remedy.Or(model.CmdValidate.With().In("", " names the remedy"))
	return finding.StateTopic.New(detail, remedy.And(model.CmdForce.With(link, "").In("or ", " uses the state that is left")))
}

// stateFindings names configs of a link's state topic under which the broker may have deleted state. A user who may not read
// them gets no finding: the link has checked them.
func (o *Offline) stateFindings(ctx context.Context, link string) (out []model.Finding) {
	state, err := o.Open(ctx, link)
	if err == nil {
		err = state.StateLog.Check(ctx)
	}
	if wrong, ok := errors.AsType[*statelog.SettingsError](err); ok {
		for _, w := range wrong.Wrong {
			out = append(out, StateFinding(link, fmt.Sprintf("%s of state topic %s is %s, must be %s (%s)", w.Setting, state.StateLog.Topic(), w.Is, w.Want, w.Why), w.Repair))
		}
	}
	return out
}
