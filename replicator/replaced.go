package replicator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

// A source is replaced when another cluster responds at its address, or the same cluster after it was restored from an older
// backup. Its offsets then mean other records. The whole link stops before it writes anything, until an operator accepts the source.

// Replacement says that the link's source is no longer the one that it copied from.
type Replacement struct {
	Detail string
	Since  time.Time
	// Rewound says that the same cluster was restored from an older backup. Only a worker that reads a partition which lost
	// records detects that.
	Rewound bool
	Under   Acceptance // the accepted source when the replacement was found
}

// sourceGuard keeps every lane stopped while the source is a replaced one.
type sourceGuard struct {
	*link
	mu      sync.Mutex    // guards the fields below; a leaf
	current *Replacement  // nil: the source is not replaced
	changed chan struct{} // closed when current changes
}

// Replaced returns the source's replacement, or nil, and a channel that is closed when that changes.
func (m *Manager) Replaced() (*Replacement, <-chan struct{}) {
	m.source.mu.Lock()
	defer m.source.mu.Unlock()
	return m.source.current, m.source.changed
}

func (sg *sourceGuard) replacement() *Replacement {
	sg.mu.Lock()
	defer sg.mu.Unlock()
	return sg.current
}

// setReplaced records a replacement, or clears it with nil. A second replacement does not overwrite the first.
func (sg *sourceGuard) setReplaced(r *Replacement) (changed bool) {
	sg.mu.Lock()
	defer sg.mu.Unlock()
	if (sg.current == nil) == (r == nil) {
		return false
	}
	sg.current = r
	close(sg.changed)
	sg.changed = make(chan struct{})
	return true
}

// Acceptance is the source as it was accepted last: its cluster id, and the newest term of that time.
type Acceptance struct {
	Cluster string
	Term    uint64
}

func (lk *link) acceptance() Acceptance {
	c, _ := lk.view.Claim()
	return Acceptance{c.SourceCluster, c.AcceptedTerm}
}

// stopForOtherCluster stops the whole link for a source that is another cluster.
func (sg *sourceGuard) stopForOtherCluster(detail string) {
	sg.stopFor(Replacement{Detail: detail, Since: sg.now(), Under: sg.acceptance()})
}

// stopForRestored stops the whole link for a source that was restored from an older copy.
func (sg *sourceGuard) stopForRestored(detail string) {
	sg.stopFor(Replacement{Detail: detail, Since: sg.now(), Under: sg.acceptance(), Rewound: true})
}

// Heed stops the whole link for a replacement that another worker of this owner has found, unless an operator has accepted the
// source since.
func (m *Manager) Heed(r Replacement) {
	if r.Under == m.acceptance() {
		m.source.stopFor(r)
	}
}

// stopFor stops every lane. The caller holds no lane's lock.
func (sg *sourceGuard) stopFor(r Replacement) {
	if sg.setReplaced(&r) {
		sg.log.Error("the source was replaced; the link stops", "detail", r.Detail,
			"remedy", model.Remedy(model.ReasonSourceReplaced, model.Lane{Link: sg.opt.Link}))
	}
	for _, l := range sg.all() {
		sg.stopIfReplaced(l)
	}
}

// stopIfReplaced reports whether the source is replaced, and then stops the lane. A lane that had stopped before keeps its own
// reason, since accepting the source would not help it. A paused lane stays paused.
func (sg *sourceGuard) stopIfReplaced(l *lane) bool {
	l.mu.Lock() // before the check: acceptSource clears the replacement, and then restarts the stopped lanes
	defer l.mu.Unlock()
	r := sg.replacement()
	if r == nil {
		return false
	}
	if l.phase.active() {
		l.stopLocked(model.ReasonSourceReplaced, r.Detail)
	}
	return true
}

// LookAtSource compares the source's cluster id with the one that the link copied from, and stops the link if they differ. It
// reports whether the link is stopped for a replaced source.
func (m *Manager) LookAtSource(ctx context.Context) (bool, error) {
	if err := m.source.compareID(ctx); err != nil {
		return false, err
	}
	return m.source.replacement() != nil, nil
}

func (sg *sourceGuard) compareID(ctx context.Context) error {
	id, err := sg.src.ID(ctx)
	if err != nil {
		return fmt.Errorf("reach cluster %s: %w", sg.src.Name(), err)
	}
	if c, ok := sg.view.Claim(); ok && otherSource(c, id) {
		sg.stopForOtherCluster(otherSourceText(sg.src.Name(), c, id))
	}
	return nil
}

func otherSource(c offsetsync.Claim, id string) bool {
	return c.SourceCluster != "" && c.SourceCluster != id
}

func otherSourceText(name string, c offsetsync.Claim, id string) string {
	return fmt.Sprintf("the link copied from cluster id %s, but %s is cluster id %s now", c.SourceCluster, name, id)
}

func rewoundText(l *lane, f logread.Fork, top int64) string {
	return fmt.Sprintf("%s/%d was copied up to source offset %d of leader epoch %d, but the source has leader epoch %d and ends that one at %d: "+
		"it was restored from an older copy", l.id.Topic, l.id.Partition, top, f.Last, f.Leader, f.End)
}

