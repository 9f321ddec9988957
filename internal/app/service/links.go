package service

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// links supervises the links of a process. Only the goroutine in run starts and stops them; any goroutine may read the list.
type links struct {
	n       *Node
	changes chan *renewal
	ended   chan struct{} // signals run that a link has ended

	mu    sync.Mutex     // guards the fields below
	list  []*running     // in the order of the configuration
	cfg   *config.Config // the active one
	rules ruleSets       // of cfg
}

// running is one configured link under supervision. It stays listed after it has failed, so that status shows the error.
type running struct {
	cfg     config.Link // at the link's start
	link    *link       // nil if newLink failed
	noted   bool        // its exit has been reported; used by links.run only
	revived bool        // it replaces one that had a restartReason

	failedOver atomic.Pointer[failedOver] // set once the target has taken over
	regained   atomic.Bool                // the link ended for another owner, and now belongs to this node's cluster
	assessed   cachedAssessment           // guarded by overviews.mu

	source, target clusterProbe
	all            *links
	traffic        traffic // guarded by overviews.mu

	stop  context.CancelFunc
	tasks sync.WaitGroup // the goroutine of begin, which may outlast done
	done  chan struct{}  // closed when the link has ended, after the fields below are set
	err   error
	at    time.Time
}

// renewal passes a reloaded configuration to links.run.
type renewal struct {
	cfg   *config.Config
	rules ruleSets
	what  []config.Change
	done  chan struct{} // closed when it is applied
}

func newLinks(n *Node) *links {
	return &links{n: n, changes: make(chan *renewal), ended: make(chan struct{}, 1)}
}

// now returns a copy of the list of links.
func (s *links) now() []*running {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

func (s *links) configure(cfg *config.Config, rules ruleSets) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cfg, s.rules = cfg, rules
}

// config returns the active configuration.
func (s *links) config() *config.Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cfg
}

func (s *links) set(list []*running) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = list
}

// ownStatus returns the status of every link with the lanes of this node. A lane that moved to another node is omitted, so
// that it is not reported twice.
func (s *links) ownStatus() []replicator.LinkStatus {
	var out []replicator.LinkStatus
	for _, r := range s.now() {
		st := r.ownStatus(nil)
		if r.link != nil && (r.link.placement.Shared() || r.failedOver.Load() != nil) {
			st.Lanes = slices.DeleteFunc(st.Lanes, func(l model.LaneStatus) bool { return l.State == model.StateClosed })
		}
		if st.Reason == model.ReasonSuperseded && r.link != nil && r.link.owner == "" {
			st.Reason = model.ReasonNone // the owner may be the cluster that this node looks for
		}
		st.Uncopied = r.uncopied(time.Now()) != nil
		out = append(out, st)
	}
	return out
}

// ownLanes returns the lanes of a link that this node has, or had.
func (s *links) ownLanes(name string) []model.LaneStatus {
	for _, r := range s.now() {
		if r.cfg.Name == name && r.link != nil {
			return r.ownStatus(nil).Lanes
		}
	}
	return nil
}

func (s *links) names() []string {
	return xslices.Map(s.now(), func(r *running) string { return r.cfg.Name })
}

// synced returns the links whose topics and groups this node syncs.
func (s *links) synced() []*link {
	return xslices.Map(xslices.Filter(s.now(), (*running).syncs), func(r *running) *link { return r.link })
}

func (s *links) groups() []checkpoint.LinkGroups {
	return xslices.Map(xslices.Filter(s.now(), (*running).syncs), func(r *running) checkpoint.LinkGroups {
		l := r.link
		return checkpoint.LinkGroups{Link: l.cfg.Name, Pass: r.shownPass(), Ages: l.groups, Alarms: l.groups.alarms.All()}
	})
}

func (s *links) topics() []topicsync.LinkTopics {
	return xslices.Map(s.synced(), func(l *link) topicsync.LinkTopics {
		return topicsync.LinkTopics{Link: l.cfg.Name, Topics: l.syncer.Topics(), Report: l.keeper.Report()}
	})
}

// syncs reports whether this node syncs the link's topics and groups.
func (r *running) syncs() bool {
	return r.leads() && r.failedOver.Load() == nil
}

