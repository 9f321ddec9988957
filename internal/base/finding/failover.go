package finding

import "lockstep/internal/model"

// The reasons that a reader of findings decides by.
const (
	Restored         = "source_restored"   // a gap's records were discarded when the source was restored
	NotTrimmed       = "not_trimmed"       // Lockstep lacks DELETE on a mirror
	RetentionLimited = "retention_limited" // the target's policy forbids a standby's unlimited retention
	LinkState        = "link_state"        // the state of the whole link rules the command out, whatever else is found
)

// The findings of a failover's plan.
var (
	// The link, and the failover itself.
	NoTopics = Failover.add(Kind{Name: "no_topics", Level: unsafe,
		Meaning: "The target has no topic that this link selects.",
		Action:  "Check that you named the right link and target. `lockstep validate` shows what the link selects."})
	StopAt = Failover.add(Kind{Name: "stop_at", Level: unsafe,
		Meaning: "The link has `stop_at`, so it copies only a [slice](staging.md#slices) of each topic. The target lacks all later records.",
		Action:  "Remove `stop_at` from the link, and let it catch up."})
	StateTopic = Failover.add(Kind{Name: "state_topic", Level: unsafe, Runbook: "state-topic",
		Meaning: "The link's state topic is missing, damaged or misconfigured. A failover needs that topic to know what was copied, and to translate offsets.",
		Action:  "Follow [its runbook](runbooks/state-topic.md)."})
	SourceNeeded = Failover.add(Kind{Name: "source_needed", Level: unsafe,
		Meaning: "You gave `--planned`, which waits until everything is copied, but the source does not respond.",
		Action:  "Try again when the source responds. Fail over without `--planned` only if the source is down for its applications too."})
	RunOpen = Failover.add(Kind{Name: "run_open", Level: unsafe, Runbook: "failover#interrupted-runs",
		Meaning: "An earlier run of this link, such as a failover, was interrupted or is still running. A link has one run at a time.",
		Action:  "[Resume or abort that run](failover.md#interrupted-runs)."})
	FailedOver = Failover.add(Kind{Name: "failed_over", Level: unsafe,
		Meaning: "The link, or a topic in `--topics`, has failed over already.",
		Action:  "[Fail back](failback.md), or name only other topics."})
	OfDiscard = Failover.add(Kind{Name: "discard", Level: unsafe, Runbook: "exercise",
		Meaning: "All reasons, warnings and notes in the plan of a [discard](runbooks/exercise.md) have this kind. A failover's plan never has it.",
		Action:  "Apply the remedy that the finding prints. A discard cannot be forced."})
	InputsOld = Failover.add(Kind{Name: "inputs_old", Level: unsafe, Restore: unsafe,
		Meaning: "Lockstep has no current facts for a verdict: the state topic cannot be read to its end, or the node's periodic checks are overdue.",
		Action:  "Start the target's brokers if they are down, and run `lockstep failover plan`."})
	PartialFailover = Failover.add(Kind{Name: "partial_failover", Level: warning, Runbook: "migration#go-back",
		Meaning: "You gave `--topics`. After this wave those topics have no standby, and they cannot fail back without the rest of the link.",
		Action:  "Read [migration in waves](migration.md) first."})
	LeftBehind = Failover.add(Kind{Name: "left_behind", Level: warning, Runbook: "migration#move-a-wave",
		Meaning: "A group or a user of the topics in `--topics` also uses topics that stay on the source, such as a Kafka Streams application's changelog. The application would need both clusters.",
		Action:  "If one application needs all those topics, add them to `--topics`."})
	NoArchive = Failover.add(Kind{Name: "no_archive", Level: warning, AtFailover: true, Runbook: "failover#archives",
		Meaning: "Topics are archived on the source but not on the target, so their new records would have no backup. After the failover, its result and `status` repeat the warning.",
		Action:  "Add [the printed lines](failover.md#archives) under `archives`."})
	FollowsSource = Failover.add(Kind{Name: "follows_source", Level: note,
		Meaning: "Some ACLs and quotas of a wave's applications apply to more than the wave's topics. The link therefore keeps comparing them with the source's after the wave.",
		Action:  "Nothing. If a change on the source could take access from the moved applications, Lockstep [does not apply it](migration.md#tidy-up-after-a-wave)."})
	GroupOnSource = Failover.add(Kind{Name: "group_on_source", Level: warning, Runbook: "failover#planned-failover",
		Meaning: "With `--planned`: a group still has members on the source. Offsets that they commit after the failover are not synced, so the group would read those records again on the target.",
		Action:  "Stop the consumers after the producers. The run [waits for the consumers](failover.md#planned-failover) to finish reading."})
	LaterCommits = Failover.add(Kind{Name: "later_commits", Level: warning, Runbook: "failover#afterwards",
		Meaning: "Only in `status`: a group has committed offsets on the old source since its last sync: after the failover, or before an unplanned one. So it would read the same records again on the target.",
		Action:  "Stop the group, and [copy its offsets](failover.md#afterwards) with `lockstep failover carry`."})
	GroupHeld = Failover.add(Kind{Name: "group_held", Level: warning,
		Meaning: "With `--planned`: a [pipeline](groups.md#pipelines-and-kafka-streams) would process some input again. Its offsets are synced only after its output is copied, and a topic that may hold its output is not being copied.",
		Action:  "Resume or fix the lane that the finding names, or accept the repeats."})
	FenceTooWide = Failover.add(Kind{Name: "fence_too_wide", Level: warning,
		Meaning: "A quota applies to clients, not to topics. So `--fence quota` also throttles the producers of topics that are not in `--topics`, until a failback.",
		Action:  "Use `--fence acl`, or stop the producers yourself."})

	// The target's brokers.
	TargetDown = Failover.add(Kind{Name: "target_down", Level: unsafe, Runbook: "target-down",
		Meaning: "No broker of the target responds.",
		Action:  "[Repair the target](runbooks/target-down.md)."})
	NoController = Failover.add(Kind{Name: "no_controller", Level: unsafe, Runbook: "target-down",
		Meaning: "No broker of the target reaches an active controller. A failover could not change topic configs, ACLs or quotas, and new mirrors cannot be created.",
		Action:  "If a controller hangs, wait: brokers take up to 30 seconds (`controller.socket.timeout.ms`) to turn to the next one. If the finding stays, restore the controller quorum."})
	NoLeader = Failover.add(Kind{Name: "no_leader", Level: unsafe, Runbook: "target-down",
		Meaning: "A partition that the failover [must write to](failover.md#what-the-target-must-accept) has no leader on the target.",
		Action:  "Start the partition's broker. If the partition is a mirror's, you can also fail over the others with `--force`, and run `lockstep failover resume` once it has a leader."})
	BelowMinISR = Failover.add(Kind{Name: "below_min_isr", Level: unsafe, Runbook: "target-down",
		Meaning: "A partition that the failover [must write to](failover.md#what-the-target-must-accept) has fewer in-sync replicas than `min.insync.replicas`, so the target would reject the write.",
		Action:  "Bring the named brokers back in sync, or lower the topic's `min.insync.replicas`."})
	WrongBroker = Failover.add(Kind{Name: "wrong_broker", Level: unsafe, Runbook: "lanes#brokers-that-respond-wrongly",
		Meaning: "A broker's advertised [address leads to another broker](lanes.md#brokers-that-respond-wrongly). Groups and offsets that Lockstep reads through that address can be missing or old, without any error.",
		Action:  "Give each broker an advertised address that reaches only that broker."})
	NoSeal = Failover.add(Kind{Name: "no_seal", Level: unsafe,
		Meaning: "Lockstep lacks the ACLs to seal the mirrors, so a frozen Lockstep process could wake up and write to them after the failover. It is only a warning if no ACL would help: the target [offers no seal](platforms.md#without-a-seal), or the link has `markers: none`.",
		Action:  "Grant the [ACLs](permissions.md#replication) that `lockstep validate` prints. Without a seal, stop all Lockstep processes before you fail over."})
	MarkersDelivered = Failover.add(Kind{Name: "markers_delivered", Level: warning, Runbook: "applications#markers",
		Meaning: "A group's client library [delivers transaction markers as records](applications.md#markers), so the application would get Lockstep's markers as false records. It is a note if a large reserve is due and Lockstep does not know its readers' libraries. Only the plan and `validate` check this.",
		Action:  "Upgrade the library, or drop those records in the application. `markers: none` avoids new markers, at [a cost](applications.md#markers)."})
	SharedAddress = Failover.add(Kind{Name: "shared_address", Level: warning,
		Meaning: "Several brokers advertise one address, as behind a proxy. Each broker lists only its own groups, and Lockstep cannot check that it has reached every broker.",
		Action:  "Check that `lockstep groups list` has every group that you need."})
	NotOffered = Failover.add(Kind{Name: "not_offered", Level: note, Minor: true,
		Meaning: "A cluster [does not support a Kafka request](platforms.md#missing-requests) that Lockstep uses. The finding names the guarantee that is weaker without it.",
		Action:  "Nothing; it is a limit of the platform."})

	// Topics and records.
	TopicMissing = Failover.add(Kind{Name: "topic_missing", Level: unsafe,
		Meaning: "The link selects a topic, but the target lacks the topic or some of its partitions, with all their records.",
		Action:  "`lockstep topics list` shows the cause. Fix the cause, or add the topic to `topics.exclude`."})
	MirrorMissing = Failover.add(Kind{Name: "mirror_missing", Level: unsafe,
		Meaning: "The target no longer shows a mirror. Either the mirror was deleted, or Lockstep lacks DESCRIBE on it.",
		Action:  "Grant DESCRIBE, or copy the topic again with `lockstep lanes rebuild`."})
	NeverCopied = Failover.add(Kind{Name: "never_copied", Level: unsafe,
		Meaning: "A partition has a mirror, but copying has never started.",
		Action:  "Start `lockstep run`, or see in `lockstep status` what the link waits for."})
	LaneStopped = Failover.add(Kind{Name: "lane_stopped", Level: unsafe, Runbook: "lanes#stopped-lanes",
		Meaning: "A lane has stopped at a problem that needs an operator's decision. The target lacks the partition's later records.",
		Action:  "Apply the [remedy for its reason](lanes.md#stopped-lanes)."})
	LaneBlocked = Failover.add(Kind{Name: "lane_blocked", Level: unsafe, Runbook: "lanes#temporary-conditions",
		Meaning: "A lane is behind, and retries after an error that is neither an outage nor a quota, such as a missing ACL. A lane that waits for the state topic counts only after 20 seconds, because short waits are normal on a slow target.",
		Action:  "Remove [the cause](lanes.md#temporary-conditions); the lane resumes automatically."})
	LaneStalled = Failover.add(Kind{Name: "lane_stalled", Level: unsafe,
		Meaning: "A lane has been `waiting`, `opening` or `retrying` for 20 seconds, so Lockstep does not know how far behind it is. It is only a warning if a quota is the cause, or the source is: a failing source is what a failover is for.",
		Action:  "`lockstep lanes show` has the lane's error and its remedy."})
	CursorUnknown = Failover.add(Kind{Name: "cursor_unknown", Level: unsafe,
		Meaning: "Lockstep cannot tell how far a partition was copied, because the mirror's log cannot be read or contradicts the state topic.",
		Action:  "Plan again. If the finding stays, `lockstep lanes show` names the remedy. You can also fail over the other partitions with `--force`, and resume the run later."})
	Paused = Failover.add(Kind{Name: "paused", Level: unsafe, Runbook: "lanes#pauses", Minor: true,
		Meaning: "An operator has paused a topic, and its newer records are not copied. With `--planned` that is a reason, because the run would wait for those records while your producers are stopped. Otherwise it is a note.",
		Action:  "[Resume the topic](lanes.md#pauses), or a failover loses those records."})
	RecordsDeleted = Failover.add(Kind{Name: "records_deleted", Level: unsafe,
		Meaning: "Copied records were deleted from the start of a mirror, although the source still has them and the mirror has no retention of its own.",
		Action:  "`lockstep lanes rebuild` copies the partition again."})
	RecordsChanged = Failover.add(Kind{Name: "records_changed", Level: unsafe,
		Meaning: "The link once had [rules](staging.md), or rewrote schema ids. The mirror still holds records from that time, which are not true copies of the source's.",
		Action:  "Copy the topics again into empty mirrors."})
	Mismatch = Failover.add(Kind{Name: "mismatch", Level: unsafe, Runbook: "verify#after-a-mismatch",
		Meaning: "A verification found records that differ between source and target, or an adopted copy has missing records.",
		Action:  "[Rebuild the partition, or acknowledge the difference](verify.md#after-a-mismatch)."})
	ForeignRecords = Failover.add(Kind{Name: "foreign_records", Level: unsafe, Runbook: "verify#after-a-mismatch",
		Meaning: "Another producer wrote to a mirror, so consumers on the target would get records that the source never had. It is only a warning while the source is down, because the producer is then most likely an application that has already moved.",
		Action:  "If it is an application that you have moved during an outage, let it run and fail over. Otherwise stop the producer, and [accept or remove its records](verify.md#after-a-mismatch)."})
	Padding = Failover.add(Kind{Name: "padding", Level: unsafe, Runbook: "same-offsets#padding",
		Meaning: "With `offsets: preserve`, a new mirror is still being [padded](same-offsets.md#padding) up to the source's start offset. None of the partition's records is copied yet.",
		Action:  "Wait. `lockstep status` shows the progress."})
	OffsetsShifted = Failover.add(Kind{Name: "offsets_shifted", Level: unsafe, Runbook: "same-offsets#shifts",
		Meaning: "With `offsets: preserve`, a topic's records have [other offsets](same-offsets.md#shifts) on the target. A job that stores offsets outside Kafka would skip or repeat records. It is only a warning in a restore, or if the target's offsets run slightly ahead and will realign at later transactions. It is a note once you have acknowledged the shift.",
		Action:  "[Copy the topic into a new mirror](same-offsets.md#turning-it-on), or accept the shift with `lockstep topics acknowledge`."})
	ReserveShort = Failover.add(Kind{Name: "reserve_short", Level: warning, Runbook: "same-offsets#the-reserve",
		Meaning: "With `offsets: preserve`, [the reserve](same-offsets.md#the-reserve) may end before the source's log does. A job that has stored an offset beyond the reserve would skip new records. The finding says why: a larger reserve would take too long, the source's rate is not known, a partition has no copy, or Lockstep writes no markers to the target. It is a note for a nearly idle partition with a small reserve. Only the plan checks this.",
		Action:  "Set the size with `--reserve`, or grant ALTER on the cluster if Lockstep may not write markers. Otherwise [translate](offsets.md#translating-offsets) the jobs' stored offsets after the run."})
	OffsetsEqualFrom = Failover.add(Kind{Name: "offsets_equal_from", Level: warning, Runbook: "same-offsets#shifts",
		Meaning: "With `offsets: preserve`, a topic's records have their source offsets only from the printed offset on. The older records are shifted.",
		Action:  "If a job has stored a lower offset outside Kafka, [translate](offsets.md#translating-offsets) that offset."})
	Gap = Failover.add(Kind{Name: "gap", Level: warning, Runbook: "lanes#gaps",
		Meaning: "A range of source offsets is a recorded [gap](lanes.md#gaps). Usually retention deleted the records before Lockstep read them, so consumers on the target never get them. It is a note if an operator caused the gap on purpose, as with `lanes skip`.",
		Action:  "`lockstep gaps` lists the offsets. Tell the owners of the topic's consumers."})
	MorePartitions = Failover.add(Kind{Name: "more_partitions", Level: warning,
		Meaning: "A mirror has more partitions than its source topic. Producers would send a key to another partition than the one that has the key's earlier records.",
		Action:  "If the order per key matters, delete the mirror and run `lockstep lanes rebuild`."})
	TopicExcluded = Failover.add(Kind{Name: "topic_excluded", Level: note,
		Meaning: "The link does not select a source topic, so the target lacks the topic or its newer records. It is a warning if `--topics` names such a topic, or if a planned failover would include its mirror without waiting for its records. It is a reason if a planned wave names it and records are uncopied.",
		Action:  "If applications need the topic, change `topics.include` or `topics.exclude`, and let the link copy it."})
	SourceDeleted = Failover.add(Kind{Name: "source_deleted", Level: note, Runbook: "topics-deleted",
		Meaning: "A topic was deleted on the source, and the target keeps what was copied.",
		Action:  "[Restore the topic](runbooks/topics-deleted.md) if that was a mistake. Otherwise [retire it](topics.md#retire-a-topic)."})
	TopicNew = Failover.add(Kind{Name: "topic_new", Level: note, Minor: true,
		Meaning: "A topic or partition was created on the source seconds ago, and is not copied yet.",
		Action:  "If the source is up, plan again in a few seconds."}, "lane_new")
	StartedLater = Failover.add(Kind{Name: "started_later", Level: note,
		Meaning: "A lane was told to start after the source's log start, as with the link's `start`. The older records were never copied.",
		Action:  "If you need those records, delete the mirror. `lockstep lanes rebuild` then copies its partitions from their log start."})
	RecordsExpired = Failover.add(Kind{Name: "records_expired", Level: note, Minor: true,
		Meaning: "A mirror has deleted old records that the source still has. Either the mirror has a retention of its own, or its cluster deleted them while it was the source.",
		Action:  "If you need those records, raise [the mirror's retention](topics.md#retention) and rebuild the lane."})
	AdoptedUnmapped = Failover.add(Kind{Name: "adopted_unmapped", Level: note,
		Meaning: "The older records of an adopted mirror were copied by another program. Lockstep has not compared them with the source, and cannot translate their offsets exactly.",
		Action:  "Nothing if you trust that copy. Otherwise delete the mirror, and run `lockstep lanes rebuild`."})
	RecordsLeft = Failover.add(Kind{Name: "records_left", Level: note, Runbook: "lanes#differences",
		Meaning: "Only the source has some records from before the last failback, and no lane will copy them. They are a tail that the failback kept, or another producer wrote them to that cluster while it was the standby.",
		Action:  "`lockstep gaps` lists the records, and the file that they were exported to. To get them to the target, produce them again."})
	MismatchAcknowledged = Failover.add(Kind{Name: "mismatch_acknowledged", Level: note,
		Meaning: "Records differ between source and target, and an operator has accepted that.",
		Action:  "Nothing. The finding says who accepted it, and why."})
	ReplicasMissing = Failover.add(Kind{Name: "replicas_missing", Level: warning, Restore: unsafe,
		Meaning: "A mirror has fewer replicas than the target's default, so it survives fewer broker failures. As a note, a mirror or the state topic has fewer than the source's topics.",
		Action:  "`lockstep topics repair` [adds the replicas](topics.md#replicas)."})
	ReplicasLimited = Failover.add(Kind{Name: "replicas_limited", Level: note, Restore: unsafe, Minor: true,
		Meaning: "The target cannot give a topic as many replicas as it has on the source, for example because the target has fewer brokers.",
		Action:  "Add brokers if the standby must survive as many failures."})

	// Consumer groups.
	GroupNotSynced = Failover.add(Kind{Name: "group_not_synced", Level: unsafe, Runbook: "groups#states",
		Meaning: "A group has a committed offset on the source, but none on the target for that partition. `auto.offset.reset` would decide where the group starts, so it could skip or repeat records.",
		Action:  "`lockstep groups show` has the cause. If the group has members on the target, stop them: Kafka rejects Lockstep's commits while they run."})
	GroupUnreadable = Failover.add(Kind{Name: "group_unreadable", Level: unsafe,
		Meaning: "The source has a group whose committed offsets Lockstep has never been able to read. `auto.offset.reset` would decide where the group starts on the target.",
		Action:  "`lockstep groups show` has the cause. Fix the cause, or add the group to `groups.exclude`."})
	GroupsUnread = Failover.add(Kind{Name: "groups_unread", Level: unsafe, Runbook: "groups#states",
		Meaning: "Lockstep has never read the source's groups, so `auto.offset.reset` would decide where each starts on the target. It is only a warning if the source failed before the first group sync, because the source may have had no groups.",
		Action:  "Grant the ACLs that `lockstep validate` prints, or set `groups.sync: false`. If the source is gone, set the consumers' offsets on the target before you start them."})
	GroupUnknown = Failover.add(Kind{Name: "group_unknown", Level: unsafe,
		Meaning: "A group's committed offsets on the target cannot be read, even after 10 seconds of retries. Lockstep cannot tell where the group would resume.",
		Action:  "Check the group's coordinator and Lockstep's ACLs on the target."})
	GroupSkips = Failover.add(Kind{Name: "group_skips", Level: unsafe,
		Meaning: "A group's committed offset on the target is ahead of its translated source offset, as after a manual reset there. Nothing shows that its consumers have [read that far](failover.md#groups), so the group would skip the records between.",
		Action:  "Move the group back with the printed `groups accept` or `offsets reset`. If its consumers did read that far on the target, keep them running there during the failover."})
	GroupSuspect = Failover.add(Kind{Name: "group_suspect", Level: unsafe, Runbook: "offsets-lost",
		Meaning: "A group's offset on the source moved far back or vanished. That may be an accident, so the target [keeps the previous offset](groups.md#suspect-offsets), and you must choose between the two.",
		Action:  "Add `--suspect hold` to keep the previous offset, or `--suspect follow` to use the new one. In a paused link it is only a warning: use the printed `offsets reset` if the rewind was intended."})
	GroupRecordsDeleted = Failover.add(Kind{Name: "group_records_deleted", Level: unsafe,
		Meaning: "A group has yet to read records that the source still has, but that were deleted from the mirror. On the target, the group would skip them.",
		Action:  "Let the group catch up on the source, or copy the partition again with `lockstep lanes rebuild`."})
	GroupBlocked = Failover.add(Kind{Name: "group_blocked", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the target, so Kafka rejects Lockstep's commits of its newer offsets. The run would finish everything else, and exit with 5.",
		Action:  "[Stop those members](failover.md#groups) until the failover is done."})
	GroupAhead = Failover.add(Kind{Name: "group_ahead", Level: warning, Runbook: "failover#groups",
		Meaning: "A group has members on the target, and its offset there is ahead of the source's. Lockstep cannot tell whether the members read the records between, or skipped them.",
		Action:  "Compare the offsets in `lockstep groups show` with what the application has processed."})
	GroupMisses = Failover.add(Kind{Name: "group_misses", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "A group would [never read some records](groups.md#what-a-group-will-read), although its offsets may be synced. Only one cluster has those records, or the group jumped over them when its source offset was lost, or a test on the target consumed them with the same group id.",
		Action:  "If the target has the records, `lockstep groups repair` moves the group back to them, and `lockstep groups accept` lets it skip them. If only the source has them, export them with `lockstep gaps`."})
	GroupRepeats = Failover.add(Kind{Name: "group_repeats", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "A group would read records again, because another client has committed a lower offset on the target, and Lockstep leaves that commit alone. It is a note if the repeat is intended or unavoidable, as when the group was moved back so that it skips nothing.",
		Action:  "`lockstep groups repair` moves the group forward, even while the source is down."})
	ResultsLeft = Failover.add(Kind{Name: "results_left", Level: warning, Runbook: "groups#what-a-group-will-read",
		Meaning: "The last failback left records that only the source has, and they may be a pipeline's output. The pipeline's offsets are past the input of those records, so it would not write them again on the target.",
		Action:  "Export the records with `lockstep gaps`, and produce again those that you need."})
	GroupUnsupported = Failover.add(Kind{Name: "group_unsupported", Level: warning, Runbook: "failover#share-groups",
		Meaning: "A group is of a type that has no committed offsets to sync, such as a share group. On the target, its reset policy would decide where it starts.",
		Action:  "Set the group's starting point on the target yourself. For a [share group](failover.md#share-groups), the plan prints the command."})
	GroupUnmapped = Failover.add(Kind{Name: "group_unmapped", Level: warning,
		Meaning: "A group is still reading the part of an adopted topic that another program copied, where Lockstep cannot translate offsets. The group would resume at the mirror's log start, and read records again.",
		Action:  "Let the group catch up on the source, or accept the repeats."})
	GroupBeforeStart = Failover.add(Kind{Name: "group_before_start", Level: warning,
		Meaning: "A group has yet to read old records that the mirror lacks, and would skip them on the target. Either the lane started after those records, or the target deleted them while it was the source.",
		Action:  "Let the group catch up on the source. Or delete the mirror, and copy it again with `lockstep lanes rebuild`."})
	GroupBeforeHole = Failover.add(Kind{Name: "group_before_hole", Level: note,
		Meaning: "A group has yet to read records that are missing in an adopted copy, and would skip them on the target. It is only a note, because the missing records have their own finding, `mismatch`.",
		Action:  "Let the group catch up on the source, or [repair the copy](verify.md#after-a-mismatch)."})
	GroupActive = Failover.add(Kind{Name: "group_active", Level: note,
		Meaning: "A group has members on the target. The failover does not overwrite the offsets that they commit there.",
		Action:  "Nothing if you moved the consumers on purpose."})
	GroupReadAhead = Failover.add(Kind{Name: "group_read_ahead", Level: note,
		Meaning: "A group's consumers have [read further on the target](failover.md#groups) than on the source. The failover keeps their offsets on the target.",
		Action:  "Nothing if you moved the consumers on purpose."})
	GroupWaiting = Failover.add(Kind{Name: "group_waiting", Level: note,
		Meaning: "A group has committed offsets in partitions that are not copied yet, so it has no offset there on the target. `auto.offset.reset` would decide where it starts in those partitions.",
		Action:  "If the source is up, plan again once those lanes copy."})
	GroupExcluded = Failover.add(Kind{Name: "group_excluded", Level: note,
		Meaning: "The link does not select a group, so `auto.offset.reset` would decide where it starts on the target.",
		Action:  "If the group must resume where it was, change `groups.include` or `groups.exclude`."})
	GroupsOff = Failover.add(Kind{Name: "groups_off", Level: note,
		Meaning: "`groups.sync` is false, so the link syncs no committed offsets. `auto.offset.reset` would decide where each group starts on the target.",
		Action:  "Turn `groups.sync` on, or set the consumers' offsets yourself with [`lockstep translate`](offsets.md)."})
	MetadataDropped = Failover.add(Kind{Name: "metadata_dropped", Level: note,
		Meaning: "A group's [commit metadata](groups.md#commit-metadata) is not copied. Such metadata can list records that are already processed, and would name the wrong ones where offsets do not map one to one.",
		Action:  "Expect the group's consumers to repeat finished work."})
	GroupNoOffset = Failover.add(Kind{Name: "group_no_offset", Level: warning, Runbook: "failover#partitions-without-a-commit",
		Meaning: "A group reads a partition in which it has [never committed](failover.md#partitions-without-a-commit), so there is no offset to sync. With `auto.offset.reset=latest`, it would skip records on the target. It is a note if the group has only just joined, or keeps no offsets in Kafka.",
		Action:  "Set the offset with `lockstep groups repair`, or start the group on the target before the producers."})

	// Configs, ACLs, quotas and schemas.
	PromotionBlocked = Failover.add(Kind{Name: "promotion_blocked", Level: unsafe, Restore: warning,
		Meaning: "The target's topic configs, ACLs or quotas cannot be read or written, so the failover could not give the mirrors what applications need.",
		Action:  "`lockstep topics diff` lists what is affected, and `lockstep validate` prints the ACLs that Lockstep lacks."})
	ConfigsDiffer = Failover.add(Kind{Name: "configs_differ", Level: unsafe, Restore: unsafe, Runbook: "topics#differences-between-the-clusters",
		Meaning: "A mirror's topic config would differ from the source's after a failover. That is a reason only if the target's value would delete records that the source keeps, and your configuration did not ask for it. Otherwise it is a warning or a note.",
		Action:  "`lockstep topics diff` shows [why it differs, and the remedy](topics.md#differences-between-the-clusters)."})
	ACLsDiffer = Failover.add(Kind{Name: "acls_differ", Level: warning, Restore: warning, Runbook: "topics#acls",
		Meaning: "An ACL on the target would differ from the source's after a failover, so a user could have less access there, or more.",
		Action:  "`lockstep topics diff` shows [why it differs, and the remedy](topics.md#differences-between-the-clusters)."})
	QuotasDiffer = Failover.add(Kind{Name: "quotas_differ", Level: warning, Restore: warning, Runbook: "topics#quotas",
		Meaning: "A quota on the target would differ from the source's after a failover.",
		Action:  "`lockstep topics diff` shows [why it differs, and the remedy](topics.md#differences-between-the-clusters)."})
	UsersDiffer = Failover.add(Kind{Name: "users_differ", Level: warning, Runbook: "topics#differences-between-the-clusters",
		Meaning: "The target lacks a SCRAM user of the source, so that user's applications could not log in. Lockstep cannot create the user, because Kafka does not reveal passwords.",
		Action:  "Create the user on the target."})
	SyncLimited = Failover.add(Kind{Name: "sync_limited", Level: warning, Restore: warning,
		Meaning: "Some topic configs, ACLs or quotas are not synced, because a cluster does not support or allow the requests for them. The finding says which.",
		Action:  "Set the rest on the target with [the platform's tools](platforms.md)."})
	ACLsOff = Failover.add(Kind{Name: "acls_off", Level: note,
		Meaning: "No ACLs are synced, because `acls.sync` is false or a cluster has no authorizer. It is a warning if Lockstep can see that the target lacks ACLs of the link's topics and groups. With `acls.sync: false` and nothing lacking, there is no finding.",
		Action:  "Turn `acls.sync` on, or create the applications' ACLs on the target."})
	ConsumerQuota = Failover.add(Kind{Name: "consumer_quota", Level: warning,
		Meaning: "A mirror may hold [merged batches](performance.md#merged-batches) from before Lockstep knew of a consumer's quota. A consumer cannot read past a batch that is larger than its quota allows. Only the plan checks this.",
		Action:  "If such a consumer stalls on the target, raise its `consumer_byte_rate` to the printed value."})
	SchemaMissing = Failover.add(Kind{Name: "schema_missing", Level: unsafe, Runbook: "schemas",
		Meaning: "The target's [schema registry](schemas.md) lacks a schema, or has another schema under its id. Consumers could not decode the records that use it. `schema_missing` names a schema, and `schemas_missing` gives the total if not all are named.",
		Action:  "Let the link copy the schemas with `schemas.sync`. If a conflict prevents that, `lockstep status` names it."}, "schemas_missing")
	SchemasUnknown = Failover.add(Kind{Name: "schemas_unknown", Level: unsafe,
		Meaning: "The link has `schemas.sync`, but has never finished a sync, so any schema may be missing on the target. It is a warning if only newer schemas are in doubt: a registry's response was not understood, or syncs keep failing while the source's brokers are up.",
		Action:  "Let the link finish a sync. `lockstep validate` checks both registries."})
	IDsNotRewritten = Failover.add(Kind{Name: "ids_not_rewritten", Level: warning, Runbook: "schemas#rewriting-ids",
		Meaning: "The link rewrites a topic's schema ids, but its mirror has older records with the source's ids. They were copied before you turned that on, or by another program.",
		Action:  "Nothing if those ids mean the same schemas in both registries. Otherwise [copy the topic again](lanes.md#copy-a-topic-again)."})
	SchemasDiffer = Failover.add(Kind{Name: "schemas_differ", Level: warning, Runbook: "schemas",
		Meaning: "Some schema versions cannot be copied: the source's registry hides soft-deleted versions, or the target's cannot store their context. Or the target's registry is in a mode in which producers cannot register schemas.",
		Action:  "If records still use those versions, register them on the target. Set the target registry's mode to READWRITE when the producers move."})
	SchemasStale = Failover.add(Kind{Name: "schemas_stale", Level: warning, Runbook: "schemas",
		Meaning: "The last comparison of the two registries is old, or has failed. Schemas that were registered since then may be missing on the target.",
		Action:  "Check the registries, and register any newer schemas on the target."})
	SchemasUnchecked = Failover.add(Kind{Name: "schemas_unchecked", Level: warning,
		Meaning: "Lockstep could not check that the target's registry has the schemas that records use. [A cluster has no `schema_registry`](schemas.md#what-records-need) in the configuration, or records were not sampled in time, or a registry hides the schemas from Lockstep.",
		Action:  "Configure both registries, give Lockstep's users there read access to the subjects, and let the link finish sampling."})
	SchemasImporting = Failover.add(Kind{Name: "schemas_importing", Level: note, Minor: true,
		Meaning: "Subjects in the target's registry may still be in IMPORT mode, which Lockstep uses to copy schemas with their ids. Producers cannot register schemas in that mode.",
		Action:  "Nothing; the failover ends that mode."})

	// Applications.
	ConnectOffsetsAhead = Failover.add(Kind{Name: "connect_offsets_ahead", Level: warning, AtFailover: true, Runbook: "connect",
		Meaning: "A Connect source connector's stored offset may cover records that the target lacks, so the connector would not produce them again. That can happen in an unplanned failover, or if `--topics` separates Connect's offsets topic from the connector's topics. Only the plan checks this.",
		Action:  "Use `--planned` and move those topics together, or [rewind the connector](runbooks/connect.md#rewind-a-source-connector) afterwards."})
	SinkRenamed = Failover.add(Kind{Name: "sink_renamed", Level: warning,
		Meaning: "The link no longer syncs the group of a Connect sink. By default, sinks are synced only if Connect's config topic keeps its name, and this link renames it. Old offsets may remain on the target.",
		Action:  "Set [`groups.connect_sinks`](groups.md#kafka-connect) to `true` if that Connect cluster fails over. Otherwise set it to `false`, and delete the group's offsets on the target."})
	SinkOffsetsOutside = Failover.add(Kind{Name: "sink_offsets_outside", Level: warning, AtFailover: true, Runbook: "connect",
		Meaning: "A Connect sink may store Kafka offsets in its destination, or use them as ids, versions or file names. Offsets differ on the target, so the sink could drop, overwrite or repeat records. It is a note if the offsets are not known to differ. Only the plan checks this.",
		Action:  "[Translate the stored offsets](runbooks/connect.md#sinks-that-store-offsets-outside-kafka) before the workers start on the target. If the sink does not depend on offsets, run `lockstep topics acknowledge`."})
	ConnectUnchecked = Failover.add(Kind{Name: "connect_unchecked", Level: note,
		Meaning: "The plan searches compacted mirrors for Kafka Connect's offsets and sinks, and this search was incomplete. A read failed, or there are more than the 100 mirrors that it searches.",
		Action:  "If you run Connect, act as for the warnings `connect_offsets_ahead` and `sink_offsets_outside`."})
	NotWhole = Failover.add(Kind{Name: "not_whole", Level: warning, Runbook: "not-whole",
		Meaning: "The link has `transactions: whole`, but an unplanned failover now [may leave part of a transaction](whole-transactions.md#is-it-whole) on the target. It is a reason if you demand the guarantee with `--transactions whole`.",
		Action:  "Follow [the runbook](runbooks/not-whole.md) for the printed cause, or use `--planned` if the source is up."})
	CutStale = Failover.add(Kind{Name: "cut_stale", Level: warning,
		Meaning: "With `transactions: whole`, the newest cut is [over a minute old](whole-transactions.md#old-cuts). A failover ends at the cut, and leaves out later transactions. It is a reason if that drops over a minute of records that the pending topic has, because you must then choose.",
		Action:  "Fix what the next cut waits for. Or choose: `--transactions whole` ends at the cut, and `--transactions all` keeps the later records but can split transactions."})
	TransactionHangs = Failover.add(Kind{Name: "transaction_hangs", Level: warning, Runbook: "failback#open-transactions",
		Meaning: "With `--planned`: a transaction hangs on the source. The records after its start cannot be copied, so the run would stop at its `drain` step. Only the plan checks this.",
		Action:  "[Save its records and abort it](failback.md#open-transactions) before you stop the producers."})
	TransactionalTopics = Failover.add(Kind{Name: "transactional_topics", Level: note,
		Meaning: "Producers write these topics in transactions. Partitions are copied independently, so an unplanned failover can leave [part of a transaction](transactions.md) on the target.",
		Action:  "Use `--planned` if the source is up."})
	StreamsRepeats = Failover.add(Kind{Name: "streams_repeats", Level: note,
		Meaning: "After an unplanned failover, a Kafka Streams application would process some input again, even with `exactly_once_v2`. Its offsets on the target are older than its output there.",
		Action:  "Use `--planned`, or expect [counts that are too high](runbooks/jobs.md#kafka-streams)."})
	RestartConsumers = Failover.add(Kind{Name: "restart_consumers", Level: warning, subject: model.OfGroup, Runbook: "failover#clients",
		Meaning: "A group uses `group.protocol=consumer`, and Lockstep cannot prepare it for that protocol on the target. [Members that keep running](failover.md#clients) through the failover would fail there.",
		Action:  "Restart the members. On a target before Kafka 4.0 they need `group.protocol=classic`."})
	RestartProducers = Failover.add(Kind{Name: "restart_producers", Level: warning, AtFailover: true, Runbook: "failover#clients",
		Meaning: "A [producer that keeps running](failover.md#clients) through the failover could have the same producer id as another on the target. It could then lose records without an error.",
		Action:  "Restart the idempotent producers when they move."})

	// How current the plan's data is.
	NotRunning = Failover.add(Kind{Name: "not_running", Level: warning,
		Meaning: "No node has reported on the link for 30 seconds, so nothing is being copied.",
		Action:  "Start `lockstep run`, and let it catch up."})
	ListingFailed = Failover.add(Kind{Name: "listing_failed", Level: warning,
		Meaning: "The source's topics and groups could not be listed, so the plan uses the last stored list. It cannot name newer ones that the target lacks.",
		Action:  "Plan again; `lockstep validate` checks the source."})
	GroupsStale = Failover.add(Kind{Name: "groups_stale", Level: warning,
		Meaning: "Some of the source's groups cannot be read now. They would resume at the offsets that were synced last, and repeat what they have read since.",
		Action:  "Check [the source's coordinators](runbooks/offsets-topic.md), or expect more repeats."})
	SourceAlive = Failover.add(Kind{Name: "source_alive", Level: note,
		Meaning: "The source responds, so its producers may still be writing. An unplanned failover would lose what they write from now on.",
		Action:  "Stop the producers first, and use `--planned`."})
	SourceDown = Failover.add(Kind{Name: "source_down", Level: note, Runbook: "source-down",
		Meaning: "The source does not respond. The plan's loss does not include records that were written after Lockstep last saw the source.",
		Action:  "Make sure that the source is [down for its applications too](runbooks/source-down.md)."})
	EndUnknown = Failover.add(Kind{Name: "end_unknown", Level: note, Minor: true,
		Meaning: "A partition's end offset on the source is not known, so the plan cannot count the records that it would lose there.",
		Action:  "Once the source responds, `lockstep failover status` counts the loss."})
	NotListed = Failover.add(Kind{Name: "not_listed", Level: note,
		Meaning: "No list of the source's topics and groups is stored yet, so the plan cannot name those that never reached the target.",
		Action:  "Check `lockstep topics list` and `lockstep groups list` against what you expect."})
	OtherLinksUnknown = Failover.add(Kind{Name: "other_links_unknown", Level: note,
		Meaning: "Lockstep cannot check whether another link [writes the same mirrors](runbooks/two-links.md), because one of the two links cannot read the other's state topic.",
		Action:  "Apply the printed remedy, which is usually to grant READ on that state topic."})
)
