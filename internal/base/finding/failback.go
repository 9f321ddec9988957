package finding

// Inexact is the reason of a failback's finding that its --tail doubles transactions.
const Inexact = "inexact"

// The findings of a failback's plan.
var (
	OfFailback = Failback.add(Kind{Name: "failback", Level: unsafe, Runbook: "failback",
		Meaning: "Every reason against a failback has this kind, such as a missing ACL. So do the notes on what the run will do, such as creating a topic again.",
		Action:  "Apply the remedy that the finding prints. A failback cannot be forced."})
	SinksUnchecked = Failback.add(Kind{Name: "sinks_unchecked", Level: warning,
		Meaning: "Lockstep could not read a topic while it searched for [Connect's sinks](groups.md#kafka-connect). The reverse link may therefore not sync the named `connect-` groups.",
		Action:  "If one of the groups belongs to a sink, let Lockstep read Connect's config topic before the failback. Otherwise do nothing."})
	GroupBlockedAtFailback = Failback.add(Kind{Name: "group_blocked", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the old source, so Kafka rejects Lockstep's commits of its newer offsets there. The run would finish everything else, and exit with 5.",
		Action:  "Stop those members. If you kill them, the run waits for their sessions to time out."})
	GroupOnOldSource = Failback.add(Kind{Name: "group_on_source", Level: warning, Runbook: "failback#before-you-start",
		Meaning: "A group has members on the old source. They would read what the reverse link copies there, so each record would be processed on both clusters.",
		Action:  "Stop those members."})
	TransactionOpenAtFailback = Failback.add(Kind{Name: "transaction_open", Level: warning, Runbook: "failback#open-transactions",
		Meaning: "A transaction is open on the old source. The run waits for the transaction to end, and stops if it hangs.",
		Action:  "Wait for the transaction's timeout. If it hangs, [save its records and abort it](failback.md#open-transactions)."})
	SplitBrainAtFailback = Failback.add(Kind{Name: "split_brain", Level: warning, Runbook: "failover#afterwards",
		Meaning: "A producer has written to the old source since the failover. The new source lacks those records, and they count as part of the tail.",
		Action:  "Stop that producer. The run waits for the writes to end, until its `--timeout`."})
	EarlierRecords = Failback.add(Kind{Name: "earlier_records", Level: warning, Runbook: "lanes#differences",
		Meaning: "Besides the tail, some records from before the failover are on one cluster only, such as those that another producer wrote to the standby. The run exports them. With `--tail rebuild`, it then deletes those on the old source.",
		Action:  "Keep the export. To get the records to both clusters, produce them again."})
	ReversePaused = Failback.add(Kind{Name: "reverse_paused", Level: warning, Runbook: "lanes#pauses",
		Meaning: "The reverse link, or one of its topics, is still paused from the last time that it copied. Its records would not reach the old source.",
		Action:  "[Resume it](lanes.md#pauses) after the failback."})
	ReverseSelectsMore = Failback.add(Kind{Name: "reverse_selects_more", Level: warning, Runbook: "failback#excluded-topics",
		Meaning: "The reverse link selects a topic that the link had stopped copying. Applications may still use that topic on the old source, where it would become a mirror.",
		Action:  "If they do, add the topic to the reverse link's `topics.exclude` before the failback."})
	ReverseCopiesOthers = Failback.add(Kind{Name: "reverse_copies_others", Level: warning, Runbook: "failback#excluded-topics",
		Meaning: "The reverse link selects a topic that a restore or another link has written on the new source. It would create that topic on the old source.",
		Action:  "If the topic does not belong there, as after a test of a restore, delete it or add it to the reverse link's `topics.exclude` before the failback."})
	GrantsMissing = Failback.add(Kind{Name: "grants_missing", Level: warning,
		Meaning: "Lockstep lacks an ACL to export the tail, to commit a group's offsets on the old source, or to delete revoked ACLs there.",
		Action:  "Grant the ACL, preferably before the failback. `lockstep validate` prints the commands."})
	NeedsUnchecked = Failback.add(Kind{Name: "needs_unchecked", Level: warning,
		Meaning: "The plan could not check everything that the run needs, because a cluster did not respond, or returned an error that may be temporary.",
		Action:  "Plan again. If you run anyway and a step fails, resume the run later."})
	Changed = Failback.add(Kind{Name: "acls_changed", Level: note,
		Meaning: "ACLs, topic configs or quotas were changed on the new source since the failover. The old source will get the listed changes.",
		Action:  "Read the list, above all for removed ACLs and shorter retention."}, "configs_changed", "quotas_changed")
	Kept = Failback.add(Kind{Name: "acls_kept", Level: warning,
		Meaning: "Another client has set or removed an ACL, topic config or quota on the old source, usually after the failover. Lockstep leaves that change alone, so the clusters would differ.",
		Action:  "Make the value the same on both clusters before the failback."}, "configs_kept", "quotas_kept")
	NotSynced = Failback.add(Kind{Name: "acls_not_synced", Level: warning,
		Meaning: "The reverse link does not sync some ACLs, topic configs or quotas, so their changes on the new source do not reach the old source.",
		Action:  "Give both links the same `acls`, `configs` and `quotas` keys."}, "configs_not_synced", "quotas_not_synced")
	ACLsCovered = Failback.add(Kind{Name: "acls_covered", Level: warning,
		Meaning: "An ACL was removed on the new source, but its user keeps that access on the old source. The link had derived the ACL from a broader one there, such as an ACL on all topics.",
		Action:  "Narrow or delete the broader ACL on the old source."})
	Unread = Failback.add(Kind{Name: "acls_unread", Level: warning,
		Meaning: "Lockstep cannot read a cluster's ACLs, topic configs or quotas. Changes that were made on the new source may therefore never reach the old source.",
		Action:  "Grant DESCRIBE and DESCRIBE_CONFIGS on both clusters before the failback."}, "configs_unread", "quotas_unread")
	TopicsDeleted = Failback.add(Kind{Name: "topics_deleted", Level: warning,
		Meaning: "A topic was deleted on the new source, but the old source keeps it. After the applications have returned, the next failback copies the topic to the other cluster again.",
		Action:  "To retire the topic, delete it on the old source too. Keep it if its mirror was lost before the failover: the old source then has the only copy."})
	NeverMirrored = Failback.add(Kind{Name: "never_mirrored", Level: warning, Runbook: "failback#topics-that-the-new-source-lacks",
		Meaning: "The old source has records in a topic or partition that the new source never got. The failback exports them and leaves them there, whatever `--tail` says.",
		Action:  "Create the topic or partition on the new source before the failback. Its records are then part of the tail."})
	TailDeleted = Failback.add(Kind{Name: "tail_deleted", Level: warning,
		Meaning: "The old source has deleted or lost part of the tail, for example by retention. Those records are on neither cluster, and cannot be exported.",
		Action:  "Note the offsets in `lockstep failover status -o json` before the failback, and look for the records in an [archive](archive.md)."})
	TopicsRecreated = Failback.add(Kind{Name: "topics_recreated", Level: warning,
		Meaning: "A topic was deleted on the new source and created again, and the old source still has the former topic. While the former topic has records, the plan also has a reason against the failback.",
		Action:  "Delete the former topic on the old source. Or use `--tail rebuild`, which empties all of the link's topics there."})
	LaterCommitsAtFailback = Failback.add(Kind{Name: "later_commits", Level: warning, Runbook: "failover#afterwards",
		Meaning: "A group has committed offsets on the old source that the failover did not sync. So it would read the same records again on the new source.",
		Action:  "[Copy the offsets](failover.md#afterwards) with `lockstep failover carry` first. After the failback that is not possible."})
	GroupsDeleted = Failback.add(Kind{Name: "groups_deleted", Level: warning,
		Meaning: "A group's offsets were deleted on the new source, or have expired there. The old source keeps the group's former offsets until the group commits again.",
		Action:  "If the group must not resume at those offsets when the applications return, delete it on the old source too."})
	RecordsKept = Failback.add(Kind{Name: "records_kept", Level: note,
		Meaning: "The new source has deleted records, by retention or DeleteRecords, that the old source still has. They stay there until its own retention deletes them.",
		Action:  "If the records must go now, delete them on the old source too, or use `--tail rebuild`."})
	RecordsMissed = Failback.add(Kind{Name: "records_missed", Level: warning,
		Meaning: "The new source has already deleted some records that were written since the failover. The reverse link cannot copy them, and records a [gap](lanes.md#gaps).",
		Action:  "If the reverse link has `on_gap: pause`, resume those lanes after the failback."})
	RecordsTruncated = Failback.add(Kind{Name: "records_truncated", Level: warning,
		Meaning: "The new source has lost copied records from the end of a log, as in an unclean election. Only the old source has them now, so they count as part of the tail.",
		Action:  "To give the records back to the applications, use `--tail forward`."})
	RecordsUndeleted = Failback.add(Kind{Name: "records_undeleted", Level: warning, Runbook: "findings#failback",
		Meaning: "After a crash, a broker of the new source serves records again that a rebuild or a discard had deleted. After the failback, nothing would tell them from the applications' records.",
		Action:  "Unless applications need the records, delete them with `kafka-delete-records.sh` before the failback."})
	ReverseMapsOffsets = Failback.add(Kind{Name: "reverse_maps_offsets", Level: warning, Runbook: "failback#links-that-preserve-offsets",
		Meaning: "The link [preserves offsets](same-offsets.md) and its reverse link does not, so new records can get other offsets on the old source.",
		Action:  "Set `offsets: preserve` in the reverse link before the failback."})
	OffsetsWillDiffer = Failback.add(Kind{Name: "offsets_will_differ", Level: warning, Runbook: "failback#links-that-preserve-offsets",
		Meaning: "With `offsets: preserve`, records would get other offsets on the old source, because its log does not end at the offset from which the reverse link copies. Causes are a tail that is longer than the reserve, `--tail rebuild`, or an earlier shift. Records that `--tail forward` or a restore with `--topics` writes get new offsets too.",
		Action:  "Before the applications return, [make the topics equal](same-offsets.md), or translate the offsets that are stored outside Kafka."})
)
