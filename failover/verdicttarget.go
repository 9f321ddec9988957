package failover

import (
	"fmt"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// Reasons returns the sentences that the verdict has for the target's health.
func (h TargetHealth) Reasons(link, target string) []string {
	v := &verdict{Picture: Picture{Target: h}, link: link}
	v.Link.Target = target
	v.checkTargetResponds()
	v.checkTarget()
	return model.Texts(v.Findings(), model.LevelUnsafe)
}

func (v *verdict) checkTargetResponds() {
	if err := v.Target.Err; err != nil {
		v.Put(finding.TargetDown.New(fmt.Sprintf("target cluster %s does not respond: %v", v.Link.Target, err), model.Say("a failover needs it")))
	}
}

// checkTarget judges whether the target would accept a failover's writes now.
func (v *verdict) checkTarget() {
	again := v.command(model.CmdFailoverPlan).In("", " checks again")
	if v.Target.NoController {
		v.Add(finding.Draft{Kind: finding.NoController,
			Remedy: again.Prefixed("brokers take 30 seconds to turn from a controller that hangs to the next one; if it lasts longer, restore the controller quorum; "),
			Text:   fmt.Sprintf("target cluster %s has no active controller that its brokers reach, so a failover could not change its topic configs, ACLs or quotas", v.Link.Target)})
	}
	nouns := map[PartitionRole]string{RoleMirror: "lane", RoleState: "state topic partition", RoleGroups: "group coordinator partition",
		RoleTransactions: "transaction coordinator partition"}
	v.leaderless = make(map[string]bool)
	for _, f := range v.Target.Faults {
		e := finding.Draft{Kind: finding.BelowMinISR.For(string(f.Role)), Key: f.Cause, Noun: nouns[f.Role], Text: "below min ISR on the target, with " + f.Cause,
			Remedy: again.Prefixed("bring the brokers back in sync, or lower the topic's min.insync.replicas; ")}
		switch {
		case f.NoLeader && f.Role == RoleMirror:
			v.leaderless[f.Name] = true
			e.Kind = finding.NoLeader.For(string(f.Role))
			e.Text = unsealedText + ": " + f.Cause
			e.Remedy = v.unsealedRemedy()
		case f.NoLeader:
			e.Kind = finding.NoLeader.For(string(f.Role))
			e.Text = "without a leader on the target: " + f.Cause
			e.Remedy = again.Prefixed("start the target's broker; ")
		}
		v.Add(e, v.Target.subject(f))
	}
}

const unsealedText = "without a leader on the target, unsealed until there is one"

func (v *verdict) unsealedRemedy() model.Advice {
	return v.forceAdvice("start the target's broker; or ").And(model.CmdResumeRun.With(string(model.KindFailover), v.link).In(", and ", " seals it later"))
}
