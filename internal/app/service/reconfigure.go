package service

import (
	"context"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
)

// fate lists the links' names by the action that a changed configuration requires.
type fate struct {
	end   []string // not configured any more
	again []string // restart: a change requires it, or the link had failed
	keep  []string // keep running
	start []string // new
}

// fates decides the action for each link. stopped has an entry for each existing link, true if the link no longer runs. A
// change of rules leaves the link running: only the lanes concerned are reopened.
func fates(stopped map[string]bool, next []config.Link, changes []config.Change) (f fate) {
	configured := make(map[string]bool, len(next))
	for _, l := range next {
		configured[l.Name] = true
		asks := func(c config.Change) bool { return c.Reload == config.ReloadLink && c.Concerns(l) }
		switch isStopped, there := stopped[l.Name]; {
		case !there:
			f.start = append(f.start, l.Name)
		case isStopped || slices.ContainsFunc(changes, asks):
			f.again = append(f.again, l.Name)
		default:
			f.keep = append(f.keep, l.Name)
		}
	}
	for name := range stopped {
		if !configured[name] {
			f.end = append(f.end, name)
		}
	}
	slices.Sort(f.end)
	return f
}

// take applies a changed configuration to the links. Links and lanes stop before any others start, so that a topic can move
// from one link to another.
func (s *links) take(ctx, hard context.Context, how Mode, c *renewal) {
	defer close(c.done)
	s.configure(c.cfg, c.rules)
	there := make(map[string]*running)
	stopped := make(map[string]bool)
	for _, r := range s.now() {
		there[r.cfg.Name], stopped[r.cfg.Name] = r, r.over()
	}
	how.TakeOver = false // the flag applies only to the start of the process
	f := fates(stopped, c.cfg.Links, c.what)
	for _, name := range f.keep { // first, since ending links takes time; a key file may have changed without any setting
		there[name].link.manager.SetRules(c.rules[name])
	}
	s.endThese(there, f, c.cfg)
	s.retune(ctx, there, f.keep, c)
	list := make([]*running, len(c.cfg.Links))
	for i, cfg := range c.cfg.Links {
		if slices.Contains(f.keep, cfg.Name) {
			list[i] = there[cfg.Name]
			continue
		}
		list[i] = s.remake(cfg, c.cfg, how)
	}
	s.set(list)
	for _, r := range list {
		if r.stop == nil && r.link != nil {
			s.n.log.Info("link starts", "link", r.cfg.Name)
			s.begin(ctx, hard, false, r)
		}
	}
}

// endThese stops the links that are removed or restarted, and drops them from the list.
func (s *links) endThese(there map[string]*running, f fate, next *config.Config) {
	for _, name := range f.again {
		cfg, _ := next.Link(name)
		if r := there[name]; r.link != nil && r.cfg.Target == cfg.Target {
			r.link.manager.KeepClaim() // a waiting instance must not claim the link during its restart
		}
	}
	rs := xslices.Map(slices.Concat(f.end, f.again), func(name string) *running { return there[name] })
	end(rs)
	s.set(slices.DeleteFunc(s.now(), func(r *running) bool { return slices.Contains(rs, r) }))
	for _, r := range rs {
		r.link.close()
		if !r.noted && r.err != nil {
			s.n.log.Warn("link did not stop cleanly", "link", r.cfg.Name, "error", r.err)
		}
	}
	for _, name := range f.end {
		s.n.metrics.Forget(name)
		s.n.log.Info("link stopped: it is not configured any more; its state topic stays", "link", name)
	}
}

// narrowTime bounds how long a reload waits for the lanes of excluded topics to stop.
const narrowTime = 30 * time.Second

// retune applies the new configuration to the links that keep running. Every link releases the topics that it no longer
// selects before any link adds new ones.
func (s *links) retune(ctx context.Context, there map[string]*running, names []string, c *renewal) {
	if !slices.ContainsFunc(c.what, func(c config.Change) bool { return c.Link != "" }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, narrowTime)
	defer cancel()
	next := xslices.Filter(c.cfg.Links, func(cfg config.Link) bool { return slices.Contains(names, cfg.Name) })
	parallel.For(len(next), len(next), func(i int) {
		l := there[next[i].Name].link
		if err := l.syncer.Narrow(ctx, next[i]); err != nil {
			l.log.Warn("cannot stop excluded topics yet; they stop later", "error", err)
		}
	})
	for _, cfg := range next {
		if err := there[cfg.Name].link.retune(cfg, c.cfg.Links); err != nil {
			s.n.log.Error("cannot apply the link's new configuration; the old one stays active", "link", cfg.Name, "error", err)
		}
	}
}

// remake constructs a link without starting it. If that fails, the result is a stopped link with the error.
func (s *links) remake(cfg config.Link, all *config.Config, how Mode) *running {
	l, err := s.n.newLink(cfg, all, how)
	r := &running{cfg: cfg, link: l, all: s, done: make(chan struct{})}
	if err != nil {
		s.n.log.Error("link stopped", "link", cfg.Name, "error", err)
		r.noted = true
		r.close(err)
	}
	return r
}
