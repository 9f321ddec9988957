package service

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// linkThat is a link in one of its states of life.
func linkThat(name string, isReady, ended bool, err error) *running {
	r := &running{cfg: config.Link{Name: name}, link: &link{startCheck: &startCheck{}}, done: make(chan struct{})}
	r.link.ready.Store(isReady)
	if ended {
		r.close(err)
	}
	return r
}

//lockstep:race
func TestLinks_Judge(t *testing.T) {
	t.Parallel()
	refusal := model.Refused(errors.New("not ours"))
	works := func() *running { return linkThat("works", true, false, nil) }
	for name, c := range map[string]struct {
		list []*running
		over bool
		err  error
	}{
		"all at work":                           {[]*running{works()}, false, nil},
		"refused at the start, others continue": {[]*running{works(), linkThat("x", false, true, refusal)}, false, nil},
		"the only one is refused":               {[]*running{linkThat("x", false, true, refusal)}, true, refusal},
		"ended later, others continue":          {[]*running{works(), linkThat("x", true, true, refusal)}, false, nil},
		"the last one ended":                    {[]*running{linkThat("x", true, true, refusal)}, true, refusal},
		"copied once, one still at it":          {[]*running{works(), linkThat("x", true, true, nil)}, false, nil},
		"copied once":                           {[]*running{linkThat("x", true, true, nil)}, true, nil},
		"copied once, another only in part":     {[]*running{linkThat("x", true, true, nil), linkThat("y", true, true, refusal)}, true, refusal},
		"the only one at work is not ready":     {[]*running{linkThat("x", false, false, nil)}, false, nil},
		"one that could not be made, and one":   {[]*running{works(), {cfg: config.Link{Name: "x"}, done: closed(), err: refusal}}, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLinks(&Node{log: slog.New(slog.DiscardHandler)})
			s.set(c.list)
			over, err := s.judge(t.Context(), false)
			if over != c.over || !errors.Is(err, c.err) || (err != nil) != (c.err != nil) {
				t.Errorf("over %v, error %v; want %v, %v", over, err, c.over, c.err)
			}
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if over, err := s.judge(ended, false); over || err != nil {
				t.Errorf("links that were asked to end: over %v, error %v", over, err)
			}
		})
	}
}

func closed() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

//lockstep:race
func TestRunning_AStoppedLinkTellsWhy(t *testing.T) {
	t.Parallel()
	r := &running{cfg: config.Link{Name: "dr", Source: "a", Target: "b"}, done: closed(), err: errors.New("no such certificate"), at: time.Now()}
	a := r.show()
	if a.State != "stopped" || a.Detail != "no such certificate" || a.Remedy == "" || a.Reason == "" || a.Since.IsZero() {
		t.Errorf("shown as %+v", a)
	}
	if err := r.ready(); err == nil {
		t.Error("a stopped link is ready")
	}
}

//lockstep:race
func TestRunning_ALinkTakenAwayNamesItsOwner(t *testing.T) {
	t.Parallel()
	r := &running{cfg: config.Link{Name: "dr"}, done: closed(), err: model.Refused(&replicator.OwnedError{Link: "dr", Owner: "other", Why: "another instance took it over"})}
	if a := r.show(); a.State != api.LinkStateNotOwned || a.Owner != "other" || a.Remedy != deposedRemedy {
		t.Errorf("shown as %+v", a)
	}
}

// A member joins its cluster, and serves the API, before it creates its links.
//
//lockstep:race
func TestReady_NotBeforeTheLinksExist(t *testing.T) {
	t.Parallel()
	b := &nodeBackend{n: &Node{links: &links{}}}
	if b.Ready(t.Context()) == nil {
		t.Error("a node without links is ready")
	}
	b.n.links.list = []*running{linkThat("dr", true, false, nil)}
	if err := b.Ready(t.Context()); err != nil {
		t.Error(err)
	}
}
