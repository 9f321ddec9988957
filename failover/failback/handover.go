package failback

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
)

// handoverResult is the outcome of handing over one kind: topic configs, ACLs or quotas.
type handoverResult struct {
	kind  drift.Kind
	items []drift.Item
	// readErr is a cluster's permanent rejection of a request for this kind, which is then not handed over.
	readErr error
}

// handOver gives the reverse link ownership of the topic configs, ACLs and quotas that the forward link had synced. It can be
// repeated until the reverse link is released.
func (j *job) handOver(ctx context.Context, dryRun bool) (all []handoverResult, _ error) {
	h := j.handoverScope(dryRun)
	back := j.reverseState
	if back == nil {
		back = &State{}
	}
	for _, part := range j.Forth.Parts {
		var items []drift.Item
		var err error
		switch p := part.(type) {
		case *configs.Part:
			items, err = p.HandOver(ctx, h, back.Configs)
		case *acl.Part:
			items, err = p.HandOver(ctx, h, back.ACLs)
		case *quota.Part:
			items, err = p.HandOver(ctx, h, back.Quotas, j.throttledQuotas())
		default:
			continue
		}
		if err != nil && !permanentlyRejected(err) {
			return nil, fmt.Errorf("take over the %ss that link %s has synced: %w", kindNouns[part.Kind()], j.Forth.Link.Name, err)
		}
		all = append(all, handoverResult{part.Kind(), items, err})
	}
	return all, nil
}

// permanentlyRejected reports whether a retry cannot fix err. A run that failed on such an error could never release the reverse link.
func permanentlyRejected(err error) bool {
	broker, ok := errors.AsType[*kerr.Error](err)
	return ok && !broker.Retriable && !errors.Is(broker, kerr.SaslAuthenticationFailed) || drift.Denied(err) || drift.Unsupported(err)
}

// handoverScope lists the topics to hand over, and those that the old source has lost. Partition 0 stands for its topic.
func (j *job) handoverScope(dryRun bool) drift.Handover {
	h := drift.Handover{Forth: j.Forth.Link, Back: j.Back, Replaced: j.observed.oldSourceReplaced, DryRun: dryRun}
	for _, l := range j.reversedLanes() {
		if l.Partition != 0 {
			continue
		}
		if l.onOldSource {
			h.Topics = append(h.Topics, drift.Topic{Src: l.newPart.Topic, Dst: l.Topic, SrcID: l.newPart.ID, DstID: l.oldPart.ID})
		}
		if l.hasState && (!l.onOldSource || l.recreated) {
			h.Lost = append(h.Lost, l.Topic)
		}
	}
	return h
}

// applyHandover runs handOver for the release step. It returns a sentence for each kind that was skipped.
func (j *job) applyHandover(ctx context.Context) (skipped []string, _ error) {
	if j.reverseState.Configs == nil || j.reverseState.ACLs == nil || j.reverseState.Quotas == nil {
		return nil, nil
	}
	if j.reverseIsReleased() { // an interrupted run has released the link, which owns its journals now
		return nil, nil
	}
	all, err := j.handOver(ctx, false)
	for _, h := range all {
		if h.readErr != nil {
			skipped = append(skipped, j.unreadFinding(h).Detail)
		}
	}
	return skipped, err
}
