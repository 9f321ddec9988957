package failback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

var kindNouns = map[drift.Kind]string{drift.Config: "topic config", drift.ACL: "ACL", drift.Quota: "quota"}

// checkChanges adds findings for the changes on either cluster since the failover: topic configs, ACLs, quotas, and deleted
// topics and records. It also warns of pauses of the reverse link.
func (j *job) checkChanges(ctx context.Context, f *findings) {
	if j.reverseIsCopying() {
		return
	}
	if j.reverseState != nil {
		for _, p := range xslices.Filter(j.reverseState.View.Pauses(), func(p model.Pause) bool { return !p.Final }) {
			detail := strings.TrimSuffix(j.Back.Name+":"+p.Topic, ":") + " is paused, so its records will not reach " + j.Forth.Src.Name()
			f.others = append(f.others, finding.ReversePaused.New(detail, p.Advice(j.Back.Name).Prefixed("after the failback: ")))
		}
	}
	if topics := j.observed.unexpected; len(topics) > 0 {
		f.others = append(f.others, finding.ReverseSelectsMore.New(
			fmt.Sprintf("link %s selects %s that link %s had stopped copying", j.Back.Name, phrase.Count(len(topics), "topic"), j.Forth.Link.Name),
			model.Say("if they are still in use on "+j.Forth.Src.Name()+", first add them to topics.exclude of link "+j.Back.Name), topics...))
	}
	all, err := j.handOver(ctx, true)
	f.unchecked(err)
	for _, h := range all {
		if h.readErr != nil {
			f.others = append(f.others, j.unreadFinding(h))
		}
		byState := make(map[drift.State][]string)
		for _, i := range h.items {
			byState[i.State] = append(byState[i.State], describeChange(i))
		}
		for _, state := range []drift.State{drift.Pending, drift.Excluded, drift.Kept, drift.Missing, drift.Unavailable} {
			if len(byState[state]) > 0 {
				f.others = append(f.others, j.changeFinding(h.kind, state, byState[state]))
			}
		}
		if h.kind == drift.ACL && slices.ContainsFunc(h.items, func(i drift.Item) bool { return i.State == drift.Pending && i.Source == nil }) {
			f.recommend(ctx, j.Forth.Src, "the revoked ACLs still apply there", grants.Grant{Resource: grants.Cluster, Operation: grants.Alter, For: StepRelease})
		}
		if h.readErr == nil && len(byState[drift.Excluded]) == 0 && j.stopsSyncing(h.kind) {
			detail := fmt.Sprintf("link %s does not sync %ss, so changes on %s will not reach %s", j.Back.Name, kindNouns[h.kind], j.Forth.Dst.Name(), j.Forth.Src.Name())
			f.others = append(f.others, finding.NotSynced.Of(string(h.kind)).New(detail, model.Say(j.syncRemedy(h.kind))))
		}
	}
	f.others = slices.Concat(f.others, j.deletedTopics(), j.deletedRecords(), j.undeletedOnNewSource(ctx))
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

// describeChange describes an item as a change to the old source, whose value is i.Target. i.Source is the new source's; nil is unset.
func describeChange(i drift.Item) string {
	unset := drift.Text("unset")
	switch {
	case i.State == drift.Unavailable:
		return i.DstTopic
	case i.State == drift.Missing:
		return i.Name + ", through " + i.Why
	case i.Kind != drift.ACL:
		return fmt.Sprintf("%s: %s to %s", strings.TrimSpace(i.DstTopic+" "+i.Name), *cmp.Or(i.Target, unset), *cmp.Or(i.Source, unset))
	case i.Source == nil:
		return "remove " + i.Name
	}
	return "add " + i.Name
}

// changeFinding returns the finding for the items of one kind and state; see drift.Handover.
func (j *job) changeFinding(kind drift.Kind, state drift.State, items []string) model.Finding {
	oldSource := j.Forth.Src.Name()
	newSource := j.Forth.Dst.Name()
	changes := phrase.Count(len(items), kindNouns[kind]+" change")
	found := func(k finding.Kind, detail, remedy string) model.Finding {
		return k.Of(string(kind)).New(detail, model.Say(remedy), items...)
	}
	switch state {
	case drift.Pending:
		return found(finding.Changed, fmt.Sprintf("%s gets %s from %s", oldSource, changes, newSource), "")
	case drift.Excluded:
		return found(finding.NotSynced, fmt.Sprintf("link %s does not sync %s from %s to %s", j.Back.Name, changes, newSource, oldSource), j.syncRemedy(kind))
	case drift.Kept:
		return found(finding.Kept, fmt.Sprintf("%s keeps what another client set or removed there, and does not get %s from %s", oldSource, changes, newSource),
			"make them the same on both clusters before the failback")
	case drift.Missing:
		return found(finding.ACLsCovered, fmt.Sprintf("%s removed on %s will still apply on %s", phrase.Count(len(items), "ACL"), newSource, oldSource), "narrow or delete the broader ACL on "+oldSource)
	default:
		return found(finding.Unread, fmt.Sprintf("changes to the configs of %s may not reach %s", phrase.Count(len(items), "topic"), oldSource),
			"grant DESCRIBE_CONFIGS on them on both clusters before the failback")
	}
}

func (j *job) unreadFinding(h handoverResult) model.Finding {
	f := finding.Unread.Of(string(h.kind)).New(
		fmt.Sprintf("%ss that were changed or removed on %s may stay as they are on %s: %v", kindNouns[h.kind], j.Forth.Dst.Name(), j.Forth.Src.Name(), h.readErr), nil)
	if drift.Denied(h.readErr) {
		f.Remedy = "grant DESCRIBE and DESCRIBE_CONFIGS on both clusters before the failback"
	}
	return f
}

// withFindings lists a plan's blockers and notes as findings, adds others, and sets Safe. Each of others also becomes a note that
// names its first items, since a stored run keeps only the notes.
func withFindings(plan model.FailoverPlan, others []model.Finding) model.FailoverPlan {
	plan.Safe = "yes"
	if len(plan.Because) > 0 {
		plan.Safe = "no"
	}
	for _, text := range plan.Because {
		plan.Findings = append(plan.Findings, finding.OfFailback.New(text, nil))
	}
	for _, text := range plan.Notes {
		plan.Findings = append(plan.Findings, finding.OfFailback.At(model.LevelNote).New(text, nil))
	}
	plan.Findings = append(plan.Findings, others...)
	for _, f := range others {
		if len(f.Items) > 0 {
			f.Detail += " (" + phrase.List(f.Items) + ")"
		}
		plan.Notes = append(plan.Notes, f.String())
	}
	return plan
}

// Descriptions explains every kind of finding of a failback's plan.
func Descriptions() []model.Description { return finding.Failback.Descriptions() }
