package failover

import (
	"fmt"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// Reasons returns the sentences that the verdict has for the target's health.
func (h TargetHealth) Reasons(link, target string) []string {
	v := &verdict{Picture: Picture{Target: h}, link: link, index: make(map[string]int)}
	v.Link.Target = target
	v.checkTarget()
	return model.Texts(v.findings(), model.LevelUnsafe)
}

// checkTarget judges whether the target would accept a failover's writes now.
func (v *verdict) checkTarget() {
	again := v.command(model.CmdFailoverPlan).In("", " checks again")
	if err := v.Target.Err; err != nil {
		v.add(draft{kind: finding.TargetDown, text: fmt.Sprintf("target cluster %s does not respond: %v", v.Link.Target, err), remedy: model.Say("a failover needs it")}, "")
	}
	if v.Target.NoController {
		v.add(draft{kind: finding.NoController,
			remedy: again.Prefixed("brokers take 30 seconds to turn from a controller that hangs to the next one; if it lasts longer, restore the controller quorum; "),
			text:   fmt.Sprintf("target cluster %s has no active controller that its brokers reach, so a failover could not change its topic configs, ACLs or quotas", v.Link.Target)}, "")
	}
	nouns := map[PartitionRole]string{RoleMirror: "lane", RoleState: "state topic partition", RoleGroups: "group coordinator partition",
		RoleTransactions: "transaction coordinator partition"}
	v.leaderless = make(map[string]bool)
	for _, f := range v.Target.Faults {
		e := draft{kind: finding.BelowMinISR, key: string(f.Role) + f.Cause, noun: nouns[f.Role], text: "below min ISR on the target, with " + f.Cause,
			remedy: again.Prefixed("bring the brokers back in sync, or lower the topic's min.insync.replicas; ")}
		switch {
		case f.NoLeader && f.Role == RoleMirror:
			v.leaderless[f.Name] = true
			e.kind = finding.NoLeader
			e.text = unsealedText + ": " + f.Cause
			e.remedy = v.unsealedRemedy()
		case f.NoLeader:
			e.kind = finding.NoLeader
			e.text = "without a leader on the target: " + f.Cause
			e.remedy = again.Prefixed("start the target's broker; ")
		}
		v.add(e, f.Name)
	}
}

const unsealedText = "without a leader on the target, unsealed until there is one"

func (v *verdict) unsealedRemedy() model.Advice {
	return v.forceAdvice("start the target's broker; or ").And(model.CmdResumeRun.With(string(model.KindFailover), v.link).In(", and ", " seals it later"))
}
