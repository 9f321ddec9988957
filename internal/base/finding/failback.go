package finding

// Inexact is the reason of a failback's finding that its --tail doubles transactions.
const Inexact = "inexact"

// The findings of a failback's plan.
var (
	OfFailback = Failback.add(Kind{Name: "failback", Level: unsafe, Runbook: "failback",
		Meaning: "A reason against the failback, or a note on what it does, such as a missing ACL or a topic that is created again. These share one kind.",
		Action:  "Apply the remedy in its text. A failback cannot be forced."})
	SinksUnchecked = Failback.add(Kind{Name: "sinks_unchecked", Level: warning,
		Meaning: "The search for [Connect's sinks](groups.md#kafka-connect) could not read a topic, so these `connect-` groups may stay excluded.",
		Action:  "If one is a sink's, make its config topic readable first. Otherwise nothing is needed."})
	GroupBlockedAtFailback = Failback.add(Kind{Name: "group_blocked", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the old source, so Kafka rejects its newer offsets, and the run would exit with 5.",
		Action:  "Stop those members. The run waits for the sessions of killed ones to time out."})
	GroupOnOldSource = Failback.add(Kind{Name: "group_on_source", Level: warning, Runbook: "failback#before-you-start",
		Meaning: "A group has members on the old source. They would read what the reverse link copies there, so each record would be processed on both clusters.",
		Action:  "Stop those members."})
	TransactionOpenAtFailback = Failback.add(Kind{Name: "transaction_open", Level: warning, Runbook: "failback#open-transactions",
		Meaning: "A transaction is open on the old source. The run waits for it, or stops if it hangs.",
		Action:  "Wait for its timeout. If it hangs, [save its records and abort it](failback.md#open-transactions)."})
	SplitBrainAtFailback = Failback.add(Kind{Name: "split_brain", Level: warning, Runbook: "failover#afterwards",
		Meaning: "A producer has written to the old source since the failover. Its records are part of the tail.",
		Action:  "Stop it, or the run waits for it until its timeout."})
	EarlierRecords = Failback.add(Kind{Name: "earlier_records", Level: warning, Runbook: "lanes#differences",
		Meaning: "Records from before the failover are on one cluster only. Another producer wrote them to the standby, or `--tail rebuild` deletes them. The run exports them.",
		Action:  "Keep the export. To get them to both clusters, produce them again."})
	ReversePaused = Failback.add(Kind{Name: "reverse_paused", Level: warning, Runbook: "lanes#pauses",
		Meaning: "The reverse link, or a topic of it, is still paused from when it last copied.",
		Action:  "[Resume it](lanes.md#pauses) after the failback."})
	ReverseSelectsMore = Failback.add(Kind{Name: "reverse_selects_more", Level: warning, Runbook: "failback#excluded-topics",
		Meaning: "The reverse link selects a topic that the link had stopped copying, and that may still be in use on the old source.",
		Action:  "Add it to the reverse link's `topics.exclude` before the failback."})
	GrantsMissing = Failback.add(Kind{Name: "grants_missing", Level: warning,
		Meaning: "Lockstep lacks an ACL to export the tail, to commit a group's offsets on the old source, or to delete revoked ACLs there.",
		Action:  "Grant it, best before the failback. `lockstep validate` prints the commands."})
	NeedsUnchecked = Failback.add(Kind{Name: "needs_unchecked", Level: warning,
		Meaning: "A cluster did not respond to one of the plan's checks, or responded with an error that may pass.",
		Action:  "Plan again. If the run stops at that step, resume it later."})
	Changed = Failback.add(Kind{Name: "acls_changed", Level: note,
		Meaning: "The old source gets these changes, which were made on the new source since the failover.",
		Action:  "Read the list, above all for removed ACLs and shorter retention."}, "configs_changed", "quotas_changed")
	Kept = Failback.add(Kind{Name: "acls_kept", Level: warning,
		Meaning: "The old source has its own value, usually set after the failover. It stays, and an ACL that you deleted there is not created again.",
		Action:  "Make it the same on both clusters before the failback."}, "configs_kept", "quotas_kept")
	NotSynced = Failback.add(Kind{Name: "acls_not_synced", Level: warning,
		Meaning: "The reverse link does not sync it, so changes do not reach the old source.",
		Action:  "Give both links the same `acls`, `configs` and `quotas` keys."}, "configs_not_synced", "quotas_not_synced")
	ACLsCovered = Failback.add(Kind{Name: "acls_covered", Level: warning,
		Meaning: "The link had derived a removed ACL from a broader one, such as one on all topics, which still applies on the old source.",
		Action:  "Narrow or delete the broader ACL there."})
	Unread = Failback.add(Kind{Name: "acls_unread", Level: warning,
		Meaning: "A cluster does not show them to Lockstep, so the reverse link does not take them over.",
		Action:  "Grant DESCRIBE and DESCRIBE_CONFIGS on both clusters before the failback."}, "configs_unread", "quotas_unread")
	TopicsDeleted = Failback.add(Kind{Name: "topics_deleted", Level: warning,
		Meaning: "A topic was deleted on the new source. The old source keeps it, and the second failback mirrors it again.",
		Action:  "To retire it, delete it on the old source too. If the mirror was lost before the failover, that is the only copy."})
	TailDeleted = Failback.add(Kind{Name: "tail_deleted", Level: warning,
		Meaning: "The old source no longer has all of the tail, as after retention. Those records are on neither cluster.",
		Action:  "Note the offsets in `lockstep failover status -o json` before the failback, and look for the records in an [archive](archive.md)."})
	TopicsRecreated = Failback.add(Kind{Name: "topics_recreated", Level: warning,
		Meaning: "A topic was deleted on the new source and created again. While the former topic has records, the plan also says no.",
		Action:  "Delete the former topic on the old source, or empty all topics with `--tail rebuild`."})
	LaterCommitsAtFailback = Failback.add(Kind{Name: "later_commits", Level: warning, Runbook: "failover#afterwards",
		Meaning: "A group has committed on the old source since the failover, and would read those records again.",
		Action:  "[Carry them over](failover.md#afterwards) first. After the failback that is not possible."})
	GroupsDeleted = Failback.add(Kind{Name: "groups_deleted", Level: warning,
		Meaning: "A group's offsets were deleted on the new source, or have expired there. The old source keeps the former ones until the group commits again.",
		Action:  "If the group must not resume at them after the return, delete it on the old source too."})
	RecordsKept = Failback.add(Kind{Name: "records_kept", Level: note,
		Meaning: "The new source has deleted records, by retention or DeleteRecords, that the old source still has.",
		Action:  "If they must go, delete them there too, or use `--tail rebuild`."})
	RecordsMissed = Failback.add(Kind{Name: "records_missed", Level: warning,
		Meaning: "The new source has already deleted records that were written since the failover. The reverse link records a [gap](lanes.md#gaps).",
		Action:  "With `on_gap: pause`, resume those lanes afterwards."})
	RecordsTruncated = Failback.add(Kind{Name: "records_truncated", Level: warning,
		Meaning: "The new source has lost copied records from the end of a log, as in an unclean election. They are part of the tail.",
		Action:  "To give them back to the applications, use `--tail forward`."})
	RecordsUndeleted = Failback.add(Kind{Name: "records_undeleted", Level: warning, Runbook: "findings#failback",
		Meaning: "A crashed broker serves records again that a rebuild or a discard had deleted.",
		Action:  "Delete them first, with `kafka-delete-records.sh`."})
	ReverseMapsOffsets = Failback.add(Kind{Name: "reverse_maps_offsets", Level: warning, Runbook: "failback#links-that-preserve-offsets",
		Meaning: "The link [preserves offsets](same-offsets.md) and its reverse link does not.",
		Action:  "Set `offsets: preserve` in the reverse link before the failback."})
	OffsetsWillDiffer = Failback.add(Kind{Name: "offsets_will_differ", Level: warning, Runbook: "failback#links-that-preserve-offsets",
		Meaning: "The old source's log does not end where the reverse link starts, as with a tail beyond the reserve, `--tail rebuild` or an earlier shift. With `--topics`, the restored records get new offsets.",
		Action:  "Before the applications return, [make the topics equal](same-offsets.md), or translate the offsets that are stored outside Kafka."})
)
