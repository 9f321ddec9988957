package service

import (
	"context"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/service/standby"
)

const (
	drillLook = 10 * time.Second // between two looks whether a drill is due
	// drillAgain is the least time between two tries: after a start, and after a drill that could not come to its end.
	drillAgain = 10 * time.Minute
)

// keepDrills rehearses the link's failover as often as it is set, until ctx ends.
func (l *link) keepDrills(ctx context.Context) {
	l.follow(ctx, schedule{poll: drillLook, retry: drillAgain, run: l.runDrill,
		every: func() time.Duration { return time.Duration(l.selection.Load().Drill.Every) },
		last:  func() time.Time { return l.Drills.History().Last.At }})
}

// runDrill makes a drill and logs how it went.
func (l *link) runDrill(ctx context.Context) {
	within, cancel := context.WithTimeout(ctx, standby.DrillTimeout)
	defer cancel()
	cfg := &config.Config{Clusters: l.clusters, Links: []config.Link{*l.selection.Load()}}
	r, err := standby.Drill(within, cfg, l.cfg.Name, drill.Options{By: "lockstep"}, l.log)
	switch {
	case err != nil && ctx.Err() == nil:
		l.log.Warn("drill did not finish", "error", err)
	case err != nil: // the service ends, or another node leads
	case r.Result == drill.OK:
		l.log.Info("drill passed", "drill", r.ID)
	default:
		l.log.Warn("drill did not pass; lockstep drill show has the report", "drill", r.ID, "result", r.Result.String())
	}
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