// over reports whether the link has ended.
func (r *running) over() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// make constructs the links that a process starts with. It sends no requests.
func (s *links) make(cfg *config.Config, rules ruleSets, how Mode) error {
	var list []*running
	s.configure(cfg, rules)
	for _, c := range cfg.Links {
		if how.Refresh != nil && how.Refresh.Link != c.Name {
			continue
		}
		l, err := s.n.newLink(c, cfg, how)
		if err != nil {
			return err
		}
		list = append(list, &running{cfg: c, link: l, all: s, done: make(chan struct{})})
		s.set(list)
	}
	if !how.Once {
		s.set(append(list, xslices.Map(cfg.Invalid.Links, s.invalid)...))
	}
	return nil
}

// run starts the links and copies until ctx ends or, with how.Once, until all existing records are copied. A link that fails
// is shown as stopped while other links or archives run. run also applies reloaded configurations.
func (s *links) run(ctx, hard context.Context, how Mode) error {
	for _, r := range s.now() {
		if r.link != nil {
			s.begin(ctx, hard, how.Once, r)
		}
	}
	for {
		select {
		case <-s.ended:
			s.revive(ctx, hard, how)
			if over, err := s.judge(ctx, how.Once); over && (how.Once || len(s.config().Archives) == 0) {
				return errors.Join(err, s.endAll())
			}
		case c := <-s.changes:
			s.take(ctx, hard, how, c)
		case <-ctx.Done():
			return s.endAll()
		}
	}
}

// begin runs a link in a new goroutine.
func (s *links) begin(ctx, hard context.Context, once bool, r *running) {
	ctx, r.stop = context.WithCancel(ctx)
	r.tasks.Go(func() {
		stopProbes := func() {}
		if !once {
			stopProbes = r.probeClusters(ctx)
		}
		err := r.link.run(ctx, hard, once)
		if stop := failoverStop(err); stop != nil && !once {
			err = r.watchOldSource(ctx, *stop)
		} else if stop != nil && r.link.state().Rests() {
			err = nil // the other direction is the one that copies
		}
		if restartReason(err) != "" && !errors.Is(err, errFailoverUndone) && !once {
			pause.For(ctx, retryEvery) // the cause may last
		}
		stopProbes()
		r.close(err)
		pause.Wake(s.ended)
		if !once && r.superseded() && r.link.watchOwner(ctx) {
			r.regained.Store(true)
			pause.Wake(s.ended)
		}
	})
}

func (r *running) close(err error) {
	r.err, r.at = err, time.Now()
	close(r.done)
}

// judge logs each failed link once. If no link runs any more, over is true and err joins their errors.
func (s *links) judge(ctx context.Context, once bool) (over bool, err error) {
	if ctx.Err() != nil {
		return false, nil // the process is shutting down
	}
	over = true
	var all []error
	for _, r := range s.now() {
		if !r.over() || !once && r.restartReason() != "" { // it may have ended since revive looked
			over = false
			continue
		}
		all = append(all, r.err)
		if !r.noted && r.err != nil {
			s.n.log.Error("link stopped", "link", r.cfg.Name, "error", r.err)
		}
		r.noted = true
	}
	if !over {
		return false, nil
	}
	return true, errors.Join(all...)
}

// endAll stops every link and waits for all of them. It returns the errors that were not reported yet.
func (s *links) endAll() error {
	list := s.now()
	end(list)
	var errs []error
	for _, r := range list {
		if !r.noted {
			errs = append(errs, r.err)
		}
	}
	return errors.Join(errs...)
}

// end stops the links concurrently and waits for them.
func end(rs []*running) {
	for _, r := range rs {
		if r.stop != nil {
			r.stop()
		}
	}
	for _, r := range rs {
		r.tasks.Wait()
	}
}

// clear releases the links' clients and empties the list. No link may be running.
func (s *links) clear() {
	list := s.now()
	s.set(nil)
	for _, r := range list {
		r.link.close()
	}
}

// close releases the links' clients. No link may be running.
func (s *links) close() {
	for _, r := range s.now() {
		r.link.close()
	}
}
