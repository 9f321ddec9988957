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
	"lockstep/failover/failback"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// links are the links of a running process. One goroutine, in run, starts and ends them; anybody may look.
type links struct {
	n       *Node
	changes chan *renewal
	ended   chan struct{} // holds an element when a link has ended since it was last looked at

	mu    sync.Mutex     // guards the fields below
	list  []*running     // in the order of the configuration
	cfg   *config.Config // the active one
	rules ruleSets       // of cfg
}

// running is one configured link: at work, or stopped by itself.
type running struct {
	cfg   config.Link // as it began
	link  *link       // nil when it could not be made
	noted bool        // its end has been told; used by links.run only

	failedOver atomic.Pointer[failedOver] // set once the target has taken over
	assessed   cachedAssessment           // guarded by overviews.mu

	source, target clusterProbe
	all            *links  // set before the probes start
	traffic        traffic // guarded by overviews.mu

	stop context.CancelFunc
	done chan struct{} // closed when it has ended; then the fields below are set
	err  error
	at   time.Time
}

// renewal is a changed configuration on its way to the links.
type renewal struct {
	cfg   *config.Config
	rules ruleSets
	what  []config.Change
	done  chan struct{} // closed when it is applied
}

func newLinks(n *Node) *links {
	return &links{n: n, changes: make(chan *renewal), ended: make(chan struct{}, 1)}
}

// now returns the links as they are at this moment.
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

// config returns the configuration in force.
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

// ownStatus returns the figures of every link with the lanes of this node. A lane that went to another node is not shown
// twice.
func (s *links) ownStatus() []replicator.LinkStatus {
	var out []replicator.LinkStatus
	for _, r := range s.now() {
		st := r.ownStatus()
		if r.link != nil && (r.link.placement.Shared() || r.failedOver.Load() != nil) {
			st.Lanes = slices.DeleteFunc(st.Lanes, func(l model.LaneStatus) bool { return l.State == model.StateClosed })
		}
		out = append(out, st)
	}
	return out
}

// ownLanes returns the lanes of a link that this node has, or had.
func (s *links) ownLanes(name string) []model.LaneStatus {
	for _, r := range s.now() {
		if r.cfg.Name == name && r.link != nil {
			return r.ownStatus().Lanes
		}
	}
	return nil
}

// names returns the names of the links.
func (s *links) names() []string {
	return xslices.Map(s.now(), func(r *running) string { return r.cfg.Name })
}

// groups returns the consumer groups of every link.
func (s *links) groups() []checkpoint.LinkGroups {
	var out []checkpoint.LinkGroups
	for _, r := range s.now() {
		if r.syncs() {
			out = append(out, checkpoint.LinkGroups{Link: r.cfg.Name, Pass: r.link.groups.Last(), Ages: r.link, Alarms: r.link.alarms.All()})
		}
	}
	return out
}

// topics returns the topics of every link.
func (s *links) topics() []topicsync.LinkTopics {
	var out []topicsync.LinkTopics
	for _, r := range s.now() {
		if r.syncs() {
			out = append(out, topicsync.LinkTopics{Link: r.cfg.Name, Topics: r.link.syncer.Topics(), Report: r.link.keeper.Report()})
		}
	}
	return out
}

// syncs reports whether this node syncs the link's topics and groups.
func (r *running) syncs() bool {
	return r.link != nil && r.link.placement.Leads() && r.failedOver.Load() == nil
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

// make prepares the links that a process starts with. It asks no broker.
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
		list = append(list, &running{cfg: c, link: l, done: make(chan struct{})})
		s.set(list)
	}
	return nil
}

// run starts the links and copies until ctx ends, or with once until everything present has been copied. A link that
// cannot start, or ends without being told to, is shown as stopped while others or archives run. Changes are taken over as they come.
func (s *links) run(ctx, hard context.Context, how Mode) error {
	for _, r := range s.now() {
		s.begin(ctx, hard, how.Once, r)
	}
	for {
		select {
		case <-s.ended:
			s.revive(ctx, hard, how)
			if over, err := s.judge(ctx); over && (how.Once || len(s.config().Archives) == 0) {
				return errors.Join(err, s.endAll())
			}
		case c := <-s.changes:
			s.take(ctx, hard, how, c)
		case <-ctx.Done():
			return s.endAll()
		}
	}
}

// begin lets a link work in a goroutine of its own.
func (s *links) begin(ctx, hard context.Context, once bool, r *running) {
	ctx, r.stop = context.WithCancel(ctx)
	go func() {
		stopProbes := func() {}
		if !once {
			r.all = s
			stopProbes = r.probeClusters(ctx)
		}
		err := r.link.run(ctx, hard, once)
		if stop := failoverStop(err); stop != nil && !once {
			err = r.watchOldSource(ctx, *stop)
		} else if stop != nil && (stop.ID == failback.BirthStop || r.link.Runs.Returning(*stop)) {
			err = nil // the other direction is the one that copies
		}
		stopProbes()
		r.close(err)
		select {
		case s.ended <- struct{}{}:
		default:
		}
	}()
}

func (r *running) close(err error) {
	r.err, r.at = err, time.Now()
	close(r.done)
}

// judge looks at links that ended by themselves. over says that no link runs any more.
func (s *links) judge(ctx context.Context) (over bool, err error) {
	if ctx.Err() != nil {
		return false, nil // they were asked to end
	}
	over = true
	var all []error
	for _, r := range s.now() {
		if !r.over() {
			over = false
			continue
		}
		all = append(all, r.err)
		if r.noted {
			continue
		}
		r.noted = true
		if r.err != nil {
			s.n.log.Error("link stopped", "link", r.cfg.Name, "error", r.err)
		}
	}
	if !over {
		return false, nil
	}
	return true, errors.Join(all...)
}

// endAll ends every link and waits for all of them. The error tells which did not end cleanly.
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

// end asks links to end, all at once, and waits until they have.
func end(rs []*running) {
	for _, r := range rs {
		if r.stop != nil {
			r.stop()
		}
	}
	for _, r := range rs {
		if r.stop != nil {
			<-r.done
		}
	}
}

// close frees what the links hold; all have ended, or were never begun.
func (s *links) close() {
	for _, r := range s.now() {
		s.free(r)
	}
}

func (s *links) free(r *running) {
	if r.link != nil {
		r.link.close()
	}
}
