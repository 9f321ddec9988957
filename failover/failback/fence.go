package failback

import (
	"context"
	"errors"
	"fmt"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/quota"
)

// fence adds ACLs that deny writes to the old source's topics, and checks that Lockstep itself can still write. If it cannot,
// only the ACLs that this step added are removed: an abort could not restore the others. The topics that had no such ACL are
// stored first, so that a resumed or aborted run knows which ACLs are its own.
func (j *job) fence(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	topics, err := failover.KeptOf[string](j.Forth.Journal, run.ID, keptFenced)
	if err == nil && topics == nil {
		if topics, err = acl.Unfenced(ctx, j.Forth.Fence, j.oldTopics()); err == nil {
			err = failover.KeepAll(ctx, j.hold, keptFenced, topics)
		}
	}
	if err != nil {
		return failover.Result{}, err
	}
	if err := acl.Fence(ctx, j.Forth.Fence, j.Forth.Src, topics); err != nil {
		return failover.Result{}, err
	}
	blocked, err := j.writeDeniedTopics(ctx)
	if err == nil && len(blocked) > 0 {
		err = errors.Join(fmt.Errorf("the deny ACL would block lockstep itself from writing to cluster %s, so this run adds none: make lockstep's user there a super user, "+
			"or stop the old clients yourself, abort, and start without --fence", j.Forth.Src.Name()), acl.Unfence(ctx, j.Forth.Fence, topics))
	}
	return failover.Result{Detail: phrase.Count(len(topics), "topic")}, err
}

// unfence removes the ACLs that this run's fence added.
func (j *job) unfence(ctx context.Context, run *model.FailoverRun) error {
	topics, err := failover.KeptOf[string](j.Forth.Journal, run.ID, keptFenced)
	if err != nil || len(topics) == 0 {
		return err
	}
	return acl.Unfence(ctx, j.Forth.Fence, topics)
}

// writeDeniedTopics returns the old source's topics that Lockstep may not write to and that have the ACL which denies writes
// to everyone. That ACL does not block a super user.
func (j *job) writeDeniedTopics(ctx context.Context) ([]string, error) {
	barred, err := acl.Barred(ctx, j.Forth.Src, j.oldTopics())
	if err != nil || len(barred) == 0 {
		return nil, err
	}
	return acl.Fenced(ctx, j.Forth.Fence, barred) // the other topics lack an allow ACL, which the reverse link reports
}

// throttledQuotas returns the quotas that the failover and the waves before it have throttled, with their earlier values.
func (j *job) throttledQuotas() []quota.Slowed {
	var all []quota.Slowed
	for _, f := range j.state.Failovers {
		all = append(all, j.Forth.Journal.Throttled(f.ID)...)
	}
	return quota.Original(all)
}

// restoreQuotas lifts a fence of quotas, which throttles Lockstep too.
func (j *job) restoreQuotas(ctx context.Context) error {
	if limits := j.throttledQuotas(); len(limits) > 0 {
		return quota.Unslow(ctx, j.Forth.Fence, limits)
	}
	return nil
}

// unblockWrites lets Lockstep write to the old source's topics: it deletes the deny ACLs that block it, and returns their topics.
func (j *job) unblockWrites(ctx context.Context) ([]string, error) {
	if err := j.restoreQuotas(ctx); err != nil { // an earlier release may have run the turn step
		return nil, err
	}
	blocked, err := j.writeDeniedTopics(ctx)
	if err != nil || len(blocked) == 0 {
		return nil, err
	}
	return blocked, acl.Unfence(ctx, j.Forth.Fence, blocked)
}
