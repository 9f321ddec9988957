package drill

import (
	"slices"

	"lockstep/internal/model"
)

// Descriptions explains every check of a drill, in their order.
// The table of docs/drill.md is generated from it.
func Descriptions() []model.Description { return slices.Clone(descriptions) }

var descriptions = []model.Description{
	{Kinds: []string{CheckPlan},
		Meaning: "Plans a failover. It is a warning if that would not be safe.",
		Action:  "Look up the reason among the [findings](failover.md#the-verdict)."},
	{Kinds: []string{CheckTranslation},
		Meaning: "Translates every group's committed offsets.",
		Action:  "`lockstep groups show` has the state of the named group. If no group was found, grant Lockstep DESCRIBE on the source's groups."},
	{Kinds: []string{CheckRecords},
		Meaning: "Compares the records around up to 200 of those offsets on both clusters.",
		Action:  "Revoke any other producer's access to the mirror, and run `lockstep lanes rebuild`. `lockstep verify` finds all differences."},
	{Kinds: []string{CheckGroups},
		Meaning: "Copies up to 10 groups to `lockstep-drill-ID-GROUP` on the target, and consumes with them.",
		Action:  "Check the target's group coordinators, and Lockstep's [ACLs](permissions.md) on those groups."},
	{Kinds: []string{CheckWrite},
		Meaning: "Creates the scratch topic `lockstep.drill.ID` on the target, writes to it with `acks=all`, and reads the records back.",
		Action:  "Check [the target's brokers](runbooks/target-down.md), and Lockstep's [ACLs](permissions.md) on that topic."},
	{Kinds: []string{CheckSeal},
		Meaning: "Seals the scratch topic, as a failover seals the mirrors.",
		Action:  "Grant the ACLs that `lockstep validate` prints. On a target [without a seal](platforms.md#without-a-seal) it stays a warning."},
	{Kinds: []string{CheckPromotion},
		Meaning: "Dry-runs the failover's changes to topic configs, ACLs and quotas.",
		Action:  "`lockstep topics diff` has [each difference and its remedy](topics.md#differences-between-the-clusters)."},
	{Kinds: []string{CheckRPO},
		Meaning: "Measures what would be lost now: the records that the target lacks, and how long they take to arrive.",
		Action:  "Find out [why lanes are behind](lag.md#why-a-lane-is-behind)."},
	{Kinds: []string{CheckRTO},
		Meaning: "Estimates the failover's duration, without hooks, application restarts or the wait of up to a second for nodes to stop.",
		Action:  "It uses the times of the checks above, so fix those first."},
	{Kinds: []string{CheckCleanup},
		Meaning: "Deletes the topic and the groups that the drill created.",
		Action:  "Grant Lockstep DELETE on them, or delete the listed names yourself. A later drill tries again."},
}
