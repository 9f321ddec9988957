package service

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

const (
	drillLook = 10 * time.Second // between two looks whether a drill is due
	// drillAgain is the least time between two tries: after a start, and after a drill that could not come to its end.
	drillAgain = 10 * time.Minute
)

// drillRunner runs a link's drills, scheduled and requested.
type drillRunner struct {
	*linkEnv
	progress atomic.Pointer[api.DrillProgress] // nil unless this node runs a drill
}

// Run rehearses the link's failover as often as it is set, until ctx ends.
func (d *drillRunner) Run(ctx context.Context) {
	d.follow(ctx, schedule{poll: drillLook, retry: drillAgain, run: d.runScheduled,
		every: func() time.Duration { return time.Duration(d.selection.Load().Drill.Every) },
		last:  func() time.Time { return d.Drills.History().Last.At }})
}

// runScheduled runs the scheduled drill, unless a requested one is running.
func (d *drillRunner) runScheduled(ctx context.Context) {
	_, _ = d.drill(ctx, drill.Options{By: "lockstep"}) // it logs the outcome
}

// drill runs a drill and logs how it went. A node runs one drill of a link at a time.
func (d *drillRunner) drill(ctx context.Context, o drill.Options) (drill.Report, error) {
	progress := api.DrillProgress{By: o.By, Began: time.Now().UTC(), Check: "reading the state topic", ChecksTotal: drill.CheckCount()}
	if !d.progress.CompareAndSwap(nil, new(progress)) {
		return drill.Report{}, api.Refused("wait for its report; lockstep drill list "+d.cfg.Name+" shows it", "a drill of link %s is running", d.cfg.Name)
	}
	defer d.progress.Store(nil)
	o.Progress = func(what string) {
		progress.Check = what
		d.progress.Store(new(progress))
		progress.ChecksDone++
	}
	within, cancel := context.WithTimeout(ctx, standby.DrillTimeout)
	defer cancel()
	cfg := &config.Config{Clusters: d.clusters, Links: []config.Link{*d.selection.Load()}} // a drill has clients of its own
	r, err := standby.Drill(within, cfg, d.cfg.Name, o, d.log)
	switch {
	case err != nil && ctx.Err() == nil:
		d.log.Warn("drill did not finish", "error", err)
	case err != nil:
		err = fmt.Errorf("the drill was interrupted because the link stopped or the leader changed: %w", err)
	case r.Result == drill.OK:
		d.log.Info("drill passed", "drill", r.ID)
	default:
		d.log.Warn("drill did not pass; lockstep drill show has the report", "drill", r.ID, "result", r.Result.String())
	}
	return r, err
}

var _ api.DrillKeeper = (*nodeBackend)(nil)

// Drill implements api.DrillKeeper.
func (b *nodeBackend) Drill(ctx context.Context, name string, req api.DrillRequest) (api.DrillReport, error) {
	r, err := b.commanded(ctx, name)
	if err = cmp.Or(err, standby.RefuseStaging(b.n.links.config(), name)); err != nil {
		return api.DrillReport{}, err
	}
	l, err := r.active()
	if err != nil {
		return api.DrillReport{}, err
	}
	var report drill.Report
	ended := make(chan error, 1)
	if err := l.requested.start(ctx, "lockstep drill run "+name, func(ctx context.Context) {
		var err error
		report, err = l.drillRunner.drill(ctx, drill.Options{By: req.By, Positions: req.Positions, Groups: req.Groups, Seed: req.Seed})
		ended <- err
	}); err != nil {
		return api.DrillReport{}, err
	}
	select {
	case err := <-ended:
		if model.IsRefused(err) {
			err = api.Refused("lockstep failover status "+name+" shows the failover", "%v", err)
		}
		return apiview.Drill(report), err
	case <-ctx.Done():
		return api.DrillReport{}, fmt.Errorf("the drill continues; lockstep drill show %s shows its report: %w", name, context.Cause(ctx))
	}
}

// Drills implements api.DrillKeeper.
func (b *nodeBackend) Drills(ctx context.Context, name string) (reports []api.DrillReport, running *api.DrillProgress, err error) {
	r, err := b.running(name)
	if err != nil {
		return nil, nil, err
	}
	if r.link != nil {
		running = r.link.drillRunner.progress.Load() // first: a drill that has ended is among the reports
	}
	err = b.withState(ctx, r, func(s *standby.State) error {
		reports = xslices.Map(s.Drills.All(), apiview.Drill)
		return nil
	})
	return reports, running, err
}

// drills returns what is known of every link's drills.
func (s *links) drills() (out []drill.LinkHistory) {
	for _, r := range s.now() {
		if r.link != nil {
			out = append(out, drill.LinkHistory{Link: r.cfg.Name, History: r.link.Drills.History()})
		}
	}
	return out
}

// apiDrill gives the drills of a link the form that is shown; nil for none.
func apiDrill(h drill.History, now time.Time) *api.Drill {
	if h.Last.ID == "" {
		return nil
	}
	out := &api.Drill{ID: h.Last.ID, At: h.Last.At, Result: string(h.Last.Result)}
	if h.Good.ID != "" {
		out.GoodAt, out.GoodAgeSeconds = h.Good.At, api.Seconds(now.Sub(h.Good.At).Seconds())
	}
	return out
}
