package failback

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// BirthStop is the id of the initial stop that keeps a reverse link idle until its first failback.
const BirthStop = offsetsync.BirthStop

// Withhold writes the initial stop of a reverse link that has never had a stop, so that it copies nothing before a failback
// releases it. Nodes and failbacks may call it concurrently.
func Withhold(ctx context.Context, view *offsetsync.View, store *offsetsync.Store) error {
	if len(view.Stops()) > 0 {
		return nil
	}
	return store.PutStop(ctx, offsetsync.Stop{ID: BirthStop, By: "lockstep", Reason: "it is the way back of a link that was not failed over", At: time.Now().UTC()})
}

// markReversed makes links in the opposite direction stop translating offsets through the failed-over link's map. That map
// ends at the failover, and the reverse link commits the same offsets from now on.
func (j *job) markReversed(ctx context.Context) error {
	stop := j.failover().Stop
	if !j.Forth.Link.Renames() || stop.ID == "" || stop.Reversed {
		return nil
	}
	stop.Reversed = true
	if err := j.Forth.Store.PutStop(ctx, stop); err != nil {
		return fmt.Errorf("store that link %s is reversed: %w", j.Forth.Link.Name, err)
	}
	return nil
}

// release lets the reverse link copy: it unblocks writes to the old source, hands over configs, ACLs and quotas, and lifts
// that link's stops. The forward link stays stopped.
func (j *job) release(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.openReverseState(ctx); err != nil {
		return failover.Result{}, err
	}
	unblocked, err := j.unblockWrites(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	if err := j.claim(ctx, run); err != nil {
		return failover.Result{}, err
	}
	details, err := j.applyHandover(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	run.Warn(strings.Join(details, "; "))
	// Always lift the initial stop: a node that is starting may be writing it right now.
	for _, s := range append(j.reverseState.View.Stops(), offsetsync.Stop{ID: BirthStop}) {
		if s.Lifted {
			continue
		}
		if err := j.reverseState.Store.PutStop(ctx, offsetsync.Stop{ID: s.ID, At: time.Now().UTC(), Lifted: true}); err != nil {
			return failover.Result{}, fmt.Errorf("release link %s: %w", j.Back.Name, err)
		}
	}
	if len(unblocked) > 0 {
		details = append(details, fmt.Sprintf("the ACL that denied writes to %s was removed, because it would block lockstep too", phrase.Count(len(unblocked), "topic")))
	}
	return failover.Result{Detail: strings.Join(details, "; ")}, j.reverseState.View.Barrier(ctx)
}

// claim stores the ids of the reverse link's clusters, either of which may have been rebuilt since that link last copied. With
// a claim stored, topics that appear on its source later are copied from the start. A claim also names the link's owner, so it
// is released at once, for a node to take.
func (j *job) claim(ctx context.Context, run *model.FailoverRun) error {
	src, err := j.Forth.Dst.ID(ctx)
	if err != nil {
		return err
	}
	dst, err := j.Forth.Src.ID(ctx)
	if err != nil {
		return err
	}
	owner := offsetsync.FailbackOwner + run.ID
	c, ok := j.reverseState.View.Claim()
	if !ok || c.SourceCluster != src || c.TargetCluster != dst {
		c = offsetsync.Claim{ID: uuid.NewString(), Prev: c.ID, AcceptedTerm: c.AcceptedTerm, Owner: owner, Link: j.Back.Name, SourceCluster: src, TargetCluster: dst, At: time.Now().UTC()}
		if err := j.reverseState.Store.PutClaim(ctx, c); err != nil {
			return fmt.Errorf("claim link %s: %w", j.Back.Name, err)
		}
	}
	if c.Owner != owner || c.Released {
		return nil
	}
	c.Released = true // also the claim of an attempt that was interrupted here
	return j.reverseState.Store.PutClaim(ctx, c)
}
