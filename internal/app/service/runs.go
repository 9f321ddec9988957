package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// runKeeper plans and runs the failovers, the failbacks or the discards that the API asks for.
type runKeeper struct {
	b    *nodeBackend
	kind model.FailoverKind
}

var _ api.FailbackKeeper = (*nodeBackend)(nil)

var _ api.DiscardKeeper = (*nodeBackend)(nil)

// Failbacks implements api.FailbackKeeper.
func (b *nodeBackend) Failbacks() api.FailoverKeeper { return runKeeper{b, model.KindFailback} }

// Discards implements api.DiscardKeeper.
func (b *nodeBackend) Discards() api.FailoverKeeper { return runKeeper{b, model.KindDiscard} }

// offline calls do with clients and stored state of its own, since a link that has failed over no longer checks its clusters.
func offline[T any](ctx context.Context, n *Node, do func(context.Context, *standby.Offline) (T, error)) (result T, err error) {
	o := standby.NewOffline(ctx, n.links.config(), n.log)
	defer o.Close()
	err = limitWaits(ctx, requestStall, func(ctx context.Context) (err error) {
		result, err = do(ctx, o)
		return err
	})
	return result, asRefusal(err)
}

// addMissing executes lockstep topics sync for a link that has failed over, or for named topics that all have. It returns no
// steps for other orders, and if nothing is missing.
func (b *nodeBackend) addMissing(ctx context.Context, r *running, o model.Order) ([]model.OrderStep, error) {
	if topics, promoted := r.link.state().Promoted(o.Topics); o.Kind != model.OrderSync || o.Trim || !promoted || len(topics) != len(o.Topics) {
		return nil, nil
	}
	return offline(ctx, b.n, func(ctx context.Context, own *standby.Offline) ([]model.OrderStep, error) {
		report, err := own.AddMissing(ctx, r.cfg.Name, o)
		return syncSteps(r.cfg.Name, report), err
	})
}

// PlanFailover implements api.FailoverKeeper.
func (k runKeeper) PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error) {
	return offline(ctx, k.b.n, func(ctx context.Context, own *standby.Offline) (model.FailoverPlan, error) {
		return k.runner(own).PlanFailover(ctx, link, k.withDefaults(o))
	})
}

// Failover implements api.FailoverKeeper. The run continues if the caller disconnects.
func (k runKeeper) Failover(ctx context.Context, link string, r api.FailoverRequest) (model.FailoverRun, error) {
	type answer struct {
		run model.FailoverRun
		err error
	}
	r.Options = k.withDefaults(r.Options)
	ctx = waiting.ShareTime(ctx)
	done, status := make(chan answer, 1), fmt.Sprintf("lockstep %s status %s", k.kind.Command(), link)
	go func() {
		d := k.runner(standby.NewOffline(context.WithoutCancel(ctx), k.b.n.links.config(), k.b.n.log))
		defer d.Offline.Close()
		var run model.FailoverRun
		err := limitWaits(context.WithoutCancel(ctx), runStall, func(ctx context.Context) (err error) {
			run, err = d.Failover(ctx, link, r)
			return err
		})
		if errors.Is(err, failover.ErrTaken) { // by an abort or a resume, which reports the outcome
			err = api.Refused(status+" shows what became of it", "%v", err)
		} else if err != nil && d.Offline.LinkConfig(link).Allows().Failover {
			k.b.n.log.Error("failover stopped", "kind", k.kind, "link", link, "run", run.ID, "error", err)
		}
		if run.ID == "" {
			err = asRefusal(err)
		} else if _, told := errors.AsType[*api.Error](err); err != nil && !told && k.kind != model.KindFailover && !r.Abort {
			err = &api.Error{Code: api.CodeInternal, Message: err.Error(), Hint: "fix the cause, then resume the " + string(k.kind)}
		}
		done <- answer{run, err}
	}()
	select {
	case a := <-done:
		return a.run, a.err
	case <-ctx.Done():
		return model.FailoverRun{}, fmt.Errorf("the run continues; %s shows it: %w", status, context.Cause(ctx))
	}
}

func (k runKeeper) withDefaults(o model.FailoverOptions) model.FailoverOptions {
	if k.kind == model.KindFailback {
		o.Tail = cmp.Or(o.Tail, failback.TailKeep)
	}
	return o
}

// asRefusal keeps a plan that the configuration or an outage does not allow from being reported as an internal error.
func asRefusal(err error) error {
	if _, missing := errors.AsType[*failback.MissingError](err); missing || errors.Is(err, failback.ErrSourceDown) || model.IsRefused(err) {
		return api.Refused("", "%v", err) // the message has the remedy
	}
	return err
}

// FailoverRuns implements api.FailoverKeeper.
func (k runKeeper) FailoverRuns(ctx context.Context, link string) (runs []model.FailoverRun, err error) {
	r, err := k.b.running(link)
	if err = cmp.Or(err, standby.RefuseStaging(k.b.n.links.config(), link)); err != nil {
		return nil, err
	}
	err = k.b.withState(ctx, r, func(s *standby.State) error {
		runs = standby.RunsOf(k.b.n.links.config(), s.Standby(r.cfg))
		return nil
	})
	return runs, err
}

// optionalStateWait is how long the audit log and the list of gaps wait for the state topic of a link that does not run.
const optionalStateWait = 2 * time.Second

// StoredRuns returns the runs of all links, for the audit log. While a target is down, it returns those that were read before.
func (b *nodeBackend) StoredRuns(ctx context.Context) (all []model.FailoverRun) {
	for _, r := range b.n.links.now() {
		var runs []model.FailoverRun
		if r.link != nil {
			runs = r.link.Runs.Runs()
		}
		if follows := r.link != nil && r.link.followed.Load() && !r.over(); !follows && r.target.outage.Load() == nil {
			read := make(chan []model.FailoverRun, 1)
			go func() { // it outlives the request, so that the next one finds a large topic read
				stored, _ := b.FailoverRuns(context.WithoutCancel(ctx), r.cfg.Name) // status reports a topic that cannot be read
				read <- stored
			}()
			select {
			case runs = <-read:
			case <-time.After(optionalStateWait):
			}
		}
		all = append(all, runs...)
	}
	return all
}

// runner needs clients of its own: what it works on must not end with the link that it ends. A failback exports to the data
// directory, which may be the only writable one.
func (k runKeeper) runner(own *standby.Offline) *standby.Runner {
	n := k.b.n
	file := filepath.Join(n.cfg.Node.DataDir, standby.ExportName)
	if abs, err := filepath.Abs(file); err == nil { // the caller does not know the service's working directory
		file = abs
	}
	return &standby.Runner{RunOptions: standby.RunOptions{Kind: k.kind, Export: file, Node: n.cfg.Node.ID}, Offline: own}
}
