package failback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

var kindNouns = map[drift.Kind]string{drift.Config: "topic config", drift.ACL: "ACL", drift.Quota: "quota"}

// checkChanges adds findings for the changes on either cluster since the failover: topic configs, ACLs, quotas, and deleted
// topics and records. It also warns of pauses of the reverse link.
func (j *job) checkChanges(ctx context.Context, f *checks) {
	if j.reverseIsCopying() {
		return
	}
	if j.reverseState != nil {
		for _, p := range xslices.Filter(j.reverseState.View.Pauses(), func(p model.Pause) bool { return !p.Final }) {
			detail := strings.TrimSuffix(j.Back.Name+":"+p.Topic, ":") + " is paused, so its records will not reach " + j.Forth.Src.Name()
			f.Put(finding.ReversePaused.New(detail, p.Advice(j.Back.Name).Prefixed("after the failback: ")))
		}
	}
	f.Count(finding.ReverseSelectsMore, "topic", finding.Topics(j.observed.unexpected), "link "+j.Back.Name+" selects {count} that link "+j.Forth.Link.Name+" had stopped copying",
		model.Say("if they are still in use on "+j.Forth.Src.Name()+", first add them to topics.exclude of link "+j.Back.Name))
	all, err := j.handOver(ctx, true)
	f.unchecked(err)
	for _, h := range all {
		if h.readErr != nil {
			f.Put(j.unreadFinding(h))
		}
		byState := make(map[drift.State][]model.Subject)
		for _, i := range h.items {
			byState[i.State] = append(byState[i.State], changeOf(i))
		}
		j.checkChangesOf(h.kind, byState, f)
		if h.kind == drift.ACL && slices.ContainsFunc(h.items, func(i drift.Item) bool { return i.State == drift.Pending && i.Source == nil }) {
			f.recommend(ctx, j.Forth.Src, "the revoked ACLs still apply there", grants.Grant{Resource: grants.Cluster, Operation: grants.Alter, For: StepRelease})
		}
		if h.readErr == nil && len(byState[drift.Excluded]) == 0 && j.stopsSyncing(h.kind) {
			detail := fmt.Sprintf("link %s does not sync %ss, so changes on %s will not reach %s", j.Back.Name, kindNouns[h.kind], j.Forth.Dst.Name(), j.Forth.Src.Name())
			f.Put(finding.NotSynced.Of(string(h.kind)).New(detail, model.Say(j.syncRemedy(h.kind))))
		}
	}
	j.checkNewTopics(ctx, f)
	j.checkDeletedTopics(f)
	j.checkNeverMirrored(f)
	j.checkDeletedRecords(f)
	j.checkUndeletedOnNewSource(ctx, f)
}

// stopsSyncing reports whether the link syncs a kind and the reverse link does not.
func (j *job) stopsSyncing(kind drift.Kind) bool {
	forth, back := j.Forth.Link, j.Back
	return map[drift.Kind]bool{drift.Config: forth.Configs.Sync && !back.Configs.Sync, drift.ACL: forth.ACLs.Sync && !back.ACLs.Sync,
		drift.Quota: forth.Quotas.Sync && !back.Quotas.Sync}[kind]
}

func (j *job) syncRemedy(kind drift.Kind) string {
	switch {
	case j.stopsSyncing(kind):
		return fmt.Sprintf("set %s.sync: true on link %s", kind, j.Back.Name)
	case kind == drift.ACL:
		return "set acls.groups and groups.sync to true on link " + j.Back.Name
	}
	return "remove them from configs.exclude of link " + j.Back.Name
}

// changeOf returns an item as a change to the old source, whose value is i.Target. i.Source is the new source's; nil is unset.
func changeOf(i drift.Item) model.Subject {
	s, unset := model.Subject{Topic: i.DstTopic, Name: i.Name}, drift.Text("unset")
	if i.Kind == drift.Config {
		s = model.Subject{Topic: i.DstTopic, Config: i.Name}
	}
	switch {
	case i.State == drift.Unavailable:
		return model.OfTopic(i.DstTopic)
	case i.State == drift.Missing:
		s.Text = i.Name + ", through " + i.Why
	case i.Kind != drift.ACL:
		s.Text = fmt.Sprintf("%s: %s to %s", s.Label(), *cmp.Or(i.Target, unset), *cmp.Or(i.Source, unset))
	case i.Source == nil:
		s.Text = "remove " + i.Name
	default:
		s.Text = "add " + i.Name
	}
	return s
}

// checkChangesOf adds a finding for each state of the changes of one kind; see drift.Handover.
func (j *job) checkChangesOf(kind drift.Kind, byState map[drift.State][]model.Subject, f *checks) {
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	of, change := string(kind), kindNouns[kind]+" change"
	f.Count(finding.Changed.Of(of), change, byState[drift.Pending], oldSource+" gets {count} from "+newSource, nil)
	f.Count(finding.NotSynced.Of(of), change, byState[drift.Excluded], "link "+j.Back.Name+" does not sync {count} from "+newSource+" to "+oldSource, model.Say(j.syncRemedy(kind)))
	f.Count(finding.Kept.Of(of), change, byState[drift.Kept], oldSource+" keeps what another client set or removed there, and does not get {count} from "+newSource,
		model.Say("make them the same on both clusters before the failback"))
	f.Count(finding.ACLsCovered.Of(of), "ACL", byState[drift.Missing], "{count} removed on "+newSource+" will still apply on "+oldSource, model.Say("narrow or delete the broader ACL on "+oldSource))
	f.Count(finding.Unread.Of(of), "topic", byState[drift.Unavailable], "changes to the configs of {count} may not reach "+oldSource,
		model.Say("grant DESCRIBE_CONFIGS on them on both clusters before the failback"))
}

func (j *job) unreadFinding(h handoverResult) model.Finding {
	f := finding.Unread.Of(string(h.kind)).New(
		fmt.Sprintf("%ss that were changed or removed on %s may stay as they are on %s: %v", kindNouns[h.kind], j.Forth.Dst.Name(), j.Forth.Src.Name(), h.readErr), nil)
	if drift.Denied(h.readErr) {
		f.Remedy = "grant DESCRIBE and DESCRIBE_CONFIGS on both clusters before the failback"
	}
	return f
}

// Descriptions explains every kind of finding of a failback's plan.
func Descriptions() []model.Description { return finding.Failback.Descriptions() }