// showStoppedLanes adds the lanes of earlier runs to the status, since none is offered while the source is replaced.
func (sg *sourceGuard) showStoppedLanes() {
	for _, id := range sg.earlierLanes() {
		st, _ := sg.view.Lane(id)
		if l, found := sg.laneFor(Assignment{Lane: id, Identity: st.Opening.Identity}); l != nil && !found {
			l.mu.Lock()
			l.landing.cursor = st.Cursor
			l.mu.Unlock()
			sg.stopIfReplaced(l)
		}
	}
}

// checkSourceRestored compares the source's leader epochs with the lanes' cursors, before anything is written. It returns no
// entries if the source was replaced. An unreachable source passes: the next fetch or recovery checks again.
func (op *opener) checkSourceRestored(ctx context.Context, es []*entry) []*entry {
	epochs, by := make(map[kafka.Part]int32), make(map[kafka.Part]*entry)
	for _, e := range es {
		if c := e.state.Cursor; e.found && c.SrcEpoch >= 0 && !e.otherSource() && !op.accepted(e.state.Opening.Term.N) {
			p := e.lane.srcPart()
			epochs[p], by[p] = c.SrcEpoch, e
		}
	}
	if len(epochs) > 0 {
		reqCtx, cancel := context.WithTimeout(ctx, restoreCheckTimeout)
		defer cancel()
		for p, a := range op.src.EpochEnds(reqCtx, epochs) {
			c := by[p].state.Cursor
			f := logread.Fork{Split: a.Epoch != c.SrcEpoch || a.End < c.Src, Leader: a.Leader, Last: c.SrcEpoch, End: a.End}
			if a.Err == nil && f.Rewound() {
				op.source.stopForRestored(rewoundText(by[p].lane, f, c.Src))
				break
			}
		}
	}
	if r := op.source.replacement(); r != nil {
		for _, e := range es {
			op.source.stopIfReplaced(e.lane)
		}
		return nil
	}
	return es
}

// restoreCheckTimeout bounds checkSourceRestored.
const restoreCheckTimeout = 5 * time.Second

// accepted reports whether an operator accepted the source after this term started. A source log that ends before such a
// term's cursor then counts as truncated, not as replaced.
func (lk *link) accepted(term uint64) bool {
	c, ok := lk.view.Claim()
	return ok && term <= c.AcceptedTerm
}

// acceptSource resumes the link with a source that was replaced on purpose, and records that in a new claim. Lanes whose topic
// has the same id resume, at the truncation point if the source lost records. The others stop as recreated.
func (cs *commands) acceptSource(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	step := model.OrderStep{Subject: cs.opt.Link, State: string(model.StateStopped) + ": " + string(model.ReasonSourceReplaced)}
	r := cs.source.replacement()
	if r == nil {
		step.State, step.Refused = "not stopped", "the link is not stopped as source_replaced"
		return []model.OrderStep{step}, nil
	}
	id, err := cs.src.ID(ctx)
	if err != nil {
		return nil, fmt.Errorf("reach cluster %s: %w", cs.src.Name(), err)
	}
	step.Does = fmt.Sprintf("goes on with cluster id %s as it is now: topics of the same id go on, where the source lost records their "+
		"copies stay on the target and are listed, and topics of another id wait for lockstep topics accept", id)
	if o.DryRun {
		return []model.OrderStep{step}, nil
	}
	if err := cs.claimSource(ctx, id, o); err != nil {
		step.Error = err.Error()
		return []model.OrderStep{step}, nil
	}
	step.Done = true
	cs.source.setReplaced(nil)
	cs.source.restartLanes()
	return []model.OrderStep{step}, nil
}

// claimSource stores a claim that names the source's current cluster id and the newest term.
func (cs *commands) claimSource(ctx context.Context, id string, o model.Order) error {
	held, ok := cs.view.Claim()
	if !ok || held.Owner != cs.opt.Owner {
		return errors.New("this instance no longer owns the link")
	}
	c := held
	c.ID = uuid.NewString()
	c.Prev = held.ID
	c.At = cs.now()
	c.Released = false
	c.SourceCluster = id
	c.AcceptedTerm = cs.terms.newest().N
	if err := cs.store.PutClaim(ctx, c); err != nil {
		return fmt.Errorf("claim the new source: %w", err)
	}
	if err := cs.view.Barrier(ctx); err != nil {
		return fmt.Errorf("read the claim back: %w", err)
	}
	if now, _ := cs.view.Claim(); now.ID != c.ID {
		return errors.New("another claim came first")
	}
	cs.log.Info("continuing with a replaced source", "source_id", id, "by", o.By, "reason", o.Reason)
	return nil
}

// restartLanes restarts the lanes that the replaced source had stopped. It removes those that were never offered, and only shown.
func (sg *sourceGuard) restartLanes() {
	var back []*lane
	sg.lanesMu.Lock()
	for id, l := range sg.lanes {
		switch stopped, offered := l.stoppedByReplacement(); {
		case stopped && offered:
			back = append(back, l)
		case stopped:
			delete(sg.lanes, id)
			sg.inOrder = nil
		}
	}
	sg.lanesMu.Unlock()
	sg.restart(model.ReasonSourceReplaced, back...)
}

func (l *lane) stoppedByReplacement() (stopped, offered bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.phase.stopped() && l.reason == model.ReasonSourceReplaced, l.control.tracksLeaders
}
