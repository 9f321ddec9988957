package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"sync"

	"lockstep/internal/base/pause"
)

// Hash returns the view's SHA-256. Members that have applied the same commands have the same hash.
func (v *View) Hash() string {
	sum := sha256.New()
	_ = writeView(sum, v) // writing to a hash cannot fail
	return hex.EncodeToString(sum.Sum(nil))
}

// recentViews retains the latest views, so that members can compare the one at a given index while they apply more entries.
type recentViews struct {
	ring [64]*View
	next int
}

func (r *recentViews) add(v *View) {
	r.ring[r.next] = v
	r.next = (r.next + 1) % len(r.ring)
}

// at returns the view with that index, or nil if it is not retained.
func (r *recentViews) at(index uint64) *View {
	for _, v := range r.ring {
		if v != nil && v.Index == index {
			return v
		}
	}
	return nil
}

// waitForIndex waits until the view has reached index, and returns the view with exactly that index. That is nil if it is no
// longer retained or never existed.
func (f *fsm) waitForIndex(ctx context.Context, index uint64) (*View, error) {
	for {
		v, changed := f.View()
		if v.Index >= index {
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.recent.at(index), nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// viewRef identifies a view by its Raft index, in RPCs.
type viewRef struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash,omitempty"` // set by hashOf, unless the view is no longer retained
}

// hashOf handles the leader's request for the hash of a view.
func (n *Node) hashOf(ctx context.Context, ref viewRef) (viewRef, error) {
	v, err := n.fsm.waitForIndex(ctx, ref.Index)
	if err != nil || v == nil {
		return viewRef{Index: ref.Index}, err
	}
	return viewRef{ref.Index, v.Hash()}, nil
}

// divergence holds the results of the leader's comparisons of views.
type divergence struct {
	mu       sync.Mutex        // guards diverged
	diverged map[string]uint64 // by member, the index at which its view last differed
}

// Diverged returns the members whose view differed from the leader's at the last comparison. That should never happen: such a
// node must be stopped, and rejoin with an empty data directory. The result is empty on followers.
func (n *Node) Diverged() []string {
	n.divergence.mu.Lock()
	defer n.divergence.mu.Unlock()
	return slices.Sorted(maps.Keys(n.divergence.diverged))
}

// compareViews is the leader task that periodically compares each member's view with the leader's.
func (n *Node) compareViews(ctx context.Context) error {
	defer n.divergence.reset()
	for pause.For(ctx, n.o.Timing.Compare) {
		v, _ := n.fsm.View()
		mine := viewRef{v.Index, v.Hash()}
		for _, id := range v.sortedMembers() {
			if id != n.o.Member.ID {
				n.compareWith(ctx, id, mine)
			}
		}
	}
	return ctx.Err()
}

// compareWith compares one member's view. It skips a member that does not respond or no longer retains that view.
func (n *Node) compareWith(ctx context.Context, id string, mine viewRef) {
	var theirs viewRef
	if err := n.rpc.call(ctx, id, pathHash, viewRef{Index: mine.Index}, &theirs); err != nil || theirs.Hash == "" {
		n.log.Debug("a member's view could not be compared", "member", id, "index", mine.Index, "error", err)
		return
	}
	same := theirs.Hash == mine.Hash
	hadDiverged := n.divergence.record(id, mine.Index, same)
	switch {
	case !same:
		n.log.Error("DIVERGED: a member's view of the cluster differs from the leader's; stop it, move its data directory away and start it again",
			"member", id, "index", mine.Index, "leader_hash", mine.Hash, "member_hash", theirs.Hash)
	case hadDiverged:
		n.log.Info("a member's view of the cluster matches the leader's again", "member", id, "index", mine.Index)
	}
}

// record stores a comparison's result, and returns whether the member had diverged before.
func (a *divergence) record(id string, index uint64, same bool) (was bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, was = a.diverged[id]
	if same {
		delete(a.diverged, id)
		return was
	}
	if a.diverged == nil {
		a.diverged = make(map[string]uint64)
	}
	a.diverged[id] = index
	return was
}

func (a *divergence) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.diverged)
}
