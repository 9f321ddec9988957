package model

import (
	"slices"
	"strings"
)

// Command is a line for a shell. Action is set if an order does the same.
type Command struct {
	Line   string      `json:",omitempty"`
	Action *StepAction `json:",omitempty"`
}

// Orders reports whether the command is an order of that kind.
func (c Command) Orders(kind OrderKind) bool { return c.Action != nil && c.Action.Kind == kind }

// Usage is a command of Lockstep, with a placeholder in capitals for each argument.
type Usage struct {
	words  []string
	action StepAction
}

// The commands that remedies name. Those with a label are buttons in the console.
var (
	CmdRetry           = button("lanes retry LANE", "Retry", Order{Kind: OrderRetry})
	CmdRetryAll        = button("lanes retry --link LINK --all", "Retry all", Order{Kind: OrderRetry, All: true})
	CmdRebuild         = button("lanes rebuild LANE", "Rebuild", Order{Kind: OrderRebuild})
	CmdRebuildAll      = button("lanes rebuild --link LINK --all", "Rebuild all", Order{Kind: OrderRebuild, All: true})
	CmdSkip            = button("lanes skip LANE --to OFFSET", "Skip", Order{Kind: OrderSkip})
	CmdAcceptTopic     = button("topics accept LINK:TOPIC", "Accept new topic", Order{Kind: OrderAccept})
	CmdAdopt           = button("topics adopt LINK:TOPIC", "Adopt and append", Order{Kind: OrderAdopt})
	CmdAdoptAll        = button("topics adopt LINK:TOPIC --from earliest", "Adopt and append all", Order{Kind: OrderAdopt, From: "earliest"})
	CmdAdoptMatch      = button("topics adopt LINK:TOPIC --match", "Adopt and match", Order{Kind: OrderAdopt, Match: true})
	CmdResumeTopic     = button("topics resume LINK:TOPIC", "Resume topic", Order{Kind: OrderResume})
	CmdSyncTopic       = button("topics sync LINK:TOPIC", "Sync topic", Order{Kind: OrderSync})
	CmdAcceptShift     = button("topics acknowledge LINK:TOPIC", "Acknowledge shift", Order{Kind: OrderAcknowledge})
	CmdResumeLink      = button("links resume LINK", "Resume link", Order{Kind: OrderResume})
	CmdAcceptSource    = button("links accept LINK", "Accept new source", Order{Kind: OrderAccept})
	CmdRun             = usage("run")
	CmdRunAdopt        = usage("run --adopt")
	CmdTakeOver        = usage("run --take-over")
	CmdStatus          = usage("status")
	CmdMembers         = usage("cluster members")
	CmdValidate        = usage("validate")
	CmdGaps            = usage("gaps LINK")
	CmdRefresh         = usage("links refresh LINK")
	CmdRefreshTopic    = usage("links refresh LINK --topics TOPIC")
	CmdShowLane        = usage("lanes show LANE")
	CmdListLanes       = usage("lanes list --link LINK")
	CmdLanesInState    = usage("lanes list --link LINK --state STATE")
	CmdListTopics      = usage("topics list LINK")
	CmdDiff            = usage("topics diff LINK")
	CmdRepair          = usage("topics repair LINK")
	CmdTrim            = usage("topics sync LINK:TOPIC --trim")
	CmdSync            = usage("topics sync LINK --kinds KIND")
	CmdSyncRemovals    = usage("topics sync LINK --kinds KIND --confirm N")
	CmdAcceptGroup     = usage("groups accept GROUP --link LINK")
	CmdShowGroup       = usage("groups show GROUP --link LINK")
	CmdGroupsInState   = usage("groups list --link LINK --state STATE")
	CmdGroupLag        = usage("lag --groups --link LINK")
	CmdResetOffset     = usage("offsets reset --link LINK GROUP_FLAG --topic TOPIC:PARTITION --to-offset OFFSET")
	CmdVerify          = usage("verify LINK")
	CmdAcknowledge     = usage("verify LINK TOPICS_FLAG --acknowledge --reason TEXT")
	CmdTestRules       = usage("rules test LINK")
	CmdShowDrill       = usage("drill show LINK ID")
	CmdFailoverPlan    = usage("failover plan LINK OPTIONS")
	CmdFailover        = usage("failover run LINK OPTIONS")
	CmdForce           = usage("failover run LINK OPTIONS --force")
	CmdHoldSuspects    = usage("failover run LINK OPTIONS --suspect hold")
	CmdRepairGroups    = usage("groups repair GROUP --link LINK")
	CmdCarry           = usage("failover carry LINK")
	CmdDiscard         = usage("failover discard LINK")
	CmdResumeRun       = usage("RUN resume LINK")
	CmdFailbackPlan    = usage("failback plan LINK")
	CmdRestorePlan     = usage("failback plan LINK --topics TOPIC")
	CmdFailback        = usage("failback run LINK")
	CmdFailbackRebuild = usage("failback run LINK --tail rebuild")
	CmdExportGaps      = usage("gaps LINK --export FILE")
)

// Usages has all of the above, and does not change after they are declared.
var Usages []Usage

func usage(line string) Usage { return button(line, "", Order{}) }

func button(line, label string, o Order) Usage {
	u := Usage{strings.Fields(line), StepAction{Kind: o.Kind, Label: label, NeedsOffset: o.Kind == OrderSkip, Order: o}}
	Usages = append(Usages, u)
	return u
}

// With fills the placeholders in order, and leaves the rest to the operator. The arguments must be quoted for a shell; "" is none.
func (u Usage) With(args ...string) Command {
	line := []string{"lockstep"}
	for _, word := range u.words {
		if len(args) > 0 && word[0] >= 'A' && word[0] <= 'Z' {
			word, args = args[0], args[1:]
		}
		if word != "" {
			line = append(line, word)
		}
	}
	return Command{Line: strings.Join(line, " ")}
}

// On is With for a command whose first argument is a lane, its topic or its link. The result has the button, if there is one.
func (u Usage) On(l Lane, args ...string) Command {
	subject := l.Link
	switch {
	case slices.Contains(u.words, "LANE"):
		subject = l.String()
		u.action.Order.Lanes = []LaneRef{{Topic: l.Topic, Partition: l.Partition}}
	case slices.Contains(u.words, "LINK:TOPIC"):
		subject = l.Link + ":" + l.Topic
		u.action.Order.Topics = []string{l.Topic}
	}
	c := u.With(append([]string{subject}, args...)...)
	if u.action.Label != "" {
		c.Action = &u.action
	}
	return c
}
