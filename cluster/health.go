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

// Hash tells views apart. Members that carried out the same commands have the same one.
func (v *View) Hash() string {
	sum := sha256.New()
	_ = writeView(sum, v) // a hash takes every byte
	return hex.EncodeToString(sum.Sum(nil))
}

// recentViews are the newest views, so that members can compare one of them while they go on.
type recentViews struct {
	ring [64]*View
	next int
}

func (r *recentViews) add(v *View) {
	r.ring[r.next] = v
	r.next = (r.next + 1) % len(r.ring)
}

// at returns the view of an index, nil when it is not known any more.
func (r *recentViews) at(index uint64) *View {
	for _, v := range r.ring {
		if v != nil && v.Index == index {
			return v
		}
	}
	return nil
}

// waitForIndex waits until the view has come to an index, and returns the one of that index; nil when it went by long ago, or
// never was.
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

// viewRef names a view by the index of the entry that made it.
type viewRef struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash,omitempty"` // "" when it is not known any more
}

// hashOf answers the leader, who compares.
func (n *Node) hashOf(ctx context.Context, ref viewRef) (viewRef, error) {
	v, err := n.fsm.waitForIndex(ctx, ref.Index)
	if err != nil || v == nil {
		return viewRef{Index: ref.Index}, err
	}
	return viewRef{ref.Index, v.Hash()}, nil
}

// divergence is what a leader found out about the members' views.
type divergence struct {
	mu       sync.Mutex        // guards diverged
	diverged map[string]uint64 // members whose view is another one, and as of which index
}

// Diverged names the members whose view is another one than the leader's, as the leader found last. It is never right: those
// nodes have to be stopped and joined anew with an empty data folder. Only the leader knows.
func (n *Node) Diverged() []string {
	n.divergence.mu.Lock()
	defer n.divergence.mu.Unlock()
	return slices.Sorted(maps.Keys(n.divergence.diverged))
}

// compareViews compares the members' views with the leader's, again and again, until ctx ends.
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

// compareWith asks one member. One that does not answer, or is past that view, is asked again next time.
func (n *Node) compareWith(ctx context.Context, id string, mine viewRef) {
	var theirs viewRef
	if err := n.rpc.call(ctx, id, pathHash, viewRef{Index: mine.Index}, &theirs); err != nil || theirs.Hash == "" {
		n.log.Debug("a member's view could not be compared", "member", id, "index", mine.Index, "error", err)
		return
	}
	same := theirs.Hash == mine.Hash
	switch was := n.divergence.record(id, mine.Index, same); {
	case !same:
		n.log.Error("DIVERGED: a member's view of the cluster differs from the leader's; stop it, move its data directory away and start it again",
			"member", id, "index", mine.Index, "leader_hash", mine.Hash, "member_hash", theirs.Hash)
	case was:
		n.log.Info("a member's view of the cluster matches the leader's again", "member", id, "index", mine.Index)
	}
}

// record keeps what was found, and returns whether the member's view was another one before.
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
