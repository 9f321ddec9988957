package failback

import (
	"slices"

	"lockstep/internal/model"
)

// Descriptions explains every kind of finding of a failback's plan.
// The table of docs/failback.md is generated from it.
func Descriptions() []model.Description { return slices.Clone(descriptions) }

var descriptions = []model.Description{
	{Kinds: []string{"failback"}, Level: model.LevelUnsafe,
		Meaning: "A reason against the failback, or a note on what it does, such as a missing ACL or a topic that is created again. These share one kind.",
		Action:  "Apply the remedy in its text. A failback cannot be forced."},
	{Kinds: []string{"sinks_unchecked"}, Level: model.LevelWarning,
		Meaning: "The search for [Connect's sinks](groups.md#kafka-connect) could not read a topic, so these `connect-` groups may stay excluded.",
		Action:  "If one is a sink's, make its config topic readable first. Otherwise nothing is needed."},
	{Kinds: []string{"group_blocked"}, Level: model.LevelWarning,
		Meaning: "A group has members on the old source, so Kafka rejects its newer offsets, and the run would exit with 5.",
		Action:  "Stop those members. The run waits for the sessions of killed ones to time out."},
	{Kinds: []string{"grants_missing"}, Level: model.LevelWarning,
		Meaning: "Lockstep lacks an ACL to export the tail, to commit a group's offsets on the old source, or to delete revoked ACLs there.",
		Action:  "Grant it, best before the failback. `lockstep validate` prints the commands."},
	{Kinds: []string{"needs_unchecked"}, Level: model.LevelWarning,
		Meaning: "A cluster did not respond to one of the plan's checks, or responded with an error that may pass.",
		Action:  "Plan again. If the run stops at that step, resume it later."},
	{Kinds: []string{"acls_changed", "configs_changed", "quotas_changed"}, Level: model.LevelNote,
		Meaning: "The old source gets these changes, which were made on the new source since the failover.",
		Action:  "Read the list, above all for removed ACLs and shorter retention."},
	{Kinds: []string{"acls_kept", "configs_kept", "quotas_kept"}, Level: model.LevelWarning,
		Meaning: "The old source has its own value, usually set after the failover. It stays, and an ACL that you deleted there is not created again.",
		Action:  "Make it the same on both clusters before the failback."},
	{Kinds: []string{"acls_not_synced", "configs_not_synced", "quotas_not_synced"}, Level: model.LevelWarning,
		Meaning: "The reverse link does not sync it, so changes do not reach the old source.",
		Action:  "Give both links the same `acls`, `configs` and `quotas` keys."},
	{Kinds: []string{"acls_covered"}, Level: model.LevelWarning,
		Meaning: "The link had derived a removed ACL from a broader one, such as one on all topics, which still applies on the old source.",
		Action:  "Narrow or delete the broader ACL there."},
	{Kinds: []string{"acls_unread", "configs_unread", "quotas_unread"}, Level: model.LevelWarning,
		Meaning: "A cluster does not show them to Lockstep, so the reverse link does not take them over.",
		Action:  "Grant DESCRIBE and DESCRIBE_CONFIGS on both clusters before the failback."},
	{Kinds: []string{"topics_deleted"}, Level: model.LevelWarning,
		Meaning: "A topic was deleted on the new source. The old source keeps it, and the second failback mirrors it again.",
		Action:  "To retire it, delete it on the old source too."},
	{Kinds: []string{"topics_recreated"}, Level: model.LevelWarning,
		Meaning: "A topic was deleted on the new source and created again. While the former topic has records, the plan also says no.",
		Action:  "Delete the former topic on the old source, or empty all topics with `--tail rebuild`."},
	{Kinds: []string{"later_commits"}, Level: model.LevelWarning,
		Meaning: "A group has committed on the old source since the failover, and would read those records again.",
		Action:  "[Carry them over](failover.md#afterwards) first. After the failback that is not possible."},
	{Kinds: []string{"groups_deleted"}, Level: model.LevelWarning,
		Meaning: "A group's offsets were deleted on the new source, or have expired there. The old source keeps the former ones until the group commits again.",
		Action:  "If the group must not resume at them after the return, delete it on the old source too."},
	{Kinds: []string{"records_kept"}, Level: model.LevelNote,
		Meaning: "The new source has deleted records, by retention or DeleteRecords, that the old source still has.",
		Action:  "If they must go, delete them there too, or use `--tail rebuild`."},
	{Kinds: []string{"records_missed"}, Level: model.LevelWarning,
		Meaning: "The new source has already deleted records that were written since the failover. The reverse link records a [gap](lanes.md#gaps).",
		Action:  "With `on_gap: pause`, resume those lanes afterwards."},
	{Kinds: []string{"records_truncated"}, Level: model.LevelWarning,
		Meaning: "The new source has lost copied records from the end of a log, as in an unclean election. They are part of the tail.",
		Action:  "To give them back to the applications, use `--tail forward`."},
}
