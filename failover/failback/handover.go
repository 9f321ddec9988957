package failback

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
)

// handed is what a handover found of one kind.
type handed struct {
	kind  drift.Kind
	items []drift.Item
	// unread says why a cluster does not show this kind. Nothing of it is handed over then.
	unread error
}

// handOver gives the reverse link the topic configs, ACLs and quotas that the link had synced. It can be repeated until that link
// is released.
func (j *job) handOver(ctx context.Context, dryRun bool) (all []handed, _ error) {
	h, back := j.handover(dryRun), j.back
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
			items, err = p.HandOver(ctx, h, back.Quotas, j.Forth.Journal.Throttled(j.p.run))
		default:
			continue
		}
		if err != nil && !rejected(err) {
			return nil, fmt.Errorf("take over the %ss that link %s has synced: %w", nouns[part.Kind()], j.Forth.Link.Name, err)
		}
		all = append(all, handed{part.Kind(), items, err})
	}
	return all, nil
}

// rejected reports whether a cluster has rejected a request for good. A run that failed on that could never release the reverse link.
func rejected(err error) bool {
	broker, ok := errors.AsType[*kerr.Error](err)
	return ok && !broker.Retriable && !errors.Is(broker, kerr.SaslAuthenticationFailed) || drift.Denied(err) || drift.Unsupported(err)
}

func (j *job) handover(dryRun bool) drift.Handover {
	h := drift.Handover{Forth: j.Forth.Link, Back: j.Back, Replaced: j.p.other, DryRun: dryRun}
	for _, l := range j.turning() {
		if l.Partition != 0 {
			continue
		}
		if l.there {
			h.Topics = append(h.Topics, drift.Topic{Src: l.now.Topic, Dst: l.Topic, SrcID: l.now.ID, DstID: l.old.ID})
		}
		if l.found && (!l.there || l.remade) {
			h.Lost = append(h.Lost, l.Topic)
		}
	}
	return h
}

// takeOver is the handover of a run. It returns what could not be handed over, as sentences.
func (j *job) takeOver(ctx context.Context) (skipped []string, _ error) {
	if j.back.Configs == nil || j.back.ACLs == nil || j.back.Quotas == nil {
		return nil, nil
	}
	if !slices.ContainsFunc(j.back.View.Stops(), inForce) { // an interrupted run has released the link, which owns its journals now
		return nil, nil
	}
	all, err := j.handOver(ctx, false)
	for _, h := range all {
		if h.unread != nil {
			skipped = append(skipped, j.unread(h).Detail)
		}
	}
	return skipped, err
}
